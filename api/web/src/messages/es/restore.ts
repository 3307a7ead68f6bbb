// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const restoreText = {
  menu: 'Restaurar a una fecha',
  title: (name: string) => `Restaurar «${name}»`,
  hint:
    'Los archivos recuperan su contenido, nombre y ubicación anteriores, y los más nuevos ' +
    'van a la papelera. Los permisos no cambian. Tienes siete días para deshacer una ' +
    'restauración.',
  time: 'Restaurar al',
  timeHint: 'En tu zona horaria.',
  submit: 'Restaurar',
  unchanged: 'No hay cambios desde entonces.',
  incomplete: 'Hay demasiados cambios para la vista previa. La restauración los incluye todos.',
  changes: 'Cambios',
  item: 'Elemento',
  change: 'Cambio',
  actions: {
    undelete: 'Fuera de la papelera',
    move: 'Nombre o ubicación anterior',
    revert: 'Contenido anterior',
    trash: 'A la papelera',
  },
  counts: {
    reverted: 'Contenido anterior',
    moved: 'Nombre o ubicación anterior',
    undeleted: 'Fuera de la papelera',
    trashed: 'A la papelera',
    unavailable: 'Ya no disponible',
    skipped: 'Bloqueado o sin permiso',
  },
  running: 'Restaurando. Puedes cerrar esta ventana.',
  restored: (time: string) => `Se restauró el estado del ${time}.`,
  undone: 'Se deshizo la última restauración.',
  stopped: 'La última restauración se detuvo antes de terminar.',
  skippedHint:
    'Los elementos omitidos pueden estar en una carpeta restringida: en el diálogo de ' +
    'compartir, elige «Obtener acceso» en «Compartido dentro» y restaura de nuevo.',
  lostAccess: (count: string) => `Accesos no restaurados: ${count}`,
  lostAccessFailed: (reason: string) =>
    `No se pudo comprobar si se restauraron todos los accesos. ${reason}`,
  hadAccess: 'Tenía acceso',
  others: 'Todos los demás',
  incompleteResult: (count: number) =>
    `No fue posible restaurar ${plural(count, 'elemento', 'elementos')}.`,
};
