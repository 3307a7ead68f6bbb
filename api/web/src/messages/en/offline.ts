export const offlineText = {
  youAreOffline: 'You are offline',
  hint: 'The app reconnects by itself. Files that you add are uploaded then.',
  keep: 'Make available offline',
  remove: 'Remove offline copy',
  available: 'Available offline',
  description:
    'Copies on this device. The browser can remove them, for example when space runs low.',
  empty: 'No offline files',
  emptyHint: 'Choose “Make available offline” under More in a file’s menu.',
  upload: 'Upload to My files',
  waiting: 'Not downloaded yet',
  noSpace: 'This device has too little space.',
  outdated: 'A newer version could not be downloaded yet.',
  missing: 'The browser has removed this copy. It is downloaded again when you are online.',
  turnedOff: 'Your organization has turned off offline files.',
  noShell: 'The files are stored, but the app is not, so it may not start offline.',
  retries: 'The app will try again.',
  uploadNotSaved:
    'The upload could not be stored on this device. Keep this page open until it has finished.',
  uploadsCancelled:
    'Unfinished uploads were removed from this browser when your sign-in ended. Upload them again.',
  tooMany: (count: number) =>
    `At most ${count} files can be available offline. Remove some copies first.`,
  unavailable: (name: string) => `“${name}” is not available offline.`,
  storing: (subject: string) => `Storing ${subject} on this device…`,
  stored: (subject: string) => `Available offline: ${subject}`,
  notStored: (subject: string) => `Could not store ${subject}.`,
  full: (subject: string) =>
    `This device has too little space for ${subject}. Free some space, or remove offline copies.`,
  lost: (subject: string) =>
    `Removed ${subject} from this device, because of a deletion or a change of access.`,
  expired: (subject: string) =>
    `Removed ${subject} from this device, because the app was not online for too long.`,
};
