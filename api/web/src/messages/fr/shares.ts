// Model-translated from ../en, and not reviewed by a native speaker.
export const sharesText = {
  newShare: 'Nouveau dossier d’équipe',
  newShareHint:
    'Un dossier d’équipe est un dossier de premier niveau avec ses membres, sa corbeille et son ' +
    'quota.',
  description: 'Description (facultative)',
  central: 'Dossier d’équipe central',
  centralHint: 'Pour un service ou toute l’organisation, plutôt qu’un projet.',
  role: 'Votre rôle',
  roles: {
    editor: 'Modifier sans supprimer',
    uploader: 'Dépôt uniquement',
    reader: 'Peut consulter',
    contributor: 'Peut modifier',
    admin: 'Peut gérer',
    owner: 'Propriétaire',
  },
  members: 'Membres',
  membersFailed: (reason: string) => `Le dossier d’équipe a été créé sans membres. ${reason}`,
  settings: 'Paramètres',
  others: 'Autres dossiers d’équipe accessibles',
  deletedShares: 'Dossiers d’équipe supprimés',
  deleted: (name: string) => `Dossier d’équipe «\u00a0${name}\u00a0» supprimé.`,
  empty: 'Aucun dossier d’équipe',
  emptyHint:
    'Créez un dossier d’équipe pour une équipe ou un projet et ajoutez les personnes qui y ' +
    'travaillent.',
};

export const trashText = {
  share: 'Emplacement',
  hint: 'Les éléments supprimés comptent dans votre stockage jusqu’à leur expiration.',
  originalLocation: 'Emplacement d’origine',
  deleted: 'Supprimé',
  deletedBy: 'Supprimé par',
  restore: 'Restaurer',
  purge: 'Supprimer définitivement',
  purgeTitle: 'Supprimer définitivement\u00a0?',
  purgeWarning: (subject: string) =>
    `Vous allez supprimer ${subject}, toutes versions comprises. Cette action est ` +
    'irréversible.',
  emptiedIn: (places: string) => `Vous allez vider la corbeille de\u00a0: ${places}`,
  emptyTrash: 'Vider la corbeille',
  empty: 'La corbeille est vide',
  emptyHint: 'Vous pouvez restaurer ici les fichiers et dossiers supprimés.',
};
