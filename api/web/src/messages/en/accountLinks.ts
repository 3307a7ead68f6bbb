export const accountLinksText = {
  linkOne: 'Link to provider',
  linkOneTitle: (name: string) => `Link ${name} to an identity provider`,
  linkAll: 'Link all to provider',
  linkAllTitle: 'Link all accounts to an identity provider',
  submit: 'Link',
  provider: 'Identity provider',
  subject: 'User ID at the provider (optional)',
  subjectHint: 'Leave empty to link the next sign-in with this account’s verified e-mail address.',
  notLinked: 'This account is not linked.',
  linkedTo: (subject: string, issuer: string) => `Linked to ${subject} at ${issuer}.`,
  pendingAt: (issuer: string) => `Waiting up to 14 days for a sign-in at ${issuer}.`,
  cancelPending: 'Cancel pending link',
  passwords: 'Files and permissions stay. Once linked, only administrators keep their password.',
  counts: (linked: string, pending: string, unlinked: string) =>
    `${linked} linked, ${pending} waiting for a sign-in, ${unlinked} not linked.`,
  allHint:
    'Each account is linked by the next sign-in with its verified e-mail address. ' +
    'Link partner and super administrators one at a time.',
  relink: 'Include accounts that are already linked to this provider',
  relinkHint: 'Use this after the users were recreated at the provider.',
  allDone: (count: string) => `Accounts waiting for a sign-in: ${count}`,
};
