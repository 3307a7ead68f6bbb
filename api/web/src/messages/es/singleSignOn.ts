// Model-translated from ../en, and not reviewed by a native speaker.
export const singleSignOnText = {
  title: 'Inicio de sesión único',
  description: 'Permite iniciar sesión con el proveedor de OpenID Connect de tu organización.',
  ofTenant: (name: string) => `El proveedor de OpenID Connect de ${name}.`,
  provider: 'Proveedor de identidad',
  none:
    'No hay ningún proveedor configurado. Registra en el tuyo los URI de redirección de ' +
    'abajo y luego añádelo aquí.',
  active: 'En uso',
  needsDomain: 'Falta un dominio de correo',
  add: 'Añadir proveedor',
  edit: 'Editar proveedor',
  save: 'Probar y guardar',
  editWarning: 'Cualquier cambio cierra las sesiones iniciadas con este proveedor.',
  remove: 'Quitar proveedor',
  removeWarning:
    'Se cerrarán todas las sesiones iniciadas con este proveedor. Las cuentas y los ' +
    'archivos se conservan.',
  issuer: 'URL del emisor',
  issuerHint: 'Tal como la indica el proveedor, por ejemplo, https://login.example.com.',
  clientId: 'ID de cliente',
  secret: 'Secreto de cliente',
  secretHint: 'Déjalo vacío para un cliente público.',
  keepSecretHint: 'Déjalo vacío para conservar el secreto guardado.',
  removeSecret: 'Quitar el secreto guardado',
  groups: 'Grupos del proveedor',
  groupModes: {
    off: 'Ignorar',
    existing: 'Unirse a grupos existentes',
    create: 'Crear los grupos que falten',
  },
  assumeVerified: 'Considerar verificados los correos',
  assumeVerifiedHint: 'Solo si los usuarios del proveedor no pueden elegir su dirección.',
  advanced: 'Avanzado',
  scope: 'Ámbitos',
  bearer: 'Identificar usuarios por',
  bearers: { id_token: 'Token de ID', access_token: 'Token de acceso' },
  audience: 'Audiencia',
  port: 'Puerto de redirección de la línea de comandos',
  pairs: {
    claims: 'Nombres de claims',
    required_claims: 'Claims obligatorios',
    authorization_params: 'Parámetros de autorización',
  },
  pairsHint: 'Un par nombre=valor por línea.',
  domains: 'Dominios de correo',
  domainsHint:
    'Las direcciones de estos dominios inician sesión con el proveedor. Los asigna un ' +
    'superadministrador.',
  noDomains: 'No hay dominios asignados.',
  editDomains: 'Editar dominios',
  editDomainsHint:
    'Uno por línea. Comprueba que pertenecen a la organización. Quitar uno cierra la ' +
    'sesión de sus usuarios.',
  redirects: 'URI de redirección',
  web: 'App web',
  desktop: 'Cliente de línea de comandos',
};

export const signInPolicyText = {
  title: 'Política de inicio de sesión',
  require: 'Exigir el inicio de sesión único',
  requireHint:
    'Solo los administradores podrán iniciar sesión con contraseña, para emergencias. Las ' +
    'contraseñas de aplicación siguen funcionando.',
  requireWarning:
    'Las sesiones con contraseña se cierran ahora, salvo las de administradores e invitados.',
  unlinked: (count: number, emails: string) =>
    `Cuentas sin acceso hasta que las vincules en Usuarios (${count}): ${emails}`,
  signOut: 'Cerrar sesión también en el proveedor de identidad',
  signOutHint: 'Si no, solo se cierra la sesión aquí.',
};
