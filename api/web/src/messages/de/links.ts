// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const linksText = {
  title: 'Links',
  description: 'Links geben Personen ohne Konto Zugriff auf eine Datei oder einen Ordner.',
  empty: 'Keine Links',
  emptyHint: 'Wählen Sie eine Datei oder einen Ordner, dann „Teilen“ und „Jeder mit dem Link“.',
  emptyFilteredHint: 'Kein Link hat diesen Status.',
  turnedOff: 'Ihre Organisation hat externe Links deaktiviert.',
  notAllowed:
    'Für einen offenen Link wenden Sie sich an eine Person, die den Teamordner verwaltet.',
  create: 'Link erstellen',
  created: 'Link erstellt',
  regenerated: 'Neue Adresse',
  edit: 'Link bearbeiten',
  link: 'Link',
  shortLink: 'Kurzlink',
  copy: 'Link kopieren',
  copyFor: (name: string) => `Link zu ${name} kopieren`,
  showAddress: 'Adresse anzeigen',
  passwordReminder: 'Senden Sie das Passwort separat.',
  deletedItem: 'Gelöschtes Element',
  hiddenItem: 'Element ohne Lesezugriff',
  addressHidden: 'Adresse verborgen: Sie dürfen nicht alle Inhalte lesen',
  type: 'Besucher dürfen',
  types: { DOWNLOAD: 'Ansehen und herunterladen', VIEW: 'Nur ansehen', UPLOAD: 'Nur hochladen' },
  typeHints: {
    DOWNLOAD: 'Besucher können Inhalte durchsehen, in der Vorschau öffnen und herunterladen.',
    VIEW:
      'Besucher erhalten keine Schaltfläche zum Herunterladen und sehen Dokumente und Fotos ' +
      'nur als Vorschau. Das verhindert weder Bildschirmfotos noch das Speichern von Text, ' +
      'Audio, Video und Bildern ohne Vorschaukopie.',
    UPLOAD:
      'Ein Briefkasten: Besucher können Dateien hinzufügen, sehen den Ordnerinhalt aber ' +
      'nicht.',
  },
  statuses: {
    active: 'Aktiv',
    disabled: 'Deaktiviert',
    expired: 'Abgelaufen',
    revoked: 'Widerrufen',
  },
  use: 'Nutzung',
  expires: 'Läuft ab',
  finishingHint:
    'Das Limit ist erreicht, neue Besucher kommen nicht hinein. Bereits gezählte Besucher ' +
    'können bis zu 8 Stunden lang öffnen, was der Link damals enthielt.',
  unchecked: {
    title: (subject: string) => `${subject} ohne Prüfung teilen?`,
    scannedHint:
      'Die Inhaltsregeln können die gescannten Seiten nicht lesen. Vergewissern Sie sich, ' +
      'dass Außenstehende die Datei sehen dürfen.',
    unreadableHint:
      'Die Inhaltsregeln können nicht alles davon lesen. Vergewissern Sie sich, dass ' +
      'Außenstehende die Datei sehen dürfen.',
    share: 'Trotzdem teilen',
    cancelled: 'Die Datei wurde nicht geteilt.',
    listHint:
      'Die Inhaltsregeln konnten diese Dateien nicht prüfen. Kann eine Regel sperren, ' +
      'erhalten Gäste und Link-Besucher sie erst nach Ihrer Bestätigung.',
    pending: (path: string) => `${path} (wird noch gelesen)`,
    incomplete:
      'Noch nicht alle Dateien sind geprüft. Sie werden benachrichtigt, wenn eine ' +
      'zurückgehalten wird.',
  },
  createdBy: 'Erstellt von',
  views: (count: number) => plural(count, 'Aufruf', 'Aufrufe'),
  downloads: (count: number) => plural(count, 'Download', 'Downloads'),
  uploads: (count: number) => plural(count, 'Upload', 'Uploads'),
  countOf: (count: string, limit: string) => `${count} von ${limit}`,
  hasPassword: 'Passwort',
  hasEmail: 'E-Mail-Code',
  hasNetworks: 'IP-beschränkt',
  password: 'Passwort',
  newPassword: 'Neues Passwort',
  passwordRequired: 'Von Ihrer Organisation vorgeschrieben.',
  passwordKept: 'Leer lassen, um das aktuelle zu behalten.',
  removePassword: 'Passwort entfernen',
  expiresOn: 'Gültig bis',
  lifetime: (days: number) => `Höchstens ${plural(days, 'Tag', 'Tage')} ab Erstellung.`,
  page: 'Seite',
  customName: 'Titel',
  customNameHint: 'Erscheint statt des Elementnamens.',
  requestTitleHint: 'Was fordern Sie an? Zum Beispiel: Belege für Mai.',
  question: 'Frage',
  questionHint: 'Optional. Besucher müssen sie beantworten. Die Antwort steht neben ihren Dateien.',
  customMessage: 'Nachricht an Besucher',
  allowPreview: 'Vorschau erlauben',
  showDownloadButton: 'Download-Schaltfläche anzeigen',
  limits: 'Limits',
  maxViews: 'Max. Aufrufe',
  maxDownloads: 'Max. Downloads',
  maxViewsHint: 'Zählt Besucher: jeden einmal in 8 Stunden.',
  maxDownloadsHint:
    'Zählt pro Besucher: ein Download je Datei oder ZIP-Archiv. ' +
    'Dieselbe Datei zählt innerhalb von 8 Stunden in der Regel nicht erneut.',
  maxFiles: 'Max. Dateien',
  maxFileSize: 'Max. Dateigröße',
  extensions: 'Erlaubte Dateiendungen',
  extensionsHint: 'Beispiel: pdf, docx. Leer für alle.',
  restrictions: 'Wer ihn öffnen kann',
  networks: 'Erlaubte IP-Adressen',
  networksHint: 'Adressen oder Netze wie 203.0.113.0/24. Leer für alle.',
  emails: 'Erlaubte E-Mail-Adressen',
  emailsHint:
    'Adressen oder @example.com für eine Domain. Besucher bestätigen ihre Adresse per Code.',
  requireEmail: 'Jeden Besucher nach seiner E-Mail-Adresse fragen',
  needsMail: 'Erst verfügbar, wenn ein Administrator E-Mail auf dem Server einrichtet.',
  notifications: 'Benachrichtigungen',
  notifyAccess: 'Beim Öffnen des Links',
  notifyDownload: 'Beim Download einer Datei',
  notifyUpload: 'Beim Upload einer Datei',
  notifyAddress: 'Senden an',
  notifyAddressHint: 'Standardmäßig an den Ersteller des Links.',
  disable: 'Deaktivieren',
  enable: 'Aktivieren',
  regenerate: 'Adresse ersetzen',
  regenerateWarning:
    'Die aktuelle Adresse wird sofort ungültig. Einstellungen und Protokoll bleiben ' + 'erhalten.',
  revoke: 'Widerrufen',
  revokeTitle: 'Link widerrufen',
  revokeWarning: 'Der Widerruf ist endgültig. Um den Link nur zu pausieren, deaktivieren Sie ihn.',
  log: 'Zugriffsprotokoll',
  logOf: (name: string) => `Zugriffsprotokoll von „${name}“`,
  logEmpty: 'Noch keine Besuche',
  logEmptyHint: 'Hier erscheinen alle Zugriffe, auch abgelehnte.',
  time: 'Zeit',
  visitor: 'Besucher',
  otherBrowser: 'Anderer Browser',
  action: 'Aktion',
  result: 'Ergebnis',
  times: (count: number) => ` ×${count}`,
  actions: {
    open: 'Öffnen',
    authenticate: 'Entsperren',
    request_code: 'Code anfordern',
    list: 'Durchsehen',
    preview: 'Vorschau',
    download: 'Download',
    upload: 'Upload',
  },
  results: {
    ok: 'Erlaubt',
    throttled: 'Zu viele Versuche',
    ip_not_allowed: 'IP-Adresse nicht erlaubt',
    email_not_allowed: 'E-Mail-Adresse nicht erlaubt',
    email_required: 'E-Mail-Adresse erforderlich',
    infected: 'Datei infiziert',
    not_checked: 'Datei nicht von Inhaltsregeln geprüft',
    not_scanned: 'Datei nicht geprüft',
    creator_denied: 'Ersteller ohne Zugriff',
  },
};
