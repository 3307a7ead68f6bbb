export const outsideText = {
  guests: 'Guests can open this.',
  openLink: 'Anyone with the link can open this.',
  restrictedLink: 'People with a restricted link can open this.',
  comments: 'Guests can read new comments.',
  versionsMove: 'This is another share. Its members will also see earlier versions.',
};
