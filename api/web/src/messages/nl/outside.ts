// Model-translated from ../en, and not reviewed by a native speaker.
export const outsideText = {
  guests: 'Gasten kunnen dit openen.',
  guestsUpload: 'Gasten kunnen hier bestanden uploaden.',
  openLink: 'Iedereen met de link kan dit openen.',
  restrictedLink: 'Mensen met een beperkte link kunnen dit openen.',
  comments: 'Gasten kunnen nieuwe opmerkingen lezen.',
  versionsMove: 'Dit is een andere teammap. De leden zien dan ook eerdere versies.',
  copiesInherit: 'Kopieën behouden geen beperkingen.',
  titles: {
    upload: (subject: string, folder: string) => `${subject} uploaden naar ‘${folder}’?`,
    move: (subject: string, folder: string) => `${subject} verplaatsen naar ‘${folder}’?`,
    copy: (subject: string, folder: string) => `${subject} kopiëren naar ‘${folder}’?`,
    moveBack: (subject: string) => `${subject} terugzetten?`,
    restore: (subject: string) => `${subject} herstellen?`,
  },
  guestBadge: 'Gasten',
  restricted: 'Beperkt tot bepaalde mensen',
  restrictedBadge: 'Beperkt',
  everyone: 'Iedereen',
  people: (names: string) => `Personen: ${names}`,
};
