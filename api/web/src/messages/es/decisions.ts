// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const decisionsText = {
  you: 'Tú',
  pause: {
    menu: 'Pausar durante un tiempo',
    halfHour: 'Pausar 30 minutos',
    twoHours: 'Pausar 2 horas',
    untilTomorrow: 'Pausar hasta mañana',
    until: (time: string) => `En pausa hasta el ${time}.`,
  },
  conflict: {
    mine: 'Tu versión',
    theirs: 'La otra versión',
    original: 'El original',
    copy: 'La copia',
    open: 'Abrir',
  },
  activity: {
    by: (name: string) => `Cambio de ${name}`,
    byYou: 'Cambio tuyo',
    versions: 'Ver versiones',
    showInTrash: 'Ver en la papelera local',
    undo: 'Deshacer',
    undoOf: (name: string) => `Deshacer el cambio en ${name}`,
    undoTitles: {
      restore_version: (name: string) => `¿Restaurar la versión anterior de «${name}»?`,
      move_back: (name: string) => `¿Devolver «${name}» a su sitio?`,
      restore_from_trash: (name: string) => `¿Restaurar «${name}»?`,
    },
    undoHints: {
      restore_version:
        'El contenido que tenía este equipo antes del cambio vuelve para todos. El más reciente se conserva como versión.',
      move_back: 'Recupera su nombre y su ubicación anteriores, para todos.',
      restore_from_trash: 'Vuelve de la papelera del servidor, para todos.',
    },
    undoDone: 'El cambio se deshizo en el servidor.',
    undone: 'Deshecho',
  },
  skipped: {
    upload: 'Subir',
    uploadAll: 'Subir todo',
    keepLocal: 'Mantener en local',
    keepAllLocal: 'Mantener todo en local',
    proposal: (name: string) => `Se sincronizaría como «${name}».`,
    useName: 'Usar este nombre',
    ignoreAll: 'Ignorar todo',
    ignored: (count: number) =>
      `${plural(count, 'elemento ignorado', 'elementos ignorados')} en este equipo.`,
    items: (count: number) => `Ver ${plural(count, 'elemento', 'elementos')}`,
    more: (count: number) => `y ${plural(count, 'elemento más', 'elementos más')}`,
    causes: {
      infected: 'Archivos infectados',
      not_scanned: 'Sin análisis antivirus',
      not_allowed: 'Sin permiso',
      quota: 'No hay espacio suficiente',
      disk_full: 'El disco de este equipo está lleno',
      refused: 'Rechazado por el servidor',
      failed: 'No se pudo leer o escribir',
      name_not_allowed: 'Nombres que la carpeta de equipo no permite',
      name_not_supported: 'Nombres que no funcionan en este equipo',
      name_clash: 'Nombres demasiado parecidos',
      name_taken: 'Nombres ya en uso',
      renamed: 'Con un nombre nuevo que no se sincroniza',
      unsynced: 'Movidos a una carpeta que no se sincroniza, o desde ella',
      formerly_ignored: 'Ya no se ignoran',
      kept_local: 'Conservados en este equipo',
      open: 'A la espera de documentos abiertos',
      busy: 'Bloqueados o aún cambiando',
      invalid_pattern: 'Patrones no válidos',
      beside_single_file: 'Junto a un archivo compartido',
      unchecked: 'Carpetas desmarcadas',
      own_folder: 'Carpetas propias de ScaiDrive',
      link: 'Enlaces simbólicos y archivos especiales',
    },
    advice: {
      infected:
        'El antivirus encontró malware en sus últimas versiones, así que no se descargan. Restaura una versión anterior en la aplicación web o consulta a un administrador.',
      not_scanned:
        'Tu organización bloquea los archivos sin analizar. Se descargarán cuando el servidor lo permita.',
      not_allowed: 'Pide a un gestor de la carpeta de equipo permiso para hacer estos cambios.',
      quota: 'Vacía la papelera en la aplicación web o pide una cuota mayor.',
      disk_full: 'Libera espacio en el disco o sincroniza menos carpetas.',
      refused: 'Tus cambios se conservan en este equipo.',
      failed: 'Comprueba los permisos de estos elementos en este equipo.',
      name_not_allowed: 'Cámbiales el nombre para sincronizarlos.',
      name_not_supported: 'Cámbiales el nombre aquí o en la aplicación web.',
      name_clash:
        'Otro nombre solo difiere en las mayúsculas o en la codificación de los acentos. Cambia uno de los dos.',
      name_taken: 'Otro elemento del servidor tiene el mismo nombre. Cambia el del tuyo.',
      renamed: 'Siguen en el servidor con su nombre anterior.',
      unsynced:
        'Tienen cambios sin enviar. Devuélvelos a su sitio o sincroniza también esa carpeta.',
      formerly_ignored:
        'Este equipo los ignoraba hasta que otra persona cambió el archivo de patrones o movió algo. Elige si quieres subirlos.',
      kept_local:
        'Ningún patrón coincide con ellos, pero se quedan en este equipo hasta que los subas. No tienes que hacer nada.',
      open: 'Un cambio, traslado o eliminación de otra persona espera a que cierres el documento en este equipo.',
      busy: 'Se sincronizan en cuanto se desbloqueen o dejen de cambiar.',
      invalid_pattern: 'Estas líneas no tienen efecto hasta que las corrijas.',
      beside_single_file:
        'Esta carpeta solo sincroniza un archivo. Mueve los demás a otra carpeta sincronizada.',
      unchecked:
        'Sus archivos no se suben. Vuelve a marcar la carpeta o mueve los archivos a otro lugar.',
      own_folder: 'Contienen los ajustes de esta aplicación y nunca se sincronizan.',
      link: 'Nunca se sincronizan. Para sincronizar el destino de un enlace, muévelo a esta carpeta.',
    },
  },
  localTrash: {
    title: 'Papelera local',
    hint: 'Los archivos que la sincronización quita de este equipo se guardan aquí hasta 30 días. Si falta espacio, los más antiguos se eliminan antes.',
    size: (count: number, size: string) =>
      `La papelera local contiene ${plural(count, 'archivo', 'archivos')} (${size}).`,
    isEmpty: 'La papelera local está vacía.',
    empty: 'Vaciar la papelera local',
    emptyTitle: '¿Vaciar la papelera local?',
    emptyHint:
      'Sus archivos se eliminan de este equipo de forma definitiva. En el servidor no cambia nada.',
    unconfirmed: (count: number) =>
      `Puede que el servidor no tenga copia de ${plural(count, 'archivo', 'archivos')}, como las versiones que descartaste en un conflicto.`,
  },
  patterns: {
    open: 'Editar patrones para ignorar',
    paused: 'Reanuda primero la sincronización.',
    title: (name: string) => `Qué ignorar en «${name}»`,
    hint: 'Los elementos ignorados se quedan donde están, aquí y en el servidor, y no se sincronizan. Si quitas un patrón, se ponen al día con los cambios y se descargan los que falten.',
    device: 'En este equipo',
    deviceHint:
      'Un patrón por línea. *.tmp vale en todas las carpetas, /build solo en el nivel superior y [*] es un asterisco literal.',
    shared: 'Para todos los que sincronizan esta carpeta',
    sharedHint: 'Se guarda en el archivo .scaidriveignore, con la sintaxis de .gitignore.',
    reload: 'Descartar mis cambios y recargar',
  },
};
