// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const clusterText = {
  title: 'Cluster',
  description: 'Les nœuds qui stockent et servent toutes les données.',
  paused: {
    title: 'En pause après restauration',
    kinds: {
      all: 'tout',
      connectors: 'connecteurs',
      webhooks: 'webhooks',
      forwarding: 'transfert SIEM',
      mail: 'e-mails',
      directory: 'synchro de l’annuaire',
      backups: 'sauvegardes',
      certificates: 'demandes de certificat',
      expiry: 'expiration',
      links: 'liens',
      purges: 'suppression définitive',
    },
    summary: (kinds: string[]) =>
      `Ce cluster a été restauré depuis une sauvegarde. En pause\u00a0: ${kinds.join(', ')}.`,
    askSuperAdmin: 'Demandez la reprise à un super-administrateur.',
    accessIsBack:
      'Les accès retirés après la sauvegarde sont rétablis. Refaites les départs, révocations ' +
      'et changements de mot de passe effectués depuis. ' +
      'Refaites aussi les changements de conservation légale, rétention et règles de contenu.',
    expiryWarning:
      'Les éléments expirés de la corbeille, des versions et de l’audit seront supprimés.',
    backupWarning: 'Les sauvegardes planifiées échoueront. Choisissez un autre emplacement.',
    resume: 'Reprendre',
    resumeKind: (kind: string) => `Reprendre\u00a0: ${kind}`,
    warning:
      'Ce cluster contactera les mêmes serveurs que le cluster sauvegardé, pour toutes les ' +
      'organisations. Cette action est irréversible. Ne relancez pas une copie de test.',
  },
  health: 'État',
  verdicts: { healthy: 'Sain', degraded: 'Dégradé', unavailable: 'Indisponible' },
  problems: 'Problèmes',
  outdated: 'Le cluster ne répond pas. Les chiffres ci-dessous ne sont plus à jour.',
  nodeTolerance: (count: number) =>
    count === 0
      ? 'Ne tolère aucune panne de nœud.'
      : `Tolère la panne de ${plural(count, 'nœud', 'nœuds')}.`,
  zoneTolerance: (count: number) =>
    count === 0
      ? 'La panne d’une zone pourrait arrêter le cluster ou rendre des fichiers illisibles.'
      : `Tolère la panne de ${plural(count, 'zone', 'zones')}.`,
  driveTolerance: (count: number) =>
    count === 0
      ? 'Ne tolère aucune panne de disque ou de nœud.'
      : `Tolère la panne de ${plural(count, 'disque', 'disques')}, mais pas celle du nœud.`,
  redundancyTimeLeft: (duration: string) => `La redondance sera rétablie dans ${duration} environ.`,
  redundancyStalled: 'Le rétablissement de la redondance ne progresse pas.',
  nextSteps: 'Étapes suivantes',
  nodesUp: 'Nœuds actifs',
  capacity: 'Espace disque',
  stored: 'Stocké avec parité',
  encoding: 'Fragments données + parité',
  version: 'Version',
  versionAndLevel: (version: string, level: number) => `${version}, niveau fonctionnel ${level}`,

  nodes: 'Nœuds',
  node: (id: number) => `Nœud ${id}`,
  states: { up: 'Actif', down: 'En panne', out: 'Exclu' },
  roles: { leader: 'Leader', voter: 'Votant', learner: 'Non votant', removed: 'Retiré' },
  draining: 'Vidage',
  drained: 'Vidé',
  zone: (zone: string) => `Zone ${zone}`,
  shards: 'Fragments',
  lag: 'Entrées de journal en retard',
  drives: 'Disques',
  failingDrives: (count: number) =>
    `${plural(count, 'disque défaillant', 'disques défaillants')}. Consultez le journal du ` +
    'nœud.',
  noReport: 'Le nœud ne signale pas ses disques.',

  addNode: 'Nouveau nœud',
  nodeCount: 'Nombre de nœuds',
  validHours: 'Validité (heures)',
  addHint:
    'Un jeton d’ajout permet d’intégrer de nouvelles machines. Quiconque le détient peut ' +
    'ajouter un nœud.',
  createToken: 'Créer un jeton d’ajout',
  joinCommand: 'Commandes',
  joinHint:
    'Remplacez DIR par un répertoire de données vide et HOST par l’adresse de la nouvelle ' +
    'machine.',
  joinSteps: (validity: string) =>
    `Exécutez ces commandes sur chaque nouvelle machine d’ici ${validity}. Le nœud ` +
    'apparaîtra ici et recevra des données automatiquement.',
  drain: 'Vider',
  drainTitle: (id: number) => `Vider le nœud ${id}\u00a0?`,
  drainWarning:
    'Ses données seront déplacées vers les autres nœuds, ce qui peut prendre des heures. ' +
    'Il continue de répondre aux requêtes et pourra être retiré une fois vidé. Avec moins ' +
    'de nœuds, le cluster risque de tolérer moins de pannes.',
  onlyNode: 'Il faut un autre nœud pour accueillir les données.',
  cancelDrain: 'Annuler le vidage',
  promote: 'Autoriser à voter',
  removeTitle: (id: number) => `Retirer le nœud ${id}\u00a0?`,
  removeWarning:
    'Le retrait est définitif. La machine ne pourra revenir qu’avec des disques vides.',
  stillNeeded: 'Videz d’abord le nœud.',
  forceWarning:
    'Ce nœud peut contenir des données absentes des autres. Si possible, redémarrez-le ' +
    'plutôt.',
  force: 'Le retirer même en cas de perte de données',

  repair: 'Réparation',
  repairHint: 'Reconstruit les fragments manquants et équilibre les disques.',
  repairIdle: 'Rien à réparer ni à déplacer.',
  scanPending: 'Une analyse est en attente\u00a0: ces chiffres peuvent augmenter.',
  remaining: (count: number) => `Encore ${count.toLocaleString('fr')}`,
  timeLeft: (duration: string) => `encore ${duration} environ`,
  toRebuild: 'Fragments à reconstruire',
  toMove: 'Fragments à déplacer',
  toEncode: 'Blocs à réencoder',
  lost: 'Blocs perdus',
  rateLimit: 'Débit maximal',
  setRate: 'Limiter le débit',
  rateLabel: 'Par nœud et par seconde',
  rateHint: 'Au moins 1,05 Mo. Couvre la reconstruction, le rééquilibrage et le réencodage.',
  perSecond: (size: string) => `${size}/s par nœud`,
  unreachable: (ids: number[]) => `Nœuds injoignables, non comptés\u00a0: ${ids.join(', ')}.`,
  scrub: 'Vérification',
  scrubHint: 'Lit toutes les données par cycles pour détecter les corruptions.',
  scrubbed: (done: string, total: string) => `${done} lus sur ${total} dans ce cycle`,
  cycles: 'Cycles terminés',
  corrupt: 'Fragments corrompus',
};

