// Model-translated from ../en, and not reviewed by a native speaker.
export const conflictsText = {
  empty: 'No hay conflictos',
  emptyHint: 'Si dos personas modifican un archivo a la vez, aquí puedes comparar sus versiones.',
  cause: 'Qué pasó',
  causes: {
    content: 'Editado en dos lugares a la vez',
    name: 'Dos elementos recibieron el mismo nombre',
    edit_delete: 'Editado, pero el archivo se eliminó o no se pudo guardar',
    delete_edit: 'Eliminado en un dispositivo, pero editado en el servidor',
    move: 'Movido con un nombre ya en uso',
  },
  when: 'Fecha',
  state: 'Estado',
  open: 'Por decidir',
  copyKept: 'Copia guardada',
  deletedItem: 'Elemento eliminado',
  current: 'Versión actual',
  other: 'Cambio en conflicto',
  differences: 'Diferencias',
  noContent: 'No hay contenido en este lado.',
  inTrash: 'El archivo está en la papelera.',
  folderInTrash: (folder: string, place: string) =>
    `La carpeta «${folder}» está en la papelera con este archivo. Si conservas el cambio, ` +
    `se guarda como copia en «${place}». Para mantenerlo en su carpeta, restáurala ` +
    'primero.',
  truncated: 'Solo se compara el inicio de estos archivos.',
  download: (side: string) => `Descargar: ${side}`,
  openHint: 'El contenido que no elijas queda en el historial de versiones.',
  keepCurrent: 'Conservar actual',
  useOther: 'Usar este cambio',
  keepBoth: 'Conservar ambos',
  resolved: 'Conflicto resuelto.',
  copiedTo: (place: string) => `El cambio se guardó como copia en «${place}».`,
  someone: 'Alguien',
  copyHint: (name: string) =>
    `El cambio en conflicto se guardó como «${name}». Al elegir una versión o combinar, ` +
    'esa copia va a la papelera.',
  merge: 'Combinar…',
  mergeTitle: 'Combinar ambos cambios',
  mergeClean: 'Los cambios están en líneas distintas. Revisa el resultado antes de guardarlo.',
  mergeChoose: 'Algunos cambios se solapan. Elige qué conservar en cada uno de esos lugares.',
  mergedText: 'Texto combinado',
  saveMerged: 'Guardar el texto combinado',
  overlap: 'Ambos cambiaron esta parte',
  bothInTurn: 'Ambos, uno tras otro',
  linesRemoved: 'Se quitaron las líneas.',
  unchangedLines: (count: number) => `${count} líneas sin cambios`,
  noBase:
    'La versión de la que partieron ambos lados no está disponible, así que no se pueden ' +
    'combinar. Elige uno o conserva ambos.',
  changedAgain:
    'El archivo ha vuelto a cambiar. Compara el texto combinado con su versión más reciente.',
};
