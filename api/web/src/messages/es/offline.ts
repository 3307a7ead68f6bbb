// Model-translated from ../en, and not reviewed by a native speaker.
export const offlineText = {
  youAreOffline: 'No tienes conexión',
  hint: 'La aplicación se reconecta sola. Los archivos que añadas se subirán entonces.',
  keep: 'Guardar para usar sin conexión',
  remove: 'Quitar la copia sin conexión',
  available: 'Disponible sin conexión',
  description:
    'Copias en este dispositivo. El navegador puede quitarlas, por ejemplo si falta espacio.',
  empty: 'No hay archivos sin conexión',
  emptyHint: 'Elige «Guardar para usar sin conexión» en Más, en el menú de un archivo.',
  upload: 'Subir a Mis archivos',
  waiting: 'Aún no se ha descargado',
  noSpace: 'Falta espacio en este dispositivo.',
  outdated: 'Aún no se ha podido descargar una versión más reciente.',
  missing: 'El navegador ha quitado esta copia. Se descargará de nuevo cuando tengas conexión.',
  turnedOff: 'Tu organización ha desactivado los archivos sin conexión.',
  noShell:
    'Los archivos están guardados, pero la aplicación no. Puede que no se abra sin conexión.',
  retries: 'La aplicación volverá a intentarlo.',
  uploadNotSaved:
    'No se pudo guardar la subida en este dispositivo. Deja esta página abierta hasta que acabe.',
  uploadsCancelled:
    'Al terminar tu sesión se quitaron subidas pendientes. Vuelve a subir esos archivos.',
  tooMany: (count: number) =>
    `Puede haber como máximo ${count} archivos sin conexión. Quita antes algunas copias.`,
  unavailable: (name: string) => `«${name}» no está disponible sin conexión.`,
  storing: (subject: string) => `Guardando ${subject} en este dispositivo…`,
  stored: (subject: string) => `Disponible sin conexión: ${subject}`,
  notStored: (subject: string) => `No se pudo guardar ${subject}.`,
  full: (subject: string) =>
    `Falta espacio para ${subject}. Libera espacio o quita copias sin conexión.`,
  lost: (subject: string) =>
    `Se quitó de este dispositivo tras una eliminación o un cambio de acceso: ${subject}`,
  expired: (subject: string) =>
    `Se quitó de este dispositivo tras demasiado tiempo sin conexión: ${subject}`,
};
