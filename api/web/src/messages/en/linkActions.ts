export const linkActionsText = {
  copy: 'Copy link',
  request: 'Request files',
  copied: 'Link copied.',
  notCopied: 'The browser did not allow copying. Select the link and copy it.',
  change: 'Change access',
  audience: 'Who can open the link',
  peopleWithAccess: 'People with access',
  anyone: 'Anyone with the link',
  settings: 'Link settings',
  all: (count: number) => `All links (${count})`,
  turnedOff: 'The link that was open to anyone no longer works.',
  linkTo: (name: string) => `Link to “${name}”`,
  requestIn: (name: string) => `Request files for “${name}”`,
  audiences: {
    DOWNLOAD: 'Anyone with the link can view and download.',
    VIEW: 'Anyone with the link can view.',
    UPLOAD: 'Anyone with the link can add files, and sees nothing that is in the folder.',
  },
  internal: 'Only people who already have access can open it.',
  omitsRestricted:
    'Restricted items in this folder are left out, as are items that the link’s ' +
    'creator may not share.',
  needsPassword: 'They need the password.',
  needsEmail: 'They must confirm an e-mail address.',
  expires: (time: string) => `It expires on ${time}.`,
  visitor: (name?: string | null) => (name ? `Visitor “${name}”` : 'A visitor'),
  visitorHint: (visitor: string) => `${visitor}: entered on a link’s page, and not verified`,
  sentBy: 'Sent by',
  ownFileLinks: 'Members can create links to their own files',
  ownFileLinksHint:
    'Only to files that they added and can still change. Turning this off stops those ' + 'links.',
};
