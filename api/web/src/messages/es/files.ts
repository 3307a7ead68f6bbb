// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const filesText = {
  name: 'Nombre',
  modified: 'Modificado',
  modifiedBy: 'Modificado por',
  lastActivity: 'Última actividad',
  size: 'Tamaño',
  location: 'Ubicación',
  owner: 'Propietario',
  folder: 'Carpeta',
  folders: 'Carpetas',
  favorite: 'Favorito',
  readOnly: 'Solo lectura',
  items: (count: number) => plural(count, 'elemento', 'elementos'),
  subject: (count: number, name: string) =>
    count === 1 ? `«${name}»` : plural(count, 'elemento', 'elementos'),

  breadcrumbs: 'Ruta de navegación',
  parentFolders: 'Carpetas superiores',
  toolbar: 'Barra de herramientas',
  sortBy: 'Ordenar por',
  showGrid: 'Ver como cuadrícula',
  showList: 'Ver como lista',
  select: (name: string) => `Seleccionar ${name}`,
  selectAll: 'Seleccionar todo',
  selected: (count: number) => `Selección: ${count.toLocaleString('es')}`,
  clearSelection: 'Anular selección',
  actions: 'Acciones',
  actionsFor: (name: string) => `Acciones para ${name}`,
  moreActions: 'Más acciones',

  open: 'Abrir',
  preview: 'Vista previa',
  showInFolder: 'Ver en la carpeta',
  download: 'Descargar',
  downloadFolder: 'Descargar esta carpeta como ZIP',
  share: 'Compartir',
  shareFolder: 'Compartir carpeta',
  addFavorite: 'Añadir a favoritos',
  removeFavorite: 'Quitar de favoritos',
  rename: 'Renombrar',
  moveTo: 'Mover',
  copyTo: 'Copiar',
  paste: 'Pegar',
  details: 'Detalles',
  activity: 'Actividad',
  versions: 'Versiones',
  delete: 'Eliminar',
  deleteKey: 'Supr',
  newFolder: 'Nueva carpeta',
  upload: 'Subir',
  sendCopy: 'Enviar una copia',
  uploadFiles: 'Subir archivos',
  uploadFolder: 'Subir una carpeta',
  dropHint: (folder: string) => `Suelta para subir a «${folder}»`,

  pickerTitle: {
    move: (subject: string) => `Mover ${subject}`,
    copy: (subject: string) => `Copiar ${subject}`,
  },
  pickerSubmit: { move: 'Mover aquí', copy: 'Copiar aquí' },
  back: 'Atrás',
  allShares: 'Todas las ubicaciones',
  noSubfolders: 'No hay subcarpetas',
  cannotAddHere: 'No tienes permiso para añadir elementos aquí.',

  source: {
    title: {
      delete: '¿Eliminar en ambos lugares?',
      move: '¿Mover fuera de una carpeta conectada?',
    },
    places: {
      smb: (name: string) => `en el servidor de archivos (${name})`,
      sharepoint: (name: string) => `en SharePoint (${name})`,
    },
    join: (places: string[]) => places.join(' y '),
    warning: {
      delete: (subject: string, places: string) =>
        `Esto también elimina ${subject} ${places}, para todos los que trabajan allí.`,
      move: (subject: string, places: string) =>
        `Este movimiento elimina ${subject} ${places}, para todos los que trabajan allí.`,
    },
    hint: {
      delete:
        'ScaiDrive guarda una copia en su papelera. Las eliminaciones masivas esperan la ' +
        'aprobación de un administrador.',
      move: 'Para conservar allí los originales, haz una copia.',
    },
    submit: { delete: 'Eliminar en ambos lugares', move: 'Mover igualmente' },
    contents: (places: string) =>
      `Los archivos que esto quite de una carpeta conectada también se eliminan ${places}.`,
  },

  onClipboard: {
    move: (subject: string) => `Abre una carpeta y usa Ctrl+V para mover ${subject} allí.`,
    copy: (subject: string) => `Abre una carpeta y usa Ctrl+V para copiar ${subject} allí.`,
  },
  working: (subject: string) => `Procesando ${subject}…`,
  trashed: (subject: string) => `Moviste ${subject} a la papelera.`,
  restored: (subject: string) => `Restauraste ${subject}.`,
  purged: (subject: string) => `Eliminaste definitivamente ${subject}.`,
  moved: (subject: string, folder: string) => `Moviste ${subject} a «${folder}».`,
  copied: (subject: string, folder: string) => `Copiaste ${subject} a «${folder}».`,
  renamed: (name: string) => `Ahora se llama «${name}».`,
  nothingToUndo: 'No hay nada que deshacer.',
  downloadFailed: 'La descarga no se inició. Reinténtalo.',
  showInTrash: 'Mostrar en la papelera',
  linkNotKept: (reason: string) => `Un enlace sigue desactivado. ${reason}`,
  containsUndeletable: 'Contiene elementos que no puedes eliminar.',
  failed: (name: string, others: number, reason: string) =>
    'La acción falló para ' +
    `«${name}»${others ? ` y ${plural(others, 'elemento más', 'elementos más')}` : ''}. ` +
    `${reason}`,

  emptyFolder: 'Esta carpeta está vacía',
  emptyFolderHint: 'Suelta aquí archivos o carpetas para subirlos.',
  uploadOnly: 'Aquí puedes subir archivos',
  uploadOnlyHint:
    'Suelta archivos aquí. No puedes ver el contenido de esta carpeta, ni siquiera lo que ' +
    'subas.',
  emptyReadOnlyHint: 'Los archivos aparecerán aquí cuando alguien los añada.',
  emptyRecent: 'No hay archivos recientes',
  favoritesHint: 'Archivos y carpetas que marcaste con una estrella',
  emptyFavorites: 'No hay favoritos',
  emptyFavoritesHint: 'Elige «Añadir a favoritos» en el menú de un elemento para tenerlo a mano.',
  sharedHint: 'Archivos y carpetas individuales compartidos contigo',
  emptyShared: 'No hay archivos ni carpetas compartidos contigo',
  emptySharedHint: 'Las carpetas de equipo de las que eres miembro aparecen en Carpetas de equipo.',
  goToShares: 'Ir a Carpetas de equipo',
};
