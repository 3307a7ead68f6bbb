// Model-translated from ../en, and not reviewed by a native speaker.
export const sharingText = {
  title: (name: string) => `Partager «\u00a0${name}\u00a0»`,
  tabsLabel: 'Partage',
  tabs: {
    permissions: 'Autorisations',
    effective: 'Accès effectif',
    settings: 'Paramètres',
  },
  roles: {
    editor: 'Modifier sans supprimer',
    uploader: 'Dépôt uniquement',
    reader: 'Peut consulter',
    contributor: 'Peut modifier',
    admin: 'Peut gérer',
    owner: 'Propriétaire',
  },
  roleHints: {
    editor:
      'Permet de consulter, ajouter, modifier et renommer, mais pas de supprimer ni de ' +
      'déplacer.',
    uploader: 'Permet d’ajouter des fichiers sans en voir aucun, pas même les siens.',
    reader: 'Permet de consulter et de télécharger.',
    contributor: 'Permet de consulter, ajouter, modifier et supprimer.',
    admin: 'Permet aussi de partager, de créer des liens et de modifier les accès.',
  },
  role: 'Rôle',
  customAccess: 'Accès personnalisé',
  noAccess: 'Aucun accès',
  roleOf: (name: string) => `Rôle de ${name}`,
  members: 'Membres',
  peopleWithAccess: 'Personnes ayant accès',
  inheritedFrom: 'Via',
  removeNamed: (name: string) => `Retirer ${name}`,
  removed: (name: string) => `Vous avez retiré ${name}.`,
  askOwner: 'Vous ne pouvez ajouter personne. Demandez-le au propriétaire.',
  unreadableUsage: (size: string) =>
    `Vos fichiers que vous ne pouvez pas ouvrir en occupent ${size}, ` +
    'par exemple dans un dossier d’équipe dont on vous a retiré. Pour libérer cet espace, ' +
    'demandez à un gestionnaire d’en devenir propriétaire ou de les supprimer définitivement.',
  cannotManage: 'Seules les personnes qui gèrent le dossier d’équipe peuvent en ajouter d’autres.',
  accessEnds: (date: string) => `Accès jusqu’au ${date}`,
  accessEnded: 'Accès expiré',
  setEnd: 'Fixer une date de fin',
  endTitle: (name: string) => `Date de fin pour ${name}`,
  lastDay: 'Dernier jour d’accès',
  lastDayHint: 'Laissez vide pour un accès permanent.',
  isPublic: 'Toute l’organisation peut lire ce dossier',

  message: 'Message',
  invitations: 'Invitations',
  invitationStatus: {
    pending: 'En attente',
    accepted: 'Acceptée',
    declined: 'Refusée',
    expired: 'Expirée',
    revoked: 'Révoquée',
  },
  expires: (date: string) => `Expire le ${date}`,
  resend: 'Renvoyer',
  resent: (email: string) => `Invitation renouvelée pour ${email}.`,
  revoke: 'Révoquer',
  invitedYou: (person: string, share: string) =>
    `${person} vous invite à rejoindre «\u00a0${share}\u00a0»`,
  somebody: 'Quelqu’un',
  accept: 'Accepter',
  decline: 'Refuser',
  joined: (share: string) => `Vous avez rejoint «\u00a0${share}\u00a0».`,

  conflicts: 'Si deux personnes modifient un fichier en même temps',
  strategies: {
    KEEP_BOTH: 'Garder deux fichiers distincts',
    MANUAL: 'Laisser un utilisateur décider',
    LAST_WRITER_WINS: 'La dernière modification prime',
    SERVER_WINS: 'La version du serveur prime',
    CLIENT_WINS: 'La version entrante prime',
  },
  namePolicy: 'Noms de fichier',
  namePolicies: {
    portable: 'Valides sous Windows, macOS et Linux',
    any: 'Libres, sensibles à la casse',
  },
  trashDays: 'Garder la corbeille (jours)',
  versionDays: 'Garder les versions (jours)',
  maxVersions: 'Versions par fichier',
  organizationDefault: 'Valeur de l’organisation',
  retentionHint:
    'Un dossier d’équipe peut raccourcir la rétention de l’organisation, mais pas la prolonger.',
  quota: 'Quota',
  storageUsed: 'Stockage utilisé',
  deleteShare: 'Mettre le dossier d’équipe à la corbeille',
  deleteHint:
    'Tous les membres perdent l’accès jusqu’à la restauration du dossier d’équipe depuis la ' +
    'corbeille.',
  deleted: (name: string) => `Dossier d’équipe «\u00a0${name}\u00a0» mis à la corbeille.`,
};

