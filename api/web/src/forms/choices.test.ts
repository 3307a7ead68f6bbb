import { expect, test } from 'vitest';

import { addressChoice, type Choice, offerChoices } from './choices';

const FOUND: Choice[] = [
  { type: 'user', id: 'joanna', name: 'Joanna Rosales', email: 'joanna@example.com' },
  { type: 'user', id: 'mal', name: 'anna@example.com', email: 'mal@example.com' },
  { type: 'user', id: 'au', name: 'Anna Lee', email: 'anna@example.com.au' },
  { type: 'user', id: 'anna', name: 'Anna Berg', email: 'anna@example.com' },
  { type: 'group', id: 'sales', name: 'Sales' },
];

test.each([
  ['Anna@example.com ', 'anna'],
  ['nna@example.com', 'nna@example.com'],
  ['anna@example.co', 'anna@example.co'],
  ['"old@example.org" <new@example.org>', 'new@example.org'],
  ["'kim@example.org'; o'lee@example.org.", "kim@example.org o'lee@example.org"],
])('the recipient %s is the only choice', (typed, expected) => {
  expect(offerChoices(typed, FOUND, addressChoice(typed)).map(({ id }) => id)).toEqual([expected]);
});

test.each([
  ['anna@example.com', 'anna'],
  ['nna@example.com', undefined],
  ['anna@', 'au'],
  ['@example.com', 'joanna'],
  ['sales', 'sales'],
])('Enter after %s picks %s', (typed, expected) => {
  expect(offerChoices(typed, FOUND)[0]?.id).toBe(expected);
});
