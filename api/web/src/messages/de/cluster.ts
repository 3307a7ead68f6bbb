// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const clusterText = {
  title: 'Cluster',
  description: 'Die Knoten, die alle Daten speichern und bereitstellen.',
  paused: {
    title: 'Nach Wiederherstellung pausiert',
    kinds: {
      all: 'Alles',
      connectors: 'Konnektoren',
      webhooks: 'Webhooks',
      forwarding: 'SIEM-Weiterleitung',
      mail: 'E-Mail',
      directory: 'Verzeichnisabgleich',
      backups: 'Sicherungen',
      certificates: 'Zertifikatsbestellungen',
      expiry: 'Löschfristen',
      links: 'Links',
      purges: 'endgültiges Löschen',
    },
    summary: (kinds: string[]) =>
      'Dieser Cluster wurde aus einem Backup wiederhergestellt. Pausiert: ' +
      `${kinds.join(', ')}.`,
    askSuperAdmin: 'Bitten Sie einen Superadministrator, den Betrieb fortzusetzen.',
    accessIsBack:
      'Zugriffe, die nach dem Backup endeten, gelten wieder. Wiederholen Sie alle Austritte, ' +
      'Widerrufe und Passwortänderungen seit diesem Zeitpunkt. ' +
      'Das gilt auch für Änderungen an Legal Holds, Aufbewahrung und Inhaltsregeln.',
    expiryWarning: 'Abgelaufene Papierkorbinhalte, Versionen und Audit-Ereignisse werden gelöscht.',
    backupWarning: 'Geplante Sicherungen werden fehlschlagen. Wählen Sie ein neues Ziel.',
    resume: 'Fortsetzen',
    resumeKind: (kind: string) => `${kind} fortsetzen`,
    warning:
      'Dieser Cluster kontaktiert dann für alle Mandanten dieselben Server wie der ' +
      'gesicherte. Das lässt sich nicht rückgängig machen. Tun Sie das nicht bei einer ' +
      'Testkopie.',
  },
  health: 'Zustand',
  verdicts: { healthy: 'Intakt', degraded: 'Beeinträchtigt', unavailable: 'Nicht verfügbar' },
  problems: 'Probleme',
  outdated: 'Der Cluster antwortet nicht. Die Werte unten sind veraltet.',
  nodeTolerance: (count: number) =>
    count === 0
      ? 'Verkraftet keinen Knotenausfall.'
      : `Verkraftet den Ausfall von ${plural(count, 'Knoten', 'Knoten')}.`,
  zoneTolerance: (count: number) =>
    count === 0
      ? 'Der Ausfall einer Zone kann den Cluster anhalten oder Dateien unlesbar machen.'
      : `Verkraftet den Ausfall von ${plural(count, 'Zone', 'Zonen')}.`,
  driveTolerance: (count: number) =>
    count === 0
      ? 'Verkraftet keinen Laufwerks- oder Knotenausfall.'
      : `Verkraftet den Ausfall von ${plural(count, 'Laufwerk', 'Laufwerken')}, ` +
        'aber nicht den des Knotens.',
  redundancyTimeLeft: (duration: string) =>
    `Zeit bis zur Wiederherstellung der Redundanz: etwa ${duration}.`,
  redundancyStalled: 'Die Wiederherstellung der Redundanz kommt nicht voran.',
  nextSteps: 'Nächste Schritte',
  nodesUp: 'Knoten online',
  capacity: 'Speicherplatz',
  stored: 'Belegt mit Parität',
  encoding: 'Daten- + Paritäts-Shards',
  version: 'Version',
  versionAndLevel: (version: string, level: number) => `${version}, Funktionsstufe ${level}`,
  nodes: 'Knoten',
  node: (id: number) => `Knoten ${id}`,
  states: { up: 'Online', down: 'Offline', out: 'Außer Betrieb' },
  roles: { leader: 'Leader', voter: 'Voter', learner: 'Learner', removed: 'Entfernt' },
  draining: 'Wird geleert',
  drained: 'Geleert',
  zone: (zone: string) => `Zone ${zone}`,
  shards: 'Shards',
  lag: 'Ausstehende Log-Einträge',
  drives: 'Laufwerke',
  failingDrives: (count: number) =>
    `${plural(count, 'Laufwerk', 'Laufwerke')} fehlerhaft. Prüfen Sie das Log des Knotens.`,
  noReport: 'Der Knoten meldet seine Laufwerke nicht.',
  addNode: 'Neuer Knoten',
  nodeCount: 'Anzahl der Knoten',
  validHours: 'Gültigkeit (Stunden)',
  addHint:
    'Mit einem Beitrittstoken treten neue Rechner bei. Wer es hat, kann einen Knoten ' +
    'hinzufügen.',
  createToken: 'Beitrittstoken erstellen',
  joinCommand: 'Befehle',
  joinHint:
    'Ersetzen Sie DIR durch ein leeres Datenverzeichnis und HOST durch die Adresse des ' +
    'neuen Rechners.',
  joinSteps: (validity: string) =>
    `Führen Sie diese Befehle auf jedem neuen Rechner aus (Gültigkeit: ${validity}). Der ` +
    'Knoten erscheint hier und erhält automatisch Daten.',
  drain: 'Leeren',
  drainTitle: (id: number) => `Knoten ${id} leeren?`,
  drainWarning:
    'Seine Daten werden auf die anderen Knoten verschoben, was Stunden dauern kann. Er ' +
    'beantwortet weiter Anfragen und lässt sich danach entfernen. Mit weniger Knoten ' +
    'verkraftet der Cluster eventuell weniger Ausfälle.',
  onlyNode: 'Für die Daten wird ein weiterer Knoten benötigt.',
  cancelDrain: 'Leeren abbrechen',
  promote: 'Stimmrecht geben',
  removeTitle: (id: number) => `Knoten ${id} entfernen?`,
  removeWarning:
    'Das Entfernen ist endgültig. Der Rechner kann nur mit leeren Laufwerken erneut ' +
    'beitreten.',
  stillNeeded: 'Leeren Sie den Knoten zuerst.',
  forceWarning:
    'Dieser Knoten kann Daten enthalten, die den anderen fehlen. Starten Sie ihn ' +
    'stattdessen wieder, wenn möglich.',
  force: 'Trotzdem entfernen, auch bei Datenverlust',
  repair: 'Reparatur',
  repairHint: 'Rekonstruiert fehlende Shards und lastet die Laufwerke gleichmäßig aus.',
  repairIdle: 'Nichts zu reparieren oder zu verschieben.',
  scanPending: 'Ein Reparaturscan steht aus, die Zahlen können noch steigen.',
  remaining: (count: number) => `${count.toLocaleString('de')} ausstehend`,
  timeLeft: (duration: string) => `noch etwa ${duration}`,
  toRebuild: 'Zu reparierende Shards',
  toMove: 'Zu verschiebende Shards',
  toEncode: 'Neu zu codierende Chunks',
  lost: 'Verlorene Chunks',
  rateLimit: 'Max. Datenrate',
  setRate: 'Rate begrenzen',
  rateLabel: 'Pro Knoten und Sekunde',
  rateHint: 'Mindestens 1,05 MB. Gilt für Rekonstruktion, Umverteilung und Neucodierung.',
  perSecond: (size: string) => `${size}/s pro Knoten`,
  unreachable: (ids: number[]) => `Nicht enthalten, da nicht erreichbar: Knoten ${ids.join(', ')}.`,
  scrub: 'Datenprüfung',
  scrubHint: 'Liest zyklisch alle Daten, um Schäden zu finden.',
  scrubbed: (done: string, total: string) => `${done} von ${total} in diesem Zyklus gelesen`,
  cycles: 'Abgeschlossene Zyklen',
  corrupt: 'Beschädigte Shards',
};