export const layoutText = {
  node: 'Nœud',
  path: 'Chemin',
  state: 'État',
  states: {
    healthy: 'Sain',
    full: 'Plein',
    failing: 'Défaillant',
    hung: 'Bloqué',
    missing: 'Absent',
    unknown: 'Inconnu',
  },
  usage: 'Usage',
  usages: {
    active: 'Actif',
    draining: 'Vidage',
    drained: 'Vidé',
    staged: 'En attente',
    unused: 'Inutilisé',
    unknown: 'Inconnu',
  },
  live: 'Utilisé',
  retired: 'À libérer',
  free: 'Libre',
  usable: (total: string, free: string) => `Capacité utile\u00a0: ${total}, dont ${free} libres.`,
  usableUnknown: 'La capacité utile sera connue quand tous les nœuds signaleront leurs disques.',
  drainTitle: 'Vider ce disque\u00a0?',
  drainHint: (path: string, node: number) =>
    `Les données de ${path} sur le nœud ${node} seront déplacées vers les autres disques.`,
  resume: 'Réutiliser',
  resumeTitle: 'Réutiliser ce disque\u00a0?',
  resumeHint: (path: string, node: number) =>
    `Le disque ${path} du nœud ${node} recevra de nouveau des données.`,
  stage: 'Différer les ajouts',
  stageHint: 'Les nouveaux nœuds, disques et zones restent vides jusqu’à l’application des ajouts.',
  applyStaged: 'Appliquer les ajouts',
  applyHint:
    'Les nœuds, disques et zones en attente recevront des données. Plus rien ne sera différé.',
  apply: 'Appliquer',
  toWrite: 'À écrire (estimation)',
  tolerance: {
    node: 'Pannes de nœud sans perte de données',
    drive: 'Pannes de disque sans perte de données',
  },
  quorumTolerance: 'Pannes de nœud sans perte du quorum',
  nowAfter: (now: string, after: string) => `${now} maintenant, ${after} après`,
  nowDuringAfter: (now: number, during: number, after: number) =>
    `${now} maintenant, ${during} pendant, ${after} après`,
  now: 'Maintenant',
  afterwards: 'Après',
  ofUnknown: (size: string) => `${size}, capacité inconnue`,
  doesNotFit: (ids: number[]) =>
    `Espace insuffisant sur le nœud ${ids.join(', ')}. Ajoutez un disque ou un nœud, ou ` +
    'supprimez des fichiers.',
  acceptLowerTolerance: 'J’accepte que le cluster tolère moins de pannes',
};

