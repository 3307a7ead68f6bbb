// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const linksText = {
  title: 'Enlaces',
  description: 'Los enlaces permiten acceder sin cuenta a un archivo o una carpeta.',
  empty: 'No hay enlaces',
  emptyHint: 'Selecciona un archivo o carpeta, elige Compartir y luego «Cualquiera con el enlace».',
  emptyFilteredHint: 'Ningún enlace tiene este estado.',
  turnedOff: 'Tu organización desactivó los enlaces externos.',
  notAllowed:
    'Para un enlace abierto a cualquiera, pídeselo a quien gestione la carpeta de equipo.',
  create: 'Crear enlace',
  created: 'Enlace creado',
  regenerated: 'Nueva dirección',
  edit: 'Editar enlace',
  link: 'Enlace',
  shortLink: 'Enlace corto',
  copy: 'Copiar enlace',
  copyFor: (name: string) => `Copiar enlace a ${name}`,
  showAddress: 'Ver dirección',
  passwordReminder: 'Envía la contraseña por separado.',
  deletedItem: 'Elemento eliminado',
  hiddenItem: 'Elemento que no puedes leer',
  addressHidden: 'Dirección oculta: no puedes leer todo lo que comparte',
  type: 'Los visitantes pueden',
  types: { DOWNLOAD: 'Ver y descargar', VIEW: 'Solo ver', UPLOAD: 'Solo subir' },
  typeHints: {
    DOWNLOAD: 'Los visitantes pueden explorar, ver y descargar.',
    VIEW:
      'Los visitantes no tienen botón de descarga y solo ven vistas previas de documentos y ' +
      'fotos. Esto no impide hacer capturas ni guardar texto, audio, vídeo o imágenes sin ' +
      'copia de vista previa.',
    UPLOAD: 'Un buzón: los visitantes pueden añadir archivos sin ver el contenido de la carpeta.',
  },
  statuses: { active: 'Activo', disabled: 'Desactivado', expired: 'Vencido', revoked: 'Revocado' },
  use: 'Uso',
  expires: 'Vence',
  finishingHint:
    'Se alcanzó el límite y no entra nadie nuevo. Los visitantes ya contados pueden abrir ' +
    'durante un máximo de 8 horas lo que el enlace contenía entonces.',
  unchecked: {
    title: (subject: string) => `¿Compartir ${subject} sin comprobación?`,
    scannedHint:
      'Las reglas de contenido no pueden leer sus páginas escaneadas. Asegúrate de que ' +
      'pueden verlo personas externas.',
    unreadableHint:
      'Las reglas de contenido no pueden leerlo por completo. Asegúrate de que pueden verlo ' +
      'personas externas.',
    share: 'Compartir de todos modos',
    cancelled: 'El archivo no se compartió.',
    listHint:
      'Las reglas de contenido no pudieron comprobar estos archivos. Si una regla puede ' +
      'bloquear, los invitados y los visitantes de enlaces solo los reciben cuando lo ' +
      'confirmes.',
    pending: (path: string) => `${path} (aún se está leyendo)`,
    incomplete:
      'Aún no se han comprobado todos los archivos. Recibirás una notificación si se ' +
      'retiene alguno.',
  },
  createdBy: 'Creado por',
  views: (count: number) => plural(count, 'visita', 'visitas'),
  downloads: (count: number) => plural(count, 'descarga', 'descargas'),
  uploads: (count: number) => plural(count, 'subida', 'subidas'),
  countOf: (count: string, limit: string) => `${count} de ${limit}`,
  hasPassword: 'Contraseña',
  hasEmail: 'Código por correo',
  hasNetworks: 'Limitado por IP',

  password: 'Contraseña',
  newPassword: 'Nueva contraseña',
  passwordRequired: 'Tu organización exige una.',
  passwordKept: 'Déjala vacía para conservar la actual.',
  removePassword: 'Quitar la contraseña',
  expiresOn: 'Válido hasta',
  lifetime: (days: number) => `Como máximo ${plural(days, 'día', 'días')} desde su creación.`,
  page: 'Página',
  customName: 'Título',
  customNameHint: 'Se muestra en lugar del nombre del elemento.',
  requestTitleHint: '¿Qué solicitas? Por ejemplo: Recibos de mayo.',
  question: 'Pregunta',
  questionHint:
    'Opcional. Los visitantes deben responderla. La respuesta aparece junto a sus archivos.',
  customMessage: 'Mensaje para visitantes',
  allowPreview: 'Permitir vista previa',
  showDownloadButton: 'Mostrar el botón de descarga',
  limits: 'Límites',
  maxViews: 'Máximo de visitas',
  maxDownloads: 'Máximo de descargas',
  maxViewsHint: 'Cuenta visitantes: cada uno cuenta una vez en 8 horas.',
  maxDownloadsHint:
    'Cuenta por visitante: una descarga por archivo o ZIP. ' +
    'Volver a descargar el mismo archivo en 8 horas no suele contar.',
  maxFiles: 'Máximo de archivos',
  maxFileSize: 'Tamaño máx. de archivo',
  extensions: 'Extensiones permitidas',
  extensionsHint: 'Por ejemplo: pdf, docx. Vacío para permitir todas.',
  restrictions: 'Quién puede abrirlo',
  networks: 'Direcciones IP permitidas',
  networksHint: 'Direcciones o rangos, como 203.0.113.0/24. Vacío para permitir todas.',
  emails: 'Correos permitidos',
  emailsHint:
    'Direcciones, o @example.com para un dominio. Los visitantes confirman la suya con un ' +
    'código.',
  requireEmail: 'Pedir el correo a cada visitante',
  needsMail: 'No disponible hasta que un administrador configure el correo en el servidor.',
  notifications: 'Notificaciones',
  notifyAccess: 'Cuando se abra el enlace',
  notifyDownload: 'Cuando se descargue un archivo',
  notifyUpload: 'Cuando se suba un archivo',
  notifyAddress: 'Enviar a',
  notifyAddressHint: 'Por defecto, a quien creó el enlace.',

  disable: 'Desactivar',
  enable: 'Activar',
  regenerate: 'Reemplazar dirección',
  regenerateWarning:
    'La dirección actual dejará de funcionar de inmediato. Los ajustes y el registro se ' +
    'conservan.',
  revoke: 'Revocar',
  revokeTitle: 'Revocar enlace',
  revokeWarning: 'Revocar un enlace es definitivo. Para pausarlo, desactívalo.',
  log: 'Registro de accesos',
  logOf: (name: string) => `Registro de accesos de «${name}»`,
  logEmpty: 'Aún no hay visitas',
  logEmptyHint: 'Aquí aparecen todos los accesos, incluso los rechazados.',
  time: 'Fecha',
  visitor: 'Visitante',
  otherBrowser: 'Otro navegador',
  action: 'Acción',
  result: 'Resultado',
  times: (count: number) => ` ×${count}`,
  actions: {
    open: 'Abrir',
    authenticate: 'Desbloquear',
    request_code: 'Pedir código',
    list: 'Explorar',
    preview: 'Vista previa',
    download: 'Descargar',
    upload: 'Subir',
  },
  results: {
    ok: 'Permitido',
    throttled: 'Demasiados intentos',
    ip_not_allowed: 'Dirección IP no permitida',
    email_not_allowed: 'Correo no permitido',
    email_required: 'Correo obligatorio',
    infected: 'Archivo infectado',
    not_checked: 'Archivo sin comprobar por las reglas de contenido',
    not_scanned: 'Archivo sin analizar',
    creator_denied: 'El creador perdió el acceso',
  },
};
