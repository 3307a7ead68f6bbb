import { errorFromResult, Transport } from 'scaidrive';
import { expect, test } from 'vitest';

import { commonText } from '../messages';
import { ApiError, describeError, toAppError, UserError } from './errors';

test('a copy that cannot fit shows its size, and no advice about the trash', () => {
  const params = { needed_bytes: 83 * 1024 };
  expect(describeError({ code: 'QUOTA_EXCEEDED', params }, 'Reworded.')).toBe(
    'There is not enough storage. Space needed: 85 kB. Ask an administrator for more.',
  );
});

test('a taken name gets no advice for API clients', () => {
  const detail = 'This name already exists here. Replace it with PUT /api/v1/files/{id}/content.';
  expect(describeError({ code: 'NAME_CONFLICT' }, detail)).toBe(
    'This name already exists here. Choose another name.',
  );
});

test('the reason decides, whatever the message says', () => {
  const { errors } = commonText;
  const quota = (params: Record<string, unknown>) =>
    describeError({ code: 'QUOTA_EXCEEDED', reason: 'quota_exceeded', params }, 'Reworded.');
  expect(quota({ open_uploads: 1 })).toBe(errors.quotaReserved);
  expect(quota({ level: 'user' })).toBe(`${errors.quotaNames.user} ${errors.quota}`);
  expect(quota({ owner: 'sponsor' })).toBe(errors.quotaOfSponsor);
  expect(quota({ owner: 'share_owner' })).toBe(errors.quotaOfOwner);
  const figures = { free_bytes: 0, limit_bytes: 1_000_000, needed_bytes: 1536, needs_more: true };
  expect(quota({ level: 'share', ...figures })).toBe(
    'The quota of this location is not enough. 0 B of 1 MB is free. Space needed: ≥ 1.5 kB. ' +
      'Ask an administrator for more.',
  );
  const [code, detail] = ['ALREADY_RUNNING', 'It is locked by Ann.'] as const;
  expect(describeError({ code, reason: 'file_locked' }, 'Reworded.')).toBe(errors.locked);
  expect(describeError({ code, reason: 'future' }, detail)).toBe(detail);
});

test('a size limit is in decimal units', () => {
  const error = { reason: 'file_too_large', params: { limit_bytes: 2 ** 30 } };
  expect(describeError({ code: 'PAYLOAD_TOO_LARGE', ...error }, 'More than 1.0 GiB.')).toBe(
    'The file exceeds the limit of 1.1 GB.',
  );
});

test('a refusal does not speak of ACL entries', () => {
  const detail = 'You do not have permission to do this. An ACL entry can deny access.';
  expect(describeError({ code: 'PERMISSION_DENIED', reason: 'access_denied' }, detail)).toBe(
    'You do not have permission to do this. Ask the owner or an administrator.',
  );
});

test.each([
  ['infected', undefined, /^The virus scanner found malware/],
  ['not_scanned', 'pending', /^This file has not been scanned for viruses yet/],
  ['not_scanned', 'too_large', /^Not scanned: too large\. Your organization blocks/],
  ['not_scanned', 'future', /^Not scanned: the scan failed\. /],
])('content that is withheld as %s (%s) has its own message', (reason, cause, expected) => {
  const error = { code: 'PERMISSION_DENIED', reason, params: { cause } } as const;
  expect(describeError(error, 'Reworded.')).toMatch(expected);
});

const trashed = { error: { code: 'TRASHED' }, detail: 'Reworded.' };

test.each<[name: string, response: Response | undefined, status: number, message: string]>([
  ['no response', undefined, 0, commonText.errors.offline],
  ['a proxy’s page', new Response('<html>', { status: 502 }), 502, commonText.errors.unavailable],
  ['a refusal', Response.json(trashed, { status: 410 }), 410, commonText.errors.trashed],
])('the package’s error for %s gets the app’s message', async (_, response, status, message) => {
  const fetch = () => (response ? Promise.resolve(response) : Promise.reject(new TypeError()));
  const transport = new Transport('', undefined, { fetch, retry: { attempts: 1 } });
  const error = await transport.send('GET', '/users/me').catch(toAppError);
  expect(error).toBeInstanceOf(ApiError);
  expect(error).toMatchObject({ status, message });
});

test('a rejected chunk is sent again only if the server was unavailable', () => {
  const convert = (code: 'UNAVAILABLE' | 'INTERNAL') =>
    toAppError(errorFromResult({ code, detail: 'It failed.' }));
  expect(convert('UNAVAILABLE')).toMatchObject({ isTransient: true });
  expect(convert('INTERNAL')).toStrictEqual(new UserError('It failed.'));
});
