// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accountFolderText = {
  title: 'Carpeta de ScaiDrive',
  hint: 'Las carpetas de equipo nuevas aparecen aquí automáticamente.',
  oneFolder: 'Guardar todo en una sola carpeta',
  oneFolderHint: 'Sigue a las carpetas de equipo que se añaden, cambian de nombre o se eliminan.',
  turnOn: 'Activar',
  location: 'Dónde guardar tus archivos',
  existing: 'Lo que ya hay en esta carpeta no se sube, salvo lo que se indica abajo.',
  copy: {
    use: (path: string) => `Usar los archivos de ${path}`,
    unused: 'Se quedan como están. Se crea una carpeta aparte.',
    identical: (count: number) =>
      `Idénticos, no se transfieren de nuevo: ${plural(count, 'archivo', 'archivos')}`,
    outdated: (count: number) =>
      `Obsoletos, se mueven a la papelera local: ${plural(count, 'archivo', 'archivos')}`,
    added: (count: number) => `Nuevos, se suben: ${plural(count, 'archivo', 'archivos')}`,
    addedShared: (count: number) =>
      'Nuevos, se suben y los verán los demás miembros de la carpeta de equipo: ' +
      plural(count, 'archivo', 'archivos'),
  },
  all: 'Seleccionar todo',
  total: (size: string) => `${size} seleccionados`,
  counting: 'Calculando…',
  tooLarge: 'No cabe en el disco. Selecciona menos o elige otra ubicación.',
  automatic: 'Añadir las carpetas de equipo nuevas automáticamente',
  askAbove: 'Preguntar a partir de (MB)',
  offer: (name: string) => `¿Sincronizar «${name}»?`,
  offerReasons: {
    large: (size: string) => `Es nuevo y ocupa ${size} en este equipo.`,
    noSpace: (size: string) => `Ocupa ${size} y el disco no tiene suficiente espacio libre.`,
    failed: 'No se pudo añadir.',
  },
  accept: 'Sincronizar',
  decline: 'No sincronizar',
  outdated: 'Tu carpeta de ScaiDrive no está al día',
  setUpAgain: 'Configurar de nuevo',
  news: 'Cambios en tu carpeta',
  unsynced: (path: string) => `Sin sincronizar en ${path}`,
  unsyncedHint: 'Solo están en este equipo. Muévelos a una carpeta sincronizada o sácalos de esta.',
  unsyncedReasons: {
    kept: 'Tu acceso terminó. Puede que el servidor no tenga estos archivos.',
    stopped: 'Esta carpeta ya no se sincroniza.',
    outside: 'No está en ninguna carpeta sincronizada.',
    in_use: 'Se moverá cuando lo cierre el programa que lo usa.',
    failed: 'No se pudo mover.',
    waiting: 'Se moverá cuando deje de cambiar.',
  },
  dragged: (path: string) =>
    `Procede de ${path}. Devuélvelo a su sitio o muévelo a otra carpeta sincronizada.`,
  toPersonal: (name: string) => `Mover a «${name}»`,
  move: 'Mover carpeta',
  moveTitle: (name: string) => `Mover «${name}»`,
  moving: (path: string) => `Moviendo a ${path}`,
  movingHint: 'La sincronización continúa después. No edites estos archivos hasta entonces.',
  cancelMove: 'Cancelar el traslado',
};
