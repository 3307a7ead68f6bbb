import { expect, test } from 'vitest';

import { grantRoleOf, isRaisedByEntry } from './roles';

test('a grant that may also create links has the role of its other permissions', () => {
  expect(grantRoleOf({ permissions: ['READ', 'SHARE'] })).toBe('reader');
  expect(grantRoleOf({ permissions: ['READ', 'WRITE', 'CREATE', 'SHARE'] })).toBe('editor');
  expect(grantRoleOf({ permissions: ['READ', 'WRITE', 'DELETE', 'CREATE', 'SHARE'] })).toBe(
    'contributor',
  );
  expect(grantRoleOf({ permissions: ['READ', 'DELETE', 'SHARE'] })).toBeUndefined();
});

test('only a member’s own entry on the share puts them above their role', () => {
  type Grant = Parameters<typeof isRaisedByEntry>[0];
  const member: Grant = { principal_id: 'ann', role: 'reader', permissions: ['READ'] };
  const entry: Grant = { principal_id: 'ann', permissions: ['MANAGE_PERMISSIONS'] };
  const check = (other: Grant) => isRaisedByEntry(member, [member, other]);
  expect(check(entry)).toBe(true);
  expect(check({ ...entry, principal_id: 'staff' })).toBe(false);
  expect(check({ ...entry, inherited_from: 'share' })).toBe(false);
  expect(check({ ...entry, permissions: ['SHARE'] })).toBe(false);
});
