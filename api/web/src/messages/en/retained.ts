export const retainedText = {
  purged: (person: string) => `Permanently deleted by ${person}`,
  moved: (person: string) => `Moved to another team folder by ${person}`,
  version: (number: number, person: string) => `Version ${number}, removed by ${person}`,
  somebody: 'another user',
  restore: (name: string) => `Restore ${name}`,
  hint: 'You can also restore what others deleted permanently or moved away.',
  purgeWarning: (subject: string) => `This deletes ${subject} with all versions.`,
  adminsCanRestore:
    'You cannot undo this. The team folder’s owner and managers normally can, for as long as the ' +
    'trash is kept.',
  emptyWarning: 'This includes the recovery copies of what others deleted or moved away.',
  adminsCanRestoreIn: (places: string) =>
    `You cannot undo this. In ${places}, the owner and managers normally can, for as long as ` +
    'the trash is kept.',
  ofOthers: (items: string) => `This includes ${items} that other people deleted.`,
};
