// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accountFolderText = {
  title: 'ScaiDrive-Ordner',
  hint: 'Neue Teamordner erscheinen hier von selbst.',
  oneFolder: 'Alles in einem Ordner speichern',
  oneFolderHint: 'Er folgt Teamordnern, die hinzukommen, umbenannt oder entfernt werden.',
  turnOn: 'Einschalten',
  location: 'Speicherort Ihrer Dateien',
  existing: 'Was schon in diesem Ordner liegt, wird nur hochgeladen, wenn es unten steht.',
  copy: {
    use: (path: string) => `Die Dateien in ${path} verwenden`,
    unused: 'Sie bleiben unverändert. Ein eigener Ordner wird angelegt.',
    identical: (count: number) =>
      `Identisch, nicht erneut übertragen: ${plural(count, 'Datei', 'Dateien')}`,
    outdated: (count: number) =>
      `Veraltet, in den lokalen Papierkorb verschoben: ${plural(count, 'Datei', 'Dateien')}`,
    added: (count: number) => `Neu, hochgeladen: ${plural(count, 'Datei', 'Dateien')}`,
    addedShared: (count: number) =>
      'Neu, hochgeladen und für andere im Teamordner sichtbar: ' +
      plural(count, 'Datei', 'Dateien'),
  },
  all: 'Alle auswählen',
  total: (size: string) => `${size} ausgewählt`,
  counting: 'Wird berechnet…',
  tooLarge:
    'Das passt nicht auf den Datenträger. Wählen Sie weniger aus oder einen anderen ' +
    'Speicherort.',
  automatic: 'Neue Teamordner automatisch hinzufügen',
  askAbove: 'Nachfragen ab (MB)',
  offer: (name: string) => `„${name}“ synchronisieren?`,
  offerReasons: {
    large: (size: string) => `Es ist neu und belegt ${size} auf diesem Computer.`,
    noSpace: (size: string) => `Es belegt ${size}, und der Datenträger hat zu wenig freien Platz.`,
    failed: 'Es konnte nicht hinzugefügt werden.',
  },
  accept: 'Synchronisieren',
  decline: 'Nicht synchronisieren',
  outdated: 'Ihr ScaiDrive-Ordner ist nicht aktuell',
  setUpAgain: 'Neu einrichten',
  news: 'Änderungen an Ihrem Ordner',
  unsynced: (path: string) => `Nicht synchronisiert in ${path}`,
  unsyncedHint:
    'Diese liegen nur auf diesem Computer. Verschieben Sie sie in einen synchronisierten ' +
    'Ordner oder aus diesem heraus.',
  unsyncedReasons: {
    kept: 'Ihr Zugriff ist beendet. Diese Dateien könnten dem Server fehlen.',
    stopped: 'Dieser Ordner wird nicht mehr synchronisiert.',
    outside: 'Es liegt in keinem synchronisierten Ordner.',
    in_use: 'Es wird verschoben, sobald das Programm es schließt.',
    failed: 'Es ließ sich nicht verschieben.',
    waiting: 'Es wird verschoben, sobald es sich nicht mehr ändert.',
  },
  dragged: (path: string) =>
    `Es stammt aus ${path}. Verschieben Sie es zurück oder in einen anderen ` +
    'synchronisierten Ordner.',
  toPersonal: (name: string) => `In „${name}“ verschieben`,
  move: 'Ordner verschieben',
  moveTitle: (name: string) => `„${name}“ verschieben`,
  moving: (path: string) => `Wird nach ${path} verschoben`,
  movingHint:
    'Danach geht die Synchronisierung weiter. Bearbeiten Sie diese Dateien bis dahin ' + 'nicht.',
  cancelMove: 'Verschieben abbrechen',
};
