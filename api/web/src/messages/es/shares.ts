// Model-translated from ../en, and not reviewed by a native speaker.
export const sharesText = {
  newShare: 'Nueva carpeta de equipo',
  newShareHint:
    'Una carpeta de equipo es una carpeta de primer nivel con sus propios miembros, ' +
    'papelera y cuota.',
  description: 'Descripción (opcional)',
  central: 'Carpeta de equipo central',
  centralHint: 'Para un departamento o toda la organización, en vez de un proyecto.',
  role: 'Tu rol',
  roles: {
    editor: 'Editar sin eliminar',
    uploader: 'Solo subir',
    reader: 'Puede ver',
    contributor: 'Puede editar',
    admin: 'Puede gestionar',
    owner: 'Propietario',
  },
  members: 'Miembros',
  membersFailed: (reason: string) => `La carpeta de equipo se creó sin miembros. ${reason}`,
  settings: 'Ajustes',
  others: 'Otras carpetas de equipo que puedes abrir',
  deletedShares: 'Carpetas de equipo eliminadas',
  deleted: (name: string) => `Se eliminó la carpeta de equipo «${name}».`,
  empty: 'Aún no hay carpetas de equipo',
  emptyHint:
    'Crea una carpeta de equipo para un grupo o proyecto y añade a quienes trabajan en ella.',
};

export const trashText = {
  share: 'Ubicación',
  hint: 'Los elementos eliminados ocupan almacenamiento hasta que vencen.',
  originalLocation: 'Ubicación original',
  deleted: 'Eliminado',
  deletedBy: 'Eliminado por',
  restore: 'Restaurar',
  purge: 'Eliminar definitivamente',
  purgeTitle: '¿Eliminar definitivamente?',
  purgeWarning: (subject: string) =>
    `Vas a eliminar ${subject} con todas sus versiones. No se puede deshacer.`,
  emptiedIn: (places: string) => `Vas a vaciar la papelera de: ${places}`,
  emptyTrash: 'Vaciar papelera',
  empty: 'La papelera está vacía',
  emptyHint: 'Aquí puedes restaurar los archivos y carpetas eliminados.',
};
