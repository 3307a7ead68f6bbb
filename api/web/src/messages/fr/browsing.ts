// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const browsingText = {
  systemFilesSkipped: (count: number) =>
    `${plural(count, 'fichier système ignoré', 'fichiers système ignorés')}, comme .DS_Store ou Thumbs.db.`,
  uploadAnyway: 'Importer quand même',
  emptyFoldersOmitted:
    'Le sélecteur de dossiers du navigateur omet les dossiers vides. Pour les conserver, faites glisser le dossier ici.',
  suggestions: 'Suggestions',
  showAll: (count: number) => `Afficher les ${count}`,
  goToMyFiles: 'Voir Mes fichiers',
  show: 'Afficher',
  byYou: 'Ouverts ou modifiés par vous',
  byOthers: 'Modifiés par d’autres',
  emptyRecentHint: 'Ouvrez, importez ou modifiez un fichier pour le voir ici.',
};
