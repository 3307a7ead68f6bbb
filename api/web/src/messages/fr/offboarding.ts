// Model-translated from ../en, and not reviewed by a native speaker.
export const offboardingText = {
  action: 'Gérer le départ',
  again: 'Relancer',
  title: (name: string) => `Gérer le départ de ${name}`,
  hint:
    'L’utilisateur sera déconnecté partout et perdra tous ses identifiants. Le successeur ' +
    'reprend ses espaces, fichiers, dossiers privés et liens. Cette action est ' +
    'irréversible. ' +
    'Les fichiers synchronisés restent sur ses appareils, sauf si vous les effacez.',
  successor: 'Successeur',
  revokeLinks: 'Révoquer ses liens externes',
  revokeLinksHint: 'Sinon, les liens restent valables, y compris pour la personne qui part.',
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
  shares: (names: string) => `Espaces à transférer\u00a0: ${names}.`,
  otherShares: (names: string) =>
    `Le successeur n’est pas membre de ${names} et aura accès à ce que l’utilisateur y ` +
    'possède.',
  overQuota: (size: string) => `Le successeur dépassera son quota de ${size}.`,
  incomplete: 'Cet aperçu peut omettre des espaces ou des verrous.',
  running: 'L’accès a pris fin. Le transfert continue si vous fermez cette fenêtre.',
  done: (name: string) => `L’accès a pris fin et ${name} a pris le relais.`,
  stopped: 'L’accès a pris fin, mais le transfert s’est interrompu. Relancez-le pour continuer.',
  counts: {
    shares: 'Espaces',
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
    backup_schedule: 'Planification des sauvegardes',
  },
};
