// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const overviewText = {
  title: 'Übersicht',
  description: 'Wo Handlungsbedarf besteht und was Sie noch einrichten können.',
  back: 'Zu den Dateien',
  more: 'Mehr',
  groups: {
    people: 'Personen und Anmeldung',
    content: 'Inhalte',
    compliance: 'Compliance',
    system: 'System',
    platform: 'Plattform',
  },
  attention: 'Handlungsbedarf',
  allWell: 'Kein Handlungsbedarf.',
  setup: 'Noch nicht eingerichtet',
  setupHint: 'Diese Schritte sind optional.',
  unchecked: 'Die Prüfung war nicht möglich.',
  clusterDegraded: 'Der Cluster ist beeinträchtigt.',
  clusterUnavailable: 'Der Cluster ist nicht verfügbar.',
  problems: {
    content: 'Dateien sind möglicherweise nicht lesbar.',
    backups: 'Die Sicherungen müssen geprüft werden.',
    key: 'Der Zugriff auf den Schlüssel muss geprüft werden.',
    clock: 'Eine Uhr geht möglicherweise falsch.',
    background: 'Hintergrundarbeiten schlagen fehl.',
    integration: 'Eine Integration schlägt fehl.',
  },
  lowSpace: (free: string) => `Die Laufwerke sind fast voll: noch ${free} frei.`,
  quotas: (count: number) =>
    `${plural(count, 'Kontingent ist', 'Kontingente sind')} fast oder ganz ausgeschöpft.`,
  budgets: (count: number) =>
    `${plural(count, 'Budget ist', 'Budgets sind')} fast oder ganz ausgeschöpft.`,
  searchStalled: 'Die Indexierung stockt.',
  unreadable: (count: number) =>
    `Der Text von ${plural(count, 'Datei', 'Dateien')} ist nicht vollständig durchsuchbar.`,
  connectorFailed: (name: string) => `Der Konnektor „${name}“ ist fehlgeschlagen.`,
  connectorPartial: (name: string) => `Der Konnektor „${name}“ gleicht nicht alle Dateien ab.`,
  connectorStale: (name: string) =>
    `Der Konnektor „${name}“ ist pausiert. Importierte Berechtigungen können veraltet sein.`,
  deletionsHeld: (name: string) =>
    `Der Konnektor „${name}“ wartet darauf, dass Sie Löschungen bestätigen.`,
  directoryFailed: 'Der letzte Verzeichnisabgleich ist fehlgeschlagen.',
  relinksHeld: 'Verzeichniseinträge haben neue IDs und müssen neu verknüpft werden.',
  removalsHeld: 'Der Verzeichnisabgleich wartet darauf, dass Sie Löschungen bestätigen.',
  webhookFailing: (name: string) => `Der Webhook „${name}“ stellt seine Ereignisse nicht zu.`,
  jobsFailed: (count: number) => `${plural(count, 'Auftrag ist', 'Aufträge sind')} fehlgeschlagen.`,
  tenantsDeleted: (count: number) =>
    `${plural(count, 'Mandant wird', 'Mandanten werden')} endgültig gelöscht.`,
  deletionBlocked: (name: string) => `Die Löschung von „${name}“ ist blockiert.`,
  tenantsSuspended: (count: number) =>
    `${plural(count, 'Mandant ist', 'Mandanten sind')} deaktiviert.`,
  addSignOn: 'Ermöglichen Sie die Anmeldung über Ihren Identitätsanbieter.',
  requireSecondFactor: 'Verlangen Sie bei der Anmeldung mit Passwort einen zweiten Faktor.',
  addProvider: 'Fügen Sie einen Embedding-Anbieter für die semantische Suche hinzu.',
  installOcr: 'Installieren Sie Tesseract auf den Knoten, um Scans zu durchsuchen.',
  addTenants: 'Legen Sie für jede gehostete Organisation einen Mandanten an.',
  addNodes: 'Betreiben Sie mindestens drei Knoten, damit einer ausfallen darf.',
};
