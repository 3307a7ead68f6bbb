// Model-translated from ../en, and not reviewed by a native speaker.
export const offboardingText = {
  action: 'Gérer le départ',
  again: 'Relancer',
  title: (name: string) => `Gérer le départ de ${name}`,
  hint:
    'L’utilisateur sera déconnecté partout et perdra tous ses identifiants. Le successeur ' +
    'reprend ses dossiers d’équipe, fichiers et dossiers privés. Cette action est ' +
    'irréversible. ' +
    'Les fichiers synchronisés restent sur ses appareils, sauf si vous les effacez.',
  successor: 'Successeur',
  revokeLinks: 'Révoquer ses liens externes',
  revokeLinksHint: 'Sinon, les liens restent valables, y compris pour la personne qui part.',
  wipe: 'Effacer ses appareils',
  wipeHint:
    'Les fichiers synchronisés sont supprimés à la prochaine connexion de chaque ' +
    'appareil, même déconnecté. Effacez d’abord les clients Nextcloud sous Appareils, car' +
    ' celui de bureau ne pourra plus l’être ensuite.' +
    ' Les appareils qui utilisent un jeton échangé, ou connectés après la création' +
    ' d’une sauvegarde restaurée, ne sont pas effacés.' +
    ' Les navigateurs effacent aussi les fichiers non envoyés.',
  wipesOrdered: (count: string) => `Appareils qui seront effacés\u00a0: ${count}`,
  wipeFailed: 'Un effacement n’a pas pu être demandé. Demandez-le sous Appareils.',
  offboarded: 'Départ traité',
  preview: {
    sessions: 'Sessions',
    devices: 'Appareils',
    app_passwords: 'Mots de passe d’application',
    locks: 'Verrous',
    folders: 'Dossiers',
    files: 'Fichiers',
    links: 'Liens',
  },
  size: 'Taille',
  shares: (names: string) => `Dossiers d’équipe à transférer\u00a0: ${names}.`,
  otherShares: (names: string) =>
    `Le successeur n’est pas membre de ${names} et aura accès à ce que l’utilisateur y ` +
    'possède.',
  overQuota: (size: string) => `Le successeur dépassera son quota de ${size}.`,
  incomplete: 'Cet aperçu peut omettre des dossiers d’équipe ou des verrous.',
  running: 'L’accès a pris fin. Le transfert continue si vous fermez cette fenêtre.',
  done: (name: string) => `L’accès a pris fin et ${name} a pris le relais.`,
  stopped: 'L’accès a pris fin, mais le transfert s’est interrompu. Relancez-le pour continuer.',
  counts: {
    shares: 'Dossiers d’équipe',
    folders: 'Dossiers',
    files: 'Fichiers',
    conflicts: 'Conflits ouverts',
    links: 'Liens',
    disabled_links: 'Liens désactivés à vérifier',
    revoked_links: 'Liens révoqués',
    locks: 'Verrous levés',
    skipped: 'Non transférés',
  },
  reason: 'Motif',
  reasons: {
    no_access: 'Donnez accès au successeur, puis relancez',
    mirrored_permissions: 'Donnez accès au successeur à la source du connecteur, puis relancez',
    limit_reached: 'Trop d’entrées d’autorisation ou de liens',
  },
};

export const belongingsText = {
  title: 'Créé par l’utilisateur',
  action: 'Résultat',
  keep: 'Conserver',
  keepName: (name: string) => `Conserver ${name}`,
  keepHint:
    'Ce que vous conservez continue de fonctionner pour le successeur. La personne qui part ' +
    'peut encore en connaître le secret.',
  keepKind: (name: string, count: string) => `Tout conserver\u00a0: ${name} (${count})`,
  passwordsEnd: (count: string) =>
    `Autres utilisateurs qui perdront leur mot de passe\u00a0: ${count}. Conservez ces ` +
    'mots de passe ou réinitialisez-les ensuite.',
  planned: {
    end: 'Prendra fin',
    pause: 'Sera suspendu',
    hand_over: 'Ira au successeur',
    review: 'Auteur inconnu\u00a0: à vérifier',
  },
  taken: {
    end: 'Terminé',
    pause: 'Suspendu',
    hand_over: 'Transmis',
    review: 'Auteur inconnu\u00a0: à vérifier',
  },
  kinds: {
    device: 'Appareil',
    guest: 'Invité',
    invitation: 'Invitation',
    password: 'Mot de passe défini pour un autre utilisateur',
    account: 'Compte',
    service_account: 'Compte de service',
    external_identity: 'Identité externe',
    api_key: 'Clé d’API',
    join_token: 'Jeton d’ajout',
    webhook: 'Webhook',
    sink: 'Transfert de l’audit',
    connector: 'Connecteur',
    embedding_provider: 'Fournisseur d’embeddings',
    identity_provider: 'Fournisseur d’identité',
    directory_sync: 'Synchronisation d’annuaire',
    link: 'Lien externe',
    setup_link: 'Lien de configuration',
    app_password: 'Mot de passe d’application',
    guest_access: 'Accès donné à un invité',
    tenant_deletion: 'Suppression planifiée d’une organisation',
    retention_policy: 'Règle de rétention',
    cors_origins: 'Accès depuis d’autres sites web',
    mail_server: 'Serveur de messagerie',
    backup_schedule: 'Planification des sauvegardes',
  },
};

export const leaversText = {
  title: 'Départs',
  description:
    'Les clés, liens et intégrations sont suspendus quand leur auteur n’est plus actif. ' +
    'Reprenez-les ou mettez-y fin.',
  none: 'Aucune décision à prendre',
  awaiting: 'Départs à traiter',
  source: (name: string) => `Créé par ${name}`,
  noSource: 'Son auteur est inconnu ou parti',
  working: 'Fonctionne encore',
  pausedBadge: 'Suspendu jusqu’à la reprise',
  adopt: 'Reprendre',
  willPause: 'Cette personne a configuré les éléments suivants, qui seront suspendus :',
  adoptFirst: 'Les reprendre pour qu’ils continuent de fonctionner',
  adoptAll: 'Tout reprendre',
  adoptTitle: (name: string) => `Reprendre «\u00a0${name}\u00a0»\u00a0?`,
  adoptWarning:
    'Ce que vous reprenez fonctionne sous votre responsabilité. Son auteur peut encore en' +
    ' connaître le secret ou en recevoir les données.',
  end: 'Mettre fin',
  endAll: 'Mettre fin à tout',
  endTitle: (name: string) => `Mettre fin à «\u00a0${name}\u00a0»\u00a0?`,
  endWarning:
    'Les clés, mots de passe, liens et invitations sont révoqués définitivement. Les ' +
    'intégrations sont désactivées.',
  pausedProblem:
    'Des identifiants ou des intégrations sont suspendus, car leur auteur n’est plus ' + 'actif.',
  workingProblem: 'Des identifiants ou des intégrations fonctionnent sans auteur connu et actif.',
  awaitingProblem: 'Le départ d’utilisateurs suspendus ou supprimés reste à traiter.',
};
