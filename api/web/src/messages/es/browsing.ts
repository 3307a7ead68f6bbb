// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const browsingText = {
  systemFilesSkipped: (count: number) =>
    `${plural(count, 'archivo del sistema omitido', 'archivos del sistema omitidos')}, como .DS_Store o Thumbs.db.`,
  uploadAnyway: 'Subir de todos modos',
  emptyFoldersOmitted:
    'El diálogo de carpetas del navegador omite las carpetas vacías. Para conservarlas, arrastra la carpeta aquí.',
  suggestions: 'Sugerencias',
  showAll: (count: number) => `Mostrar las ${count}`,
  goToMyFiles: 'Ir a Mis archivos',
  show: 'Mostrar',
  byYou: 'Abiertos o modificados por ti',
  byOthers: 'Modificados por otros',
  emptyRecentHint: 'Abre, sube o modifica un archivo y aparecerá aquí.',
};
