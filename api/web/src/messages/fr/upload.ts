// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const uploadText = {
  uploads: 'Imports',
  queue: 'File d’import',
  uploading: (count: number) => `Import de ${plural(count, 'élément', 'éléments')}`,
  paused: (count: number) => `${plural(count, 'import', 'imports')} en pause`,
  failed: (count: number) => `${plural(count, 'import', 'imports')} en échec`,
  finished: (count: number) => plural(count, 'import terminé', 'imports terminés'),
  nothingUploaded: 'Rien n’a été importé',
  identical: (count: number) =>
    `${plural(count, 'élément était déjà présent', 'éléments étaient déjà présents')}.`,
  declined: (count: number) => `Vous avez ignoré ${plural(count, 'fichier', 'fichiers')}.`,
  progress: (sent: string, total: string) => `${sent} sur ${total}`,
  timeLeft: (time: string) => ` · encore ${time}`,
  waiting: 'En attente du serveur. L’import reprendra automatiquement.',
  more: (count: number) => `et ${count.toLocaleString('fr')} de plus`,
  status: {
    queued: 'En attente',
    paused: 'En pause',
    missing: 'Resélectionnez ce fichier pour continuer',
    failed: 'Échec',
    done: 'Importé',
    identical: 'Déjà présent',
    declined: 'Ignoré',
  },
  pause: (name: string) => `Suspendre ${name}`,
  resume: (name: string) => `Reprendre ${name}`,
  retry: (name: string) => `Relancer ${name}`,
  cancel: (name: string) => `Annuler ${name}`,
  pauseAll: 'Tout suspendre',
  resumeAll: 'Tout reprendre',
  retryAll: 'Tout relancer',
  collapse: 'Masquer la liste',
  expand: 'Afficher la liste',
  cancelTitle: 'Annuler les imports inachevés\u00a0?',
  cancelHint: 'Les fichiers déjà importés sont conservés.',
  cancelAll: 'Annuler les imports',

  existsTitle: (count: number, path: string) =>
    count === 1
      ? `«\u00a0${path}\u00a0» existe déjà`
      : `${plural(count, 'fichier existe', 'fichiers existent')} déjà`,
  existsHint:
    'Si vous remplacez un fichier, son contenu actuel est conservé comme ancienne version.',
  tickedHint: 'Votre choix s’applique aux fichiers cochés.',
  chosen: (date: string, size: string) => `Le vôtre\u00a0: ${date} · ${size}`,
  stored: (date: string, size: string) => `Enregistré\u00a0: ${date} · ${size}`,
  storedFolder: 'Un dossier porte ce nom',
  replace: 'Remplacer',
  keepBoth: 'Garder les deux',
  skip: 'Ignorer',

  missingHint: 'Resélectionnez les mêmes fichiers pour reprendre l’import où il s’est arrêté.',
  chooseFiles: 'Choisir des fichiers',
  chooseFolder: 'Choisir un dossier',
  noMatch: 'Ces fichiers ne sont pas ceux de l’import, ou ils ont changé depuis.',
  unreadable: 'Le fichier est illisible ou a changé depuis sa sélection. Importez-le de nouveau.',
  rename: (name: string) => `Renommer «\u00a0${name}\u00a0»`,
  badFolderName: (name: string) => `Le nom de dossier «\u00a0${name}\u00a0» n’est pas autorisé.`,
  chooseDestination: (subject: string) => `Choisir un dossier pour ${subject}`,
  redirect: 'Importer dans un autre dossier',
  destinationTrashed: (name: string) => `«\u00a0${name}\u00a0» est dans la corbeille.`,
  destinationGone: (name: string) =>
    `«\u00a0${name}\u00a0» n’existe plus, ou vous n’y avez plus accès.`,
  fileInTheWay: (name: string) =>
    `Impossible de créer le dossier «\u00a0${name}\u00a0»\u00a0: un fichier porte ce nom.`,
  conflicted: 'Quelqu’un a modifié ce fichier entre-temps. Votre import se trouve dans Conflits.',
};
