// Model-translated from ../en, and not reviewed by a native speaker.
export const pdfText = {
  pages: 'Páginas',
  pageNumber: 'Número de página',
  ofPages: (count: number) => `de ${count}`,
  zoomIn: 'Ampliar',
  zoomOut: 'Reducir',
  fitWidth: 'Ajustar al ancho',
  find: 'Buscar en el documento',
  previousMatch: 'Coincidencia anterior',
  nextMatch: 'Coincidencia siguiente',
  match: (number: number, count: number) => `${number} de ${count}`,
  searching: 'Buscando…',
  noMatches: 'Sin coincidencias',
  internalLink: 'Enlace dentro del documento',
  note: 'Nota',
  print: 'Imprimir',
  preparing: (done: number, count: number) => `Preparando las páginas: ${done} de ${count}`,
  tooLongToPrint: (count: number) => `Descarga el archivo para imprimir más de ${count} páginas.`,
  printFailed: 'No se pudo preparar una página. Descarga el archivo para imprimirlo.',
  locked: 'Este PDF necesita una contraseña',
  lockedHint: 'La contraseña no se envía al servidor.',
  password: 'Contraseña del documento',
  wrongPassword: 'Contraseña incorrecta. Inténtalo de nuevo.',
};

export const viewerText = {
  unplayable: 'Este navegador no puede reproducir el vídeo',
  soundOnly: 'Reproducir solo el sonido',
  missingTool:
    'Al servidor le falta el programa que convierte este formato. Descarga el archivo o ' +
    'pide a un administrador que instale el programa.',
  brokenLink: 'El elemento enlazado no existe o no tienes acceso a él.',
  footnotes: 'Notas al pie',
  gone: {
    trashed: 'Este archivo se ha movido a la papelera.',
    unavailable: 'Este archivo se ha eliminado o ya no tienes acceso a él.',
  },
  openTrash: 'Abrir la papelera',
};

export const editorText = {
  edit: 'Editar',
  text: 'Texto del archivo',
  unsaved: 'Sin guardar',
  saving: 'Guardando…',
  saved: 'Guardado',
  notSaved: (reason: string) => `No se pudo guardar el archivo. ${reason}`,
  unencodable: (character: string, encoding: string) =>
    `El editor no puede escribir «${character}» en la codificación ${encoding}.`,
  saveAsUtf8: 'Guardar como UTF-8',
  restoreAndSave: 'Restaurar y guardar',
  downloadText: 'Descargar tu texto',
  conflict: 'El archivo cambió mientras lo editabas. Tu texto se conserva en Conflictos.',
  compare: 'Comparar ambas versiones',
  leaveTitle: '¿Guardar los cambios?',
  leaveWarning: (name: string) => `Tus cambios en «${name}» no están guardados.`,
  keepEditing: 'Seguir editando',
  discard: 'Descartar',
  checkEncoding:
    'La codificación es una estimación. Si el texto se ve mal, elige otra antes de escribir.',
  cannotEdit: 'Este archivo no se puede editar aquí',
  problems: {
    readOnly: 'Puedes leerlo, pero no modificarlo.',
    tooLarge: (size: string) => `Ocupa más de ${size}. Descárgalo para editarlo.`,
    binary: 'Contiene datos que no son texto. Descárgalo para editarlo.',
    invalid: (encoding: string) =>
      `Algunos bytes no son válidos en la codificación ${encoding} y cambiarían al guardar.`,
    unsupported: (encoding: string) =>
      `El editor no puede escribir la codificación ${encoding}. Descarga el archivo para ` +
      'editarlo.',
    mixedLineEndings:
      'Mezcla distintos finales de línea, que cambiarían al guardar. Descárgalo para editarlo.',
  },
  formatting: 'Formato',
  heading: 'Título',
  bold: 'Negrita',
  italic: 'Cursiva',
  bullets: 'Lista con viñetas',
  numbers: 'Lista numerada',
  quote: 'Cita',
  code: 'Código',
  link: 'Enlace',
  outdated: 'Desactualizado',
  inConflict: 'En conflicto',
  newer: 'Se ha guardado una versión más reciente de este archivo.',
  newerBy: (name: string) => `${name} ha guardado una versión más reciente de este archivo.`,
  loadNewer: 'Cargar la nueva versión',
  rival: 'Otro cambio está en conflicto con esta versión.',
  rivalBy: (name: string) => `Un cambio de ${name} está en conflicto con esta versión.`,
  yourText: 'Tu texto',
  lockedHint: 'No podrás guardar hasta que termine el bloqueo.',
  openHint: 'Si ambos guardáis, habrá que combinar los cambios.',
};
