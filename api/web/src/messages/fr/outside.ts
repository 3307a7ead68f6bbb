// Model-translated from ../en, and not reviewed by a native speaker.
export const outsideText = {
  guests: 'Des invités y ont accès.',
  guestsUpload: 'Des invités peuvent déposer des fichiers ici.',
  openLink: 'Toute personne ayant le lien y a accès.',
  restrictedLink: 'Des personnes y ont accès par un lien restreint.',
  comments: 'Les invités peuvent lire les nouveaux commentaires.',
  versionsMove:
    'C’est un autre dossier d’équipe. Ses membres verront aussi les versions antérieures.',
  copiesInherit: 'Les copies perdent toute restriction.',
  titles: {
    upload: (subject: string, folder: string) =>
      `Envoyer ${subject} dans «\u00a0${folder}\u00a0»\u00a0?`,
    move: (subject: string, folder: string) =>
      `Déplacer ${subject} vers «\u00a0${folder}\u00a0»\u00a0?`,
    copy: (subject: string, folder: string) =>
      `Copier ${subject} vers «\u00a0${folder}\u00a0»\u00a0?`,
    moveBack: (subject: string) => `Remettre ${subject} en place\u00a0?`,
    restore: (subject: string) => `Restaurer ${subject}\u00a0?`,
  },
  guestBadge: 'Invités',
  restricted: 'Restreint à certaines personnes',
  restrictedBadge: 'Restreint',
  everyone: 'Tout le monde',
  people: (names: string) => `Personnes\u00a0: ${names}`,
};
