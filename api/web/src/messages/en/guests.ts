export const guestsText = {
  title: 'Guests',
  badge: 'Guest',
  description: 'People outside your organization. They see only what was shared with them.',
  search: 'Search guests',
  none: 'No guests',
  noneHint: 'Sharing something with an outside e-mail address creates a guest.',
  sharingOff: 'External sharing is turned off in Settings, so no guest can sign in or be invited.',
  sponsor: 'Sponsor',
  grants: 'Shared items',
  lastActive: 'Last active',
  expires: 'Expires',
  statuses: { active: 'Active', suspended: 'Suspended', expired: 'Expired' },
  changeSponsor: 'Change sponsor',
  sponsorTitle: (name: string) => `Sponsor of ${name}`,
  sponsorHint: 'The guest’s files and requests count against this user’s quota and budgets.',
  convert: 'Convert to user',
  convertTitle: (name: string) => `Convert ${name} to a user?`,
  convertHint:
    'The user keeps what was shared, gets their own files, and sees all that is open to ' +
    'everyone. They are signed out, and then sign in as other users do. This cannot be ' +
    'undone.',
  converted: (name: string) => `${name} is now in Users. Send a welcome link from there.`,
  remove: 'Remove',
  removeTitle: (name: string) => `Remove ${name}?`,
  removeWarning:
    'The guest loses all access at once. Their files and comments stay. To keep the address ' +
    'from being invited again, suspend the guest instead.',
  limits: 'Guest limits',
  idleDays: 'Expire after (days without use)',
  idleHint: 'An expired guest loses everything that was shared with them.',
  perSponsor: 'New guests per user and day',
  perTenant: 'New guests per day in total',
  accountType: 'Account type',
};
