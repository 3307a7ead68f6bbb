// Model-translated from ../en, and not reviewed by a native speaker.
export const accountLinksText = {
  linkOne: 'Vincular al proveedor',
  linkOneTitle: (name: string) => `Vincular a ${name} con un proveedor de identidad`,
  linkAll: 'Vincular todo al proveedor',
  linkAllTitle: 'Vincular todas las cuentas a un proveedor de identidad',
  submit: 'Vincular',
  provider: 'Proveedor de identidad',
  subject: 'ID de usuario en el proveedor (opcional)',
  subjectHint:
    'Déjalo vacío para vincular el próximo inicio de sesión con el correo verificado de ' +
    'esta cuenta.',
  notLinked: 'Esta cuenta no está vinculada.',
  linkedTo: (subject: string, issuer: string) => `Vinculada a ${subject} en ${issuer}.`,
  pendingAt: (issuer: string) => `Esperando hasta 14 días un inicio de sesión en ${issuer}.`,
  cancelPending: 'Cancelar vínculo pendiente',
  passwords:
    'Los archivos y permisos se conservan. Tras la vinculación, solo los administradores ' +
    'mantienen su contraseña.',
  counts: (linked: string, pending: string, unlinked: string) =>
    `Vinculadas: ${linked}; en espera de inicio de sesión: ${pending}; sin vincular: ` +
    `${unlinked}.`,
  allHint:
    'Cada cuenta se vincula en el próximo inicio de sesión con su correo verificado. ' +
    'Vincula a los administradores de socio y superadministradores uno por uno.',
  relink: 'Incluir las cuentas ya vinculadas a este proveedor',
  relinkHint: 'Útil si los usuarios se volvieron a crear en el proveedor.',
  allDone: (count: string) => `Cuentas en espera de inicio de sesión: ${count}`,
};
