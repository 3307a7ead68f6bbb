export const checklistText = {
  companyTitle: 'Set up your company',
  userTitle: 'Welcome',
  progress: (done: number, total: number) => `${done} of ${total} done`,
  done: 'Done',
  hide: 'Hide',
  hidden: 'The checklist is still in the account menu.',
  unchecked: 'This step could not be checked.',
  useDirectory: 'Use a directory',
  signInHint: 'From now on you sign in with this address. Your password stays the same.',
  steps: {
    profile: {
      title: 'Enter your name and address',
      hint: 'Welcome mails carry your name, and replies go to your address.',
      action: 'Enter your details',
    },
    company: {
      title: 'Name your company',
      hint: 'Its name, logo and colour appear in the app and in mail.',
      action: 'Enter a name',
    },
    mail: {
      title: 'Set up mail and send a test',
      hint: 'Invitations and guests’ sign-in codes need it.',
      action: 'Set up mail',
    },
    people: {
      title: 'Add your colleagues',
      hint: 'By address, from a CSV file, or from LDAP.',
      action: 'Add people',
    },
    teamFolder: {
      title: 'Create a team folder',
      hint: 'Its members work on the same files.',
      action: 'Create folder',
    },
    backup: {
      title: 'Schedule a backup',
      hint: 'Keep a copy on another drive or in S3.',
      action: 'Choose a target',
    },
    app: {
      title: 'Install the app',
      hint: 'Have your files on your computer or phone.',
      action: 'Get the app',
    },
    file: {
      title: 'Add your first file',
      hint: 'Choose files, or drag them into a folder.',
      action: 'Upload files',
    },
    secondFactor: {
      title: 'Protect your account',
      hint: 'Two-step verification adds a code to your password.',
      action: 'Turn on',
    },
  },
};
