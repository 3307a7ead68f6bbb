// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const webhooksText = {
  title: 'Webhooks',
  description:
    'Stuur auditgebeurtenissen naar andere programma’s of je SIEM, elk minstens één keer.',
  add: 'Nieuwe webhook',
  edit: 'Webhook bewerken',
  none: 'Geen webhooks',
  noneHint:
    'Voeg er een toe om op nieuwe bestanden en links te reageren of het auditlogboek door ' +
    'te sturen.',
  destination: 'Bestemming',
  type: 'Type',
  types: {
    webhook: 'Webhook',
    syslog: 'Syslog via TLS',
    splunk_hec: 'Splunk HEC',
    elastic: 'Elasticsearch of OpenSearch',
    https: 'HTTPS-batches',
  },
  typeHints: {
    webhook:
      'Eén ondertekend verzoek per gebeurtenis. Bij fouten volgen ongeveer 31 uur lang ' +
      'nieuwe pogingen.',
    syslog: 'RFC 5424-berichten, op volgorde. Herhaald tot ze aankomen.',
    splunk_hec: 'Batches voor de HTTP Event Collector. Herhaald tot ze aankomen.',
    elastic: 'Batches voor de bulk-API. Herhaald tot ze aankomen.',
    https: 'Batches met één JSON-gebeurtenis per regel. Herhaald tot ze aankomen.',
  },
  url: 'URL',
  urlExamples: {
    webhook: 'https://example.com/hook',
    syslog: 'tls://logs.example.com:6514',
    splunk_hec: 'https://splunk.example.com:8088',
    elastic: 'https://elastic.example.com:9200/INDEX/_bulk',
    https: 'https://example.com/events',
  },
  nameHint: 'Standaard de hostnaam.',
  secret: 'Ondertekeningssleutel',
  secretHint: 'Kopieer die nu naar de ontvanger. Je krijgt de sleutel niet opnieuw te zien.',
  token: 'Token',
  secretKept: 'Laat leeg om de opgeslagen waarde te houden.',
  events: 'Gebeurtenissen',
  eventsHint: 'Acties zoals file.created of link.*, gescheiden door komma’s. * kiest alles.',
  identity: 'Clientcertificaat en privésleutel',
  identityHint: 'In PEM-formaat. Alleen als de server erom vraagt.',
  certificate: 'Eigen certificaatautoriteit',
  certificateLabel: 'CA-certificaat',
  certificateHint: 'In PEM-formaat. Vervangt de openbare autoriteiten voor deze bestemming.',
  statuses: { active: 'Actief', failing: 'Storing', disabled: 'Gepauzeerd' },
  retrying: (count: number) =>
    `${plural(count, 'gebeurtenis', 'gebeurtenissen')} opnieuw te sturen`,
  waiting: (count: number) => `${plural(count, 'gebeurtenis', 'gebeurtenissen')} in de wachtrij`,
  lastDelivery: 'Laatste aflevering',
  test: 'Testen',
  testOf: (name: string) => `${name} testen`,
  testPassed: (name: string, ms: number) =>
    `${name} heeft de testgebeurtenis in ${ms} ms geaccepteerd.`,
  testFailed: (name: string, error: string) => `De test van ${name} is mislukt: ${error}`,
  pause: 'Pauzeren',
  resume: 'Hervatten',
  retry: 'Nu herhalen',
  log: 'Afleverlogboek',
  logOf: (name: string) => `Afleveringen bij ${name}`,
  noDeliveries: 'Er is nog niets verstuurd.',
  event: 'Gebeurtenis',
  batch: (count: number) => plural(count, 'gebeurtenis', 'gebeurtenissen'),
  attempt: 'Poging',
  result: 'Resultaat',
  results: { delivered: 'Afgeleverd', retrying: 'Nieuwe poging volgt', failed: 'Mislukt' },
  nextAttempt: (time: string) => `Volgende poging: ${time}`,
  deleteWarning: 'Gebeurtenissen die nog niet zijn afgeleverd, worden niet meer verstuurd.',
};

export const auditTrailText = {
  exportLabel: 'Exporteren',
  formats: { csv: 'CSV, voor spreadsheets', ndjson: 'NDJSON, voor programma’s' },
  verify: 'Verifiëren',
  intact: (count: number) =>
    `${plural(count, 'gebeurtenis', 'gebeurtenissen')} geverifieerd: de hashketen is ` + 'intact.',
  broken: (number: number) =>
    `Het auditlogboek is beschadigd: gebeurtenis ${number} is gewijzigd of verwijderd.`,
  settings: 'Auditinstellingen',
  retention: 'Bewaartermijn (dagen)',
  retentionHint: 'Minimaal 30. Oudere gebeurtenissen worden definitief verwijderd.',
  forever: 'Onbeperkt',
  recordReads: 'Downloads en voorbeelden vastleggen',
};

export const setAsideText = {
  title: 'Apart gezette gebeurtenissen',
  titleOf: (name: string) => `Apart gezet voor ${name}`,
  count: (count: number) => plural(count, 'gebeurtenis apart gezet', 'gebeurtenissen apart gezet'),
  none: 'Er zijn geen gebeurtenissen apart gezet.',
  resend: 'Opnieuw sturen',
  resendAll: 'Alles opnieuw sturen',
  sending: 'Het versturen is gestart.',
  dismiss: 'Alles negeren',
  dismissWarning:
    'Deze gebeurtenissen gaan niet naar deze bestemming. Ze blijven in het auditlogboek.',
  unlisted:
    'Oudere gebeurtenissen passen niet meer in deze lijst. Herhalen stuurt alles sindsdien ' +
    'opnieuw.',
  replay: 'Herhalen',
};
