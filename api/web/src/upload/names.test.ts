import { expect, test } from 'vitest';

import { findRefusedName, suggestName } from './names';

test.each([
  ['Q1: plans/a:b.txt', 'Q1: plans', true, 'Q1_ plans'],
  ['plans/a:b.txt', 'plans/a:b.txt', false, 'a_b.txt'],
  ['plans/etc./a.txt', 'plans/etc.', true, 'etc_'],
  ['aux.c', 'aux.c', false, 'aux_.c'],
  [`${'ü'.repeat(130)}.txt`, `${'ü'.repeat(130)}.txt`, false, `${'ü'.repeat(50)}.txt`],
  ['plans/fine.txt', 'plans/fine.txt', false, 'fine.txt'],
])('in %s, the name at %s is refused', (sent, path, isFolder, suggestion) => {
  const refused = findRefusedName({ path: sent, isFolder: false });
  expect(refused).toMatchObject({ path, isFolder });
  expect(suggestName(refused.name)).toBe(suggestion);
});
