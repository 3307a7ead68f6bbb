// Model-translated from ../en, and not reviewed by a native speaker.
export const retainedText = {
  purged: (person: string) => `Definitief verwijderd door ${person}`,
  moved: (person: string) => `Naar een andere teammap verplaatst door ${person}`,
  version: (number: number, person: string) => `Versie ${number}, verwijderd door ${person}`,
  somebody: 'een andere gebruiker',
  restore: (name: string) => `${name} herstellen`,
  hint: 'Je kunt ook herstellen wat anderen definitief verwijderden of verplaatsten.',
  purgeWarning: (subject: string) => `Hiermee verwijder je ${subject} met alle versies.`,
  adminsCanRestore:
    'Je kunt dit niet ongedaan maken. De eigenaar en beheerders van de teammap normaal ' +
    'gesproken wel, zolang de prullenbak wordt bewaard.',
  emptyWarning: 'Dit omvat de herstelkopieën van wat anderen verwijderden of verplaatsten.',
  adminsCanRestoreIn: (places: string) =>
    `Je kunt dit niet ongedaan maken. In ${places} kunnen de eigenaar en beheerders dat ` +
    'normaal gesproken wel, zolang de prullenbak wordt bewaard.',
  ofOthers: (items: string) => `Anderen hebben hiervan ${items} verwijderd.`,
};
