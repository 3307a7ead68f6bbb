// Model-translated from ../en, and not reviewed by a native speaker.
export const backupRestoreText = {
  open: 'Restaurer des fichiers',
  title: (number: string) => `Restaurer depuis la sauvegarde ${number}`,
  hint:
    'Ouvrez l’espace ou le dossier à restaurer, ou choisissez un fichier. Rien n’est ' +
    'écrasé. Si le nom est pris, la copie en reçoit un autre.',
  shareWarning: 'L’espace est restauré comme nouvel espace, avec les membres de cette sauvegarde.',
  tenants: 'Organisations',
  selection: 'Sélection',
  contents: 'Contenu de la sauvegarde',
  owner: 'Propriétaire',
  modified: 'Modifié',
  empty: 'La sauvegarde ne contient rien ici.',
  submit: {
    share: 'Restaurer l’espace',
    folder: 'Restaurer le dossier',
    file: 'Restaurer le fichier',
  },
  list: 'Restaurations',
  none: 'Aucune ces sept derniers jours. Pour restaurer, ouvrez le menu d’une sauvegarde.',
  report: 'Rapport',
  stop: 'Arrêter',
  location: (place: string) => `Restauré dans ${place}`,
  folders: 'Dossiers',
  failures: 'Non restaurés',
  issues: {
    renamed: 'Le nom était pris. Nouveau nom :',
    missing_principal: 'N’existe plus et ne reçoit aucun accès.',
    restricted: 'Les autorisations ont été limitées à celles de la sauvegarde.',
    closed: 'Fermé à tous, car les entrées d’autorisation sont trop nombreuses.',
    content_unreadable: 'Non restauré. Son contenu est absent de la sauvegarde ou endommagé.',
    failed: 'Non restauré :',
  },
  moreIssues: 'D’autres problèmes ne sont pas affichés.',
};
