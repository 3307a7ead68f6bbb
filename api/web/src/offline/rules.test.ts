import { expect, test } from 'vitest';

import { ApiError, type ErrorCode } from '../api/errors';
import { DAY_MS, isAccessLost, isExpired } from './rules';

test.each([
  [-2, true],
  [-0.5, false],
  [29.9, false],
  [30, true],
])('%d days after a check, a copy for 30 days has expired: %s', (days, expected) => {
  expect(isExpired({ checkedAt: 0, expiresAt: 30 * DAY_MS }, days * DAY_MS)).toBe(expected);
});

test.each<[number, ErrorCode | undefined, boolean]>([
  [403, 'PERMISSION_DENIED', true],
  [404, 'NOT_FOUND', true],
  [409, 'TRASHED', true],
  [403, undefined, false],
  [404, undefined, false],
  [0, undefined, false],
  [401, 'AUTH_TOKEN_INVALID', false],
  [429, 'RATE_LIMITED', false],
  [500, 'INTERNAL', false],
  [503, 'UNAVAILABLE', false],
])('status %d with the code %s ends the access: %s', (status, code, expected) => {
  const body = code && ({ detail: 'no', error: { code } } as ApiError['body']);
  expect(isAccessLost(new ApiError(status, body))).toBe(expected);
});

test.each(['infected', 'not_scanned'])('a version that is %s does not end the access', (reason) => {
  const body = { detail: 'no', error: { code: 'PERMISSION_DENIED', reason } } as ApiError['body'];
  expect(isAccessLost(new ApiError(403, body))).toBe(false);
});
