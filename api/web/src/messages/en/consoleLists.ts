import { plural } from './plural';

export const shareSearchText = {
  search: 'Search team folders',
  placeholder: 'Name or owner',
  orders: {
    name: 'Name, A to Z',
    'name-desc': 'Name, Z to A',
    owner: 'Owner',
    largest: 'Largest first',
    smallest: 'Smallest first',
    newest: 'Newest first',
    oldest: 'Oldest first',
  },
};

export const overrideText = {
  listFiles: (count: number) => `Show ${plural(count, 'file', 'files')}`,
  listFilesHint: 'Listing files that you have no permission for is recorded in the audit log.',
  openLink: 'Open as administrator',
  addressHidden: 'Address hidden: opening it is recorded in the audit log',
};

export const shareOwnerText = {
  owner: 'Owner',
  you: 'You',
  groupHint: 'All members of the group manage it, and it counts against the group’s quota.',
  ownHint: 'A group’s quota applies only if the group is the owner.',
};
