// Model-translated from ../en, and not reviewed by a native speaker.
const NEXTCLOUD_DESKTOP = [
  'Installez le client de bureau Nextcloud depuis nextcloud.com/install.',
  'Choisissez «\u00a0Se connecter\u00a0» et saisissez l’adresse du serveur.',
  'Connectez-vous dans le navigateur qui s’ouvre et autorisez l’accès.',
];

export const connectText = {
  title: 'Connecter un appareil',
  description: 'Utilisez vos fichiers sur ordinateur, téléphone ou tablette.',
  platform: 'Plateforme',
  platforms: { windows: 'Windows', macos: 'macOS', linux: 'Linux', phone: 'Mobile ou tablette' },
  notEncrypted:
    'Ce serveur n’utilise pas HTTPS. Les mots de passe circulent en clair et Windows ' +
    'refuse d’y connecter un lecteur réseau.',
  serverAddress: 'Adresse du serveur',
  sync: 'Synchroniser un dossier',
  syncHint: 'Vos fichiers sont sur l’ordinateur, disponibles hors ligne.',
  app: 'Utiliser l’application',
  appHint: 'Parcourez, importez et gardez des fichiers hors ligne.',
  download: 'Télécharger l’application Nextcloud',
  downloadFor: (system: string) => `Télécharger pour ${system}`,
  version: (version: string, size: string) => `Version ${version}, ${size}`,
  installSteps: [
    'Ouvrez le fichier téléchargé pour installer l’application.',
    'Lancez ScaiDrive et saisissez l’adresse du serveur.',
    'Connectez-vous dans le navigateur qui s’ouvre.',
  ],
  otherSystems: 'Autres systèmes\u00a0:',
  askAdministrator:
    'Ce serveur n’a pas encore d’installateur pour ce système. Demandez-le à votre administrateur.',
  askOperator:
    'Ce serveur n’a pas encore d’installateur pour ce système. Demandez-le à l’exploitant du ' +
    'serveur.',
  addInstaller:
    'Ce serveur n’a pas encore d’installateur pour ce système. Ajoutez-en un pour le proposer ' +
    'ici à tous.',
  build: 'Commande de compilation',
  buildHint:
    'Exécutez ceci dans le dossier des sources. L’installateur est écrit dans target/dist.',
  directory: 'Dossier des installateurs',
  directoryHint:
    'Copiez l’installateur dans ce dossier sur chaque nœud. Aucun redémarrage n’est nécessaire.',
  nextcloudInstead: 'Utiliser plutôt l’application Nextcloud',
  cameraUpload: 'Importer les photos automatiquement avec l’application Nextcloud',
  install: 'Installer l’application',
  installed: 'L’application est installée sur cet appareil.',
  openOnPhone:
    'Ouvrez l’adresse du serveur dans le navigateur de votre téléphone et connectez-vous.',
  installOnAndroid:
    'Sur Android, ouvrez le menu du navigateur et choisissez «\u00a0Installer ' +
    'l’application\u00a0» ou «\u00a0Ajouter à l’écran d’accueil\u00a0».',
  installOnApple:
    'Sur iPhone ou iPad, touchez Partager dans Safari, puis «\u00a0Sur l’écran d’accueil\u00a0».',
  syncSteps: {
    windows: NEXTCLOUD_DESKTOP,
    macos: NEXTCLOUD_DESKTOP,
    linux: NEXTCLOUD_DESKTOP,
    phone: [
      'Installez l’application Nextcloud depuis Google Play, F-Droid ou l’App Store.',
      'Choisissez «\u00a0Se connecter\u00a0» et saisissez l’adresse du serveur.',
      'Connectez-vous sur la page qui s’ouvre et autorisez l’accès.',
    ],
  },
  drive: 'Ouvrir comme lecteur réseau',
  driveHint: 'Les fichiers restent sur le serveur et s’ouvrent via WebDAV.',
  driveSteps: {
    windows: [
      'Dans l’Explorateur de fichiers, faites un clic droit sur «\u00a0Ce PC\u00a0» et ' +
        'choisissez «\u00a0Connecter un lecteur réseau\u00a0».',
      'Saisissez l’adresse WebDAV comme dossier.',
      'Connectez-vous avec votre nom d’utilisateur et un mot de passe d’application.',
    ],
    macos: [
      'Dans le Finder, choisissez Aller, puis «\u00a0Se connecter au serveur\u00a0».',
      'Saisissez l’adresse WebDAV.',
      'Connectez-vous comme utilisateur référencé, avec votre nom d’utilisateur et un mot de ' +
        'passe d’application.',
    ],
    linux: [
      'Dans votre gestionnaire de fichiers, choisissez «\u00a0Autres emplacements\u00a0» ou ' +
        '«\u00a0Réseau\u00a0».',
      'Saisissez l’adresse WebDAV. Dans Dolphin, ajoutez «\u00a0web\u00a0» devant.',
      'Connectez-vous avec votre nom d’utilisateur et un mot de passe d’application.',
    ],
    phone: [
      'Dans une application compatible WebDAV, ajoutez un serveur.',
      'Saisissez l’adresse WebDAV.',
      'Connectez-vous avec votre nom d’utilisateur et un mot de passe d’application.',
    ],
  },
  webdavAddress: 'Adresse WebDAV',
  userName: 'Nom d’utilisateur',
  appPassword: 'Mot de passe d’application',
  appPasswordHint: 'Il ne sera plus affiché. Vous pouvez le révoquer depuis votre compte.',
  createPassword: 'Créer un mot de passe d’application',
  passwordName: (platform: string) => `Lecteur réseau (${platform})`,
  cli: 'Synchroniser en ligne de commande',
  cliHint: 'Le client scaidrive ne transfère que les parties modifiées des gros fichiers.',
  commands: 'Commandes',
  commandsHint:
    'Remplacez SHARE par le nom d’un dossier d’équipe. La synchronisation reprend à ' +
    'chaque ouverture de session.',
};
