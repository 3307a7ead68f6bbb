// Model-translated from ../en, and not reviewed by a native speaker.
export const changesText = {
  progress: (done: string, total: string) => `Klaar: ${done} van ${total}`,
  stopped: (items: string) => `Gestopt. Niet gewijzigd: ${items}.`,
  unknown: (subject: string) =>
    `De server antwoordde niet. Kijk in de lijst wat er met ${subject} is gebeurd.`,
  changedSince: 'Het is intussen gewijzigd en blijft dus zoals het is.',
  notChanged: (items: string) => `Niet gewijzigd: ${items}`,
  more: (items: string) => `Niet getoond: ${items}`,
  unnamed: 'Een item in de prullenbak',
  undone: (action: string) => `Ongedaan gemaakt: ${action}`,
  undoneFor: (subject: string) => `Ongedaan gemaakt voor ${subject}.`,
  keptUntil: (date: string) => `Bewaard tot ${date}`,
  find: 'Zoeken op naam of pad',
  noMatch: 'Niets gevonden in de prullenbak',
  wholeTrash: 'Hele prullenbak tonen',
  inTrash: (name: string) => `‘${name}’ in de prullenbak`,
  purgeWithFolder: 'Dit kan alleen samen met de map definitief worden verwijderd.',
  nothingToPurge: 'De prullenbak bevat niets wat je definitief mag verwijderen.',
  undoRestore: 'Dit herstel ongedaan maken?',
  undoCount: (items: string) => `Terug naar de toestand van voor het herstel: ${items}.`,
  kept: (items: string) => `Behouden wegens latere wijzigingen of ontbrekende rechten: ${items}.`,
  earliest: (time: string) => `Het vroegste tijdstip dat hersteld kan worden is ${time}.`,
};
