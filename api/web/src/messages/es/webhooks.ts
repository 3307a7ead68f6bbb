// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const webhooksText = {
  title: 'Webhooks',
  description: 'Envía cada evento de auditoría al menos una vez a otros programas o a tu SIEM.',
  add: 'Añadir webhook',
  edit: 'Editar webhook',
  none: 'No hay webhooks',
  noneHint:
    'Añade uno para reaccionar a nuevos archivos y enlaces o reenviar el registro de ' +
    'auditoría.',
  destination: 'Destino',
  type: 'Tipo',
  types: {
    webhook: 'Webhook',
    syslog: 'Syslog sobre TLS',
    splunk_hec: 'Splunk HEC',
    elastic: 'Elasticsearch u OpenSearch',
    https: 'Lotes HTTPS',
  },
  typeHints: {
    webhook: 'Una solicitud firmada por evento. Si falla, se reintenta durante unas 31 horas.',
    syslog: 'Mensajes RFC 5424, en orden. Se reenvían hasta que llegan.',
    splunk_hec: 'Lotes para HTTP Event Collector. Se reenvían hasta que llegan.',
    elastic: 'Lotes para la API bulk. Se reenvían hasta que llegan.',
    https: 'Lotes con un evento JSON por línea. Se reenvían hasta que llegan.',
  },
  url: 'URL',
  urlExamples: {
    webhook: 'https://example.com/hook',
    syslog: 'tls://logs.example.com:6514',
    splunk_hec: 'https://splunk.example.com:8088',
    elastic: 'https://elastic.example.com:9200/INDEX/_bulk',
    https: 'https://example.com/events',
  },
  nameHint: 'Por defecto, el nombre del host.',
  secret: 'Secreto de firma',
  secretHint: 'Cópialo ahora en el receptor. No se volverá a mostrar.',
  token: 'Token',
  secretKept: 'Déjalo vacío para conservar el valor guardado.',
  events: 'Eventos',
  eventsHint: 'Acciones como file.created o link.*, separadas por comas. * selecciona todas.',
  identity: 'Certificado de cliente y clave privada',
  identityHint: 'En formato PEM. Solo si el servidor los exige.',
  certificate: 'Autoridad de certificación privada',
  certificateLabel: 'Certificado de CA',
  certificateHint: 'En formato PEM. Reemplaza a las autoridades públicas para este destino.',
  statuses: { active: 'Activo', failing: 'Con errores', disabled: 'En pausa' },
  retrying: (count: number) => `${plural(count, 'evento', 'eventos')} por reenviar`,
  waiting: (count: number) => `${plural(count, 'evento', 'eventos')} en espera`,
  lastDelivery: 'Última entrega',
  test: 'Probar',
  testOf: (name: string) => `Probar ${name}`,
  testPassed: (name: string, ms: number) => `${name} aceptó el evento de prueba en ${ms} ms.`,
  testFailed: (name: string, error: string) => `La prueba de ${name} falló: ${error}`,
  pause: 'Pausar',
  resume: 'Reanudar',
  retry: 'Reintentar',
  log: 'Registro de entregas',
  logOf: (name: string) => `Entregas a ${name}`,
  noDeliveries: 'Aún no se ha enviado nada.',
  event: 'Evento',
  batch: (count: number) => plural(count, 'evento', 'eventos'),
  attempt: 'Intento',
  result: 'Resultado',
  results: { delivered: 'Entregado', retrying: 'Se reintentará', failed: 'Error' },
  nextAttempt: (time: string) => `Próximo intento: ${time}`,
  deleteWarning: 'No se enviarán los eventos que aún no haya recibido.',
};

export const auditTrailText = {
  exportLabel: 'Exportar',
  formats: { csv: 'CSV, para hojas de cálculo', ndjson: 'NDJSON, para programas' },
  verify: 'Verificar',
  intact: (count: number) =>
    `${plural(count, 'evento verificado', 'eventos verificados')}: la cadena de hashes ` +
    'está intacta.',
  broken: (number: number) =>
    `El registro de auditoría está dañado: el evento ${number} se alteró o eliminó.`,
  settings: 'Ajustes de auditoría',
  retention: 'Conservar eventos (días)',
  retentionHint: 'Al menos 30. Los eventos más antiguos se eliminan definitivamente.',
  forever: 'Siempre',
  recordReads: 'Registrar descargas y vistas previas',
};

export const setAsideText = {
  title: 'Eventos apartados',
  titleOf: (name: string) => `Eventos apartados de ${name}`,
  count: (count: number) => plural(count, 'evento apartado', 'eventos apartados'),
  none: 'No hay eventos apartados.',
  resend: 'Reenviar',
  resendAll: 'Reenviar todos',
  sending: 'El envío ha comenzado.',
  dismiss: 'Descartar todos',
  dismissWarning:
    'Estos eventos no se enviarán a este destino. Permanecen en el registro de auditoría.',
  unlisted:
    'Los eventos más antiguos ya no caben en esta lista. Al repetir se reenvían todos los ' +
    'eventos desde entonces.',
  replay: 'Repetir',
};
