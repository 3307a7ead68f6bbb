// Model-translated from ../en, and not reviewed by a native speaker.
export const commentsText = {
  title: 'Commentaires',
  empty: 'Aucun commentaire',
  emptyHint: 'Quiconque peut ouvrir ce fichier voit ses commentaires, sauf les visiteurs de liens.',
  add: 'Ajouter un commentaire',
  placeholder: 'Tapez @ pour mentionner quelqu’un',
  submit: 'Commenter',
  reply: 'Répondre',
  replyLabel: 'Votre réponse',
  edit: 'Modifier',
  editLabel: 'Modifier votre commentaire',
  edited: 'modifié',
  delete: 'Supprimer',
  deleteTitle: 'Supprimer ce commentaire ?',
  deleteWarning: 'Cette action est irréversible. Les réponses sont conservées.',
  deleted: 'Ce commentaire a été supprimé.',
  resolve: 'Résoudre',
  reopen: 'Rouvrir',
  resolvedBy: (name: string) => `Résolu par ${name}`,
  showResolved: (count: number) => `Afficher les résolus (${count})`,
  hideResolved: 'Masquer les résolus',
  actionsFor: (name: string) => `Actions pour le commentaire de ${name}`,
  copyLink: 'Copier le lien',
  linkCopied: 'Le lien a été copié.',
  suggestions: 'Personnes à mentionner',
  notNotifiedByGuest: (names: string) =>
    `Mention impossible\u00a0: ${names}. La personne n’a pas accès à ce fil, ou ` +
    'elle ne figure ni sur le fichier ni dans ses commentaires.',
  missing: 'Le commentaire vers lequel mène ce lien a été supprimé.',
  tooLong: 'Le commentaire est trop long. Divisez-le en plusieurs.',
  someone: 'Quelqu’un',
  notNotified: (names: string) =>
    `Mention impossible\u00a0: ${names}. La personne n’a pas accès à ce fil, ou ce n’est ` +
    'pas le nom complet d’une seule personne. Tapez @ et choisissez une personne.',
};
