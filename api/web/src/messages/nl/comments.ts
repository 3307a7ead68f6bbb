// Model-translated from ../en, and not reviewed by a native speaker.
export const commentsText = {
  title: 'Opmerkingen',
  empty: 'Nog geen opmerkingen',
  emptyHint:
    'Iedereen die dit bestand kan openen ziet de opmerkingen, behalve bezoekers van links.',
  add: 'Opmerking toevoegen',
  placeholder: 'Typ @ om iemand te vermelden',
  submit: 'Plaatsen',
  reply: 'Beantwoorden',
  replyLabel: 'Antwoord',
  edit: 'Bewerken',
  editLabel: 'Opmerking bewerken',
  edited: 'bewerkt',
  delete: 'Verwijderen',
  deleteTitle: 'Deze opmerking verwijderen?',
  deleteWarning: 'Dit kan niet ongedaan worden gemaakt. Antwoorden erop blijven staan.',
  deleted: 'Deze opmerking is verwijderd.',
  resolve: 'Oplossen',
  reopen: 'Heropenen',
  resolvedBy: (name: string) => `Opgelost door ${name}`,
  showResolved: (count: number) => `Opgeloste tonen (${count})`,
  hideResolved: 'Opgeloste verbergen',
  actionsFor: (name: string) => `Acties voor de opmerking van ${name}`,
  copyLink: 'Link kopiëren',
  linkCopied: 'De link is gekopieerd.',
  suggestions: 'Personen om te vermelden',
  notNotifiedByGuest: (names: string) =>
    `Niet vermeld: ${names}. Deze persoon kan dit gesprek niet zien, of ` +
    'de persoon komt niet voor bij het bestand of in de opmerkingen.',
  missing: 'De opmerking waar deze link naar verwijst, is verwijderd.',
  tooLong: 'De opmerking is te lang. Splits deze op.',
  someone: 'Iemand',
  notNotified: (names: string) =>
    `Niet vermeld: ${names}. Deze persoon kan dit gesprek niet zien, of het is niet de ` +
    'volledige naam van één persoon. Typ @ en kies iemand.',
};
