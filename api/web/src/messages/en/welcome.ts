export const welcomeText = {
  send: 'Send welcome link',
  onCreate: 'Let the user choose a password',
  onCreateHint: 'The user gets a welcome mail. Without a mail server, you get a link to pass on.',
  explanation: (email: string) =>
    `With this link, ${email} chooses a password. It works once, for 7 days, and ends ` +
    'earlier links.',
  passOn: 'Show me the link instead of mailing it',
  noMail: 'This server sends no e-mail, so you pass the link on yourself.',
  createLink: 'Create link',
  queued: (email: string) => `A welcome mail to ${email} is queued.`,
  linkTitle: 'Welcome link',
  linkFor: (email: string) => `Link for ${email}`,
  linkHint: 'Anyone who has it can set the password, once, within 7 days. It is shown only now.',
  guestLinkHint:
    'This server sends no e-mail. Give this link to the guest only: it sets their ' +
    'password, once, within 7 days.',
  guestHasPassword:
    'This server sends no e-mail. Pass this link on; the guest signs in with their ' + 'password.',
  askAdministrator: (email: string) =>
    `This server sends no e-mail, and the account of ${email} is in use or holds what ` +
    'others shared. Ask an administrator to give this guest a welcome link.',
  signInOff: (email: string) =>
    `${email} cannot sign in yet. The operator must turn on the setting identity.built_in.`,
};

export const userImportText = {
  title: 'Import users',
  file: 'CSV or Excel file',
  fileHint:
    'With the column email, and optionally name, groups and admin_role. Exports of Google ' +
    'Workspace and Microsoft 365 work too. Up to 20,000 rows.',
  welcome: 'Welcome links',
  noWelcome: 'Not now',
  byMail: 'Mail them to the users',
  byLink: 'Give them to me to pass on',
  check: 'Check file',
  submit: 'Import',
  download: 'Download results',
  checked: 'Nothing has changed yet. This is what the import will do.',
  imported: 'The import is complete.',
  someFailed: 'Failed rows are left out. You can correct them and import the same file again.',
  saveLinks: 'Download the results now: they contain the welcome links, which are not shown again.',
  deferred: (count: string) =>
    `Welcome mails over the limit: ${count}. Import the file again in an hour to send ` + 'them.',
  newGroups: (names: string) => `New groups: ${names}`,
  groups: (names: string) => `Groups: ${names}`,
  ignored: (names: string) => `Ignored columns: ${names}`,
  encoding: 'Encoding',
  guessEncoding: 'Guess',
  assumedEncoding: (name: string) =>
    `The file is not Unicode, so its encoding was guessed: ${name}. Check the names. If one ` +
    'is wrong, choose another encoding, or save the file as UTF-8.',
  more: (count: string) => `More rows in the download: ${count}`,
  rows: 'Rows of the file',
  line: 'Line',
  result: 'Result',
  results: {
    created: 'New',
    converted: 'Guest becomes a user',
    updated: 'Changed',
    unchanged: 'Unchanged',
    merged: 'Merged',
    skipped: 'Skipped',
    failed: 'Failed',
  },
  welcomes: {
    mail: 'Welcome mail',
    link: 'Welcome link',
    deferred: 'Welcome mail not sent',
  },
};

export const waitingText = {
  noLink: 'Cannot sign in yet',
  invited: 'Invited',
  undelivered: 'Welcome mail failed',
  delayed: (count: string) =>
    'Mail is delayed, so invited users may not have their link yet. Messages that wait ' +
    `for the mail server: ${count}`,
  undeliveredTo: (names: string) =>
    `The welcome mail was not delivered to: ${names}. Correct the address and send it ` +
    'again, or pass a link on.',
  withoutLink: (count: string, names: string) =>
    `Users who have no password and no welcome link (${count}): ${names}`,
  mailAll: 'Mail welcome links',
  later:
    'New users cannot sign in, or use “Forgot password?”, until you send them a welcome ' + 'link.',
};
