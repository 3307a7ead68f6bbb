import { expect, test } from 'vitest';

import { parseAddresses } from './addresses';

test.each<[list: string, expected: string[]]>([
  [' ,;\n', []],
  [
    'a@x.org, b@x.org;c@x.org\nd@x.org e@x.org',
    ['a@x.org', 'b@x.org', 'c@x.org', 'd@x.org', 'e@x.org'],
  ],
  ['a@x.org A@x.org typo', ['a@x.org', 'typo']],
  ['a@x.org Bo Li <b@x.org>; "Li, Cy" <c@x.org>', ['a@x.org', 'b@x.org Bo Li', 'c@x.org Li, Cy']],
])('the list %j is read', (list, expected) => {
  const read = parseAddresses(list).map(({ email, name }) => (name ? `${email} ${name}` : email));
  expect(read).toEqual(expected);
});
