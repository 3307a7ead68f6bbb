export const locksText = {
  openInEditor: 'Open in editor',
  lock: 'Lock…',
  lockSubmit: 'Lock',
  lockTitle: (name: string) => `Lock “${name}”`,
  lockHint: {
    file: 'Others can still open it, but only you can change, move or delete it.',
    folder: 'Others can still open its contents, but only you can add to or change them.',
  },
  note: 'Note',
  noteHint: 'Optional. Everyone with access sees it.',
  duration: 'Unlock automatically after',
  hours: { 1: '1 hour', 8: '8 hours', 24: '1 day', 168: '7 days' },
  unlock: 'Unlock',
  breakLock: 'Break lock…',
  breakSubmit: 'Break lock',
  breakTitle: (name: string) => `Break the lock on “${name}”?`,
  breakWarning: (holders: string) =>
    `${holders} may still be working on it, and may be unable to save those changes.`,
  heldBy: {
    manual: (name: string, until: string) => `Locked by ${name} until ${until}`,
    webdav: (name: string) => `Locked by ${name}, who has it open in a program`,
    editor: (name: string) => `Locked by ${name}, who has it open in the editor`,
  } as Record<'manual' | 'webdav' | 'editor', (name: string, until: string) => string>,
  hasOpen: (name: string) => `${name} has it open`,
  onFolder: (path: string) => `The lock is on the folder ${path}.`,
  quoted: (note: string) => `“${note}”`,
};
