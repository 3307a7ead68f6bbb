import { expect, test } from 'vitest';

import { commonText } from '../messages';
import { describeError } from './errors';

test('a quota error says whose quota is full', () => {
  const ask = 'Ask them to free space, or an administrator to raise the quota.';
  const shown = [
    'This exceeds your quota: 0 B of 1 KiB is free.',
    `This exceeds the quota that applies to the file's owner. ${ask}`,
    `This exceeds the quota of your sponsor, who invited you. ${ask}`,
  ].map((detail) => describeError('QUOTA_EXCEEDED', detail));
  const { quota, quotaOfOwner, quotaOfSponsor } = commonText.errors;
  expect(shown).toEqual([quota, quotaOfOwner, quotaOfSponsor]);
});

test('a copy that cannot fit shows its size, and no advice about the trash', () => {
  const detail =
    "This exceeds the share's quota: 83.0 KiB is needed, and 19.5 KiB of 19.5 KiB is free. " +
    'Ask an administrator for more space.';
  expect(describeError('QUOTA_EXCEEDED', detail)).toBe(
    'There is not enough storage. Ask an administrator for more. Space needed: 83.0 KiB.',
  );
});

test('a taken name gets no advice for API clients', () => {
  const detail = 'This name already exists here. Replace it with PUT /api/v1/files/{id}/content.';
  expect(describeError('NAME_CONFLICT', detail)).toBe(
    'This name already exists here. Choose another name.',
  );
});
