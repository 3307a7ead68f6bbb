// Model-translated from ../en, and not reviewed by a native speaker.
export const encryptionText = {
  title: 'Cifrado',
  description:
    'Protege el contenido de los archivos, las vistas previas y el índice de búsqueda en los ' +
    'discos. Los nombres y otros metadatos no se cifran.',
  states: {
    off: 'Desactivado',
    converting: 'Cifrando',
    purging: 'Eliminando copias antiguas',
    complete: 'Cifrado',
    incomplete: 'Incompleto',
  },
  hints: {
    off: 'Quien tenga un disco puede leer su contenido.',
    converting:
      'El contenido existente se está cifrando con las claves más recientes. Los archivos ' +
      'siguen disponibles.',
    purging: 'Cada nodo está eliminando de sus discos las copias sustituidas.',
    complete: 'Todo el contenido está cifrado con las claves más recientes.',
    incomplete:
      'El contenido perdido no se puede cifrar. Hay que volver a subir los archivos afectados o' +
      ' eliminarlos definitivamente. La página Clúster los enumera.',
  },
  waits: {
    key: 'Esperando al proveedor de claves.',
    nodes: 'Esperando a:',
    space: 'Esperando espacio libre.',
    uploads: 'Esperando subidas anteriores en:',
    chunks: 'Reintentando los bloques que no se pudieron leer o escribir.',
  },
  node: (id: number) => `Nodo ${id}`,
  chunks: (done: string, total: string) => `Bloques: ${done} de ${total}`,
  lost: (count: string) => `Bloques perdidos: ${count}`,
  turnOn: 'Activar el cifrado',
  turnOnHint:
    'Se hace en los servidores y no se puede deshacer. El manual también explica cómo usar ' +
    'Vault en lugar de un archivo de clave.',
  createKey: '1. Crear un archivo de clave fuera de los discos de datos y copiarlo a cada nodo',
  configure: '2. Reiniciar cada nodo con este ajuste',
  enable: '3. Ejecutar esto en un nodo y guardar la clave de recuperación en un lugar seguro',
  rootKey: 'Clave raíz',
  rootKeyHint:
    'Protege las claves de las organizaciones. La clave de recuperación es una copia de ella.',
  provider: 'Proveedor de claves',
  providers: {
    key_file: 'Archivo de clave',
    vault: 'Vault',
  },
  availability: 'Disponibilidad',
  available: 'Disponible',
  unavailable: 'No disponible',
  version: 'Versión de la clave',
  created: 'Creación',
  fingerprint: 'Huella de la clave de recuperación',
  tenantKeys: 'Claves de las organizaciones',
  tenant: 'Organización',
  unused: 'Aún sin usar',
  rotate: 'Rotar',
  rotateAll: 'Rotar todas las claves',
  rotateOne: (name: string) => `Rotar la clave de ${name}`,
  rotateWarning:
    'Todo el contenido afectado se lee y se vuelve a escribir, lo que puede tardar horas y no' +
    ' se puede detener. Los archivos siguen disponibles y la clave de recuperación no cambia.',
};
