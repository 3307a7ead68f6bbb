// Model-translated from ../en, and not reviewed by a native speaker.
export const sharesText = {
  newShare: 'Nieuwe teammap',
  newShareHint: 'Een teammap is een hoofdmap met eigen leden, prullenbak en quotum.',
  description: 'Beschrijving (optioneel)',
  central: 'Centrale teammap',
  centralHint: 'Voor een afdeling of de hele organisatie, in plaats van een project.',
  role: 'Jouw rol',
  roles: {
    editor: 'Bewerken, niet wissen',
    uploader: 'Alleen uploaden',
    reader: 'Kan bekijken',
    contributor: 'Kan bewerken',
    admin: 'Kan beheren',
    owner: 'Eigenaar',
  },
  members: 'Leden',
  membersFailed: (reason: string) => `De teammap is zonder leden gemaakt. ${reason}`,
  settings: 'Instellingen',
  others: 'Andere teammappen die je kunt openen',
  deletedShares: 'Verwijderde teammappen',
  deleted: (name: string) => `De teammap ‘${name}’ is verwijderd.`,
  empty: 'Nog geen teammappen',
  emptyHint: 'Maak een teammap voor een team of project en voeg de mensen toe die erin werken.',
};

export const trashText = {
  share: 'Locatie',
  hint: 'Verwijderde items tellen mee voor je opslag tot ze verlopen.',
  originalLocation: 'Oorspronkelijke locatie',
  deleted: 'Verwijderd',
  deletedBy: 'Verwijderd door',
  restore: 'Herstellen',
  purge: 'Definitief verwijderen',
  purgeTitle: 'Definitief verwijderen?',
  purgeWarning: (subject: string) =>
    `Hiermee verwijder je ${subject} met alle versies. Dit kun je niet ongedaan maken.`,
  emptiedIn: (places: string) => `Hiermee leeg je de prullenbak van: ${places}`,
  emptyTrash: 'Prullenbak legen',
  empty: 'De prullenbak is leeg',
  emptyHint: 'Hier kun je verwijderde bestanden en mappen herstellen.',
};
