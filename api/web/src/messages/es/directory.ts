// Model-translated from ../en, and not reviewed by a native speaker.
export const directoryText = {
  title: 'Directorio',
  description: 'Sincroniza usuarios y grupos desde Active Directory u otro servidor LDAP.',
  none: 'No hay ningún directorio conectado',
  noneHint:
    'Al conectar el directorio, sus usuarios, grupos y cuentas desactivadas se reflejan ' + 'aquí.',
  connect: 'Conectar directorio',
  edit: 'Editar directorio',
  disconnect: 'Desconectar',
  disconnectTitle: '¿Desconectar el directorio?',
  disconnectWarning:
    'Los usuarios y grupos no cambian. Los conectores SMB ya no los encontrarán por SID, ' +
    'así que perderán el acceso a los archivos importados, salvo que figuren en una tabla ' +
    'de asignaciones.',
  sync: 'Sincronizar',
  test: 'Probar',
  type: 'Tipo',
  types: { active_directory: 'Active Directory', ldap: 'Otro servidor LDAP' },
  url: 'URL del servidor',
  urlHint: 'Por ejemplo, ldaps://dc.example.com. Con ldap://, la conexión usa StartTLS.',
  bindDn: 'Cuenta de conexión',
  bindDnHint: 'El DN de una cuenta que pueda leer usuarios y grupos.',
  password: 'Contraseña',
  passwordKept:
    'Déjala vacía para conservarla si el servidor, el certificado y la cuenta no cambian.',
  baseDn: 'DN base',
  baseDnHint: 'La raíz del dominio, como DC=example,DC=com.',
  interval: 'Intervalo (minutos)',
  intervalHint: 'Con 0, solo se sincroniza cuando lo pidas, para que puedas probar antes.',
  certificate: 'Certificado de CA',
  certificateHint: 'En formato PEM. Necesario salvo que los nodos ya confíen en el servidor.',
  signIn: 'Los usuarios inician sesión a través del directorio',
  signInHint:
    'Su contraseña del trabajo sustituye a la de aquí, salvo para los administradores locales.',
  passwords: 'Inicio de sesión',
  passwordsChecked: 'Con la contraseña del directorio',
  passwordsUnused: 'Sin el directorio',
  selection: 'Elegir usuarios y grupos',
  optional: {
    user_base_dn: 'Solo usuarios bajo este DN',
    user_filter: 'Filtro de usuarios',
    group_base_dn: 'Solo grupos bajo este DN',
    group_filter: 'Filtro de grupos',
    email_attribute: 'Atributo de correo',
  },
  linkGroups: 'Vincular grupos existentes',
  linkGroupsHint: 'Un grupo del directorio asume el grupo local del mismo nombre, con su acceso.',
  statuses: {
    not_configured: 'Sin conectar',
    idle: 'Listo',
    syncing: 'Sincronizando',
    failed: 'Error',
    password_rejected: 'Contraseña rechazada',
    paused: 'En pausa tras una restauración',
  },
  lastSuccess: 'Última sincronización correcta',
  next: 'Próxima sincronización',
  notScheduled: 'Sin programar',
  lastRun: 'Última sincronización',
  lastTest: 'Última prueba',
  started: 'Inicio',
  users: 'Usuarios encontrados',
  groups: 'Grupos encontrados',
  changes: 'Cambios hechos',
  problems: 'Problemas',
  problem: 'Problema',
  held: (count: string) =>
    `Bajas en espera: ${count}. Puede que el directorio haya devuelto solo parte de sus ` +
    'entradas. Revisa los filtros y los permisos de la cuenta de conexión.',
  confirm: 'Confirmar bajas',
  confirmWarning:
    'Solo se aplican las bajas de la lista: se suspende a los usuarios y se quita a los ' +
    'miembros de los grupos.',
  relink: 'Volver a vincular',
  relinkHint:
    'Desmarca las entradas que sean otra persona u otro grupo con la misma dirección o el ' +
    'mismo nombre.',
  relinkWarning:
    'Las entradas seleccionadas asumen las cuentas y los grupos existentes, con sus archivos ' +
    'y su acceso.',
  earlierUsers: 'Se suspenderá a los usuarios de un directorio anterior que no estén en este.',
  forget: 'Olvidar qué usuarios y grupos proceden del directorio',
  forgetHint:
    'Si no, el próximo directorio que conectes suspenderá a los usuarios que no contenga.',
  change: 'Cambio',
  detail: 'Detalles',
  omitted: (count: string) => `Otros cambios que no aparecen en la lista: ${count}`,
  lists: {
    planned: 'Cambios previstos',
    removals: 'Bajas en espera',
    relinks: 'Entradas con ID nuevos',
  },
  actions: {
    create_user: 'Crear usuario',
    link_user: 'Vincular cuenta',
    convert_guest: 'Convertir invitado en usuario',
    update_user: 'Actualizar usuario',
    suspend_user: 'Suspender usuario',
    activate_user: 'Activar usuario',
    relink_user: 'Volver a vincular usuario',
    create_group: 'Crear grupo',
    link_group: 'Vincular grupo',
    update_group: 'Actualizar grupo',
    remove_group_sids: 'Quitar los SID del grupo',
    relink_group: 'Volver a vincular grupo',
    add_member: 'Añadir al grupo',
    remove_member: 'Quitar del grupo',
    sign_out_user: 'Cerrar sesión',
  },
};
