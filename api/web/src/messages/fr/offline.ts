// Model-translated from ../en, and not reviewed by a native speaker.
export const offlineText = {
  youAreOffline: 'Vous êtes hors ligne',
  hint: 'L’application se reconnecte toute seule. Les fichiers ajoutés seront alors importés.',
  keep: 'Rendre disponible hors ligne',
  remove: 'Retirer la copie hors ligne',
  available: 'Disponible hors ligne',
  description:
    'Copies sur cet appareil. Le navigateur peut les retirer, par exemple si l’espace manque.',
  empty: 'Aucun fichier hors ligne',
  emptyHint:
    'Choisissez «\u00a0Rendre disponible hors ligne\u00a0» sous Plus, dans le menu d’un fichier.',
  upload: 'Importer dans Mes fichiers',
  waiting: 'Pas encore téléchargé',
  noSpace: 'L’espace manque sur cet appareil.',
  outdated: 'Une version plus récente n’a pas encore pu être téléchargée.',
  missing: 'Le navigateur a retiré cette copie. Elle sera téléchargée à la prochaine connexion.',
  turnedOff: 'Votre organisation a désactivé les fichiers hors ligne.',
  noShell:
    'Les fichiers sont enregistrés, mais l’application risque de ne pas démarrer hors ligne.',
  retries: 'L’application réessaiera.',
  uploadNotSaved:
    'L’import n’a pas pu être enregistré sur cet appareil. Gardez cette page ouverte.',
  uploadsCancelled:
    'Des imports inachevés ont été retirés à la fin de votre session. Importez-les de nouveau.',
  tooMany: (count: number) =>
    `Au plus ${count} fichiers peuvent être disponibles hors ligne. Retirez des copies.`,
  unavailable: (name: string) => `«\u00a0${name}\u00a0» n’est pas disponible hors ligne.`,
  storing: (subject: string) => `Enregistrement de ${subject} sur cet appareil…`,
  stored: (subject: string) => `Disponible hors ligne\u00a0: ${subject}`,
  notStored: (subject: string) => `Impossible d’enregistrer ${subject}.`,
  full: (subject: string) =>
    `L’espace manque pour ${subject}. Libérez de l’espace ou retirez des copies hors ligne.`,
  lost: (subject: string) =>
    `Retiré de cet appareil après une suppression ou un changement d’accès\u00a0: ${subject}`,
  expired: (subject: string) =>
    `Retiré de cet appareil après une trop longue période hors ligne\u00a0: ${subject}`,
};