export const layoutText = {
  node: 'Knoten',
  path: 'Pfad',
  state: 'Zustand',
  states: {
    healthy: 'Intakt',
    full: 'Voll',
    failing: 'Fehlerhaft',
    hung: 'Hängt',
    missing: 'Fehlt',
    unknown: 'Unbekannt',
  },
  usage: 'Nutzung',
  usages: {
    active: 'Aktiv',
    draining: 'Wird geleert',
    drained: 'Geleert',
    staged: 'Vorgemerkt',
    unused: 'Ungenutzt',
    unknown: 'Unbekannt',
  },
  live: 'Belegt',
  retired: 'Wird frei',
  free: 'Frei',
  usable: (total: string, free: string) => `Nutzbare Kapazität: ${total}, davon ${free} frei.`,
  usableUnknown: 'Die nutzbare Kapazität ist unbekannt, bis alle Knoten ihre Laufwerke melden.',
  drainTitle: 'Laufwerk leeren?',
  drainHint: (path: string, node: number) =>
    `Die Daten von ${path} auf Knoten ${node} werden auf die anderen Laufwerke verschoben.`,
  resume: 'Nutzen',
  resumeTitle: 'Laufwerk wieder nutzen?',
  resumeHint: (path: string, node: number) =>
    `Das Laufwerk ${path} auf Knoten ${node} erhält wieder Daten.`,
  stage: 'Änderungen vormerken',
  stageHint:
    'Neue Knoten, Laufwerke und Zonen erhalten erst Daten, wenn Sie die Änderungen anwenden.',
  applyStaged: 'Änderungen anwenden',
  applyHint: 'Alle vorgemerkten Knoten, Laufwerke und Zonen erhalten Daten. Das Vormerken endet.',
  apply: 'Anwenden',
  toWrite: 'Zu schreiben (geschätzt)',
  tolerance: {
    node: 'Knotenausfälle ohne Datenverlust',
    drive: 'Laufwerksausfälle ohne Datenverlust',
  },
  quorumTolerance: 'Knotenausfälle ohne Quorumverlust',
  nowAfter: (now: string, after: string) => `${now} jetzt, ${after} danach`,
  nowDuringAfter: (now: number, during: number, after: number) =>
    `${now} jetzt, ${during} währenddessen, ${after} danach`,
  now: 'Jetzt',
  afterwards: 'Danach',
  ofUnknown: (size: string) => `${size}, Kapazität unbekannt`,
  doesNotFit: (ids: number[]) =>
    `Zu wenig Platz auf Knoten ${ids.join(', ')}. Ergänzen Sie ein Laufwerk oder einen Knoten, ` +
    'oder löschen Sie Dateien.',
  acceptLowerTolerance: 'Ich akzeptiere, dass der Cluster weniger Ausfälle verkraftet',
};

