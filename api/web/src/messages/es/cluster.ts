// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const clusterText = {
  title: 'Clúster',
  description: 'Los nodos que almacenan y sirven todos los datos.',
  paused: {
    title: 'En pausa tras una restauración',
    kinds: {
      all: 'todo',
      connectors: 'conectores',
      webhooks: 'webhooks',
      forwarding: 'reenvío a SIEM',
      mail: 'correo',
      directory: 'sincronización del directorio',
      backups: 'copias de seguridad',
      certificates: 'solicitudes de certificado',
      expiry: 'caducidad',
      links: 'enlaces',
      purges: 'eliminación definitiva',
    },
    summary: (kinds: string[]) =>
      `Este clúster se restauró desde una copia de seguridad. En pausa: ${kinds.join(', ')}.`,
    askSuperAdmin: 'Pide a un superadministrador que lo reanude.',
    accessIsBack:
      'Los accesos retirados después de la copia vuelven a ser válidos. Repite las bajas, ' +
      'revocaciones y cambios de contraseña posteriores. ' +
      'Repite también los cambios en retenciones legales, conservación y reglas de contenido.',
    expiryWarning: 'Se eliminará lo caducado de la papelera, las versiones y la auditoría.',
    backupWarning: 'Las copias programadas fallarán. Elige un destino nuevo.',
    resume: 'Reanudar',
    resumeKind: (kind: string) => `Reanudar ${kind}`,
    warning:
      'Este clúster se conectará a los mismos servidores que el original, para todas las ' +
      'organizaciones. No se puede deshacer. No reanudes una copia de prueba.',
  },
  health: 'Estado',
  verdicts: { healthy: 'Correcto', degraded: 'Degradado', unavailable: 'No disponible' },
  problems: 'Problemas',
  outdated: 'El clúster no responde. Las cifras siguientes están desactualizadas.',
  nodeTolerance: (count: number) =>
    count === 0
      ? 'No tolera la caída de ningún nodo.'
      : `Tolera la caída de ${plural(count, 'nodo', 'nodos')}.`,
  zoneTolerance: (count: number) =>
    count === 0
      ? 'La pérdida de una zona podría detener el clúster o dejar archivos ilegibles.'
      : `Tolera la pérdida de ${plural(count, 'zona', 'zonas')}.`,
  driveTolerance: (count: number) =>
    count === 0
      ? 'No tolera la pérdida de ningún disco o nodo.'
      : `Tolera la pérdida de ${plural(count, 'disco', 'discos')}, pero no la del nodo.`,
  redundancyTimeLeft: (duration: string) =>
    `Tiempo hasta restablecer la redundancia: aprox. ${duration}.`,
  redundancyStalled: 'El restablecimiento de la redundancia no avanza.',
  nextSteps: 'Próximos pasos',
  nodesUp: 'Nodos activos',
  capacity: 'Espacio en disco',
  stored: 'Almacenado con paridad',
  encoding: 'Fragmentos: datos + paridad',
  version: 'Versión',
  versionAndLevel: (version: string, level: number) => `${version}, nivel funcional ${level}`,

  nodes: 'Nodos',
  node: (id: number) => `Nodo ${id}`,
  states: { up: 'Activo', down: 'Caído', out: 'Fuera' },
  roles: { leader: 'Líder', voter: 'Con voto', learner: 'Sin voto', removed: 'Retirado' },
  draining: 'Vaciando',
  drained: 'Vaciado',
  zone: (zone: string) => `Zona ${zone}`,
  shards: 'Fragmentos',
  lag: 'Entradas de registro pendientes',
  drives: 'Discos',
  failingDrives: (count: number) =>
    `${plural(count, 'disco', 'discos')} con errores. Revisa el registro del nodo.`,
  noReport: 'El nodo no informa sobre sus discos.',

  addNode: 'Añadir nodo',
  nodeCount: 'Número de nodos',
  validHours: 'Validez (horas)',
  addHint:
    'Un token de unión permite incorporar máquinas. Cualquiera que lo tenga puede añadir ' +
    'un nodo.',
  createToken: 'Crear token de unión',
  joinCommand: 'Comandos',
  joinHint:
    'Reemplaza DIR por un directorio de datos vacío y HOST por la dirección de la nueva ' +
    'máquina.',
  joinSteps: (validity: string) =>
    `Ejecútalos en cada máquina nueva en un plazo de ${validity}. El nodo aparecerá aquí y ` +
    'recibirá datos automáticamente.',
  drain: 'Vaciar',
  drainTitle: (id: number) => `¿Vaciar el nodo ${id}?`,
  drainWarning:
    'Sus datos pasarán a los demás nodos, lo que puede tardar horas. Seguirá atendiendo ' +
    'solicitudes y podrás quitarlo cuando esté vacío. Con menos nodos, el clúster podría ' +
    'tolerar menos caídas.',
  onlyNode: 'Hace falta otro nodo que reciba los datos.',
  cancelDrain: 'Cancelar vaciado',
  promote: 'Permitir votar',
  removeTitle: (id: number) => `¿Quitar el nodo ${id}?`,
  removeWarning:
    'Esta acción es definitiva. La máquina solo podrá volver a unirse con los discos ' + 'vacíos.',
  stillNeeded: 'Vacía primero el nodo.',
  forceWarning:
    'Este nodo puede tener datos que faltan en los demás. Si puedes, es mejor volver a ' +
    'iniciarlo.',
  force: 'Quitarlo aunque se pierdan datos',

  repair: 'Reparación',
  repairHint: 'Reconstruye los fragmentos que faltan y equilibra los discos.',
  repairIdle: 'Nada que reparar ni mover.',
  scanPending: 'Hay un análisis pendiente, por lo que estas cifras pueden subir.',
  remaining: (count: number) => `Pendientes: ${count.toLocaleString('es')}`,
  timeLeft: (duration: string) => `aprox. ${duration} más`,
  toRebuild: 'Fragmentos por reconstruir',
  toMove: 'Fragmentos por mover',
  toEncode: 'Bloques por recodificar',
  lost: 'Bloques perdidos',
  rateLimit: 'Velocidad máx.',
  setRate: 'Limitar velocidad',
  rateLabel: 'Por nodo y segundo',
  rateHint: 'Al menos 1,05 MB. Incluye reconstrucción, reequilibrio y recodificación.',
  perSecond: (size: string) => `${size}/s por nodo`,
  unreachable: (ids: number[]) => `Nodos inaccesibles, no incluidos: ${ids.join(', ')}.`,
  scrub: 'Verificación',
  scrubHint: 'Lee todos los datos por ciclos para detectar daños.',
  scrubbed: (done: string, total: string) => `${done} de ${total} leídos en este ciclo`,
  cycles: 'Ciclos completados',
  corrupt: 'Fragmentos dañados',
};

