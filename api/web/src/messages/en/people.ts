export const peopleText = {
  advanced: 'Advanced',
  askToShare: (name: string) => `Ask ${name} to share`,
  askSubject: (name: string) => `Please share “${name}”`,
  askBody: (name: string) => `Could you share “${name}” with the following people?`,
  withoutAccess: 'Members without access',
  giveAccess: 'Give access',
  guestAccount: 'An address without an account gets a guest account.',
  guestsSee:
    'Guests see the current files with their tags and attributes, and all versions, ' +
    'comments and deletions from now on.',
  includeHistory: 'Include earlier versions, comments and deleted items',
  seesHistory: 'Sees earlier versions, comments and deleted items',
  showHistory: 'Include earlier history',
  hideHistory: 'Hide earlier history',
  noEffect: (role: string, name: string) =>
    `The role “${role}” has no effect: ${name} has more access in another way, such as ` +
    'through the team folder or a group.',
  effective: (access: string) => `Effective access: ${access}`,
  hasDenials: 'Deny entries also apply here. See Advanced.',
  otherLinks: 'Other people’s links and links to folders above count too.',
  onlyFor: (list: string) => `It works only for ${list}.`,
  hasLimit: 'It works a limited number of times.',
  folderLink: (name: string) => `The link on “${name}” also opens this item.`,
  newLinkIsOpen:
    'This is a new link. It does not have the password or the limits of the earlier one.',
  lowerOwnTitle: 'Lower your own role?',
  lowerOwn: 'Lower my role',
  lowerOwnHint:
    'You will no longer be able to manage access here, or to raise your role again from this ' +
    'list.',
};

export const restrictionText = {
  folder: 'Restrict this folder',
  file: 'Restrict this file',
  submit: 'Restrict',
  remove: 'Remove restriction',
  toRole: (role: string) => `Restrict to “${role}”`,
  effect: (names: string) =>
    `Restricting ends the access that comes from the folders above for ${names}.`,
  done: (name: string) => `Restricted “${name}”.`,
  question: 'Who keeps access?',
  onlyAdded: 'Only you and the people added here',
  onlyAddedHint: 'The team folder’s owner and managers can still change this.',
  everyone: 'Everyone who has access now',
  everyoneHint: 'You can then remove people or lower their roles here.',
  restrictedFolder: 'Restricted folder',
  restrictedFile: 'Restricted file',
  takeAccess: 'Take access',
  removesDenials:
    'This removes the deny entries that keep you from reading the item, also for others to ' +
    'whom they apply.',
  links: 'Links on this item keep working. A link on a folder above leaves it out.',
  endsLinks:
    'Restricting disables the links on and in this item, unless you keep them. A link on ' +
    'a folder above leaves it out.',
  lowerHint:
    'Other people and groups keep their roles. People who are added to the team folder later get ' +
    'no access here.',
  isRestricted: 'Restricted: roles in the team folder and the folders above give no access here.',
  ownersLimited:
    'Owning an item here does not allow changing its permissions, except for the person who ' +
    'restricted it.',
  ownersManage: 'Members can still change who has access to the items that they own here.',
  limitOwners: 'End this right',
  noEntriesHint: 'Nobody has access. Add an entry or remove the restriction.',
};
