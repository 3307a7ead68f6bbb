export const tenantDeletionText = {
  action: 'Delete tenant',
  title: (name: string) => `Delete “${name}”?`,
  warning:
    'Its users lose access now. After the grace period, its users, files and audit log are ' +
    'permanently deleted. Existing backups keep their copy.',
  confirm: (name: string) => `Type “${name}” to confirm`,
  wrongName: 'The name does not match.',
  graceDays: 'Grace period in days',
  graceHint: 'With 0, the deletion starts now and cannot be cancelled.',
  cancel: 'Cancel deletion',
  reschedule: 'Change grace period',
  list: 'Pending deletions',
  purgeAt: 'Permanent deletion',
  states: {
    scheduled: 'Scheduled',
    blocked: 'Blocked',
    purging: 'Deleting metadata',
    collecting: 'Waiting for cleanup and backups',
    wiping: 'Clearing the drives',
  },
};

export const tenantTransferText = {
  export: 'Export tenant',
  exportTitle: (name: string) => `Export “${name}”`,
  exportHint:
    'Writes its users, files, permissions and audit log to an encrypted archive. To move the ' +
    'tenant, suspend it before the last export.',
  update: 'Update an earlier export at this location',
  key: 'Export key',
  newKeyHint: 'The archive cannot be read without this key. It is shown only once.',
  keyHint: 'For a backup of a cluster, use its recovery key.',
  import: 'Import tenant',
  activate: 'Activate the tenant if it was suspended',
  options: 'Import options',
  newName: 'New name',
  tenantHint: 'Its name or id, if the backup holds several.',
  snapshot: 'Number of the export or backup',
  snapshotHint: 'The newest by default.',
  acceptLoss: 'Continue without the content of damaged files',
  follow: 'Keep copying until the tenant is exported while suspended',
  list: 'Exports and imports',
  size: 'Size',
  directions: {
    export: (location: string) => `Export to ${location}`,
    import: (location: string) => `Import from ${location}`,
  },
};
