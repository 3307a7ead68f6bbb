// Model-translated from ../en, and not reviewed by a native speaker.
export const sharedItemsText = {
  sharedBy: 'Compartido por',
  sharedAt: 'Compartido',
  ownerPrefix: 'Propietario:',
  renameForMe: 'Cambiar nombre para mí',
  renameForAll: 'Cambiar nombre para todos',
  ownNameHint: (name: string) =>
    'Solo tú ves este nombre, aquí y en tus dispositivos. ' + `Déjalo vacío para usar «${name}».`,
  mountName: 'Nombre en tus dispositivos',
  onlyShares: 'Abre una de las carpetas de equipo de arriba para ver sus archivos',
  leave: 'Quitar de mi lista',
  left: (name: string) => `Se quitó «${name}» de tu lista. Ya no tienes acceso.`,
  cannotLeave: (name: string) =>
    `«${name}» sigue en tu lista: está compartido con uno de tus grupos o con todos.`,
  staysInShare:
    'Un elemento compartido contigo no se puede mover a otra carpeta de equipo. Cópialo.',
  uploadVersion: 'Subir una nueva versión',
  versionQuestion: (dropped: string, name: string) =>
    `¿Convertir «${dropped}» en la nueva versión de «${name}»? El nombre y las versiones ` +
    'anteriores se conservan.',
  addSeparately: 'Añadir como archivo aparte',
  readOnly: (name: string) =>
    `No puedes modificar «${name}». Pide permiso de edición a su propietario.`,
  oneFileOnly: 'Una nueva versión debe ser un solo archivo.',
};
