// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const browsingText = {
  systemFilesSkipped: (count: number) =>
    `${plural(count, 'Systemdatei', 'Systemdateien')} wie .DS_Store oder Thumbs.db übersprungen.`,
  uploadAnyway: 'Trotzdem hochladen',
  emptyFoldersOmitted:
    'Der Ordnerdialog des Browsers lässt leere Ordner aus. Ziehen Sie den Ordner hierher, um sie zu behalten.',
  suggestions: 'Vorschläge',
  showAll: (count: number) => `Alle ${count} anzeigen`,
  goToMyFiles: 'Zu „Meine Dateien“',
  show: 'Anzeigen',
  byYou: 'Von Ihnen geöffnet oder geändert',
  byOthers: 'Von anderen geändert',
  emptyRecentHint: 'Dateien, die Sie öffnen, hochladen oder ändern, erscheinen hier.',
};
