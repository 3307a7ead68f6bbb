export const singleSignOnText = {
  title: 'Single sign-on',
  description: "Let users sign in at your organization's OpenID Connect provider.",
  ofTenant: (name: string) => `The OpenID Connect provider of ${name}.`,
  provider: 'Identity provider',
  none: 'No provider is set up. Register the redirect URIs below with yours, then add it here.',
  active: 'In use',
  needsDomain: 'Needs a mail domain',
  add: 'Add provider',
  edit: 'Edit provider',
  save: 'Test and save',
  editWarning: 'A change signs out everyone who signed in with this provider.',
  remove: 'Remove provider',
  removeWarning:
    'Everyone who signed in with this provider is signed out. Their accounts and files stay.',
  issuer: 'Issuer URL',
  issuerHint: 'Exactly as the provider names it, such as https://login.example.com.',
  clientId: 'Client ID',
  secret: 'Client secret',
  secretHint: 'Leave empty for a public client.',
  keepSecretHint: 'Leave empty to keep the stored secret.',
  removeSecret: 'Remove the stored secret',
  groups: 'Groups from the provider',
  groupModes: { off: 'Ignore', existing: 'Join existing groups', create: 'Create missing groups' },
  assumeVerified: 'Treat e-mail addresses as verified',
  assumeVerifiedHint: 'Only for a provider whose users cannot choose their own addresses.',
  advanced: 'Advanced',
  scope: 'Scopes',
  bearer: 'Identify users by',
  bearers: { id_token: 'ID token', access_token: 'Access token' },
  audience: 'Audience',
  port: 'Port of the command-line redirect',
  pairs: {
    claims: 'Claim names',
    required_claims: 'Required claims',
    authorization_params: 'Authorization parameters',
  },
  pairsHint: 'One name=value on each line.',
  domains: 'Mail domains',
  domainsHint:
    'Addresses in these domains sign in at the provider. A super administrator assigns them.',
  noDomains: 'No domain is assigned.',
  editDomains: 'Edit domains',
  editDomainsHint:
    'One on each line. Check that the organization owns them. Removing one signs its users out.',
  redirects: 'Redirect URIs',
  web: 'Web app',
  desktop: 'Command-line client',
};

export const signInPolicyText = {
  title: 'Sign-in policy',
  require: 'Require single sign-on',
  requireHint:
    'Only administrators can still sign in with a password, for emergencies. App passwords ' +
    'keep working.',
  requireWarning: 'Password sessions end now, except those of administrators and guests.',
  unlinked: (count: number, emails: string) =>
    `Accounts that cannot sign in until you link them under Users (${count}): ${emails}`,
  signOut: 'Sign out at the identity provider too',
  signOutHint: 'Otherwise, signing out ends only the session here.',
};
