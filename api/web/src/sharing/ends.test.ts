import { expect, test } from 'vitest';

import { describeEnds } from './ends';

const END = '2027-06-30T12:00:00.000Z';
const bob = { principal_id: 'usr_1', name: 'Bob', expires_at: END, inherited_from: null };

test.each([
  [null, [bob], [/^Access for Bob still ends on /]],
  [null, [], [/^Their access ends with yours/]],
  [null, [{ ...bob, inherited_from: 'fld_1' }], [/^Their access ends with yours/]],
  ['2028-01-01T00:00:00Z', [bob], [/^Their access ends with yours/]],
  [END, [bob], []],
])('an end that was not requested is explained (%#)', (requested, earlier, expected) => {
  const lines = describeEnds([bob], requested, earlier);
  expect(lines).toHaveLength(expected.length);
  expected.forEach((pattern, at) => expect(lines[at]).toMatch(pattern));
});
