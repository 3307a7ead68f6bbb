// Model-translated from ../en, and not reviewed by a native speaker.
export const sharedItemsText = {
  sharedBy: 'Gedeeld door',
  sharedAt: 'Gedeeld',
  ownerPrefix: 'Eigenaar:',
  renameForMe: 'Naam wijzigen voor mij',
  renameForAll: 'Naam wijzigen voor iedereen',
  ownNameHint: (name: string) =>
    'Alleen jij ziet deze naam, hier en op je apparaten. ' +
    `Laat het veld leeg om ‘${name}’ te gebruiken.`,
  mountName: 'Naam op je apparaten',
  onlyShares: 'Open hierboven een teammap om de bestanden te zien',
  leave: 'Uit mijn lijst verwijderen',
  left: (name: string) => `‘${name}’ is uit je lijst verwijderd. Je hebt geen toegang meer.`,
  cannotLeave: (name: string) =>
    `‘${name}’ blijft in je lijst: het is gedeeld met een van je groepen of met iedereen.`,
  staysInShare: 'Een item dat met je is gedeeld, kan niet naar een andere teammap. Kopieer het.',
  uploadVersion: 'Nieuwe versie uploaden',
  versionQuestion: (dropped: string, name: string) =>
    `‘${dropped}’ uploaden als nieuwe versie van ‘${name}’? De naam en de eerdere versies ` +
    'blijven bewaard.',
  addSeparately: 'Als apart bestand toevoegen',
  readOnly: (name: string) =>
    `Je kunt ‘${name}’ niet wijzigen. Vraag de eigenaar om bewerkingsrechten.`,
  oneFileOnly: 'Een nieuwe versie moet één bestand zijn.',
};
