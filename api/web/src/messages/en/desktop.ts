import { plural } from './plural';

export const desktopText = {
  gone: 'ScaiDrive is not running',
  goneHint:
    'Your files are still on this computer. To sync them, open ScaiDrive from your list of apps. If it is already open, click its icon near the clock.',
  locked: 'Open ScaiDrive from its icon',
  lockedHint:
    'To protect your files, this page works only when ScaiDrive opens it. Click the ScaiDrive icon near the clock, or open it from your list of apps.',
  pause: 'Pause syncing',
  resume: 'Resume syncing',
  webApp: 'Open the web app',
  back: 'Back',
  showInFolder: 'Show in folder',
  truncated: 'This folder has more items than can be shown here.',

  setup: {
    progress: 'Setup steps',
    steps: ['Address', 'Sign in', 'Folders'],
    welcome: 'Welcome to ScaiDrive',
    welcomeHint: 'Keep your files on this computer, always up to date.',
    waiting: 'Sign in to continue',
    choose: 'Choose what to sync',
    chooseHint: 'Each one becomes a folder on this computer. You can change this later.',
    otherAccount: 'Use another account',
  },

  signIn: {
    address: 'Server address',
    addressExample: 'drive.example.com',
    addressHint: 'The address at which you open ScaiDrive in your browser.',
    more: 'More options',
    emailHint: 'Needed only if your organization has its own sign-in page.',
    withPassword: 'Sign in with a password, or as a guest',
    unencrypted: 'Connect without encryption. I trust this network.',
    certificate: 'Certificate file',
    certificateHint: 'Use only a file that your administrator gave you for this server.',
    certificateTooLarge: 'This file is too large to be a certificate.',
    proxy: 'Proxy settings',
    submit: 'Continue',
    waiting: 'Sign in on the tab that just opened, then come back here.',
    open: 'Open the sign-in page',
    again: 'Sign in again',
    expired: 'Your sign-in has expired',
    hint: 'Your files are still on this computer. Syncing continues when you sign in.',
  },

  status: {
    label: 'Sync status',
    titles: {
      up_to_date: 'Your files are up to date',
      syncing: 'Syncing your files',
      paused: 'Syncing is paused',
      offline: 'The server cannot be reached',
      needs_attention: 'Something needs your attention',
    },
    hints: {
      up_to_date: 'Changes are synced as soon as you save them.',
      syncing: 'You can keep working, and close this page.',
      paused: 'Your changes are kept, and sync when you resume.',
      offline: 'You can keep working. Your changes sync when the connection is back.',
      needs_attention: 'Everything else keeps syncing.',
    },
    review: 'Review',
  },

  folders: {
    title: 'Folders',
    status: {
      up_to_date: 'Up to date',
      syncing: 'Syncing',
      paused: 'Paused',
      offline: 'Offline',
      signed_out: 'Signed out',
      missing: 'Not found',
      other_process: 'Synced by another program',
      failed: 'Not syncing',
    },
    otherProcess: 'A scaidrive command is syncing this folder. This app takes over when it ends.',
    partial: 'Selective sync',
    open: 'Open folder',
    pause: 'Pause this folder',
    resume: 'Resume this folder',
    stop: 'Stop syncing',
    stopTitle: (name: string) => `Stop syncing “${name}”?`,
    stopHint:
      'The files stay on this computer and on the server, but changes no longer go from one to the other.',
    progressOf: (name: string) => `Progress of ${name}`,
    filesLeft: (count: number) => `${plural(count, 'file')} to go`,
    delayed: (count: number) =>
      `${plural(count, 'file')} will be deleted on the server in a minute, unless more follow:`,
    deleteNow: 'Delete now',
    speed: (size: string) => `${size}/s`,
    timeLeft: (time: string) => `about ${time} left`,
  },

  add: {
    title: 'Add a folder',
    submit: 'Start syncing',
    location: 'Change location',
    locationOf: (name: string) => `Where to keep “${name}”`,
    free: (size: string) => `${size} free`,
    merge: 'This folder already has files. They will be uploaded.',
    mergeShared:
      'This folder already has files. They will be uploaded, and others in the team ' +
      'folder will see them.',
    empty: 'Nothing to add',
    emptyHint:
      'Team folders that you create or join, and items that others share with you, appear here.',
    sharedBy: (name: string) => `Shared by ${name}`,
    shared: 'Shared with you',
    singleFile: 'Only this file is synced. It gets a folder of its own.',
  },

  selection: {
    open: 'Choose folders',
    title: (name: string) => `Folders to sync in “${name}”`,
    hint: 'Folders without a check mark stay on the server and are not synced.',
    removed:
      'Unchecked folders are removed from this computer. Files with changes that are not synced yet stay here.',
    expand: (name: string) => `Folders in ${name}`,
    empty: 'No folders in here.',
    size: (selected: string, total: string) => `${selected} of ${total} selected`,
    leftOut: (count: number) => `${plural(count, 'item')} left out`,
    include: 'Sync again',
    only: (paths: string[]) => `Sync nothing but ${paths.join(', ')}`,
  },

  chooser: {
    up: 'Go up one folder',
    location: 'Location',
    home: 'Home',
    computer: 'Computer',
    places: 'Places',
    name: 'Folder name',
    result: (path: string) => `Your files will be in ${path}`,
    badName: 'Enter a name without slashes.',
    submit: 'Use this folder',
  },

  link: {
    title: 'Copy a link',
    titleOf: (name: string) => `Link to “${name}”`,
    copy: 'Copy link',
    copyOf: (name: string) => `Copy a link to ${name}`,
    label: 'Link',
    filter: 'Find in this folder',
    empty: 'Nothing here.',
    expires: (time: string) => `It works until ${time}.`,
    audience: 'Who can open it',
    members: 'People who already have access',
    membersHint: 'They sign in to open it.',
    anyone: 'Anyone with the link',
    restricted:
      'This link has restrictions, because the item already has a restricted link. Change ' +
      'that in the web app.',
    anyoneHint: 'They can view and download it. You can revoke the link in the web app.',
  },

  activity: {
    title: 'Activity',
    recent: 'Recent activity',
    all: 'Show all',
    empty: 'No activity yet',
    emptyHint: 'Save a file in a synced folder, and it appears here.',
    kinds: {
      uploaded: 'Uploaded',
      downloaded: 'Downloaded',
      moved: 'Moved or renamed',
      deleted_locally: 'Removed from this computer',
      deleted_on_server: 'Moved to the trash',
    },
  },

  incomingMove: {
    one: (name: string, to: string) => `“${name}” was moved to “${to}”. Send your changes there?`,
    several: (count: number, to: string) =>
      `${plural(count, 'item')} were moved to “${to}”. Send your changes there?`,
    hint: (from: string) =>
      `A colleague made this move before your changes were sent, and they would now reach new readers. You can keep them in “${from}” as new items instead. The colleague’s move stays either way.`,
    gaining: 'Would see your changes',
    owner: (to: string) => `“${to}” has another owner, who would control your changes.`,
    uncertain: 'Other people may see your changes.',
    allow: 'Send my changes',
    undo: 'Keep them in the old folder',
  },
  moveQuestion: {
    one: (name: string, to: string) => `Move “${name}” to “${to}”?`,
    several: (count: number, to: string) => `Move ${plural(count, 'item')} to “${to}”?`,
    hint: (from: string) =>
      `So far, the move from “${from}” has happened only on this computer. ` +
      `Your other files keep syncing.`,
    gaining: 'Would gain access',
    endsLinks: 'The destination is restricted, so any links to what you move will be disabled.',
    losing: 'Would lose access',
    people: (folder: string) => `People with access to “${folder}”`,
    more: (count: number) => `and ${plural(count, 'other')}`,
    guests: 'This includes guests from outside your organization.',
    links: (folder: string) => `People with a link to “${folder}”`,
    owner: (to: string) => `“${to}” has another owner, who would control what you move there.`,
    uncertain: 'Other people may gain or lose access.',
    allow: 'Move anyway',
    undo: 'Move back',
  },
  attention: {
    title: 'Needs attention',
    empty: 'Nothing needs your attention',
    emptyHint: 'If a file cannot be synced, you decide here what happens to it.',

    missing: (name: string) => `“${name}” cannot be found`,
    missingHint: (path: string) =>
      `It was at ${path}. If it is on a disk, connect the disk. If you moved or renamed it, show where it is now. Nothing was deleted on the server.`,
    locate: 'Locate folder',
    locateTitle: (name: string) => `Where is “${name}” now?`,
    failed: (name: string) => `“${name}” is not syncing`,
    notices: 'Messages',
    retrying: 'Trying again…',

    deletions: (count: number, name: string) =>
      count > 0
        ? `${plural(count, 'file')} disappeared from “${name}”`
        : `Folders disappeared from “${name}”`,
    deletionsHint:
      'In case this was an accident, nothing has been deleted on the server. Missing on this computer:',
    diskMissing: 'It looks as if a disk is not connected. Connect it, and syncing continues.',
    andMore: 'and more',
    restore: 'Restore files',
    restoring: 'The files are being restored.',
    delete: 'Delete for everyone',
    deleteTitle: (count: number) =>
      `Delete ${count > 0 ? plural(count, 'file') : 'these folders'} for everyone?`,
    deleteHint:
      'They disappear from every computer that syncs them. You can restore them from the trash in the web app.',

    conflicts: (count: number, name: string) => `${plural(count, 'conflict')} in “${name}”`,
    conflictsHint:
      'A file was changed in two places at once, so the later change was saved as a copy. Look at both, and choose what to keep.',
    keepOwn: { copy: 'Keep mine', original: 'Keep theirs', both: 'Keep both' },
    keep: { original: 'Keep the original', copy: 'Keep the copy', both: 'Keep both' },

    skipped: (count: number, name: string) => `${plural(count, 'item')} skipped in “${name}”`,
    skippedHint: 'These are not synced. Ignoring one leaves it where it is.',
    rename: 'Rename',
    renameTitle: (name: string) => `Rename “${name}”`,
    newName: 'New name',
    ignore: 'Ignore',
  },

  settings: {
    title: 'Settings',
    general: 'General',
    startAtLogin: 'Start ScaiDrive when I log in to this computer',
    inbox: 'Notify me of shared items, mentions and requests',
    version: (version: string) => `ScaiDrive ${version}`,
    quit: 'Quit ScaiDrive',
    quitTitle: 'Quit ScaiDrive?',
    quitHint: 'Your files are not synced until you open ScaiDrive again.',
    signOutTitle: 'Sign out?',
    signOutHint: 'Syncing stops until you sign in again. Your files stay on this computer.',
    network: 'Network',
    networkHint: 'Limits apply to all folders together. Leave them empty for full speed.',
    upload: 'Upload limit (kB/s)',
    download: 'Download limit (kB/s)',
    proxy: 'Proxy',
    proxyModes: {
      system: 'Use this computer’s proxy settings',
      none: 'No proxy',
      manual: 'Use this proxy',
    },
    proxyAddress: 'Proxy address',
    proxyExample: 'http://proxy.example.com:3128',
  },
};
