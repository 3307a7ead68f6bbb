// Model-translated from ../en, and not reviewed by a native speaker.
export const changesText = {
  progress: (done: string, total: string) => `Hecho: ${done} de ${total}`,
  stopped: (items: string) => `Detenido. Sin cambios: ${items}.`,
  unknown: (subject: string) =>
    `El servidor no respondió. Comprueba en la lista qué pasó con ${subject}.`,
  changedSince: 'Se modificó entretanto, así que se queda como está.',
  notChanged: (items: string) => `Sin cambios: ${items}`,
  more: (items: string) => `No se muestran: ${items}`,
  unnamed: 'Un elemento de la papelera',
  undone: (action: string) => `Deshecho: ${action}`,
  undoneFor: (subject: string) => `Deshecho para ${subject}.`,
  keptUntil: (date: string) => `Se conserva hasta el ${date}`,
  find: 'Buscar por nombre o ruta',
  noMatch: 'No se encontró nada en la papelera',
  wholeTrash: 'Mostrar toda la papelera',
  inTrash: (name: string) => `«${name}» en la papelera`,
  purgeWithFolder: 'Esto solo se puede eliminar definitivamente junto con su carpeta.',
  nothingToPurge: 'La papelera no tiene nada que puedas eliminar definitivamente.',
  undoRestore: '¿Deshacer esta restauración?',
  undoCount: (items: string) => `Vuelta al estado anterior a la restauración: ${items}.`,
  kept: (items: string) => `Se conserva por cambios posteriores o falta de permisos: ${items}.`,
  earliest: (time: string) => `El momento más antiguo que se puede restaurar es ${time}.`,
};
