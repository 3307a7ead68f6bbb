// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const antivirusText = {
  title: 'Antivirus',
  description:
    'Los archivos se analizan tras cada subida. Un archivo infectado sigue visible, pero no ' +
    'se puede abrir, descargar ni sincronizar.',
  states: {
    off: 'Desactivado',
    on: 'Activado',
    down: 'Antivirus caído',
  },
  hints: {
    off: 'Los archivos no se analizan.',
    on: 'Las cifras cuentan versiones de archivos.',
    down:
      'Ningún antivirus funciona, así que los archivos nuevos no se analizan. El operador del ' +
      'servidor debe resolverlo.',
  },
  howToEnable: 'Para activarlo, instala ClamAV como indica el manual y ejecuta esto en un nodo:',
  askOperator: 'Pide al operador del servidor que lo active.',
  outdated:
    'Las firmas están desactualizadas, así que el antivirus puede pasar por alto malware ' +
    'nuevo. El operador del servidor debe actualizarlas.',
  blocked: 'Bloqueado',
  released: 'Desbloqueado',
  blockedCount: 'Infectadas',
  releasedCount: 'Desbloqueadas',
  waitingCount: 'En cola',
  policy: 'Archivos sin analizar',
  policyHint: 'Son los archivos que el antivirus no puede leer, y los nuevos mientras está caído.',
  policies: {
    allow: 'Permitirlos',
    refuse: 'Bloquearlos',
  },
  policyHints: {
    allow: 'Se marcan como sin analizar y se pueden abrir.',
    refuse:
      'No se pueden abrir, descargar ni sincronizar. Mientras el antivirus esté caído, esto ' +
      'incluye todos los archivos nuevos.',
  },
  files: 'Archivos infectados',
  filesHint: 'Elimina una versión, o desbloquéala si es una falsa alarma.',
  unscannedFiles: 'Archivos que no se pudieron analizar',
  unscannedHint: 'Si estos archivos están bloqueados, puede liberar uno en el que confíe.',
  releaseUnscanned:
    'El antivirus no pudo analizar este archivo. Este y todo archivo con el mismo contenido ' +
    'se podrán descargar, aunque estos archivos estén bloqueados.',
  noFiles: 'No se han encontrado archivos infectados.',
  file: 'Archivo',
  finding: 'Detección',
  uploadedBy: 'Subido por',
  foundAt: 'Detectado',
  version: (version: number) => `Versión ${version}`,
  oldVersion: (version: number) => `Versión anterior ${version}`,
  trashed: 'En la papelera',
  release: 'Desbloquear',
  releaseTitle: (name: string) => `¿Desbloquear «${name}»?`,
  releaseWarning: (signature: string) =>
    `El antivirus encontró «${signature}». Este archivo, y todos los que tengan el mismo ` +
    'contenido, se podrán descargar y se sincronizarán con los dispositivos. Desbloquéalo ' +
    'solo si sabes con certeza que es inofensivo.',
  blockAgain: 'Volver a bloquear',
  deleteTitle: (version: number, name: string) => `¿Eliminar la versión ${version} de «${name}»?`,
  deleteWarnings: {
    old: 'Esta versión se elimina definitivamente. Las demás se conservan.',
    current:
      'Esta versión se elimina definitivamente y la sustituye la última versión anterior no ' +
      'infectada. Si no hay ninguna, se elimina definitivamente todo el archivo.',
    trashed: 'El archivo está en la papelera. Se elimina definitivamente, con todas sus versiones.',
  },
  overview: {
    infected: (count: number) =>
      `${plural(count, 'versión infectada bloqueada', 'versiones infectadas bloqueadas')}.`,
    down: 'Un antivirus no funciona.',
    outdated: 'Las firmas del antivirus están desactualizadas.',
    setup: 'Analiza los archivos con el antivirus ClamAV.',
  },
};
