import { plural } from './plural';

export const browsingText = {
  systemFilesSkipped: (count: number) =>
    `Skipped ${plural(count, 'system file')}, such as .DS_Store or Thumbs.db.`,
  uploadAnyway: 'Upload anyway',
  emptyFoldersOmitted:
    'The browser’s folder dialog leaves out empty folders. To keep them, drag the folder here.',
  suggestions: 'Suggestions',
  showAll: (count: number) => `Show all ${count}`,
  goToMyFiles: 'Go to My files',
  show: 'Show',
  byYou: 'Opened or changed by you',
  byOthers: 'Changed by others',
  emptyRecentHint: 'Open, upload or change a file, and it appears here.',
};
