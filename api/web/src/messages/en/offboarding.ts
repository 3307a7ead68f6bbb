export const offboardingText = {
  action: 'Off-board',
  again: 'Run again',
  title: (name: string) => `Off-board ${name}`,
  hint:
    'The user is signed out everywhere and loses all credentials. The successor takes over their ' +
    'team folders, files and private folders. This cannot be undone. ' +
    'Synced files stay on their devices unless you wipe those.',
  successor: 'Successor',
  revokeLinks: 'Revoke their external links',
  revokeLinksHint: 'Otherwise the links keep working, also for the user who leaves.',
  wipe: 'Wipe their devices',
  wipeHint:
    'Synced files are removed when each device next connects, even a signed-out one. Wipe' +
    ' Nextcloud clients under Devices first: afterwards, a wipe misses their desktop client.' +
    ' A wipe misses devices that use an exchanged token, or that signed in after a' +
    ' restored backup was made.' +
    ' Browsers also erase uploads that they have not sent.',
  wipesOrdered: (count: string) => `Devices that will be wiped: ${count}`,
  wipeFailed: 'A wipe could not be ordered. Order it under Devices.',
  offboarded: 'Off-boarded',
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
  shares: (names: string) => `Team folders to hand over: ${names}.`,
  otherShares: (names: string) =>
    `The successor is not a member of ${names}, and gets access to what the user owns there.`,
  overQuota: (size: string) => `The successor will be ${size} over quota.`,
  incomplete: 'There may be more team folders or locks than this preview shows.',
  running: 'Access has ended. The handover continues if you close this dialog.',
  done: (name: string) => `Access has ended, and ${name} has taken over.`,
  stopped: 'Access has ended, but the handover stopped early. Run it again to continue.',
  counts: {
    shares: 'Team folders',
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
  keepKind: (name: string, count: string) => `Keep all: ${name} (${count})`,
  passwordsEnd: (count: string) =>
    `Other users who will lose their password: ${count}. Keep these passwords, or reset ` +
    'them afterwards.',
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
    link: 'External link',
    setup_link: 'Set-up link',
    app_password: 'App password',
    guest_access: 'Access given to a guest',
    tenant_deletion: 'Scheduled tenant deletion',
    retention_policy: 'Retention policy',
    cors_origins: 'Access from other websites',
    mail_server: 'Mail server',
    backup_schedule: 'Backup schedule',
  },
};

export const leaversText = {
  title: 'Off-boarding',
  description:
    'Keys, links and integrations pause when the person who set them up is no longer ' +
    'active. Adopt or end each.',
  none: 'Nothing needs a decision',
  awaiting: 'Awaiting off-boarding',
  source: (name: string) => `Set up by ${name}`,
  noSource: 'Its creator is unknown or off-boarded',
  working: 'Still working',
  pausedBadge: 'Paused until adopted',
  adopt: 'Adopt',
  willPause: 'This user has set up the following, which will be paused:',
  adoptFirst: 'Adopt them, so that they keep working',
  adoptAll: 'Adopt all',
  adoptTitle: (name: string) => `Adopt “${name}”?`,
  adoptWarning:
    'What you adopt works under your responsibility. Its creator may still know its ' +
    'secret or receive its data.',
  end: 'End',
  endAll: 'End all',
  endTitle: (name: string) => `End “${name}”?`,
  endWarning:
    'Keys, passwords, links and invitations are revoked permanently. Integrations are ' +
    'disabled.',
  pausedProblem:
    'Credentials or integrations are paused because their creator is no longer active.',
  workingProblem: 'Credentials or integrations work without a known, active creator.',
  awaitingProblem: 'Suspended or deleted users await off-boarding.',
};
