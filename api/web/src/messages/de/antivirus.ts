// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const antivirusText = {
  title: 'Virenprüfung',
  description:
    'Dateien werden nach jedem Hochladen geprüft. Eine infizierte Datei bleibt sichtbar, ' +
    'lässt sich aber nicht öffnen, herunterladen oder synchronisieren.',
  states: {
    off: 'Aus',
    on: 'Ein',
    down: 'Scanner ausgefallen',
  },
  hints: {
    off: 'Dateien werden nicht geprüft.',
    on: 'Gezählt werden Dateiversionen.',
    down:
      'Kein Scanner arbeitet, daher werden neue Dateien nicht geprüft. Der Betreiber des ' +
      'Servers muss das beheben.',
  },
  howToEnable:
    'Installieren Sie zum Einschalten ClamAV wie im Handbuch beschrieben, und führen Sie dies ' +
    'auf einem Knoten aus:',
  askOperator: 'Bitten Sie den Betreiber des Servers, die Prüfung einzuschalten.',
  outdated:
    'Die Signaturen sind veraltet, daher kann der Scanner neue Schadsoftware übersehen. Der ' +
    'Betreiber des Servers muss sie aktualisieren.',
  blocked: 'Gesperrt',
  released: 'Zugelassen',
  blockedCount: 'Infiziert',
  releasedCount: 'Zugelassen',
  waitingCount: 'In der Warteschlange',
  policy: 'Nicht geprüfte Dateien',
  policyHint:
    'Das sind Dateien, die der Scanner nicht lesen kann, und neue Dateien, solange er ' +
    'ausfällt.',
  policies: {
    allow: 'Erlauben',
    refuse: 'Sperren',
  },
  policyHints: {
    allow: 'Sie sind als nicht geprüft markiert und lassen sich öffnen.',
    refuse:
      'Sie lassen sich nicht öffnen, herunterladen oder synchronisieren. Solange der Scanner ' +
      'ausfällt, gilt das für alle neuen Dateien.',
  },
  files: 'Infizierte Dateien',
  filesHint: 'Löschen Sie eine Version, oder lassen Sie sie bei einem Fehlalarm zu.',
  unscannedFiles: 'Dateien, die nicht geprüft werden konnten',
  unscannedHint: 'Wenn solche Dateien gesperrt sind, können Sie eine freigeben, der Sie vertrauen.',
  releaseUnscanned:
    'Der Scanner konnte diese Datei nicht prüfen. Sie und jede Datei mit demselben Inhalt ' +
    'lassen sich dann herunterladen, auch wenn solche Dateien gesperrt sind.',
  noFiles: 'Es wurden keine infizierten Dateien gefunden.',
  file: 'Datei',
  finding: 'Befund',
  uploadedBy: 'Hochgeladen von',
  foundAt: 'Gefunden',
  version: (version: number) => `Version ${version}`,
  oldVersion: (version: number) => `Frühere Version ${version}`,
  trashed: 'Im Papierkorb',
  release: 'Zulassen',
  releaseTitle: (name: string) => `„${name}“ zulassen?`,
  releaseWarning: (signature: string) =>
    `Der Scanner hat „${signature}“ gefunden. Diese Datei und jede mit gleichem Inhalt lässt ` +
    'sich dann herunterladen und wird auf Geräte synchronisiert. Lassen Sie sie nur zu, wenn ' +
    'sie sicher harmlos ist.',
  blockAgain: 'Wieder sperren',
  deleteTitle: (version: number, name: string) => `Version ${version} von „${name}“ löschen?`,
  deleteWarnings: {
    old: 'Diese Version wird endgültig gelöscht. Die anderen Versionen bleiben.',
    current:
      'Diese Version wird endgültig gelöscht, und die neueste frühere Version ohne Infektion ' +
      'ersetzt sie. Gibt es keine, wird die ganze Datei endgültig gelöscht.',
    trashed: 'Die Datei liegt im Papierkorb. Sie wird mit allen Versionen endgültig gelöscht.',
  },
  overview: {
    infected: (count: number) =>
      `${plural(count, 'infizierte Dateiversion ist', 'infizierte Dateiversionen sind')} gesperrt.`,
    down: 'Ein Virenscanner arbeitet nicht.',
    outdated: 'Die Signaturen des Virenscanners sind veraltet.',
    setup: 'Prüfen Sie Dateien mit ClamAV auf Viren.',
  },
};
