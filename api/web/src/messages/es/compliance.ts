// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const scopeText = {
  type: 'Se aplica a',
  types: {
    user: 'Usuario',
    group: 'Grupo',
    share: 'Carpeta de equipo',
    folder: 'Carpeta',
    file: 'Archivo',
    tenant: 'Todos los archivos',
  },
  hints: {
    user: 'Los archivos del usuario y todo el contenido de sus carpetas personal y de equipo.',
    group: 'Los archivos de las carpetas de equipo del grupo y los de sus miembros.',
    share: 'Todo el contenido de la carpeta de equipo.',
    folder: 'Todo el contenido de la carpeta y sus subcarpetas.',
    file: 'Un archivo.',
    tenant: 'Todos los archivos de esta organización.',
  },
  path: 'Ruta en la carpeta de equipo',
  deleted: 'Ya no existe',
  deletedGroup: 'Grupo eliminado',
  pathExample: '/contracts/2026',
  wrongType: (path: string, type: string) =>
    `${path} no es ${{ file: 'un archivo', folder: 'una carpeta' }[type] ?? type}.`,
  remove: (name: string) => `Quitar ${name}`,
};

export const holdsText = {
  title: 'Retención legal',
  description:
    'Nadie puede eliminar definitivamente los archivos retenidos ni sus versiones. Los ' +
    'usuarios siguen trabajando.',
  add: 'Añadir retención',
  edit: 'Editar retención',
  none: 'No hay retenciones legales',
  noneHint: 'Añade una para preservar archivos para un litigio o una investigación.',
  active: (date: string) => `Activa desde el ${date}`,
  released: (date: string) => `Levantada el ${date}`,
  addScope: 'Añadir ámbito',
  scopesOf: (name: string) => `Ámbitos de ${name}`,
  noScopes:
    'Esta retención aún no cubre nada. Añade un usuario, grupo, carpeta de equipo o carpeta.',
  names: 'Nombres de archivo',
  allNames: 'Todos',
  except: (patterns: string) => `, excepto ${patterns}`,
  include: 'Solo estos nombres de archivo',
  exclude: 'Excepto estos nombres de archivo',
  patternHint: 'Opcional. Por ejemplo: *.pdf, contract-*',
  removeTitle: (name: string) => `¿Quitar «${name}» de la retención?`,
  release: 'Levantar',
  releaseTitle: (name: string) => `¿Levantar «${name}»?`,
  releaseWarning:
    'Se eliminarán definitivamente los elementos de la papelera y las versiones anteriores ' +
    'conservados solo por este motivo. No se puede deshacer.',
  deleteWarning: 'Se eliminará la ficha. El registro de auditoría conserva su historial.',
  export: 'Exportar',
  exportsOf: (name: string) => `Exportaciones de ${name}`,
  exported: 'Exportado',
  contents: 'Contenido',
  summary: (files: number, versions: number, size: string) =>
    `${plural(files, 'archivo', 'archivos')}, ${plural(versions, 'versión', 'versiones')}, ` +
    `${size}`,
  download: (part: number, parts: number) =>
    parts === 1 ? 'Descargar ZIP' : `Descargar parte ${part} de ${parts}`,
  deleteExport: 'Eliminar exportación',
};

export const retentionText = {
  title: 'Conservación',
  description:
    'Conserva los archivos un tiempo mínimo y actúa sobre los antiguos. La retención legal ' +
    'siempre prevalece.',
  add: 'Añadir política',
  edit: 'Editar política',
  run: 'Ejecutar',
  started: 'Las políticas se están ejecutando. Síguelas en Tareas.',
  none: 'No hay políticas de conservación',
  noneHint: 'Añade una para conservar documentos el tiempo exigido o limpiar archivos antiguos.',
  policy: 'Política',
  trigger: 'Contar días desde',
  triggers: { modification: 'El último cambio', creation: 'La creación' },
  minimum: 'Días de conservación',
  minimumHint: 'Hasta entonces no hay eliminación definitiva.',
  days: 'Días hasta la acción',
  noTerm: 'Indica los días de conservación, los días hasta la acción o ambos.',
  daysHint: 'Déjalo vacío para no hacer nada.',
  action: 'Acción',
  actions: {
    delete: 'Mover a la papelera',
    archive: 'Pasar a solo lectura',
    quarantine: 'Ocultar a los usuarios',
  },
  keeps: 'Plazo',
  after: (action: string, days: number) => `${action} tras ${plural(days, 'día', 'días')}`,
  nothing: 'Ninguna',
  deleteWarning:
    'Sus archivos podrán volver a eliminarse definitivamente. Las acciones pasadas no se ' +
    'deshacen.',
  confirmTitle: 'Esta política afecta a archivos existentes',
  confirmLabel: (due: number) => `Aplicar a ${plural(due, 'archivo', 'archivos')}`,
  effect: (action: string, due: number, files: number, size: string) =>
    `${action}: ${due.toLocaleString('es')} de ${plural(files, 'archivo', 'archivos')} ` +
    `(${size}), de inmediato.`,
  spared: (held: number, kept: number) =>
    `Excepciones: ${plural(held, 'archivo', 'archivos')} con retención legal y ` +
    `${plural(kept, 'archivo', 'archivos')} que otra política conserva más tiempo.`,
  dueFiles: 'Archivos afectados',
  more: (count: number) => `y ${plural(count, 'archivo', 'archivos')} más`,
};
