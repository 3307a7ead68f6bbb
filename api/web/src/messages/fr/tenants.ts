// Model-translated from ../en, and not reviewed by a native speaker.
export const tenantDeletionText = {
  action: 'Supprimer l’organisation',
  title: (name: string) => `Supprimer «\u00a0${name}\u00a0»\u00a0?`,
  warning:
    'Ses utilisateurs perdent l’accès immédiatement. Après le délai de grâce, ses ' +
    'utilisateurs, ses fichiers et son journal d’audit sont supprimés définitivement. Les ' +
    'sauvegardes existantes gardent leur copie.',
  confirm: (name: string) => `Saisissez «\u00a0${name}\u00a0» pour confirmer`,
  wrongName: 'Le nom ne correspond pas.',
  graceDays: 'Délai de grâce en jours',
  graceHint: 'Avec 0, la suppression commence aussitôt et ne peut pas être annulée.',
  cancel: 'Annuler la suppression',
  reschedule: 'Modifier le délai de grâce',
  list: 'Suppressions en attente',
  purgeAt: 'Suppression définitive',
  states: {
    scheduled: 'Planifiée',
    blocked: 'Bloquée',
    purging: 'Suppression des métadonnées',
    collecting: 'En attente du nettoyage et des sauvegardes',
    wiping: 'Nettoyage des disques',
  },
};

export const tenantTransferText = {
  export: 'Exporter l’organisation',
  exportTitle: (name: string) => `Exporter «\u00a0${name}\u00a0»`,
  exportHint:
    'Écrit ses utilisateurs, fichiers, autorisations et journal d’audit dans une archive ' +
    'chiffrée. Pour déplacer l’organisation, suspendez-la avant le dernier export.',
  update: 'Mettre à jour un export existant à cet emplacement',
  key: 'Clé d’export',
  newKeyHint: 'L’archive est illisible sans cette clé. Elle n’est affichée qu’une fois.',
  keyHint: 'Pour la sauvegarde d’un cluster, utilisez sa clé de récupération.',
  import: 'Importer une organisation',
  activate: 'Activer l’organisation si elle était suspendue',
  options: 'Options d’import',
  newName: 'Nouveau nom',
  tenantHint: 'Son nom ou son identifiant, si la sauvegarde en contient plusieurs.',
  snapshot: 'Numéro de l’export ou de la sauvegarde',
  snapshotHint: 'Le plus récent par défaut.',
  acceptLoss: 'Continuer sans le contenu des fichiers endommagés',
  follow: 'Continuer la copie jusqu’à l’export de l’organisation suspendue',
  list: 'Exports et imports',
  size: 'Taille',
  directions: {
    export: (location: string) => `Export vers ${location}`,
    import: (location: string) => `Import depuis ${location}`,
  },
};
