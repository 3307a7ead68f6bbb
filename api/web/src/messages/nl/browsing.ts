// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const browsingText = {
  systemFilesSkipped: (count: number) =>
    `${plural(count, 'systeembestand', 'systeembestanden')} overgeslagen, zoals .DS_Store of Thumbs.db.`,
  uploadAnyway: 'Toch uploaden',
  emptyFoldersOmitted:
    'Het mapvenster van de browser laat lege mappen weg. Sleep de map hierheen om ze te behouden.',
  suggestions: 'Suggesties',
  showAll: (count: number) => `Alle ${count} tonen`,
  goToMyFiles: 'Naar Mijn bestanden',
  show: 'Tonen',
  byYou: 'Door jou geopend of gewijzigd',
  byOthers: 'Door anderen gewijzigd',
  emptyRecentHint: 'Open, upload of wijzig een bestand, dan verschijnt het hier.',
};
