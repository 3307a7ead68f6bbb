import { QueryObserver } from '@tanstack/react-query';
import { expect, test } from 'vitest';

import { invalidate, queryClient } from './queries';

test('a change during the first load is fetched afterwards', async () => {
  const responses: ((names: string[]) => void)[] = [];
  const queryFn = () => new Promise<string[]>((respond) => responses.push(respond));
  const observer = new QueryObserver(queryClient, { queryKey: ['files', 'root'], queryFn });
  const unsubscribe = observer.subscribe(() => undefined);
  const refreshed = invalidate(['files']);
  responses[0]?.([]);
  await expect.poll(() => responses.length).toBe(2);
  responses[1]?.(['new.txt']);
  await refreshed;
  expect(observer.getCurrentResult().data).toEqual(['new.txt']);
  unsubscribe();
});
