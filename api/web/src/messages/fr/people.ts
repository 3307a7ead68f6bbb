// Model-translated from ../en, and not reviewed by a native speaker.
export const peopleText = {
  advanced: 'Avancé',
  askToShare: (name: string) => `Demander à ${name} de partager`,
  askSubject: (name: string) => `Demande de partage de «\u00a0${name}\u00a0»`,
  askBody: (name: string) =>
    `Pourriez-vous partager «\u00a0${name}\u00a0» avec les personnes suivantes\u00a0?`,
  withoutAccess: 'Membres sans accès',
  giveAccess: 'Donner accès',
  guestAccount: 'Une adresse sans compte reçoit un compte invité.',
  guestsSee:
    'Les invités voient les fichiers actuels, leurs étiquettes et attributs, ainsi que les ' +
    'versions, commentaires et suppressions à venir.',
  includeHistory: 'Inclure les versions antérieures, commentaires et éléments supprimés',
  seesHistory: 'Voit les versions antérieures, commentaires et éléments supprimés',
  showHistory: 'Inclure l’historique antérieur',
  hideHistory: 'Masquer l’historique antérieur',
  noEffect: (role: string, name: string) =>
    `Le rôle «\u00a0${role}\u00a0» est sans effet\u00a0: ${name} a un accès plus large, ` +
    'par exemple par le dossier d’équipe ou un groupe.',
  effective: (access: string) => `Accès effectif\u00a0: ${access}`,
  hasDenials: 'Des entrées de refus s’appliquent aussi. Voir Avancé.',
  otherLinks: 'Les liens d’autres personnes et ceux des dossiers parents comptent aussi.',
  onlyFor: (list: string) => `Il ne fonctionne que pour ${list}.`,
  hasLimit: 'Son nombre d’utilisations est limité.',
  folderLink: (name: string) => `Le lien vers «\u00a0${name}\u00a0» ouvre aussi cet élément.`,
  newLinkIsOpen: 'Ce lien est nouveau. Il n’a ni le mot de passe ni les limites du précédent.',
  lowerOwnTitle: 'Abaisser votre propre rôle\u00a0?',
  lowerOwn: 'Abaisser mon rôle',
  lowerOwnHint: 'Vous ne pourrez plus gérer l’accès ici, ni relever votre rôle depuis cette liste.',
};

export const restrictionText = {
  folder: 'Restreindre ce dossier',
  file: 'Restreindre ce fichier',
  submit: 'Restreindre',
  remove: 'Lever la restriction',
  toRole: (role: string) => `Restreindre à «\u00a0${role}\u00a0»`,
  effect: (names: string) =>
    `La restriction retire l’accès venant des dossiers parents pour ${names}.`,
  done: (name: string) => `Vous avez restreint «\u00a0${name}\u00a0».`,
  question: 'Qui garde l’accès\u00a0?',
  onlyAdded: 'Seulement vous et les personnes ajoutées ici',
  onlyAddedHint:
    'Le propriétaire et les gestionnaires du dossier d’équipe peuvent toujours changer cela.',
  everyone: 'Tous ceux qui y ont accès actuellement',
  everyoneHint: 'Vous pourrez ensuite retirer des personnes ou réduire leur rôle ici.',
  restrictedFolder: 'Dossier restreint',
  restrictedFile: 'Fichier restreint',
  takeAccess: 'Prendre l’accès',
  removesDenials:
    'Les entrées qui vous refusent la lecture sont supprimées, y compris pour les autres ' +
    'personnes concernées.',
  links: 'Les liens vers cet élément restent valables. Un lien vers un dossier parent l’exclut.',
  endsLinks:
    'La restriction désactive les liens vers cet élément et son contenu, sauf si vous les ' +
    'conservez. Un lien vers un dossier parent l’exclut.',
  lowerHint:
    'Les autres personnes et groupes gardent leur rôle. Les personnes ajoutées plus tard au ' +
    'dossier d’équipe n’auront pas accès ici.',
  isRestricted:
    'Restreint\u00a0: les rôles dans le dossier d’équipe et les dossiers parents ne ' +
    'donnent pas accès ici.',
  ownersLimited:
    'Ici, posséder un élément ne permet pas de modifier ses autorisations, sauf pour l’auteur ' +
    'de la restriction.',
  ownersManage: 'Les membres peuvent encore modifier l’accès aux éléments qu’ils possèdent ici.',
  limitOwners: 'Retirer ce droit',
  noEntriesHint: 'Personne n’a accès. Ajoutez une entrée ou levez la restriction.',
};
