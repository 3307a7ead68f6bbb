import { expect, test } from 'vitest';

import {
  countIssues,
  type Folder,
  type SkipCause,
  type Snapshot,
  unconfirmedFolders,
} from './model';

function issuesWith(...causes: SkipCause[]): number {
  const folder: Partial<Folder> = {
    status: 'up_to_date',
    conflicts: [],
    questions: [],
    skipped_groups: causes.map((cause) => ({
      cause,
      count: 2,
      can_retry: false,
      can_ignore: false,
    })),
  };
  return countIssues(folder as Folder);
}

test('items that are kept local are no issue, unlike those that wait for the user', () => {
  expect(issuesWith('kept_local')).toBe(0);
  expect(issuesWith('formerly_ignored', 'open', 'kept_local')).toBe(2);
});

test('folders from the command line need a decision only while no other folder is set up', () => {
  const adopted = { status: 'paused', error: { code: 'conflict' } };
  const count = (...folders: object[]) => unconfirmedFolders({ folders } as Snapshot).length;
  expect(count(adopted, adopted)).toBe(2);
  expect(count(adopted, { status: 'paused', error: null })).toBe(0);
  expect(count(adopted, { status: 'up_to_date', error: null })).toBe(0);
});
