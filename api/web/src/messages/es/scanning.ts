// Model-translated from ../en, and not reviewed by a native speaker.
export const scanningText = {
  statuses: {
    clean: 'No se encontró malware',
    infected: 'Infectado',
    released: 'Señalado, pero desbloqueado',
    pending: 'Aún sin analizar',
    not_scanned: 'Sin analizar',
  },
  causes: {
    too_large: 'Sin analizar: demasiado grande',
    encrypted: 'Sin analizar: cifrado',
    unsupported: 'Sin analizar: formato no compatible',
    failed: 'Sin analizar: el análisis falló',
  },
  errors: {
    infected:
      'El antivirus encontró malware en este archivo, así que no se puede abrir ni descargar. ' +
      'Usa una versión anterior o consulta a un administrador.',
    pending: 'El antivirus aún no ha analizado este archivo. Inténtalo más tarde.',
    unscanned:
      'Tu organización bloquea los archivos que el antivirus no ha analizado. Consulta a un ' +
      'administrador.',
  },
};
