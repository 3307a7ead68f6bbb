import { plural } from './plural';

export const antivirusText = {
  title: 'Virus scanning',
  description:
    'Files are scanned after each upload. An infected file stays listed, but cannot be ' +
    'opened, downloaded or synced.',
  states: {
    off: 'Off',
    on: 'On',
    down: 'Scanner down',
  },
  hints: {
    off: 'Files are not scanned.',
    on: 'The numbers count versions of files.',
    down: 'No scanner is working, so new files are not scanned. The server’s operator must fix this.',
  },
  howToEnable: 'To turn it on, install ClamAV as the manual describes, and run this on a node:',
  askOperator: 'Ask the server’s operator to turn it on.',
  outdated:
    'The signatures are out of date, so the scanner may miss new malware. The server’s ' +
    'operator must update them.',
  blocked: 'Blocked',
  released: 'Released',
  blockedCount: 'Infected',
  releasedCount: 'Released',
  waitingCount: 'In the queue',
  policy: 'Files that are not scanned',
  policyHint: 'These are files that the scanner cannot read, and new files while it is down.',
  policies: {
    allow: 'Allow them',
    refuse: 'Block them',
  },
  policyHints: {
    allow: 'They are marked as not scanned, and can be opened.',
    refuse:
      'They cannot be opened, downloaded or synced. While the scanner is down, this includes ' +
      'all new files.',
  },
  files: 'Infected files',
  filesHint: 'Delete a version, or release it if the finding is a false alarm.',
  unscannedFiles: 'Files that could not be scanned',
  unscannedHint: 'If such files are blocked, you can release one that you trust.',
  releaseUnscanned:
    'The scanner could not check this file. It, and every file with the same content, can ' +
    'then be downloaded even if such files are blocked.',
  noFiles: 'No infected files have been found.',
  file: 'File',
  finding: 'Finding',
  uploadedBy: 'Uploaded by',
  foundAt: 'Found',
  version: (version: number) => `Version ${version}`,
  oldVersion: (version: number) => `Earlier version ${version}`,
  trashed: 'In the trash',
  release: 'Release',
  releaseTitle: (name: string) => `Release “${name}”?`,
  releaseWarning: (signature: string) =>
    `The scanner found “${signature}”. This file, and every file with the same content, can ` +
    'then be downloaded and is synced to devices. Release it only if you are sure that it is ' +
    'harmless.',
  blockAgain: 'Block again',
  deleteTitle: (version: number, name: string) => `Delete version ${version} of “${name}”?`,
  deleteWarnings: {
    old: 'This version is deleted permanently. The other versions stay.',
    current:
      'This version is deleted permanently, and the newest earlier version that is not infected ' +
      'takes its place. If there is none, the whole file is deleted permanently.',
    trashed: 'The file is in the trash. It is deleted permanently, with all its versions.',
  },
  overview: {
    infected: (count: number) =>
      `${plural(count, 'infected file version is', 'infected file versions are')} blocked.`,
    down: 'A virus scanner is not working.',
    outdated: 'The virus scanner’s signatures are out of date.',
    setup: 'Scan files for viruses with ClamAV.',
  },
};
