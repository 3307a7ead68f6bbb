// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const webhooksText = {
  title: 'Webhooks',
  description:
    'Envoyez chaque événement d’audit au moins une fois à d’autres programmes ou à votre ' +
    'SIEM.',
  add: 'Nouveau webhook',
  edit: 'Modifier le webhook',
  none: 'Aucun webhook',
  noneHint:
    'Ajoutez-en un pour réagir aux nouveaux fichiers et liens ou transférer le journal ' +
    'd’audit.',
  destination: 'Destination',
  type: 'Type',
  types: {
    webhook: 'Webhook',
    syslog: 'Syslog sur TLS',
    splunk_hec: 'Splunk HEC',
    elastic: 'Elasticsearch ou OpenSearch',
    https: 'Lots HTTPS',
  },
  typeHints: {
    webhook: 'Une requête signée par événement, retentée pendant environ 31 heures en cas d’échec.',
    syslog: 'Messages RFC 5424, dans l’ordre. Renvoyés jusqu’à réception.',
    splunk_hec: 'Lots pour le HTTP Event Collector. Renvoyés jusqu’à réception.',
    elastic: 'Lots pour l’API bulk. Renvoyés jusqu’à réception.',
    https: 'Lots avec un événement JSON par ligne. Renvoyés jusqu’à réception.',
  },
  url: 'URL',
  urlExamples: {
    webhook: 'https://example.com/hook',
    syslog: 'tls://logs.example.com:6514',
    splunk_hec: 'https://splunk.example.com:8088',
    elastic: 'https://elastic.example.com:9200/INDEX/_bulk',
    https: 'https://example.com/events',
  },
  nameHint: 'Par défaut, le nom d’hôte.',
  secret: 'Secret de signature',
  secretHint: 'Copiez-le maintenant dans le récepteur. Il ne sera plus affiché.',
  token: 'Jeton',
  secretKept: 'Laissez vide pour garder la valeur enregistrée.',
  events: 'Événements',
  eventsHint:
    'Des actions comme file.created ou link.*, séparées par des virgules. * sélectionne ' + 'tout.',
  identity: 'Certificat client et clé privée',
  identityHint: 'Au format PEM. Seulement si le serveur les exige.',
  certificate: 'Autorité de certification privée',
  certificateLabel: 'Certificat d’AC',
  certificateHint: 'Au format PEM. Remplace les autorités publiques pour cette destination.',
  statuses: { active: 'Actif', failing: 'En échec', disabled: 'En pause' },
  retrying: (count: number) => `${plural(count, 'événement', 'événements')} à renvoyer`,
  waiting: (count: number) => `${plural(count, 'événement', 'événements')} en attente`,
  lastDelivery: 'Dernier envoi',
  test: 'Tester',
  testOf: (name: string) => `Tester ${name}`,
  testPassed: (name: string, ms: number) => `${name} a accepté l’événement de test en ${ms} ms.`,
  testFailed: (name: string, error: string) => `Échec du test de ${name}\u00a0: ${error}`,
  pause: 'Pause',
  resume: 'Reprendre',
  retry: 'Réessayer',
  log: 'Journal des envois',
  logOf: (name: string) => `Envois à ${name}`,
  noDeliveries: 'Rien n’a encore été envoyé.',
  event: 'Événement',
  batch: (count: number) => plural(count, 'événement', 'événements'),
  attempt: 'Tentative',
  result: 'Résultat',
  results: { delivered: 'Transmis', retrying: 'Sera renvoyé', failed: 'Échec' },
  nextAttempt: (time: string) => `Prochaine tentative\u00a0: ${time}`,
  deleteWarning: 'Les événements qu’il n’a pas encore reçus ne seront pas envoyés.',
};

export const auditTrailText = {
  exportLabel: 'Exporter',
  formats: { csv: 'CSV, pour les tableurs', ndjson: 'NDJSON, pour les programmes' },
  verify: 'Vérifier',
  intact: (count: number) =>
    `${plural(count, 'événement vérifié', 'événements vérifiés')}\u00a0: la chaîne de ` +
    'hachage est intacte.',
  broken: (number: number) =>
    `Le journal d’audit est altéré\u00a0: l’événement ${number} a été modifié ou supprimé.`,
  settings: 'Paramètres d’audit',
  retention: 'Garder les événements (jours)',
  retentionHint: 'Au moins 30. Les événements plus anciens sont supprimés définitivement.',
  forever: 'Toujours',
  recordReads: 'Journaliser les téléchargements et aperçus',
};

export const setAsideText = {
  title: 'Événements mis de côté',
  titleOf: (name: string) => `Événements mis de côté pour ${name}`,
  count: (count: number) => plural(count, 'événement mis de côté', 'événements mis de côté'),
  none: 'Aucun événement n’est mis de côté.',
  resend: 'Renvoyer',
  resendAll: 'Tout renvoyer',
  sending: 'L’envoi a commencé.',
  dismiss: 'Tout abandonner',
  dismissWarning:
    'Ces événements ne seront pas envoyés à cette destination. Ils restent dans le journal ' +
    'd’audit.',
  unlisted:
    'Les événements plus anciens ne tiennent plus dans cette liste. Rejouer renvoie tous les ' +
    'événements depuis lors.',
  replay: 'Rejouer',
};
