// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const connectorsText = {
  title: 'Connecteurs',
  description:
    'Synchronisez un partage SMB ou une bibliothèque SharePoint avec un dossier ScaiDrive.',
  add: 'Nouveau connecteur',
  edit: 'Modifier le connecteur',
  none: 'Aucun connecteur',
  noneHint:
    'Ajoutez-en un pour utiliser des fichiers qui restent sur votre serveur de fichiers ou ' +
    'dans SharePoint.',
  connector: 'Connecteur',
  lastSync: 'Dernière synchro',
  kind: 'Type',
  kinds: { smb: 'Partage SMB', sharepoint: 'Bibliothèque SharePoint' },
  statuses: { idle: 'Au repos', running: 'En cours', paused: 'En pause', error: 'À vérifier' },
  needsAttention: (name: string) => `${name} requiert votre attention`,
  hasErrors: 'La dernière exécution a rencontré des erreurs.',
  progress: (done: string, total: string) => `Fichiers\u00a0: ${done} sur ${total}`,
  comparing: 'Comparaison des deux côtés…',
  sync: 'Synchroniser',
  syncOf: (name: string) => `Synchroniser\u00a0: ${name}`,
  test: 'Tester la connexion',
  dryRun: 'Simulation',
  pause: 'Pause',
  resume: 'Reprendre',
  created: 'Connecteur enregistré. Lancez une simulation pour voir ce qu’il ferait.',
  permissionsStay:
    'Les autorisations importées restent telles quelles et ne suivent plus la source.',
  formerTarget: (name: string, location: string) =>
    `Les autorisations importées par ${name} dans ${location} ne sont plus actualisées.`,
  formerHint:
    'Des utilisateurs peuvent garder un accès que la source a retiré. Supprimez définitivement le dossier, ou vérifiez ses autorisations et conservez-les.',
  formerTrashed: 'Le dossier est dans la corbeille, d’où les utilisateurs peuvent le restaurer.',
  keepPermissions: 'Conserver les autorisations',
  deleteWarning: 'La synchronisation s’arrête. Les fichiers restent des deux côtés.',

  fields: {
    server_host: 'Serveur',
    server_port: 'Port',
    share_name: 'Nom du partage SMB',
    domain: 'Domaine',
    username: 'Nom d’utilisateur',
    password: 'Mot de passe',
    site_url: 'URL du site',
    library_name: 'Bibliothèque',
    azure_tenant_id: 'ID de l’annuaire (locataire)',
    azure_client_id: 'ID d’application (client)',
    azure_client_secret: 'Secret client',
    login_url: 'URL de connexion',
    graph_url: 'URL de Graph',
    base_path: 'Dossier à la source',
    target_path: 'Dossier dans le dossier d’équipe',
  },
  placeholders: {
    server_host: 'files.example.com',
    site_url: 'https://example.sharepoint.com/sites/marketing',
    library_name: 'La bibliothèque par défaut',
    login_url: 'https://login.microsoftonline.com',
    graph_url: 'https://graph.microsoft.com',
    base_path: 'Tout',
    target_path: 'Le dossier racine',
  },
  secretKept: 'Laissez vide pour garder la valeur enregistrée.',
  share: 'Dossier d’équipe ScaiDrive',
  direction: 'Sens',
  directions: {
    both: 'Dans les deux sens',
    in: 'Vers ScaiDrive seulement',
    out: 'Depuis ScaiDrive seulement',
  },
  conflicts: 'Si un fichier change des deux côtés',
  strategies: {
    KEEP_BOTH: 'Garder les deux fichiers',
    MANUAL: 'Laisser un utilisateur décider',
    LAST_WRITER_WINS: 'La dernière modification prime',
    SERVER_WINS: 'ScaiDrive prime',
    CLIENT_WINS: 'La source prime',
  },
  switches: {
    sync_permissions: 'Importer les autorisations',
    sync_versions: 'Importer les anciennes versions',
    watch_changes: 'Synchroniser dès qu’une modification est détectée',
    sync_hidden_files: 'Inclure les fichiers cachés',
    sync_system_files: 'Inclure les fichiers système',
    require_encryption: 'Exiger le chiffrement',
  },
  permissionsHint:
    'Sinon, tous les membres du dossier d’équipe peuvent lire les fichiers importés.',
  advanced: 'Plus d’options',
  interval: 'Intervalle (minutes)',
  intervalHint: '0 désactive la planification.',
  extensions: 'Seulement ces types de fichier',
  extensionsHint: 'Par exemple\u00a0: pdf, docx. Vide pour tous.',
  excluded: 'Exclure',
  excludedHint: 'Un motif par ligne, comme *.tmp ou /Archive.',
  matching: 'Associer les utilisateurs par',
  matchings: {
    email: 'Adresse e-mail',
    display_name: 'Nom',
    table_only: 'Table de correspondance seule',
  },

  review: 'Vérifier les suppressions',
  reviewHint: (files: number) =>
    `Un côté a perdu ${plural(files, 'fichier', 'fichiers')}. Il peut s’agir d’un accident ` +
    'ou d’un disque non monté\u00a0: rien n’a donc été supprimé de l’autre côté.',
  reject: 'Restaurer les fichiers',
  confirm: 'Les supprimer aussi de l’autre côté',
  confirmHint: 'ScaiDrive les met à la corbeille. Un serveur de fichiers n’en a pas toujours.',
  apply: 'Appliquer',

  keptBack: 'Éléments retenus',
  keptBackHint:
    'Ces éléments n’ont pas été copiés vers la source, car ils pourraient y avoir davantage de lecteurs. Un élément autorisé y reçoit les autorisations de son dossier.',
  noKeptBack: 'Aucun élément n’est retenu.',
  release: 'Autoriser',
  released: 'Autorisé. Il attend une exécution ou son dossier.',
  keptBackReasons: {
    private: 'Il était peut-être privé à la source.',
    more_readers: 'Plus d’utilisateurs qu’avant pourraient le lire à la source.',
    restricted:
      'Cet élément ou son dossier a ses propres autorisations. Supprimez-les et activez l’héritage.',
    conflict_copy:
      'C’est une copie de conflit dont l’original n’y est pas dans le même dossier. Donnez-lui un nouveau nom.',
    folder: 'Son dossier est retenu.',
  },

  runs: 'Historique',
  runsOf: (name: string) => `Exécutions de ${name}`,
  noRuns: 'Ce connecteur n’a pas encore été exécuté.',
  run: 'Exécution',
  result: 'Résultat',
  changes: 'Modifications',
  results: { running: 'En cours', succeeded: 'Réussie', partial: 'Avec erreurs', failed: 'Échec' },
  triggers: {
    manual: 'À la demande',
    schedule: 'Planifiée',
    change: 'Après modification',
    dry_run: 'Simulation',
    confirm_deletions: 'Suppressions confirmées',
    reject_deletions: 'Suppressions refusées',
  },
  counts: {
    pulled: (files: number) => plural(files, 'fichier reçu', 'fichiers reçus'),
    pushed: (files: number) => plural(files, 'fichier envoyé', 'fichiers envoyés'),
    moved: (items: number) => plural(items, 'déplacement', 'déplacements'),
    deleted: (files: number) => plural(files, 'suppression', 'suppressions'),
    held_deletions: (files: number) => `${plural(files, 'suppression', 'suppressions')} en attente`,
    conflicts: (files: number) => plural(files, 'conflit', 'conflits'),
  },
  noChanges: 'Aucune modification',
  errors: (count: number) => plural(count, 'erreur', 'erreurs'),
  details: 'Détails',
  runOf: (name: string) => `Exécution de ${name}`,
  dryRunOf: (name: string) => `Simulation de ${name}`,
  dryRunHint: 'Voici ce que ferait une exécution. Rien n’a été modifié.',
  skipped: (items: number) => plural(items, 'élément ignoré', 'éléments ignorés'),
  firstOnly: (count: number) => `Seuls les ${count} premiers sont affichés.`,
  lists: {
    pull: 'Copier dans ScaiDrive',
    push: 'Copier vers la source',
    compare: 'Comparer, car modifié des deux côtés',
    move_in_share: 'Déplacer dans ScaiDrive',
    move_at_source: 'Déplacer à la source',
    delete_in_share: 'Supprimer dans ScaiDrive',
    delete_at_source: 'Supprimer à la source',
    held_at_source: 'Supprimer à la source, après confirmation',
    held_in_share: 'Supprimer dans ScaiDrive, après confirmation',
    skip_hidden: 'Ignorer\u00a0: caché ou commençant par un point',
    skip_system: 'Ignorer\u00a0: fichier système',
    skip_file_type: 'Ignorer\u00a0: autre type de fichier',
    skip_pattern: 'Ignorer\u00a0: correspond à «\u00a0Exclure\u00a0»',
    unmapped: 'Utilisateurs et groupes non associés',
    narrowed: 'Moins de lecteurs, car un dossier parent est fermé',
    closed: 'Fermés, car exclus ou absents de la source',
    detached: 'Renommés ou déplacés dans ScaiDrive',
    by_user: 'Les autorisations nomment des utilisateurs au lieu d’un groupe',
  },

  mappings: 'Correspondances d’identités',
  mappingsOf: (name: string) => `Correspondances d’identités de ${name}`,
  mappingsHint:
    'Associez chaque utilisateur et groupe de la source à une adresse e-mail, un groupe, ' +
    '«\u00a0everyone\u00a0» ou «\u00a0nobody\u00a0». Les modifications s’appliquent à la ' +
    'prochaine exécution.',
  noPrincipals:
    'Activez «\u00a0Importer les autorisations\u00a0» et lancez une simulation pour lister ' +
    'les utilisateurs de la source.',
  principal: 'À la source',
  target: 'Dans ScaiDrive',
  targetOf: (name: string) => `Cible de ${name}`,
  unmapped: 'Non associé\u00a0: aucun accès',
  risk: (path: string) =>
    `Sans correspondance, son entrée de refus sur «\u00a0${path || '/'}\u00a0» s’applique ` +
    'à tous.',
  filter: 'Filtrer',
  download: 'Télécharger le CSV',
  upload: 'Remplacer la table par un fichier CSV ou Excel',
  assumedEncoding: (name: string) =>
    `Le fichier n’est pas en Unicode, son encodage a donc été deviné\u00a0: ${name}. Vérifiez ` +
    'les noms dans la table. Si l’un d’eux est incorrect, enregistrez le fichier en UTF-8 et ' +
    'importez-le de nouveau.',
};
