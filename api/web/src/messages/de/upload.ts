// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const uploadText = {
  uploads: 'Uploads',
  queue: 'Upload-Warteschlange',
  uploading: (count: number) => `${plural(count, 'Element wird', 'Elemente werden')} hochgeladen`,
  paused: (count: number) => `${plural(count, 'Upload', 'Uploads')} pausiert`,
  failed: (count: number) => `${plural(count, 'Upload', 'Uploads')} fehlgeschlagen`,
  finished: (count: number) => `${plural(count, 'Upload', 'Uploads')} abgeschlossen`,
  nothingUploaded: 'Nichts hochgeladen',
  identical: (count: number) =>
    `${plural(count, 'Element war', 'Elemente waren')} bereits vorhanden.`,
  declined: (count: number) => `Sie haben ${plural(count, 'Datei', 'Dateien')} übersprungen.`,
  progress: (sent: string, total: string) => `${sent} von ${total}`,
  timeLeft: (time: string) => ` · noch ${time}`,
  waiting: 'Warten auf den Server. Der Upload wird automatisch fortgesetzt.',
  more: (count: number) => `und ${count.toLocaleString('de')} mehr`,
  status: {
    queued: 'Wartet',
    paused: 'Pausiert',
    missing: 'Datei zum Fortsetzen erneut wählen',
    failed: 'Fehlgeschlagen',
    done: 'Hochgeladen',
    identical: 'Bereits vorhanden',
    declined: 'Übersprungen',
  },
  pause: (name: string) => `${name} pausieren`,
  resume: (name: string) => `${name} fortsetzen`,
  retry: (name: string) => `${name} wiederholen`,
  cancel: (name: string) => `${name} abbrechen`,
  pauseAll: 'Alle pausieren',
  resumeAll: 'Alle fortsetzen',
  retryAll: 'Alle wiederholen',
  collapse: 'Liste ausblenden',
  expand: 'Liste anzeigen',
  cancelTitle: 'Offene Uploads abbrechen?',
  cancelHint: 'Bereits hochgeladene Dateien bleiben erhalten.',
  cancelAll: 'Uploads abbrechen',
  existsTitle: (count: number, path: string) =>
    count === 1
      ? `„${path}“ existiert bereits`
      : `${plural(count, 'Datei', 'Dateien')} existieren bereits`,
  existsHint: 'Beim Ersetzen bleibt der bisherige Inhalt als frühere Version erhalten.',
  tickedHint: 'Ihre Wahl gilt für die markierten Dateien.',
  chosen: (date: string, size: string) => `Ihre Datei: ${date} · ${size}`,
  stored: (date: string, size: string) => `Gespeichert: ${date} · ${size}`,
  storedFolder: 'Ein Ordner hat diesen Namen',
  replace: 'Ersetzen',
  keepBoth: 'Beide behalten',
  skip: 'Überspringen',
  missingHint:
    'Wählen Sie dieselben Dateien erneut, um den Upload an derselben Stelle fortzusetzen.',
  chooseFiles: 'Dateien wählen',
  chooseFolder: 'Ordner wählen',
  noMatch: 'Das sind nicht die Dateien des Uploads, oder sie wurden inzwischen geändert.',
  unreadable:
    'Die Datei ist nicht lesbar oder wurde nach der Auswahl geändert. Laden Sie sie erneut ' +
    'hoch.',
  rename: (name: string) => `„${name}“ umbenennen`,
  badFolderName: (name: string) => `Der Ordnername „${name}“ ist nicht erlaubt.`,
  chooseDestination: (subject: string) => `Ordner für ${subject} wählen`,
  redirect: 'In anderen Ordner hochladen',
  destinationTrashed: (name: string) => `„${name}“ liegt im Papierkorb.`,
  destinationGone: (name: string) =>
    `„${name}“ wurde gelöscht, oder Sie haben keinen Zugriff mehr.`,
  fileInTheWay: (name: string) =>
    `Der Ordner „${name}“ lässt sich nicht erstellen: Eine Datei heißt bereits so.`,
  conflicted:
    'Jemand hat diese Datei inzwischen geändert. Ihren Upload finden Sie unter „Konflikte“.',
};