export const joinTokensText = {
  title: 'Jetons d’ajout',
  hint: 'Toute personne qui en détient un peut ajouter un nœud au cluster.',
  createdBy: 'Créé par',
  commandLine: 'Ligne de commande',
  expires: 'Expiration',
  usesLeft: 'Utilisations restantes',
  revokeTitle: 'Révoquer ce jeton d’ajout\u00a0?',
  revokeWarning: 'Il n’admettra plus aucun nœud. Les nœuds déjà ajoutés restent.',
};

export const mailServerText = {
  title: 'Serveur de messagerie',
  description: 'Envoie toutes les invitations, les codes de connexion et les notifications.',
  none: 'La messagerie n’est pas configurée',
  noneHint: 'Munissez-vous des paramètres SMTP de votre fournisseur.',
  setUp: 'Configurer la messagerie',
  edit: 'Modifier le serveur',
  remove: 'Retirer le serveur',
  removeWarning: 'Sans serveur, personne ne reçoit d’invitations, de codes ni de notifications.',
  overridden: 'Les paramètres d’un nœud définissent le serveur. Il n’est pas modifiable ici.',
  host: 'Serveur SMTP',
  port: 'Port (facultatif)',
  security: 'Chiffrement',
  starttls: 'STARTTLS',
  tls: 'TLS',
  off: 'Sans',
  from: 'Adresse d’expédition',
  login: 'Authentification',
  oauth: 'OAuth',
  username: 'Nom d’utilisateur',
  password: 'Mot de passe',
  secretKept: 'À ressaisir seulement si vous modifiez la connexion ou le compte.',
  oauth_token_url: 'URL du jeton',
  oauth_client_id: 'ID client',
  oauth_client_secret: 'Secret client',
  oauth_refresh_token: 'Jeton d’actualisation (Gmail)',
  oauth_scope: 'Portée (facultatif)',
  public_url: 'Adresse dans les liens',
  publicUrlHint:
    'L’adresse à laquelle les autres ouvrent cette application. Les e-mails, liens ' +
    'externes et liens de bienvenue l’utilisent.',
  localUrl: 'Les liens avec cette adresse ne s’ouvrent que sur le serveur lui-même.',
  recipient: 'Envoyer un message de test à',
  test: 'Envoyer un test',
  sent: 'Message de test envoyé. Vérifiez la boîte de réception et les indésirables.',
};
