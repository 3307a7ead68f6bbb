import { plural } from './plural';

export const carriedText = {
  title: 'Restrictions that were carried over',
  description:
    'These items got the restrictions of another item, so some members may not see them.',
  selection: 'Selection',
  path: 'Path',
  reason: 'Reason',
  from: 'From',
  since: 'Since',
  hasOtherEntries: 'May have other entries',
  cannotRelease: 'To release an item that you cannot select, ask a manager of the team folder.',
  selectGuesses: 'Select all guesses',
  noGuesses: 'There are no guesses that you can release together.',
  release: 'Release…',
  releaseSubmit: 'Release',
  releaseTitle: (count: number) => `Release ${plural(count, 'item')}?`,
  releaseHint:
    'Each item gets the permissions of its folder. Everyone who can read that folder can then read the item.',
  otherEntriesWarning: (count: number) =>
    `${plural(count, 'item')} may also have permission entries from elsewhere. Those are removed too.`,
  released: (count: number) => `${plural(count, 'item')} released.`,
  reasons: {
    content: 'Same content',
    backup: 'Backup, temporary file or conflict copy',
    path: 'Saved to the same path',
    temporary: 'Left by an unfinished save',
    guess: 'Guess by an earlier version of ScaiDrive',
    unknown: 'Other reason',
  },
};