export const layoutText = {
  node: 'Nodo',
  path: 'Ruta',
  state: 'Estado',
  states: {
    healthy: 'Correcto',
    full: 'Lleno',
    failing: 'Con errores',
    hung: 'Bloqueado',
    missing: 'Ausente',
    unknown: 'Desconocido',
  },
  usage: 'Uso',
  usages: {
    active: 'Activo',
    draining: 'Vaciando',
    drained: 'Vaciado',
    staged: 'En espera',
    unused: 'Sin usar',
    unknown: 'Desconocido',
  },
  live: 'En uso',
  retired: 'Por liberar',
  free: 'Libre',
  usable: (total: string, free: string) => `Capacidad útil: ${total}, con ${free} libres.`,
  usableUnknown: 'La capacidad útil se conocerá cuando todos los nodos informen de sus discos.',
  drainTitle: '¿Vaciar este disco?',
  drainHint: (path: string, node: number) =>
    `Los datos de ${path} en el nodo ${node} pasarán a los demás discos.`,
  resume: 'Reutilizar',
  resumeTitle: '¿Reutilizar este disco?',
  resumeHint: (path: string, node: number) =>
    `El disco ${path} del nodo ${node} volverá a recibir datos.`,
  stage: 'Preparar cambios',
  stageHint: 'Los nodos, discos y zonas nuevos no reciben datos hasta que apliques los cambios.',
  applyStaged: 'Aplicar cambios',
  applyHint:
    'Todos los nodos, discos y zonas en espera recibirán datos, y terminará la preparación.',
  apply: 'Aplicar',
  toWrite: 'Por escribir (estimado)',
  tolerance: {
    node: 'Caídas de nodo sin perder datos',
    drive: 'Fallos de disco sin perder datos',
  },
  quorumTolerance: 'Caídas de nodo sin perder el cuórum',
  nowAfter: (now: string, after: string) => `${now} ahora, ${after} después`,
  nowDuringAfter: (now: number, during: number, after: number) =>
    `${now} ahora, ${during} durante el cambio, ${after} después`,
  now: 'Ahora',
  afterwards: 'Después',
  ofUnknown: (size: string) => `${size}, capacidad desconocida`,
  doesNotFit: (ids: number[]) =>
    `Falta espacio en el nodo ${ids.join(', ')}. Añade un disco o un nodo, o elimina archivos.`,
  acceptLowerTolerance: 'Acepto que el clúster tolere menos fallos',
};

export const joinTokensText = {
  title: 'Tokens de unión',
  hint: 'Quien tenga uno puede añadir un nodo al clúster.',
  createdBy: 'Creado por',
  commandLine: 'Línea de comandos',
  expires: 'Caduca',
  usesLeft: 'Usos restantes',
  revokeTitle: '¿Revocar este token de unión?',
  revokeWarning: 'No admitirá más nodos. Los que ya se unieron permanecen.',
};

export const mailServerText = {
  title: 'Servidor de correo',
  description: 'Envía todas las invitaciones, los códigos de acceso y las notificaciones.',
  none: 'El correo no está configurado',
  noneHint: 'Ten a mano los datos SMTP de tu proveedor de correo.',
  setUp: 'Configurar el correo',
  edit: 'Editar el servidor',
  remove: 'Quitar el servidor',
  removeWarning: 'Sin servidor, nadie recibe invitaciones, códigos de acceso ni notificaciones.',
  overridden: 'Los ajustes de un nodo definen el servidor, por lo que no se puede cambiar aquí.',
  host: 'Servidor SMTP',
  port: 'Puerto (opcional)',
  security: 'Cifrado',
  starttls: 'STARTTLS',
  tls: 'TLS',
  off: 'No usar',
  from: 'Dirección del remitente',
  login: 'Autenticación',
  oauth: 'OAuth',
  username: 'Nombre de usuario',
  password: 'Contraseña',
  secretKept: 'Solo hace falta de nuevo si cambias la conexión o la cuenta.',
  oauth_token_url: 'URL del token',
  oauth_client_id: 'ID de cliente',
  oauth_client_secret: 'Secreto de cliente',
  oauth_refresh_token: 'Token de actualización (Gmail)',
  oauth_scope: 'Ámbito (opcional)',
  public_url: 'Dirección en los enlaces',
  publicUrlHint:
    'La dirección en la que otros abren esta aplicación. La usan el correo, los enlaces ' +
    'externos y los de bienvenida.',
  localUrl: 'Los enlaces con esta dirección solo se abren en el propio servidor.',
  recipient: 'Enviar un mensaje de prueba a',
  test: 'Enviar una prueba',
  sent: 'Mensaje de prueba enviado. Revisa la bandeja de entrada y el correo no deseado.',
};
