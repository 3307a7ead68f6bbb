import { expect, test } from 'vitest';

import { knownOr } from './enums';

test.each([
  ['healthy', 'healthy'],
  ['draining', 'degraded'],
  ['constructor', 'degraded'],
])('%s is read as %s', (value, expected) => {
  expect(knownOr({ healthy: 1, degraded: 2 }, value, 'degraded')).toBe(expected);
});
