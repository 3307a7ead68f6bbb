// Model-translated from ../en, and not reviewed by a native speaker.
export const outsideText = {
  guests: 'Gasten kunnen dit openen.',
  guestsUpload: 'Gasten kunnen hier bestanden uploaden.',
  openLink: 'Iedereen met de link kan dit openen.',
  restrictedLink: 'Mensen met een beperkte link kunnen dit openen.',
  comments: 'Gasten kunnen nieuwe opmerkingen lezen.',
  versionsMove: 'Dit is een andere teammap. De leden zien dan ook eerdere versies.',
  copiesInherit:
    'Kopieën behouden geen beperkingen. Wie de bestemming kan openen, kan ze allemaal openen.',
  guestBadge: 'Gasten',
  everyone: 'Iedereen',
  people: (names: string) => `Personen: ${names}`,
};
