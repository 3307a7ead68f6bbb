// Model-translated from ../en, and not reviewed by a native speaker.
export const outsideText = {
  guests: 'Des invités y ont accès.',
  guestsUpload: 'Des invités peuvent déposer des fichiers ici.',
  openLink: 'Toute personne ayant le lien y a accès.',
  restrictedLink: 'Des personnes y ont accès par un lien restreint.',
  comments: 'Les invités peuvent lire les nouveaux commentaires.',
  versionsMove:
    'C’est un autre dossier d’équipe. Ses membres verront aussi les versions antérieures.',
  copiesInherit:
    'Les copies perdent toute restriction. Quiconque accède à la destination peut les ouvrir.',
  guestBadge: 'Invités',
  everyone: 'Tout le monde',
  people: (names: string) => `Personnes\u00a0: ${names}`,
};
