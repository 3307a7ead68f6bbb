import { plural } from './plural';

export const decisionsText = {
  you: 'You',
  pause: {
    menu: 'Pause for a limited time',
    halfHour: 'Pause for 30 minutes',
    twoHours: 'Pause for 2 hours',
    untilTomorrow: 'Pause until tomorrow',
    until: (time: string) => `Paused until ${time}.`,
  },
  conflict: {
    mine: 'Your version',
    theirs: 'Their version',
    original: 'The original',
    copy: 'The copy',
    open: 'Open',
  },
  activity: {
    by: (name: string) => `Changed by ${name}`,
    byYou: 'Changed by you',
    versions: 'Show versions',
    showInTrash: 'Show in the local trash',
    undo: 'Undo',
    undoOf: (name: string) => `Undo the change to ${name}`,
    undoTitles: {
      restore_version: (name: string) => `Restore the previous version of “${name}”?`,
      move_back: (name: string) => `Move “${name}” back?`,
      restore_from_trash: (name: string) => `Restore “${name}”?`,
    },
    undoHints: {
      restore_version:
        'The content that this computer had before the change returns for everyone. The newer content is kept as a version.',
      move_back: 'It gets its former name and place, for everyone.',
      restore_from_trash: 'It returns from the trash on the server, for everyone.',
    },
    undoDone: 'The change was undone on the server.',
    undone: 'Undone',
  },
  skipped: {
    upload: 'Upload',
    uploadAll: 'Upload all',
    keepLocal: 'Keep local',
    keepAllLocal: 'Keep all local',
    proposal: (name: string) => `It would sync as “${name}”.`,
    useName: 'Use this name',
    ignoreAll: 'Ignore all',
    ignored: (count: number) => `${plural(count, 'item')} ignored on this computer.`,
    items: (count: number) => `Show ${plural(count, 'item')}`,
    more: (count: number) => `and ${plural(count, 'more item')}`,
    causes: {
      infected: 'Infected files',
      not_scanned: 'Not scanned for viruses',
      not_allowed: 'No permission',
      quota: 'Not enough storage',
      disk_full: 'This computer’s disk is full',
      refused: 'Rejected by the server',
      failed: 'Could not be read or written',
      name_not_allowed: 'Names that the team folder does not allow',
      name_not_supported: 'Names that do not work on this computer',
      name_clash: 'Names that are too similar',
      name_taken: 'Names that are taken',
      renamed: 'Renamed to a name that is not synced',
      unsynced: 'Moved to or from a folder that is not synced',
      formerly_ignored: 'No longer ignored',
      kept_local: 'Kept on this computer',
      open: 'Waiting for open documents',
      busy: 'Locked or still changing',
      invalid_pattern: 'Invalid ignore patterns',
      beside_single_file: 'Beside a shared file',
      unchecked: 'Unchecked folders',
      own_folder: 'ScaiDrive’s own folders',
      link: 'Symbolic links and special files',
    },
    advice: {
      infected:
        'The virus scanner found malware in their newest versions, so those are not downloaded. Restore an earlier version in the web app, or ask an administrator.',
      not_scanned:
        'Your organization blocks files that are not scanned. They are downloaded when the server allows it.',
      not_allowed: 'Ask a manager of the team folder for permission to make these changes.',
      quota: 'Empty the trash in the web app, or ask for a larger quota.',
      disk_full: 'Free some space on the disk, or choose fewer folders to sync.',
      refused: 'Your changes are kept on this computer.',
      failed: 'Check the permissions of these items on this computer.',
      name_not_allowed: 'Rename them to sync them.',
      name_not_supported: 'Rename them here or in the web app.',
      name_clash:
        'Another name differs only in capitals or in how accents are encoded. Rename one of the two.',
      name_taken: 'Another item on the server has the same name. Rename yours.',
      renamed: 'They stay on the server under their former names.',
      unsynced: 'They have unsent changes. Move them back, or sync that folder too.',
      formerly_ignored:
        'This computer ignored them until a colleague changed the ignore file or moved something. Choose whether to upload them.',
      kept_local:
        'No pattern matches them, but they stay on this computer until you upload them. You do not need to do anything.',
      open: 'A colleague’s change, move or deletion waits until you close the document on this computer.',
      busy: 'They are synced as soon as they are unlocked or stop changing.',
      invalid_pattern: 'These lines have no effect until you correct them.',
      beside_single_file:
        'This folder syncs only one file. Move the others to another synced folder.',
      unchecked:
        'Files in them are not uploaded. Check the folder again, or move the files out of it.',
      own_folder: 'They hold this app’s settings, and are never synced.',
      link: 'They are never synced. To sync what a link points to, move that into this folder.',
    },
  },
  localTrash: {
    title: 'Local trash',
    hint: 'Files that sync removes from this computer are kept here for up to 30 days. The oldest go earlier when space is short.',
    size: (count: number, size: string) =>
      `The local trash has ${plural(count, 'file')} (${size}).`,
    isEmpty: 'The local trash is empty.',
    empty: 'Empty the local trash',
    emptyTitle: 'Empty the local trash?',
    emptyHint:
      'Its files are permanently deleted from this computer. Nothing changes on the server.',
    unconfirmed: (count: number) =>
      `The server may have no copy of ${plural(count, 'file')}, such as versions that you discarded in a conflict.`,
  },
  patterns: {
    open: 'Edit ignore patterns',
    paused: 'Resume syncing first.',
    title: (name: string) => `What to ignore in “${name}”`,
    hint: 'Ignored items stay where they are, here and on the server, and are not synced. When you remove a pattern, they catch up with the changes made meanwhile, and missing ones are downloaded.',
    device: 'On this computer',
    deviceHint:
      'One pattern in each line. *.tmp matches in every folder, /build only at the top, and [*] is a literal asterisk.',
    shared: 'For everyone who syncs this folder',
    sharedHint: 'Saved in the file .scaidriveignore, with the syntax of .gitignore.',
    reload: 'Discard my edits and reload',
  },
};
