// Model-translated from ../en, and not reviewed by a native speaker.
export const outsideText = {
  guests: 'Gäste können dies öffnen.',
  guestsUpload: 'Gäste können hier Dateien hochladen.',
  openLink: 'Jeder mit dem Link kann dies öffnen.',
  restrictedLink: 'Personen mit einem eingeschränkten Link können dies öffnen.',
  comments: 'Gäste können neue Kommentare lesen.',
  versionsMove:
    'Dies ist ein anderer Teamordner. Seine Mitglieder sehen dann auch frühere Versionen.',
  copiesInherit: 'Kopien behalten keine Einschränkungen.',
  titles: {
    upload: (subject: string, folder: string) => `${subject} nach „${folder}“ hochladen?`,
    move: (subject: string, folder: string) => `${subject} nach „${folder}“ verschieben?`,
    copy: (subject: string, folder: string) => `${subject} nach „${folder}“ kopieren?`,
    moveBack: (subject: string) => `${subject} zurückverschieben?`,
    restore: (subject: string) => `${subject} wiederherstellen?`,
  },
  guestBadge: 'Gäste',
  restricted: 'Auf ausgewählte Personen beschränkt',
  restrictedBadge: 'Eingeschränkt',
  everyone: 'Alle',
  people: (names: string) => `Personen: ${names}`,
};
