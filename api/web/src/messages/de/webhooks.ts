// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const webhooksText = {
  title: 'Webhooks',
  description:
    'Senden Sie Audit-Ereignisse an andere Programme oder Ihr SIEM, jedes mindestens ' + 'einmal.',
  add: 'Neuer Webhook',
  edit: 'Webhook bearbeiten',
  none: 'Keine Webhooks',
  noneHint:
    'Reagieren Sie damit auf neue Dateien und Links oder leiten Sie das Audit-Protokoll ' +
    'weiter.',
  destination: 'Ziel',
  type: 'Typ',
  types: {
    webhook: 'Webhook',
    syslog: 'Syslog über TLS',
    splunk_hec: 'Splunk HEC',
    elastic: 'Elasticsearch oder OpenSearch',
    https: 'HTTPS-Batches',
  },
  typeHints: {
    webhook:
      'Eine signierte Anfrage pro Ereignis. Bei Fehlern wird sie etwa 31 Stunden lang ' +
      'wiederholt.',
    syslog: 'Nachrichten nach RFC 5424, der Reihe nach. Wiederholung bis zur Zustellung.',
    splunk_hec: 'Batches für den HTTP Event Collector. Wiederholung bis zur Zustellung.',
    elastic: 'Batches für die Bulk-API. Wiederholung bis zur Zustellung.',
    https: 'Batches mit einem JSON-Ereignis pro Zeile. Wiederholung bis zur Zustellung.',
  },
  url: 'URL',
  urlExamples: {
    webhook: 'https://example.com/hook',
    syslog: 'tls://logs.example.com:6514',
    splunk_hec: 'https://splunk.example.com:8088',
    elastic: 'https://elastic.example.com:9200/INDEX/_bulk',
    https: 'https://example.com/events',
  },
  nameHint: 'Standardmäßig der Hostname.',
  secret: 'Signaturschlüssel',
  secretHint: 'Hinterlegen Sie ihn jetzt beim Empfänger. Er wird nicht erneut angezeigt.',
  token: 'Token',
  secretKept: 'Leer lassen, um den gespeicherten Wert zu behalten.',
  events: 'Ereignisse',
  eventsHint: 'Aktionen wie file.created oder link.*, durch Kommas getrennt. * wählt alle.',
  identity: 'Client-Zertifikat und privater Schlüssel',
  identityHint: 'Im PEM-Format. Nur wenn der Server sie verlangt.',
  certificate: 'Private Zertifizierungsstelle',
  certificateLabel: 'CA-Zertifikat',
  certificateHint:
    'Im PEM-Format. Ersetzt für dieses Ziel die öffentlichen Zertifizierungsstellen.',
  statuses: { active: 'Aktiv', failing: 'Gestört', disabled: 'Pausiert' },
  retrying: (count: number) => `${plural(count, 'Ereignis', 'Ereignisse')} erneut zu senden`,
  waiting: (count: number) => `${plural(count, 'Ereignis', 'Ereignisse')} ausstehend`,
  lastDelivery: 'Letzte Zustellung',
  test: 'Testen',
  testOf: (name: string) => `${name} testen`,
  testPassed: (name: string, ms: number) => `${name} hat das Testereignis in ${ms} ms angenommen.`,
  testFailed: (name: string, error: string) => `Test von ${name} fehlgeschlagen: ${error}`,
  pause: 'Pausieren',
  resume: 'Fortsetzen',
  retry: 'Jetzt wiederholen',
  log: 'Zustellprotokoll',
  logOf: (name: string) => `Zustellungen an ${name}`,
  noDeliveries: 'Bisher wurde nichts gesendet.',
  event: 'Ereignis',
  batch: (count: number) => plural(count, 'Ereignis', 'Ereignisse'),
  attempt: 'Versuch',
  result: 'Ergebnis',
  results: { delivered: 'Zugestellt', retrying: 'Wird wiederholt', failed: 'Fehlgeschlagen' },
  nextAttempt: (time: string) => `Nächster Versuch: ${time}`,
  deleteWarning: 'Noch nicht zugestellte Ereignisse werden nicht mehr gesendet.',
};

export const auditTrailText = {
  exportLabel: 'Exportieren',
  formats: { csv: 'CSV, für Tabellen', ndjson: 'NDJSON, für Programme' },
  verify: 'Prüfen',
  intact: (count: number) =>
    `${plural(count, 'Ereignis', 'Ereignisse')} geprüft: Die Hash-Kette ist intakt.`,
  broken: (number: number) =>
    `Das Audit-Protokoll ist beschädigt: Ereignis ${number} wurde verändert oder entfernt.`,
  settings: 'Audit-Einstellungen',
  retention: 'Aufbewahrung (Tage)',
  retentionHint: 'Mindestens 30. Ältere Ereignisse werden endgültig gelöscht.',
  forever: 'Unbegrenzt',
  recordReads: 'Downloads und Vorschauen protokollieren',
};

export const setAsideText = {
  title: 'Zurückgestellte Ereignisse',
  titleOf: (name: string) => `Zurückgestellte Ereignisse für ${name}`,
  count: (count: number) => plural(count, 'Ereignis zurückgestellt', 'Ereignisse zurückgestellt'),
  none: 'Keine Ereignisse sind zurückgestellt.',
  resend: 'Erneut senden',
  resendAll: 'Alle erneut senden',
  sending: 'Das Senden hat begonnen.',
  dismiss: 'Alle verwerfen',
  dismissWarning:
    'Diese Ereignisse werden nicht an dieses Ziel gesendet. Sie bleiben im Audit-Protokoll.',
  unlisted:
    'Ältere Ereignisse passen nicht mehr in diese Liste. Eine Wiederholung sendet alle ' +
    'Ereignisse seitdem erneut.',
  replay: 'Wiederholen',
};
