import { plural } from './plural';

export const effectsText = {
  dayCount: (days: number) => plural(days, 'day'),
  replacesQuota: (name: string, old: string, limit: string) =>
    `“${name}” already has a quota of ${old}. This replaces it with ${limit}.`,
  staysExempt: 'The quota stays exempt, so it limits nothing.',
  overLimit: (name: string, used: string, limit: string) =>
    `“${name}” already stores ${used}, so a limit of ${limit} refuses further uploads.`,
  overSoftLimit: (name: string, used: string, limit: string) =>
    `“${name}” already stores ${used}, more than ${limit}, so the grace period starts now.`,
  overGrace: (name: string, used: string, limit: string) =>
    `“${name}” already stores ${used}. A limit of ${limit} leaves no grace for that, so ` +
    'further uploads are refused at once.',
  uploadsRefused: 'Uploads refused',
  groupFolders: 'Team folders that a group owns',
  groupOwns: (names: string) =>
    `This limits the team folders that the group owns, taken together: ${names}. It does ` +
    'not limit what its members store elsewhere.',
  groupOwnsNothing: (name: string) =>
    `“${name}” owns no team folder, so this quota limits nothing. Make the group the owner ` +
    'of a team folder, or set quotas for its users.',
  limitsFolders: (names: string) => `Group’s team folders: ${names}`,
  limitsNothing: 'Limits nothing: the group owns no team folder',
  overDefault: (limit: string, names: string) =>
    `These users already store more than ${limit}, and can upload nothing more: ${names}`,
  defaultApplies: (name: string, used: string, limit: string) =>
    `The default quota of ${limit} then applies. “${name}” already stores ${used}, and ` +
    'can upload nothing more.',
  noDefault: (limit: string) =>
    `Users without a quota of their own are no longer limited to ${limit}.`,
  replacesBudget: (name: string, old: string, limit: string) =>
    `“${name}” already has a budget of ${old}. This replaces it with ${limit}.`,
  budgetSpent: (used: string, time: string) =>
    `This period’s use is already ${used}, so further requests are refused until ${time}.`,
  trashExpires: (age: string, size: string) =>
    `Items that have been in the trash for more than ${age} are deleted permanently. The ` +
    `trash holds ${size} in all.`,
  versionsExpire: (age: string, size: string) =>
    `Versions that were replaced more than ${age} ago are deleted permanently. Old versions ` +
    `take ${size} in all.`,
  versionsTrimmed: (count: string, size: string) =>
    `When a file is next saved, all but its ${count} newest versions are deleted. Old ` +
    `versions take ${size} in all.`,
  linksStop: (count: string, names: string) => `Links that stop working now (${count}): ${names}`,
  linksShortened: (count: string, names: string) =>
    `Links that will expire sooner (${count}): ${names}`,
  linksBy: (count: string, name: string) => `${count} by ${name}`,
  guestsLockedOut: (count: string, names: string) =>
    `Guests who can no longer sign in (${count}): ${names}`,
  guestsExpire: (count: string, names: string) =>
    `Guests who expire now, and lose all that was shared with them (${count}): ${names}`,
  eventsExpire: (date: string, count: string) =>
    `Events from before ${date} are deleted permanently: ${count}.`,
  fewerBackups: (changes: string) =>
    'The next backup permanently deletes the stored backups that these lower numbers no ' +
    `longer keep: ${changes}`,
  shorterMinimum: (age: string, old: string) =>
    `The policy’s files can be deleted permanently after ${age} instead of ${old}.`,
  countsFromCreation: (age: string) =>
    `Edits no longer extend the protection. Files that were created more than ${age} ago ` +
    'lose it now.',
  uncovered: (names: string) => `The policy no longer protects: ${names}`,
  membersLoseAccess: (count: string) =>
    `Members who lose the access that they have through it: ${count}`,
  youInherit: (names: string) => `You become the owner of its team folders: ${names}`,
  limitKept: (limit: string) =>
    `Each of them keeps the group’s limit of ${limit}, unless its own is lower.`,
  foldersOrphaned: (names: string) =>
    `These are left without an owner: ${names}. To hand them over, off-board the user ` + 'first.',
  linksEnd: (count: string) => `External links that end: ${count}`,
  guestsOrphaned: (count: string, names: string) =>
    `Guests who expire in 7 days unless they get another sponsor (${count}): ${names}`,
  addressDropped: (address: string) =>
    '“Address in links” is removed too. External links and welcome links then start with ' +
    `the node’s own address instead of ${address}, which others may not reach.`,
  exportLost: (time: string) =>
    `The export of ${time} cannot be downloaded any more. A new one has the files as they ` +
    'are then.',
};
