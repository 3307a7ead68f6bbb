import { expect, test, vi } from 'vitest';

import { api } from '../api/client';
import { toast } from '../components/Toast';
import { keepChosenLinks } from './endedLinks';

vi.mock('../api/client', () => ({ api: { PATCH: vi.fn() } }));
vi.mock('../components/Toast', () => ({ toast: vi.fn() }));

test('a link that cannot be kept is reported, and the others are kept', async () => {
  const patch = vi.mocked(api.PATCH as (path: string, request: unknown) => Promise<unknown>);
  patch.mockRejectedValueOnce(new Error('refused')).mockResolvedValue({});
  await keepChosenLinks(new Map(Object.entries({ first: true, ended: false, last: true })));
  expect(patch.mock.calls.map(([, request]) => request)).toMatchObject([
    { params: { path: { id: 'first' } } },
    { params: { path: { id: 'last' } } },
  ]);
  expect(toast).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('still disabled'), {
    isError: true,
  });
});
