// Model-translated from ../en, and not reviewed by a native speaker.
export const directoryText = {
  title: 'Annuaire',
  description:
    'Synchronisez les utilisateurs et groupes depuis Active Directory ou un autre serveur ' +
    'LDAP.',
  none: 'Aucun annuaire connecté',
  noneHint:
    'Une fois l’annuaire connecté, ses utilisateurs, groupes et comptes désactivés sont ' +
    'répercutés ici.',
  connect: 'Connecter un annuaire',
  edit: 'Modifier l’annuaire',
  disconnect: 'Déconnecter',
  disconnectTitle: 'Déconnecter l’annuaire\u00a0?',
  disconnectWarning:
    'Les utilisateurs et groupes restent inchangés. Les connecteurs SMB ne les trouvant ' +
    'plus par SID, ils perdront l’accès aux fichiers importés, sauf s’ils figurent dans ' +
    'une table de correspondance.',
  sync: 'Synchroniser',
  test: 'Tester',
  type: 'Type',
  types: { active_directory: 'Active Directory', ldap: 'Autre serveur LDAP' },
  url: 'URL du serveur',
  urlHint: 'Par exemple ldaps://dc.example.com. Avec ldap://, la connexion utilise StartTLS.',
  bindDn: 'Compte de liaison',
  bindDnHint: 'Le DN d’un compte pouvant lire les utilisateurs et groupes.',
  password: 'Mot de passe',
  passwordKept:
    'Laissez vide pour le garder si le serveur, le certificat et le compte sont inchangés.',
  baseDn: 'DN de base',
  baseDnHint: 'La racine du domaine, comme DC=example,DC=com.',
  interval: 'Intervalle (minutes)',
  intervalHint:
    'Avec 0, la synchronisation se fait uniquement à la demande, ce qui permet de tester ' +
    'd’abord.',
  certificate: 'Certificat d’AC',
  certificateHint: 'Au format PEM. Requis sauf si les nœuds font déjà confiance au serveur.',
  signIn: 'Les utilisateurs se connectent via l’annuaire',
  signInHint:
    'Leur mot de passe professionnel remplace celui d’ici, sauf pour les administrateurs locaux.',
  passwords: 'Connexion',
  passwordsChecked: 'Avec le mot de passe de l’annuaire',
  passwordsUnused: 'Sans l’annuaire',
  selection: 'Choisir les utilisateurs et groupes',
  optional: {
    user_base_dn: 'Seulement les utilisateurs sous ce DN',
    user_filter: 'Filtre d’utilisateurs',
    group_base_dn: 'Seulement les groupes sous ce DN',
    group_filter: 'Filtre de groupes',
    email_attribute: 'Attribut d’e-mail',
  },
  linkGroups: 'Lier les groupes existants',
  linkGroupsHint: 'Un groupe d’annuaire reprend le groupe local du même nom, avec ses accès.',
  statuses: {
    not_configured: 'Non connecté',
    idle: 'Prêt',
    syncing: 'En cours',
    failed: 'Échec',
    password_rejected: 'Mot de passe refusé',
    paused: 'En pause après restauration',
  },
  lastSuccess: 'Dernière synchro réussie',
  next: 'Prochaine synchro',
  notScheduled: 'Non planifiée',
  lastRun: 'Dernière synchro',
  lastTest: 'Dernier test',
  started: 'Début',
  users: 'Utilisateurs trouvés',
  groups: 'Groupes trouvés',
  changes: 'Modifications',
  problems: 'Problèmes',
  problem: 'Problème',
  held: (count: string) =>
    `Retraits en attente\u00a0: ${count}. L’annuaire n’a peut-être renvoyé qu’une partie ` +
    'de ses entrées. Vérifiez les filtres et les autorisations du compte de liaison.',
  confirm: 'Confirmer les retraits',
  confirmWarning:
    'Seuls les retraits listés sont effectués. Les utilisateurs sont suspendus et les ' +
    'appartenances prennent fin.',
  relink: 'Lier à nouveau',
  relinkHint:
    'Décochez toute entrée qui désigne une autre personne ou un autre groupe de même adresse ' +
    'ou de même nom.',
  relinkWarning:
    'Les entrées sélectionnées reprennent les comptes et groupes existants, avec leurs ' +
    'fichiers et leurs accès.',
  earlierUsers:
    'Les utilisateurs d’un ancien annuaire seront suspendus s’ils sont absents de celui-ci.',
  forget: 'Oublier quels utilisateurs et groupes proviennent de l’annuaire',
  forgetHint:
    'Sinon, le prochain annuaire connecté suspendra les utilisateurs qu’il ne contient pas.',
  change: 'Modification',
  detail: 'Détails',
  omitted: (count: string) => `Autres modifications non listées\u00a0: ${count}`,
  lists: {
    planned: 'Modifications prévues',
    removals: 'Retraits en attente',
    relinks: 'Entrées avec un nouvel identifiant',
  },
  actions: {
    create_user: 'Créer l’utilisateur',
    link_user: 'Lier le compte',
    convert_guest: 'Convertir l’invité en utilisateur',
    update_user: 'Mettre à jour l’utilisateur',
    suspend_user: 'Suspendre l’utilisateur',
    activate_user: 'Activer l’utilisateur',
    relink_user: 'Lier à nouveau l’utilisateur',
    create_group: 'Créer le groupe',
    link_group: 'Lier le groupe',
    update_group: 'Mettre à jour le groupe',
    remove_group_sids: 'Retirer les SID du groupe',
    relink_group: 'Lier à nouveau le groupe',
    add_member: 'Ajouter au groupe',
    remove_member: 'Retirer du groupe',
    sign_out_user: 'Déconnecter',
  },
};
