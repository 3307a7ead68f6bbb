import { plural } from './plural';

export const restoreText = {
  menu: 'Restore to a point in time',
  title: (name: string) => `Restore “${name}”`,
  hint:
    'Files get back their earlier content, name and location, and newer ones go to the trash. ' +
    'Permissions stay as they are. You can undo a restore for seven days.',
  time: 'Restore to',
  timeHint: 'In your time zone.',
  submit: 'Restore',
  unchanged: 'Nothing has changed since then.',
  incomplete: 'There are more changes than a preview reads. The restore covers all of them.',
  changes: 'Changes',
  item: 'Item',
  change: 'Change',
  actions: {
    undelete: 'Out of the trash',
    move: 'Earlier name or location',
    revert: 'Earlier content',
    trash: 'To the trash',
  },
  counts: {
    reverted: 'Earlier content',
    moved: 'Earlier name or location',
    undeleted: 'Out of the trash',
    trashed: 'To the trash',
    unavailable: 'No longer available',
    skipped: 'Locked or not permitted',
  },
  running: 'Restoring. You can close this window.',
  restored: (time: string) => `Restored to ${time}.`,
  undone: 'The last restore was undone.',
  stopped: 'The last restore was stopped before it finished.',
  skippedHint:
    'Skipped items may be in a restricted folder: in the share dialog, choose “Take access” ' +
    'under “Shared inside”, then restore again.',
  lostAccess: (count: string) => `Access that was not restored: ${count}`,
  lostAccessFailed: (reason: string) =>
    `It could not be checked whether all access was restored. ${reason}`,
  hadAccess: 'Had access',
  others: 'Everyone else',
  incompleteResult: (count: number) => `${plural(count, 'item')} could not be restored.`,
};
