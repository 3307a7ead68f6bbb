export const encryptionText = {
  title: 'Encryption',
  description:
    'Protects file content, previews and the search index on the drives. Names and other ' +
    'metadata are not encrypted.',
  states: {
    off: 'Off',
    converting: 'Encrypting',
    purging: 'Removing old copies',
    complete: 'Encrypted',
    incomplete: 'Incomplete',
  },
  hints: {
    off: 'Anyone who has a drive can read the content on it.',
    converting: 'Existing content is being encrypted with the newest keys. Files stay available.',
    purging: 'Each node is removing the replaced copies from its drives.',
    complete: 'All file content is encrypted with the newest keys.',
    incomplete:
      'Lost content cannot be encrypted. Upload the affected files again, or delete them ' +
      'permanently. The Cluster page lists them.',
  },
  waits: {
    key: 'Waiting for the key provider.',
    nodes: 'Waiting for:',
    space: 'Waiting for free space.',
    uploads: 'Waiting for earlier uploads on:',
    chunks: 'Retrying chunks that could not be read or written.',
  },
  node: (id: number) => `Node ${id}`,
  chunks: (done: string, total: string) => `Chunks: ${done} of ${total}`,
  lost: (count: string) => `Chunks lost: ${count}`,
  turnOn: 'Turn on encryption',
  turnOnHint:
    'This is done on the servers and cannot be undone. The manual also describes how to use ' +
    'Vault instead of a key file.',
  createKey: '1. Create a key file outside the data drives, and copy it to every node',
  configure: '2. Restart every node with this setting',
  enable: '3. Run this on one node, then move the recovery key to a safe place',
  rootKey: 'Root key',
  rootKeyHint: 'Protects the tenant keys. The recovery key is a copy of it.',
  provider: 'Key provider',
  providers: {
    key_file: 'Key file',
    vault: 'Vault',
  },
  availability: 'Availability',
  available: 'Available',
  unavailable: 'Unavailable',
  version: 'Key version',
  created: 'Created',
  fingerprint: 'Fingerprint of the recovery key',
  tenantKeys: 'Tenant keys',
  tenant: 'Tenant',
  unused: 'Not used yet',
  rotate: 'Rotate',
  rotateAll: 'Rotate all keys',
  rotateOne: (name: string) => `Rotate the key of ${name}`,
  rotateWarning:
    'All affected content is read and written again, which can take hours and cannot be ' +
    'stopped. Files stay available, and the recovery key stays the same.',
};
