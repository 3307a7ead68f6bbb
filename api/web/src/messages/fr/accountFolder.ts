// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accountFolderText = {
  title: 'Dossier ScaiDrive',
  hint: 'Les nouveaux dossiers d’équipe apparaissent ici automatiquement.',
  oneFolder: 'Tout garder dans un seul dossier',
  oneFolderHint: 'Il suit les dossiers d’équipe ajoutés, renommés ou retirés.',
  turnOn: 'Activer',
  location: 'Emplacement de vos fichiers',
  existing: 'Ce que contient déjà ce dossier n’est pas envoyé, sauf indication ci-dessous.',
  copy: {
    use: (path: string) => `Utiliser les fichiers de ${path}`,
    unused: 'Ils restent tels quels. Un dossier distinct est créé.',
    identical: (count: number) =>
      `Identiques, non transférés à nouveau\u00a0: ${plural(count, 'fichier', 'fichiers')}`,
    outdated: (count: number) =>
      `Obsolètes, placés dans la corbeille locale\u00a0: ${plural(count, 'fichier', 'fichiers')}`,
    added: (count: number) => `Nouveaux, envoyés\u00a0: ${plural(count, 'fichier', 'fichiers')}`,
    addedShared: (count: number) =>
      'Nouveaux, envoyés et visibles des autres membres du dossier d’équipe : ' +
      plural(count, 'fichier', 'fichiers'),
  },
  all: 'Tout sélectionner',
  total: (size: string) => `${size} sélectionnés`,
  counting: 'Calcul en cours…',
  tooLarge: 'Cela ne tient pas sur le disque. Réduisez la sélection ou changez d’emplacement.',
  automatic: 'Ajouter automatiquement les nouveaux dossiers d’équipe',
  askAbove: 'Demander au-delà de (Mo)',
  offer: (name: string) => `Synchroniser «\u00a0${name}\u00a0»\u00a0?`,
  offerReasons: {
    large: (size: string) => `Il est nouveau et occupe ${size} sur cet ordinateur.`,
    noSpace: (size: string) => `Il occupe ${size} et le disque manque d’espace libre.`,
    failed: 'Il n’a pas pu être ajouté.',
  },
  accept: 'Synchroniser',
  decline: 'Ne pas synchroniser',
  outdated: 'Votre dossier ScaiDrive n’est pas à jour',
  setUpAgain: 'Reconfigurer',
  news: 'Modifications de votre dossier',
  unsynced: (path: string) => `Non synchronisé dans ${path}`,
  unsyncedHint:
    'Ils ne sont que sur cet ordinateur. Déplacez-les dans un dossier synchronisé ou hors ' +
    'de celui-ci.',
  unsyncedReasons: {
    kept: 'Votre accès a pris fin. Le serveur n’a peut-être pas ces fichiers.',
    stopped: 'Ce dossier n’est plus synchronisé.',
    outside: 'Il ne se trouve dans aucun dossier synchronisé.',
    in_use: 'Il sera déplacé quand le programme qui l’utilise le fermera.',
    failed: 'Il n’a pas pu être déplacé.',
    waiting: 'Il sera déplacé quand il ne changera plus.',
  },
  dragged: (path: string) =>
    `Il provient de ${path}. Remettez-le à sa place ou dans un autre dossier synchronisé.`,
  toPersonal: (name: string) => `Déplacer vers «\u00a0${name}\u00a0»`,
  move: 'Déplacer le dossier',
  moveTitle: (name: string) => `Déplacer «\u00a0${name}\u00a0»`,
  moving: (path: string) => `Déplacement vers ${path}`,
  movingHint: 'La synchronisation reprendra ensuite. Ne modifiez pas ces fichiers d’ici là.',
  cancelMove: 'Annuler le déplacement',
};
