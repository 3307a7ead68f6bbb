import { expect, test } from 'vitest';

import { grantRoleOf } from './roles';

test('a grant that may also create links has the role of its other permissions', () => {
  expect(grantRoleOf({ permissions: ['READ', 'SHARE'] })).toBe('reader');
  expect(grantRoleOf({ permissions: ['READ', 'WRITE', 'CREATE', 'SHARE'] })).toBe('editor');
  expect(grantRoleOf({ permissions: ['READ', 'WRITE', 'DELETE', 'CREATE', 'SHARE'] })).toBe(
    'contributor',
  );
  expect(grantRoleOf({ permissions: ['READ', 'DELETE', 'SHARE'] })).toBeUndefined();
});
