// Model-translated from ../en, and not reviewed by a native speaker.
export const guestsText = {
  title: 'Invitados',
  badge: 'Invitado',
  description: 'Personas ajenas a tu organización. Solo ven lo que se ha compartido con ellas.',
  search: 'Buscar invitados',
  none: 'No hay invitados',
  noneHint: 'Al compartir algo con una dirección de correo externa se crea un invitado.',
  sharingOff:
    'El uso compartido externo está desactivado en los ajustes, así que ningún invitado ' +
    'puede entrar ni ser invitado.',
  sponsor: 'Responsable',
  grants: 'Elementos compartidos',
  lastActive: 'Última actividad',
  expires: 'Caduca',
  statuses: { active: 'Activo', suspended: 'Suspendido', expired: 'Caducado' },
  changeSponsor: 'Cambiar responsable',
  sponsorTitle: (name: string) => `Responsable de ${name}`,
  sponsorHint:
    'Los archivos y las solicitudes del invitado cuentan para la cuota y los presupuestos ' +
    'de este usuario.',
  convert: 'Convertir en usuario',
  convertTitle: (name: string) => `¿Convertir a ${name} en usuario?`,
  convertHint:
    'El usuario conserva lo compartido, obtiene sus propios archivos y ve todo lo que está ' +
    'abierto a todos. Se cierra su sesión y después entra como los demás usuarios. No se ' +
    'puede deshacer.',
  converted: (name: string) =>
    `${name} ya está en Usuarios. Envíale desde allí un enlace de bienvenida.`,
  remove: 'Quitar',
  removeTitle: (name: string) => `¿Quitar a ${name}?`,
  removeWarning:
    'El invitado pierde todo el acceso de inmediato. Sus archivos y comentarios se ' +
    'conservan. Para impedir que se vuelva a invitar a esa dirección, suspéndelo.',
  limits: 'Límites de invitados',
  idleDays: 'Caducar tras (días sin uso)',
  idleHint: 'Un invitado caducado pierde todo lo que se compartió con él.',
  perSponsor: 'Nuevos invitados por usuario y día',
  perTenant: 'Nuevos invitados por día en total',
  accountType: 'Tipo de cuenta',
};
