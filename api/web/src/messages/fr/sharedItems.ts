// Model-translated from ../en, and not reviewed by a native speaker.
export const sharedItemsText = {
  sharedBy: 'Partagé par',
  sharedAt: 'Partagé',
  ownerPrefix: 'Propriétaire\u00a0:',
  renameForMe: 'Renommer pour moi',
  renameForAll: 'Renommer pour tous',
  ownNameHint: (name: string) =>
    'Ce nom n’est visible que par vous, ici et sur vos appareils. ' +
    `Laissez-le vide pour utiliser «\u00a0${name}\u00a0».`,
  mountName: 'Nom sur vos appareils',
  onlyShares: 'Ouvrez un dossier d’équipe ci-dessus pour voir ses fichiers',
  leave: 'Retirer de ma liste',
  left: (name: string) =>
    `«\u00a0${name}\u00a0» a été retiré de votre liste. Vous n’y avez plus accès.`,
  cannotLeave: (name: string) =>
    `«\u00a0${name}\u00a0» reste dans votre liste, car partagé avec votre groupe ou avec tous.`,
  staysInShare:
    'Un élément partagé avec vous ne peut pas changer de dossier d’équipe. Copiez-le plutôt.',
  uploadVersion: 'Importer une nouvelle version',
  versionQuestion: (dropped: string, name: string) =>
    `Faire de «\u00a0${dropped}\u00a0» la nouvelle version de «\u00a0${name}\u00a0»\u00a0? Le nom et les versions ` +
    'précédentes sont conservés.',
  addSeparately: 'Ajouter comme fichier distinct',
  readOnly: (name: string) =>
    `Vous ne pouvez pas modifier «\u00a0${name}\u00a0». Demandez l’autorisation à son propriétaire.`,
  oneFileOnly: 'Une nouvelle version doit être un seul fichier.',
};
