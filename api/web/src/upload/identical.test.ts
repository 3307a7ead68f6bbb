import { createHash } from 'node:crypto';

import { expect, test, vi } from 'vitest';

import { ApiError } from '../api/errors';
import type { FileItem } from '../files/items';
import { createComparison } from './identical';

const sha256 = createHash('sha256').update('same').digest('hex');
const item = { id: 'one', checksum_status: 'verified', checksum_sha256: sha256 } as FileItem;
const manifest = { size: 4, chunks: [{ offset: 0, size: 4, sha256 }] };
const get = vi.hoisted(() => vi.fn());

vi.mock('../api/client', () => ({ api: { GET: get }, unwrap: (body: unknown) => body }));

test.each<[name: string, response: object, expected: boolean, requests: number]>([
  ['intact', manifest, true, 1],
  ['intact beside lost content', { ...manifest, is_lost: false }, true, 3],
  ['lost', { ...manifest, is_lost: true }, false, 3],
  ['refused', new ApiError(403), false, 3],
])('a file is compared with content that is %s', async (_, response, expected, requests) => {
  get.mockReset();
  if (response instanceof Error) get.mockRejectedValue(response);
  else get.mockResolvedValue(response);
  const compare = createComparison(new AbortController().signal);
  const results = [];
  for (const content of ['same', 'else', 'same'])
    results.push(await compare(new File([content], 'a'), item));
  expect(results).toEqual([expected, false, expected]);
  expect(get).toHaveBeenCalledTimes(requests);
});
