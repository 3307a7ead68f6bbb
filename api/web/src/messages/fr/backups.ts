// Model-translated from ../en, and not reviewed by a native speaker.
export const backupsText = {
  title: 'Sauvegardes',
  description: 'Sauvegardes planifiées, chiffrées et incrémentielles de tout le cluster.',
  none: 'Aucune sauvegarde planifiée',
  noneHint: 'Planifiez des sauvegardes vers un bucket S3 ou un répertoire sur un autre site.',
  setUp: 'Planifier',
  edit: 'Modifier le planning',
  save: 'Tester et enregistrer',
  pause: 'Suspendre',
  resume: 'Reprendre',
  remove: 'Retirer le planning',
  removeWarning:
    'Plus aucune sauvegarde n’est créée et celle en cours est annulée. Les sauvegardes ' +
    'stockées sont conservées.',
  runNow: 'Sauvegarder',
  verifyNow: 'Vérifier',
  last: 'Dernière',
  next: 'Prochaine',
  paused: 'En pause',
  stored: 'Espace utilisé',
  fingerprint: 'Empreinte de la clé',
  failed: 'La dernière sauvegarde ou vérification a échoué.',
  pausedWarning: 'Les sauvegardes sont en pause.',
  interval: 'Intervalle',
  timeOfDay: 'Heure (UTC)',
  limits: 'Conservation, vérification et débit',
  keep: {
    keep_last: 'Récentes à conserver',
    keep_daily: 'Quotidiennes à conserver',
    keep_weekly: 'Hebdomadaires à conserver',
    keep_monthly: 'Mensuelles à conserver',
  },
  verification: 'Contenu stocké vérifié à chaque sauvegarde',
  verifications: {
    rolling: 'Une autre partie à chaque fois',
    full: 'Tout',
    none: 'Rien',
  },
  rate: 'Limite par seconde (facultatif)',
  recoveryKey: 'Clé de récupération',
  recoveryKeyHint:
    'Ce formulaire présente une nouvelle clé à chaque ouverture. ' +
    'Elle n’est affichée qu’une fois. Si le cluster est perdu, aucune sauvegarde ne peut ' +
    'être restaurée sans elle.',
  downloadKey: 'Télécharger la clé',
  keySaved: 'J’ai enregistré cette clé hors du cluster',
  snapshots: 'Sauvegardes stockées',
  number: 'Numéro',
  numbered: (number: string) => `sauvegarde ${number}`,
  created: 'Création',
  size: 'Taille',
  complete: 'Complète',
  incomplete: 'Incomplète',
  prune: 'Purger',
  pruneWarning:
    'Les sauvegardes expirées et les données des sauvegardes en échec sont supprimées ' +
    'définitivement.',
  deleteBackup: (number: string) => `Supprimer la sauvegarde ${number}`,
  deleteWarning:
    'Les fichiers présents uniquement dans cette sauvegarde ne pourront plus être restaurés.',
  damaged: 'Endommagée',
  damagedCount: (number: string) => `Sauvegardes endommagées\u00a0: ${number}`,
  damagedHint:
    'Une nouvelle sauvegarde répare ce que le cluster possède encore. Supprimez celles qui ' +
    'restent endommagées.',
  keyOutdated:
    'Les sauvegardes stockées nécessitent la clé de récupération précédente jusqu’à la ' +
    'prochaine sauvegarde.',
  freed: (size: string) => `Libéré\u00a0: ${size}`,
  retained: (size: string) => `Non libéré (verrouillé ou versionné)\u00a0: ${size}`,
  verificationDays: 'Jours pour tout vérifier (facultatif)',
  verificationDaysHint:
    'Par défaut 14, ou 90 pour un bucket, dont les téléchargements peuvent être facturés.',
  history: 'Historique',
  showAll: 'Tout afficher',
  started: 'Début',
  kind: 'Type',
  kinds: {
    backup: 'Sauvegarde',
    verify: 'Vérification',
    prune: 'Purge',
    delete: 'Suppression',
  },
  sent: 'Envoyé',
  verified: 'Vérifié',
  repaired: (number: string) => `Blocs endommagés remplacés\u00a0: ${number}`,
  running: {
    backup: 'Sauvegarde en cours',
    verify: 'Vérification en cours',
    prune: 'Purge en cours',
    delete: 'Suppression en cours',
  },
  retrying: 'En attente d’une nouvelle tentative.',
  states: {
    queued: 'En attente',
    running: 'En cours',
    succeeded: 'Réussie',
    failed: 'Échec',
    cancelled: 'Annulée',
  },
  target: {
    storage: 'Stockage',
    kinds: {
      directory: 'Répertoire',
      s3: 'Bucket S3',
    },
    path: 'Chemin',
    pathHint:
      'Un répertoire existant qui désigne le même stockage sur chaque nœud, tel qu’un montage' +
      ' réseau.',
    bucket: 'Bucket et préfixe',
    bucketHint: 'Par exemple s3://backups/scaidrive',
    endpoint: 'URL du service',
    region: 'Région (facultatif)',
    keyId: 'ID de clé d’accès',
    secret: 'Clé d’accès secrète',
    secretKept: 'Laissez vide pour conserver la clé enregistrée.',
    connection: 'Options de connexion',
    certificate: 'Certificats d’autorité (PEM)',
    sessionToken: 'Jeton de session (pour les identifiants temporaires)',
    virtualHosted: 'Mettre le nom du bucket dans le nom d’hôte',
  },
};
