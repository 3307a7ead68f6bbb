export const pdfText = {
  pages: 'Pages',
  pageNumber: 'Page number',
  ofPages: (count: number) => `of ${count}`,
  zoomIn: 'Zoom in',
  zoomOut: 'Zoom out',
  fitWidth: 'Fit to width',
  find: 'Find in document',
  previousMatch: 'Previous match',
  nextMatch: 'Next match',
  match: (number: number, count: number) => `${number} of ${count}`,
  searching: 'Searching…',
  noMatches: 'No matches',
  internalLink: 'Link within the document',
  note: 'Note',
  print: 'Print',
  preparing: (done: number, count: number) => `Preparing the pages: ${done} of ${count}`,
  tooLongToPrint: (count: number) => `Download the file to print more than ${count} pages.`,
  printFailed: 'A page could not be prepared. Download the file to print it.',
  locked: 'This PDF needs a password',
  lockedHint: 'The password is not sent to the server.',
  password: 'Document password',
  wrongPassword: 'Wrong password. Try again.',
};

export const viewerText = {
  unplayable: 'This browser cannot play this video',
  soundOnly: 'Play the sound only',
  missingTool:
    'The server lacks the program that converts this format. Download the file, or ask an ' +
    'administrator to install the program.',
  brokenLink: 'The linked item does not exist, or you do not have access to it.',
  footnotes: 'Footnotes',
  gone: {
    trashed: 'This file was moved to the trash.',
    unavailable: 'This file was deleted, or you no longer have access to it.',
  },
  openTrash: 'Open the trash',
};

export const editorText = {
  edit: 'Edit',
  text: 'Text of the file',
  unsaved: 'Not saved',
  saving: 'Saving…',
  saved: 'Saved',
  notSaved: (reason: string) => `Saving the file failed. ${reason}`,
  unencodable: (character: string, encoding: string) =>
    `The editor cannot write “${character}” in the encoding ${encoding}.`,
  saveAsUtf8: 'Save as UTF-8',
  restoreAndSave: 'Restore and save',
  downloadText: 'Download your text',
  conflict: 'The file changed while you were editing it. Your text is kept under Conflicts.',
  compare: 'Compare both versions',
  leaveTitle: 'Save your changes?',
  leaveWarning: (name: string) => `Your changes to “${name}” are not saved.`,
  keepEditing: 'Keep editing',
  discard: 'Discard',
  checkEncoding:
    'The encoding is a guess. If the text looks wrong, choose another before you type.',
  cannotEdit: 'This file cannot be edited here',
  problems: {
    readOnly: 'You may read it, but not change it.',
    tooLarge: (size: string) => `It is larger than ${size}. Download it to edit it.`,
    binary: 'It contains data that is not text. Download it to edit it.',
    invalid: (encoding: string) =>
      `Some of its bytes are not valid in the encoding ${encoding}, and saving would change ` +
      'them.',
    unsupported: (encoding: string) =>
      `The editor cannot write the encoding ${encoding}. Download the file to edit it.`,
    mixedLineEndings:
      'It mixes different line endings, and saving would change them. Download it to edit it.',
  },
  formatting: 'Formatting',
  heading: 'Heading',
  bold: 'Bold',
  italic: 'Italic',
  bullets: 'Bulleted list',
  numbers: 'Numbered list',
  quote: 'Quote',
  code: 'Code',
  link: 'Link',
  outdated: 'Out of date',
  inConflict: 'In conflict',
  newer: 'A newer version of this file was saved.',
  newerBy: (name: string) => `${name} saved a newer version of this file.`,
  loadNewer: 'Load the new version',
  rival: 'Another change conflicts with this version.',
  rivalBy: (name: string) => `A change by ${name} conflicts with this version.`,
  yourText: 'Your text',
  lockedHint: 'You cannot save until the lock ends.',
  openHint: 'If you both save, the changes have to be merged.',
};
