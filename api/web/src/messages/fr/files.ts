// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const filesText = {
  name: 'Nom',
  modified: 'Modifié',
  modifiedBy: 'Modifié par',
  lastActivity: 'Dernière activité',
  size: 'Taille',
  location: 'Emplacement',
  owner: 'Propriétaire',
  folder: 'Dossier',
  folders: 'Dossiers',
  favorite: 'Favori',
  readOnly: 'Lecture seule',
  items: (count: number) => plural(count, 'élément', 'éléments'),
  subject: (count: number, name: string) =>
    count === 1 ? `«\u00a0${name}\u00a0»` : plural(count, 'élément', 'éléments'),

  breadcrumbs: 'Fil d’Ariane',
  parentFolders: 'Dossiers parents',
  toolbar: 'Barre d’outils',
  sortBy: 'Trier par',
  showGrid: 'Afficher en grille',
  showList: 'Afficher en liste',
  select: (name: string) => `Sélectionner ${name}`,
  selectAll: 'Tout sélectionner',
  selected: (count: number) => `Sélection\u00a0: ${count.toLocaleString('fr')}`,
  clearSelection: 'Désélectionner',
  actions: 'Actions',
  actionsFor: (name: string) => `Actions pour ${name}`,
  moreActions: 'Plus d’actions',

  open: 'Ouvrir',
  preview: 'Aperçu',
  showInFolder: 'Voir dans le dossier',
  download: 'Télécharger',
  downloadFolder: 'Télécharger ce dossier en ZIP',
  share: 'Partager',
  shareFolder: 'Partager le dossier',
  addFavorite: 'Ajouter aux favoris',
  removeFavorite: 'Retirer des favoris',
  rename: 'Renommer',
  moveTo: 'Déplacer',
  copyTo: 'Copier',
  paste: 'Coller',
  details: 'Détails',
  activity: 'Activité',
  versions: 'Versions',
  delete: 'Supprimer',
  deleteKey: 'Suppr',
  newFolder: 'Nouveau dossier',
  upload: 'Importer',
  sendCopy: 'Envoyer une copie',
  uploadFiles: 'Importer des fichiers',
  uploadFolder: 'Importer un dossier',
  dropHint: (folder: string) => `Déposez pour importer dans «\u00a0${folder}\u00a0»`,

  pickerTitle: {
    move: (subject: string) => `Déplacer ${subject}`,
    copy: (subject: string) => `Copier ${subject}`,
  },
  pickerSubmit: { move: 'Déplacer ici', copy: 'Copier ici' },
  back: 'Retour',
  allShares: 'Tous les emplacements',
  noSubfolders: 'Aucun sous-dossier',
  cannotAddHere: 'Vous n’avez pas l’autorisation d’ajouter des éléments ici.',

  source: {
    title: {
      delete: 'Supprimer des deux côtés\u00a0?',
      move: 'Déplacer hors d’un dossier connecté\u00a0?',
    },
    places: {
      smb: (name: string) => `sur le serveur de fichiers (${name})`,
      sharepoint: (name: string) => `dans SharePoint (${name})`,
    },
    join: (places: string[]) => places.join(' et '),
    warning: {
      delete: (subject: string, places: string) =>
        `Cela supprime aussi ${subject} ${places}, pour tous ceux qui y travaillent.`,
      move: (subject: string, places: string) =>
        `Ce déplacement supprime ${subject} ${places}, pour tous ceux qui y travaillent.`,
    },
    hint: {
      delete:
        'ScaiDrive garde une copie dans sa corbeille. Les suppressions massives attendent ' +
        'l’accord d’un administrateur.',
      move: 'Pour y garder les originaux, faites plutôt une copie.',
    },
    submit: { delete: 'Supprimer des deux côtés', move: 'Déplacer quand même' },
    contents: (places: string) =>
      `Les fichiers ainsi retirés d’un dossier connecté sont aussi supprimés ${places}.`,
  },

  onClipboard: {
    move: (subject: string) =>
      `Ouvrez un dossier et appuyez sur Ctrl+V pour y déplacer ${subject}.`,
    copy: (subject: string) => `Ouvrez un dossier et appuyez sur Ctrl+V pour y copier ${subject}.`,
  },
  working: (subject: string) => `Traitement de ${subject}…`,
  trashed: (subject: string) => `Vous avez mis ${subject} à la corbeille.`,
  restored: (subject: string) => `Vous avez restauré ${subject}.`,
  purged: (subject: string) => `Vous avez supprimé définitivement ${subject}.`,
  moved: (subject: string, folder: string) =>
    `Vous avez déplacé ${subject} vers «\u00a0${folder}\u00a0».`,
  copied: (subject: string, folder: string) =>
    `Vous avez copié ${subject} dans «\u00a0${folder}\u00a0».`,
  renamed: (name: string) => `Renommé en «\u00a0${name}\u00a0».`,
  nothingToUndo: 'Il n’y a rien à annuler.',
  downloadFailed: 'Le téléchargement n’a pas démarré. Réessayez.',
  showInTrash: 'Afficher dans la corbeille',
  linkNotKept: (reason: string) => `Un lien est toujours désactivé. ${reason}`,
  containsUndeletable: 'Il contient des éléments que vous ne pouvez pas supprimer.',
  failed: (name: string, others: number, reason: string) =>
    'Échec pour ' +
    `«\u00a0${name}\u00a0»${others ? ` et ${plural(others, 'autre', 'autres')}` : ''}. ` +
    `${reason}`,

  emptyFolder: 'Ce dossier est vide',
  emptyFolderHint: 'Déposez des fichiers ou dossiers ici pour les importer.',
  uploadOnly: 'Vous pouvez déposer des fichiers ici',
  uploadOnlyHint:
    'Déposez des fichiers ici. Vous ne voyez pas le contenu de ce dossier, pas même vos ' +
    'propres fichiers.',
  emptyReadOnlyHint: 'Les fichiers apparaîtront ici dès leur ajout.',
  emptyRecent: 'Aucun fichier récent',
  favoritesHint: 'Vos fichiers et dossiers marqués d’une étoile',
  emptyFavorites: 'Aucun favori',
  emptyFavoritesHint:
    'Choisissez «\u00a0Ajouter aux favoris\u00a0» dans le menu d’un élément pour le garder ' +
    'à portée de main.',
  sharedHint: 'Les fichiers et dossiers individuels partagés avec vous',
  emptyShared: 'Aucun fichier ni dossier n’est partagé avec vous',
  emptySharedHint: 'Les dossiers d’équipe dont vous êtes membre figurent dans Dossiers d’équipe.',
  goToShares: 'Voir les dossiers d’équipe',
};
