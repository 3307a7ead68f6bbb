import { expect, test } from 'vitest';

import { mentionAt, mentionForms, splitAtMentions } from './mentions';

test.each([
  ['Hi @an', 'an'],
  ['@', ''],
  ['ann@exa', undefined],
  ['@ann@exa', undefined],
  ['@Ann Lee', undefined],
])('the mention at the end of “%s”', (text, expected) => {
  expect(mentionAt(text, text.length)).toBe(expected);
});

test('a name is matched as a whole, and not as a pattern', () => {
  expect(splitAtMentions('@Ann Lee, @Anna, @B (x)!', ['Ann', 'Ann Lee', 'B (x)', '.*'])).toEqual([
    '',
    '@Ann Lee',
    ', @Anna, ',
    '@B (x)',
    '!',
  ]);
});

test('only a name that is an address has a short form', () => {
  expect(mentionForms({ display_name: 'eve@example.net' })).toEqual(['eve@example.net', 'eve']);
  expect(mentionForms({ display_name: 'Eve @ Acme' })).toEqual(['Eve @ Acme']);
});