export const joinTokensText = {
  title: 'Beitrittstoken',
  hint: 'Wer eines davon hat, kann dem Cluster einen Knoten hinzufügen.',
  createdBy: 'Erstellt von',
  commandLine: 'Befehlszeile',
  expires: 'Läuft ab',
  usesLeft: 'Verbleibende Nutzungen',
  revokeTitle: 'Dieses Beitrittstoken widerrufen?',
  revokeWarning: 'Es lässt keine Knoten mehr zu. Bereits beigetretene Knoten bleiben.',
};

export const mailServerText = {
  title: 'Mailserver',
  description: 'Versendet die Einladungen, Anmeldecodes und Benachrichtigungen aller Mandanten.',
  none: 'E-Mail ist nicht eingerichtet',
  noneHint: 'Halten Sie die SMTP-Daten Ihres E-Mail-Anbieters bereit.',
  setUp: 'E-Mail einrichten',
  edit: 'Mailserver bearbeiten',
  remove: 'Mailserver entfernen',
  removeWarning:
    'Ohne Mailserver erhält niemand Einladungen, Anmeldecodes oder Benachrichtigungen.',
  overridden:
    'Die Einstellungen eines Knotens legen den Mailserver fest. Er ist hier nicht änderbar.',
  host: 'SMTP-Server',
  port: 'Port (optional)',
  security: 'Verschlüsselung',
  starttls: 'STARTTLS',
  tls: 'TLS',
  off: 'Keine',
  from: 'Absenderadresse',
  login: 'Authentifizierung',
  oauth: 'OAuth',
  username: 'Benutzername',
  password: 'Passwort',
  secretKept: 'Nur erneut nötig, wenn Sie die Verbindung oder das Konto ändern.',
  oauth_token_url: 'Token-URL',
  oauth_client_id: 'Client-ID',
  oauth_client_secret: 'Client-Secret',
  oauth_refresh_token: 'Refresh-Token (für Gmail)',
  oauth_scope: 'Scope (optional)',
  public_url: 'Adresse in Links',
  publicUrlHint:
    'Die Adresse, unter der andere diese App öffnen. E-Mails, externe Links und ' +
    'Willkommenslinks verwenden sie.',
  localUrl: 'Links mit dieser Adresse lassen sich nur auf dem Server selbst öffnen.',
  recipient: 'Testnachricht senden an',
  test: 'Test senden',
  sent: 'Testnachricht gesendet. Prüfen Sie den Posteingang und den Spam-Ordner.',
};
