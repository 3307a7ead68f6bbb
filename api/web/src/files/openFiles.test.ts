import { expect, test, vi } from 'vitest';

import { fetchOpenMarks } from './openFiles';

const fetchAll = vi.hoisted(() => vi.fn());
vi.mock('../api/client', () => ({ fetchAll }));

const folder = { shareId: 'share', folderId: 'folder' };

test('the user’s own marks are left out', async () => {
  fetchAll.mockResolvedValue([{ holder_id: 'me' }, { holder_id: 'bob' }]);
  expect(await fetchOpenMarks(folder, 'me')).toEqual([{ holder_id: 'bob' }]);
});
