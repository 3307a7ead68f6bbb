// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const restoreText = {
  menu: 'Früheren Stand wiederherstellen',
  title: (name: string) => `„${name}“ wiederherstellen`,
  hint:
    'Dateien erhalten ihren früheren Inhalt, Namen und Speicherort zurück, neuere kommen ' +
    'in den Papierkorb. Berechtigungen bleiben unverändert. Sie können das sieben Tage ' +
    'lang rückgängig machen.',
  time: 'Stand vom',
  timeHint: 'In Ihrer Zeitzone.',
  submit: 'Wiederherstellen',
  unchanged: 'Seitdem hat sich nichts geändert.',
  incomplete:
    'Es gibt mehr Änderungen, als die Vorschau erfasst. Die Wiederherstellung umfasst alle.',
  changes: 'Änderungen',
  item: 'Element',
  change: 'Änderung',
  actions: {
    undelete: 'Aus dem Papierkorb',
    move: 'Früherer Name oder Ort',
    revert: 'Früherer Inhalt',
    trash: 'In den Papierkorb',
  },
  counts: {
    reverted: 'Früherer Inhalt',
    moved: 'Früherer Name oder Ort',
    undeleted: 'Aus dem Papierkorb',
    trashed: 'In den Papierkorb',
    unavailable: 'Nicht mehr verfügbar',
    skipped: 'Gesperrt oder nicht erlaubt',
  },
  running: 'Die Wiederherstellung läuft. Sie können dieses Fenster schließen.',
  restored: (time: string) => `Wiederhergestellter Stand: ${time}.`,
  undone: 'Die letzte Wiederherstellung wurde rückgängig gemacht.',
  stopped: 'Die letzte Wiederherstellung wurde vorzeitig beendet.',
  skippedHint:
    'Übersprungene Elemente liegen möglicherweise in einem eingeschränkten Ordner: Wählen Sie ' +
    'im Dialog zum Teilen unter „Darin geteilt“ die Option „Zugriff übernehmen“ und ' +
    'wiederholen Sie die Wiederherstellung.',
  lostAccess: (count: string) => `Nicht wiederhergestellte Zugriffe: ${count}`,
  lostAccessFailed: (reason: string) =>
    `Ob jeder Zugriff wiederhergestellt wurde, ließ sich nicht prüfen. ${reason}`,
  hadAccess: 'Hatte Zugriff',
  others: 'Alle anderen',
  incompleteResult: (count: number) =>
    `${plural(count, 'Element konnte', 'Elemente konnten')} nicht wiederhergestellt werden.`,
};
