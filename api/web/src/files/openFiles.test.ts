import { expect, test, vi } from 'vitest';

import { ApiError } from '../api/errors';
import { fetchOpenMarks } from './openFiles';

const fetchAll = vi.hoisted(() => vi.fn());
vi.mock('../api/client', () => ({ fetchAll }));

const folder = { shareId: 'share', folderId: 'folder' };

test('the user’s own marks are left out', async () => {
  fetchAll.mockResolvedValue([{ holder_id: 'me' }, { holder_id: 'bob' }]);
  expect(await fetchOpenMarks(folder, 'me')).toEqual([{ holder_id: 'bob' }]);
});

test('a node without the route has no marks, and other failures stay failures', async () => {
  fetchAll.mockRejectedValue(new ApiError(404));
  expect(await fetchOpenMarks(folder, 'me')).toEqual([]);
  fetchAll.mockRejectedValue(new ApiError(503));
  await expect(fetchOpenMarks(folder, 'me')).rejects.toMatchObject({ status: 503 });
});
