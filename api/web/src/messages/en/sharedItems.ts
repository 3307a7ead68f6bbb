export const sharedItemsText = {
  sharedBy: 'Shared by',
  sharedAt: 'Shared',
  ownerPrefix: 'Owner:',
  renameForMe: 'Rename for me',
  renameForAll: 'Rename for everyone',
  ownNameHint: (name: string) =>
    'Only you see this name, here and on your devices. ' + `Leave it empty to use “${name}”.`,
  mountName: 'Name on your devices',
  onlyShares: 'Open a team folder above to see its files',
  leave: 'Remove from my list',
  left: (name: string) => `Removed “${name}” from your list. You no longer have access.`,
  cannotLeave: (name: string) =>
    `“${name}” stays in your list: it is shared with a group of yours, or with everyone.`,
  staysInShare:
    'An item that was shared with you cannot move to another team folder. Copy it instead.',
  uploadVersion: 'Upload a new version',
  versionQuestion: (dropped: string, name: string) =>
    `Make “${dropped}” the new version of “${name}”? The name and the earlier versions ` + 'stay.',
  addSeparately: 'Add as a separate file',
  readOnly: (name: string) => `You cannot change “${name}”. Ask its owner for permission to edit.`,
  oneFileOnly: 'A new version must be a single file.',
};