export const permissionsText = {
  names: {
    READ: 'Lecture',
    WRITE: 'Écriture',
    CREATE: 'Création',
    DELETE: 'Suppression',
    SHARE: 'Partage',
    MANAGE_PERMISSIONS: 'Modifier les autorisations',
  },
  hints: {
    READ: 'Consulter et télécharger',
    WRITE: 'Modifier et renommer',
    CREATE: 'Ajouter fichiers et dossiers',
    DELETE: 'Supprimer et déplacer',
    SHARE: 'Créer des liens externes',
    MANAGE_PERMISSIONS: 'Modifier ces entrées',
  },
  allPermissions: 'Toutes les autorisations',
  special: 'Spécial',
  principals: { everyone: 'Tout le monde', creator_owner: 'Créateur propriétaire' },
  principalKinds: {
    named: 'Un utilisateur ou groupe',
    everyone: 'Toute l’organisation',
    creator_owner: 'Créateur propriétaire (le propriétaire de chaque élément)',
  },
  deletedPrincipal: 'Utilisateur ou groupe supprimé',
  types: { allow: 'Autoriser', deny: 'Refuser' },
  scopes: {
    this_and_children: 'Ce dossier, les sous-dossiers et les fichiers',
    this_only: 'Ce dossier seulement',
    children_only: 'Sous-dossiers et fichiers seulement',
  },
  thisFile: 'Ce fichier',
  owner: 'Propriétaire',
  changeOwner: 'Changer de propriétaire',
  newOwner: 'Nouveau propriétaire',
  shareOwnerHint:
    'Le propriétaire actuel devient gestionnaire. Seul le nouveau pourra lui rendre la propriété.',
  itemOwnerHint:
    'Le propriétaire peut modifier les autorisations, sauf si une restriction l’en empêche. ' +
    'Un fichier compte dans le quota de son propriétaire.',
  entries: 'Entrées d’autorisation',
  entriesHint:
    'Pour chaque autorisation, la première entrée applicable en partant du haut l’emporte.',
  noEntries: 'Aucune entrée',
  type: 'Type',
  principal: 'Principal',
  userOrGroup: 'Utilisateur ou groupe',
  access: 'Accès',
  inheritedFrom: 'Hérité de',
  appliesTo: 'S’applique à',
  none: 'Aucun',
  copied: 'Aucun (copié)',
  membership: 'Rôle dans le dossier d’équipe',
  parent: 'Un dossier parent',
  addEntry: 'Nouvelle entrée',
  editEntry: 'Modifier l’entrée',
  entryName: (type: string, name: string) => `${type} ${name}`,
  permissions: 'Autorisations',
  pickOne: 'Sélectionnez au moins une autorisation.',
  denyHint: 'Un refus prime sur les autorisations du même élément et sur celles héritées.',
  removed: (name: string) => `Entrée retirée pour ${name}.`,
  carriedOver: (name?: string | null) =>
    'Des restrictions ont été reprises depuis ' +
    `${name ? `«\u00a0${name}\u00a0»` : 'un élément antérieur'}, dont cet élément semble ` +
    'provenir. Vous pouvez les modifier ou les retirer.',

  effectiveFor: 'Voir l’accès de',
  effectiveOf: (name: string) => `Accès effectif de ${name}`,
  permission: 'Autorisation',
  allowed: 'Autorisé',
  denied: 'Refusé',
  decidedBy: 'Déterminé par',
  byEntry: (type: string, principal: string, place: string) =>
    `Entrée «\u00a0${type}\u00a0» pour ${principal} sur ${place}`,
  byMembership: (principal: string) => `Rôle de ${principal} dans le dossier d’équipe`,
  thisItem: 'cet élément',
  aParent: 'un dossier parent',
  quoted: (name: string) => `«\u00a0${name}\u00a0»`,
  reasons: {
    no_entry: 'Aucune entrée ne l’autorise',
    administrator: 'Rôle d’administrateur (journalisé)',
    owner: 'Propriétaire de l’élément ou gestionnaire du dossier d’équipe',
    scope: 'Les portées de cette session',
  },
};
