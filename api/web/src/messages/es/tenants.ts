// Model-translated from ../en, and not reviewed by a native speaker.
export const tenantDeletionText = {
  action: 'Eliminar organización',
  title: (name: string) => `¿Eliminar «${name}»?`,
  warning:
    'Sus usuarios pierden el acceso de inmediato. Tras el periodo de gracia, sus usuarios, ' +
    'archivos y registro de auditoría se eliminan definitivamente. Las copias de seguridad ' +
    'existentes los conservan.',
  confirm: (name: string) => `Escribe «${name}» para confirmar`,
  wrongName: 'El nombre no coincide.',
  graceDays: 'Periodo de gracia en días',
  graceHint: 'Con 0, la eliminación empieza ya y no se puede cancelar.',
  cancel: 'Cancelar eliminación',
  reschedule: 'Cambiar periodo de gracia',
  list: 'Eliminaciones pendientes',
  purgeAt: 'Eliminación definitiva',
  states: {
    scheduled: 'Programada',
    blocked: 'Bloqueada',
    purging: 'Eliminando metadatos',
    collecting: 'Esperando la limpieza y las copias de seguridad',
    wiping: 'Limpiando los discos',
  },
};

export const tenantTransferText = {
  export: 'Exportar organización',
  exportTitle: (name: string) => `Exportar «${name}»`,
  exportHint:
    'Escribe sus usuarios, archivos, permisos y registro de auditoría en un archivo cifrado. ' +
    'Para trasladar la organización, suspéndela antes de la última exportación.',
  update: 'Actualizar una exportación anterior en esta ubicación',
  key: 'Clave de exportación',
  newKeyHint: 'El archivo no se puede leer sin esta clave. Solo se muestra una vez.',
  keyHint: 'Para una copia de seguridad de un clúster, usa su clave de recuperación.',
  import: 'Importar organización',
  activate: 'Activar la organización si estaba suspendida',
  options: 'Opciones de importación',
  newName: 'Nuevo nombre',
  tenantHint: 'Su nombre o identificador, si la copia contiene varias.',
  snapshot: 'Número de la exportación o copia',
  snapshotHint: 'La más reciente, por defecto.',
  acceptLoss: 'Continuar sin el contenido de los archivos dañados',
  follow: 'Seguir copiando hasta que se exporte la organización suspendida',
  list: 'Exportaciones e importaciones',
  size: 'Tamaño',
  directions: {
    export: (location: string) => `Exportación a ${location}`,
    import: (location: string) => `Importación desde ${location}`,
  },
};
