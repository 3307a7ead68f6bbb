// Model-translated from ../en, and not reviewed by a native speaker.
export const commonText = {
  product: 'ScaiDrive',
  cancel: 'Cancelar',
  close: 'Cerrar',
  save: 'Guardar',
  create: 'Crear',
  retry: 'Reintentar',
  undo: 'Deshacer',
  dismiss: 'Descartar',
  loading: 'Cargando…',
  details: 'Detalles',
  showMore: 'Ver más',
  more: 'Más',
  menu: 'Menú',
  notifications: 'Notificaciones',
  justNow: 'ahora mismo',
  you: 'Tú',
  unknownPerson: 'Otra persona',
  loadFailed: 'No se pudo cargar',
  requestId: (id: string) => `Solicitud ${id}`,
  pageTitle: (title: string) => `${title} – ScaiDrive`,
  byteUnits: ['B', 'kB', 'MB', 'GB', 'TB', 'PB'],
  errors: {
    offline: 'No se puede conectar con el servidor. Revisa tu conexión.',
    signedOut: 'Tu sesión venció. Vuelve a iniciarla para continuar.',
    unavailable: 'El servidor no está disponible. Reinténtalo en un momento.',
    notFound: 'Ya no existe o no tienes acceso.',
    trashed: 'El elemento está en la papelera. Restáuralo primero.',
    locked:
      'El elemento o parte de su contenido está bloqueado. Un candado en la lista indica por ' +
      'quién.',
    quotaReserved: 'Tus subidas pendientes reservan el espacio. Espera o cancélalas en tu cuenta.',
    quotaTooSmall: 'No hay espacio suficiente. Pide más a un administrador.',
    spaceNeeded: (size: string) => `Espacio necesario: ${size}.`,
    quotaOfOwner:
      'La cuota del propietario está llena. Pídele espacio, o pídelo a un administrador.',
    quotaOfSponsor: 'La cuota de quien te invitó está llena. Pídele que libere espacio.',
    quota:
      'No hay suficiente almacenamiento. Vacía la papelera o pide más a un administrador. ' +
      'Tus archivos en carpetas de solo subida también cuentan: su propietario puede eliminarlos.',
    unexpected: 'Algo salió mal. Recarga la página y reinténtalo.',
  },
};
