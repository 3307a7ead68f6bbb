export const offboardingText = {
  action: 'Off-board',
  again: 'Run again',
  title: (name: string) => `Off-board ${name}`,
  hint:
    'The user is signed out everywhere and loses all credentials. The successor takes over their ' +
    'shares, files, private folders and links. This cannot be undone. ' +
    'Synced files stay on their devices unless you wipe those.',
  successor: 'Successor',
  revokeLinks: 'Revoke their external links',
  revokeLinksHint: 'Otherwise the links keep working, also for the user who leaves.',
  preview: {
    sessions: 'Sessions',
    devices: 'Devices',
    app_passwords: 'App passwords',
    locks: 'Locks',
    folders: 'Folders',
    files: 'Files',
    links: 'Links',
  },
  size: 'Size',
  shares: (names: string) => `Shares to hand over: ${names}.`,
  otherShares: (names: string) =>
    `The successor is not a member of ${names}, and gets access to what the user owns there.`,
  overQuota: (size: string) => `The successor will be ${size} over quota.`,
  incomplete: 'There may be more shares or locks than this preview shows.',
  running: 'Access has ended. The handover continues if you close this dialog.',
  done: (name: string) => `Access has ended, and ${name} has taken over.`,
  stopped: 'Access has ended, but the handover stopped early. Run it again to continue.',
  counts: {
    shares: 'Shares',
    folders: 'Folders',
    files: 'Files',
    conflicts: 'Open conflicts',
    links: 'Links',
    disabled_links: 'Links disabled for review',
    revoked_links: 'Links revoked',
    locks: 'Locks released',
    skipped: 'Not handed over',
  },
  reason: 'Reason',
  reasons: {
    no_access: 'Give the successor access, then run again',
    mirrored_permissions: 'Give the successor access at the connector’s source, then run again',
    limit_reached: 'Too many permission entries or links',
  } as Record<string, string>,
};

export const belongingsText = {
  title: 'Set up by the user',
  action: 'Outcome',
  keep: 'Keep',
  keepName: (name: string) => `Keep ${name}`,
  keepHint:
    'What you keep goes on working for the successor. The user who leaves may still know its ' +
    'secret.',
  planned: {
    end: 'Will end',
    pause: 'Will be paused',
    hand_over: 'Goes to the successor',
    review: 'Creator unknown: review it',
  },
  taken: {
    end: 'Ended',
    pause: 'Paused',
    hand_over: 'Handed over',
    review: 'Creator unknown: review it',
  },
  kinds: {
    device: 'Device',
    guest: 'Guest',
    invitation: 'Invitation',
    password: 'Password set for another user',
    account: 'Account',
    service_account: 'Service account',
    external_identity: 'External identity',
    api_key: 'API key',
    join_token: 'Join token',
    webhook: 'Webhook',
    sink: 'Audit forwarding',
    connector: 'Connector',
    embedding_provider: 'Embedding provider',
    identity_provider: 'Identity provider',
    directory_sync: 'Directory sync',
    backup_schedule: 'Backup schedule',
  },
};
