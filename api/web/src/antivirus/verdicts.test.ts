import { expect, test } from 'vitest';

import { describeVerdict } from './verdicts';

test.each([
  ['clean', null, false, 'No malware found', 'success'],
  ['infected', null, true, 'Infected', 'danger'],
  ['released', null, false, 'Flagged, but released', 'warning'],
  ['pending', null, false, 'Not scanned yet', ''],
  ['pending', null, true, 'Not scanned yet', 'warning'],
  ['not_scanned', 'too_large', false, 'Not scanned: too large', ''],
  ['not_scanned', 'encrypted', true, 'Not scanned: encrypted', 'warning'],
  ['not_scanned', 'future', false, 'Not scanned: the scan failed', ''],
  ['future', null, false, 'Not scanned', ''],
])('%s with the cause %s, withheld: %s', (status, cause, is_withheld, sentence, tone) => {
  const state = { status, cause, is_withheld } as Parameters<typeof describeVerdict>[0];
  expect(describeVerdict(state)).toMatchObject({ sentence, tone });
});
