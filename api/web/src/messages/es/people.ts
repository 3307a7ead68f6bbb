// Model-translated from ../en, and not reviewed by a native speaker.
export const peopleText = {
  advanced: 'Avanzado',
  askToShare: (name: string) => `Pedir a ${name} que lo comparta`,
  askSubject: (name: string) => `Solicitud para compartir «${name}»`,
  askBody: (name: string) => `¿Puedes compartir «${name}» con las siguientes personas?`,
  withoutAccess: 'Miembros sin acceso',
  giveAccess: 'Dar acceso',
  guestAccount: 'Una dirección sin cuenta recibe una cuenta de invitado.',
  guestsSee:
    'Los invitados ven los archivos actuales con sus etiquetas y atributos, y las ' +
    'versiones, comentarios y eliminaciones a partir de ahora.',
  includeHistory: 'Incluir versiones anteriores, comentarios y elementos eliminados',
  seesHistory: 'Ve versiones anteriores, comentarios y elementos eliminados',
  showHistory: 'Incluir el historial anterior',
  hideHistory: 'Ocultar el historial anterior',
  noEffect: (role: string, name: string) =>
    `El rol «${role}» no tiene efecto: ${name} tiene más acceso por otra vía, como la ` +
    `carpeta de equipo` +
    ' o un grupo.',
  effective: (access: string) => `Acceso efectivo: ${access}`,
  hasDenials: 'También se aplican entradas de denegación. Consulta Avanzado.',
  otherLinks: 'También cuentan los enlaces de otras personas y los de carpetas superiores.',
  onlyFor: (list: string) => `Solo funciona para ${list}.`,
  hasLimit: 'Su número de usos es limitado.',
  folderLink: (name: string) => `El enlace a «${name}» también abre este elemento.`,
  newLinkIsOpen: 'Este enlace es nuevo. No tiene la contraseña ni los límites del anterior.',
  lowerOwnTitle: '¿Bajar tu propio rol?',
  lowerOwn: 'Bajar mi rol',
  lowerOwnHint: 'Ya no podrás gestionar el acceso aquí ni volver a subir tu rol desde esta lista.',
};

export const restrictionText = {
  folder: 'Restringir esta carpeta',
  file: 'Restringir este archivo',
  submit: 'Restringir',
  remove: 'Quitar la restricción',
  toRole: (role: string) => `Restringir a «${role}»`,
  effect: (names: string) =>
    `Al restringir, termina el acceso desde las carpetas superiores para ${names}.`,
  done: (name: string) => `Restringiste «${name}».`,
  question: '¿Quién conserva el acceso?',
  onlyAdded: 'Solo tú y las personas añadidas aquí',
  onlyAddedHint: 'El propietario y los gestores de la carpeta de equipo aún pueden cambiarlo.',
  everyone: 'Todos los que tienen acceso ahora',
  everyoneHint: 'Después podrás quitar personas o reducir su rol aquí.',
  restrictedFolder: 'Carpeta restringida',
  restrictedFile: 'Archivo restringido',
  takeAccess: 'Obtener acceso',
  removesDenials:
    'Se quitan las entradas que te deniegan la lectura, también para las demás personas ' +
    'afectadas.',
  links:
    'Los enlaces a este elemento siguen funcionando. Un enlace a una carpeta superior lo omite.',
  endsLinks:
    'Restringir desactiva los enlaces a este elemento y a su contenido, salvo que los ' +
    'conserves. Un enlace a una carpeta superior lo omite.',
  lowerHint:
    'Las demás personas y grupos conservan su rol. Quien se añada después a la ' +
    'carpeta de equipo no tendrá acceso aquí.',
  isRestricted:
    'Restringido: los roles de la carpeta de equipo y de las carpetas superiores no ' +
    'dan acceso aquí.',
  ownersLimited:
    'Ser propietario de un elemento no permite cambiar aquí sus permisos, salvo a quien puso ' +
    'la restricción.',
  ownersManage: 'Los miembros aún pueden cambiar quién accede a sus propios elementos aquí.',
  limitOwners: 'Retirar este derecho',
  noEntriesHint: 'Nadie tiene acceso. Añade una entrada o quita la restricción.',
};
