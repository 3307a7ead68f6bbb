// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const desktopText = {
  gone: 'ScaiDrive n’est pas lancé',
  goneHint:
    'Vos fichiers sont toujours sur cet ordinateur. Pour les synchroniser, ouvrez ' +
    'ScaiDrive depuis vos applications. S’il est déjà ouvert, cliquez sur son icône près ' +
    'de l’horloge.',
  locked: 'Ouvrez ScaiDrive depuis son icône',
  lockedHint:
    'Pour protéger vos fichiers, cette page ne fonctionne que si ScaiDrive l’ouvre. ' +
    'Cliquez sur l’icône ScaiDrive près de l’horloge ou ouvrez-le depuis vos applications.',
  pause: 'Mettre en pause',
  resume: 'Reprendre la synchro',
  webApp: 'Ouvrir l’appli web',
  back: 'Retour',
  showInFolder: 'Voir dans le dossier',
  truncated: 'Ce dossier contient trop d’éléments pour tous les afficher ici.',

  setup: {
    progress: 'Étapes de configuration',
    steps: ['Adresse', 'Connexion', 'Dossiers'],
    welcome: 'Bienvenue dans ScaiDrive',
    welcomeHint: 'Gardez vos fichiers sur cet ordinateur, toujours à jour.',
    waiting: 'Connectez-vous pour continuer',
    choose: 'Choisissez quoi synchroniser',
    chooseHint:
      'Chaque dossier d’équipe devient un dossier sur cet ordinateur. Vous pourrez ' +
      'modifier ce choix.',
    otherAccount: 'Changer de compte',
  },

  signIn: {
    address: 'Adresse du serveur',
    addressExample: 'drive.example.com',
    addressHint: 'L’adresse à laquelle vous ouvrez ScaiDrive dans votre navigateur.',
    more: 'Plus d’options',
    emailHint: 'Nécessaire seulement si votre organisation a sa propre page de connexion.',
    withPassword: 'Se connecter avec un mot de passe ou en tant qu’invité',
    unencrypted: 'Se connecter sans chiffrement. Je fais confiance à ce réseau.',
    certificate: 'Fichier de certificat',
    certificateHint:
      'Utilisez uniquement un fichier fourni par votre administrateur pour ce serveur.',
    certificateTooLarge: 'Ce fichier est trop gros pour être un certificat.',
    proxy: 'Paramètres du proxy',
    submit: 'Continuer',
    waiting: 'Connectez-vous dans l’onglet qui vient de s’ouvrir, puis revenez ici.',
    open: 'Ouvrir la page de connexion',
    again: 'Se reconnecter',
    expired: 'Votre session a expiré',
    hint:
      'Vos fichiers sont toujours sur cet ordinateur. Connectez-vous pour reprendre la ' +
      'synchronisation.',
  },

  status: {
    label: 'État de la synchronisation',
    titles: {
      up_to_date: 'Vos fichiers sont à jour',
      syncing: 'Synchronisation en cours',
      paused: 'Synchronisation en pause',
      offline: 'Le serveur est injoignable',
      needs_attention: 'Votre attention est requise',
    },
    hints: {
      up_to_date: 'Les modifications sont synchronisées dès leur enregistrement.',
      syncing: 'Vous pouvez continuer à travailler et fermer cette page.',
      paused: 'Vos modifications sont conservées et seront synchronisées à la reprise.',
      offline:
        'Vous pouvez continuer à travailler. Vos modifications seront synchronisées au retour ' +
        'de la connexion.',
      needs_attention: 'Tout le reste continue de se synchroniser.',
    },
    review: 'Vérifier',
  },

  folders: {
    title: 'Dossiers',
    status: {
      up_to_date: 'À jour',
      syncing: 'En cours',
      paused: 'En pause',
      offline: 'Hors ligne',
      signed_out: 'Déconnecté',
      missing: 'Introuvable',
      other_process: 'Synchronisé par un autre programme',
      failed: 'Non synchronisé',
    },
    otherProcess:
      'Une commande scaidrive synchronise ce dossier. Cette application prendra ensuite le ' +
      'relais.',
    partial: 'Synchro sélective',
    open: 'Ouvrir le dossier',
    pause: 'Mettre ce dossier en pause',
    resume: 'Reprendre ce dossier',
    stop: 'Arrêter la synchro',
    stopTitle: (name: string) => `Ne plus synchroniser «\u00a0${name}\u00a0»\u00a0?`,
    stopHint:
      'Les fichiers restent sur cet ordinateur et sur le serveur, mais les modifications ne ' +
      'passent plus de l’un à l’autre.',
    progressOf: (name: string) => `Progression de ${name}`,
    filesLeft: (count: number) => plural(count, 'fichier restant', 'fichiers restants'),
    delayed: (count: number) =>
      `${plural(count, 'fichier sera supprimé', 'fichiers seront supprimés')} du serveur dans ` +
      'une minute, si aucun autre ne suit\u00a0:',
    deleteNow: 'Supprimer maintenant',
    speed: (size: string) => `${size}/s`,
    timeLeft: (time: string) => `encore ${time} environ`,
  },

  add: {
    title: 'Ajouter un dossier',
    submit: 'Synchroniser',
    location: 'Changer d’emplacement',
    locationOf: (name: string) => `Emplacement de «\u00a0${name}\u00a0»`,
    free: (size: string) => `${size} libres`,
    merge: 'Ce dossier contient déjà des fichiers. Ils seront importés.',
    mergeShared:
      'Ce dossier contient déjà des fichiers. Ils seront importés et visibles des autres ' +
      'membres du dossier d’équipe.',
    empty: 'Rien à ajouter',
    emptyHint: 'Vos dossiers d’équipe et les éléments partagés avec vous apparaissent ici.',
    sharedBy: (name: string) => `Partagé par ${name}`,
    shared: 'Partagé avec vous',
    singleFile: 'Seul ce fichier est synchronisé. Il reçoit son propre dossier.',
  },

  selection: {
    open: 'Choisir les dossiers',
    title: (name: string) => `Dossiers à synchroniser dans «\u00a0${name}\u00a0»`,
    hint: 'Les dossiers non cochés restent sur le serveur sans être synchronisés.',
    removed:
      'Les dossiers décochés sont retirés de cet ordinateur. Les fichiers dont les ' +
      'modifications ne sont pas encore synchronisées restent ici.',
    expand: (name: string) => `Dossiers dans ${name}`,
    empty: 'Aucun dossier ici.',
    size: (selected: string, total: string) => `Sélection\u00a0: ${selected} sur ${total}`,
    leftOut: (count: number) => plural(count, 'élément exclu', 'éléments exclus'),
    include: 'Resynchroniser',
    only: (paths: string[]) => `Synchroniser uniquement ${paths.join(', ')}`,
  },

  chooser: {
    up: 'Remonter d’un dossier',
    location: 'Emplacement',
    home: 'Dossier personnel',
    computer: 'Ordinateur',
    places: 'Emplacements',
    name: 'Nom du dossier',
    result: (path: string) => `Vos fichiers seront dans ${path}`,
    badName: 'Saisissez un nom sans barre oblique.',
    submit: 'Utiliser ce dossier',
  },

  link: {
    title: 'Copier un lien',
    titleOf: (name: string) => `Lien vers «\u00a0${name}\u00a0»`,
    copy: 'Copier le lien',
    copyOf: (name: string) => `Copier un lien vers ${name}`,
    label: 'Lien',
    filter: 'Chercher dans ce dossier',
    empty: 'Aucun élément.',
    expires: (time: string) => `Valable jusqu’au ${time}.`,
    audience: 'Qui peut l’ouvrir',
    members: 'Les personnes ayant déjà accès',
    membersHint: 'Elles se connectent pour l’ouvrir.',
    anyone: 'Toute personne ayant le lien',
    restricted:
      'Ce lien est restreint, car l’élément a déjà un lien restreint. Modifiez cela dans ' +
      'l’application web.',
    anyoneHint:
      'Elle peut consulter et télécharger l’élément. Vous pouvez révoquer le lien dans ' +
      'l’application web.',
  },

  activity: {
    title: 'Activité',
    recent: 'Activité récente',
    all: 'Tout voir',
    empty: 'Aucune activité',
    emptyHint: 'Enregistrez un fichier dans un dossier synchronisé pour le voir ici.',
    kinds: {
      uploaded: 'Importé',
      downloaded: 'Téléchargé',
      moved: 'Déplacé ou renommé',
      deleted_locally: 'Retiré de cet ordinateur',
      deleted_on_server: 'Mis à la corbeille',
    },
  },

  incomingMove: {
    one: (name: string, to: string) =>
      `«\u00a0${name}\u00a0» a été déplacé vers «\u00a0${to}\u00a0». Y envoyer vos modifications\u00a0?`,
    several: (count: number, to: string) =>
      `${plural(count, 'élément', 'éléments')} ont été déplacés vers «\u00a0${to}\u00a0». Y envoyer vos modifications\u00a0?`,
    hint: (from: string) =>
      `Un collègue a fait ce déplacement avant l’envoi de vos modifications, qui atteindraient désormais de nouveaux lecteurs. Vous pouvez aussi les garder dans «\u00a0${from}\u00a0» comme nouveaux éléments. Le déplacement est maintenu dans les deux cas.`,
    gaining: 'Verraient vos modifications',
    owner: (to: string) =>
      `«\u00a0${to}\u00a0» a un autre propriétaire, qui contrôlerait vos modifications.`,
    uncertain: 'D’autres personnes pourraient voir vos modifications.',
    allow: 'Envoyer mes modifications',
    undo: 'Les garder dans l’ancien dossier',
  },
  moveQuestion: {
    one: (name: string, to: string) =>
      `Déplacer «\u00a0${name}\u00a0» vers «\u00a0${to}\u00a0»\u00a0?`,
    several: (count: number, to: string) =>
      `Déplacer ${plural(count, 'élément', 'éléments')} vers «\u00a0${to}\u00a0»\u00a0?`,
    hint: (from: string) =>
      `Le déplacement depuis «\u00a0${from}\u00a0» n’a eu lieu que sur cet ordinateur. ` +
      `Vos autres fichiers restent synchronisés.`,
    gaining: 'Obtiendraient l’accès',
    endsLinks:
      'La destination est restreinte. Les liens vers les éléments déplacés seront donc ' +
      'désactivés.',
    losing: 'Perdraient l’accès',
    people: (folder: string) => `Des personnes ayant accès à «\u00a0${folder}\u00a0»`,
    more: (count: number) => `et ${plural(count, 'autre', 'autres')}`,
    guests: 'Cela inclut des invités extérieurs à votre organisation.',
    links: (folder: string) => `Les personnes ayant un lien vers «\u00a0${folder}\u00a0»`,
    owner: (to: string) =>
      `«\u00a0${to}\u00a0» a un autre propriétaire, qui contrôlerait les éléments déplacés.`,
    uncertain: 'D’autres personnes peuvent obtenir ou perdre l’accès.',
    allow: 'Déplacer quand même',
    undo: 'Remettre en place',
  },
  attention: {
    title: 'À vérifier',
    empty: 'Rien à signaler',
    emptyHint: 'Si un fichier ne peut pas être synchronisé, vous décidez ici de la suite.',

    missing: (name: string) => `«\u00a0${name}\u00a0» est introuvable`,
    missingHint: (path: string) =>
      `Il se trouvait dans ${path}. S’il est sur un disque, branchez celui-ci. Si vous ` +
      'l’avez déplacé ou renommé, indiquez où il est. Rien n’a été supprimé sur le serveur.',
    locate: 'Localiser le dossier',
    locateTitle: (name: string) => `Où se trouve «\u00a0${name}\u00a0»\u00a0?`,
    failed: (name: string) => `«\u00a0${name}\u00a0» ne se synchronise pas`,
    notices: 'Messages',
    retrying: 'Nouvel essai…',

    deletions: (count: number, name: string) =>
      count > 0
        ? `${plural(count, 'fichier a', 'fichiers ont')} disparu de «\u00a0${name}\u00a0»`
        : `Des dossiers ont disparu de «\u00a0${name}\u00a0»`,
    deletionsHint:
      'Par précaution, rien n’a été supprimé sur le serveur. Éléments absents de cet ' +
      'ordinateur\u00a0:',
    diskMissing: 'Un disque semble débranché. Branchez-le pour reprendre la synchronisation.',
    andMore: 'et d’autres',
    restore: 'Restaurer les fichiers',
    restoring: 'Restauration des fichiers en cours.',
    delete: 'Supprimer pour tous',
    deleteTitle: (count: number) =>
      `Supprimer ${count > 0 ? plural(count, 'fichier', 'fichiers') : 'ces dossiers'} pour ` +
      'tous\u00a0?',
    deleteHint:
      'Ces éléments disparaîtront de tous les ordinateurs qui les synchronisent. Vous ' +
      'pourrez les restaurer depuis la corbeille de l’application web.',

    conflicts: (count: number, name: string) =>
      `${plural(count, 'conflit', 'conflits')} dans «\u00a0${name}\u00a0»`,
    conflictsHint:
      'Un fichier a été modifié à deux endroits à la fois\u00a0: la dernière modification a ' +
      'été enregistrée dans une copie. Comparez les deux et choisissez quoi garder.',
    keepOwn: { copy: 'Garder la mienne', original: 'Garder l’autre', both: 'Garder les deux' },
    keep: { original: 'Garder l’original', copy: 'Garder la copie', both: 'Garder les deux' },

    skipped: (count: number, name: string) =>
      `${plural(count, 'élément omis', 'éléments omis')} dans «\u00a0${name}\u00a0»`,
    skippedHint: 'Ces éléments ne sont pas synchronisés. Un élément ignoré reste à sa place.',
    rename: 'Renommer',
    renameTitle: (name: string) => `Renommer «\u00a0${name}\u00a0»`,
    newName: 'Nouveau nom',
    ignore: 'Ignorer',
  },

  settings: {
    title: 'Paramètres',
    general: 'Général',
    startAtLogin: 'Lancer ScaiDrive à l’ouverture de ma session',
    inbox: 'M’avertir des partages, des mentions et des demandes',
    version: (version: string) => `ScaiDrive ${version}`,
    quit: 'Quitter ScaiDrive',
    quitTitle: 'Quitter ScaiDrive\u00a0?',
    quitHint: 'Vos fichiers ne seront plus synchronisés jusqu’à la réouverture de ScaiDrive.',
    signOutTitle: 'Se déconnecter\u00a0?',
    signOutHint:
      'La synchronisation s’arrête jusqu’à votre prochaine connexion. Vos fichiers restent ' +
      'sur cet ordinateur.',
    network: 'Réseau',
    networkHint:
      'Les limites valent pour l’ensemble des dossiers. Laissez vide pour un débit maximal.',
    upload: 'Limite d’import (ko/s)',
    download: 'Limite de téléchargement (ko/s)',
    proxy: 'Proxy',
    proxyModes: {
      system: 'Utiliser le proxy de cet ordinateur',
      none: 'Aucun proxy',
      manual: 'Utiliser ce proxy',
    },
    proxyAddress: 'Adresse du proxy',
    proxyExample: 'http://proxy.example.com:3128',
  },
};
