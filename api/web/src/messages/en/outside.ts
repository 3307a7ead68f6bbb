export const outsideText = {
  guests: 'Guests can open this.',
  guestsUpload: 'Guests can upload files here.',
  openLink: 'Anyone with the link can open this.',
  restrictedLink: 'People with a restricted link can open this.',
  comments: 'Guests can read new comments.',
  versionsMove: 'This is another team folder. Its members will also see earlier versions.',
  copiesInherit:
    'Copies keep no restrictions. Everyone who can open the destination can open all of them.',
  guestBadge: 'Guests',
  everyone: 'Everyone',
  people: (names: string) => `People: ${names}`,
};
