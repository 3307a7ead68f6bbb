import { useQuery } from '@tanstack/react-query';

import { batched } from '../api/batch';
import { api, type Schemas, unwrap } from '../api/client';
import { formatBytes } from '../format';

const CONTINUE_AFTER_MS = 1000;

const fetchSizes = batched((ids) =>
  unwrap(api.GET('/api/v1/folder-sizes', { params: { query: { ids: ids.join(',') } } })),
);

/** Waits a few rounds for a large folder, and then takes it for the largest. */
export async function fetchFolderSize(id: string, rounds = 3): Promise<number> {
  const { sizes, pending } = await fetchSizes(id);
  if (!pending.includes(id)) return sizes.find((size) => size.id === id)?.size ?? 0;
  return rounds > 1 ? fetchFolderSize(id, rounds - 1) : Number.MAX_SAFE_INTEGER;
}

/** Returns a folder's or share's size: `undefined` while it is counted, `null` if it has none. */
export function useFolderSize(id: string): Schemas['FolderSize'] | null | undefined {
  const { data, isError } = useQuery({
    queryKey: ['files', 'size', id],
    queryFn: async () => {
      const { sizes, pending } = await fetchSizes(id);
      return pending.includes(id) ? 'pending' : (sizes.find((size) => size.id === id) ?? null);
    },
    refetchInterval: ({ state }) => state.data === 'pending' && CONTINUE_AFTER_MS,
  });
  return isError ? null : data === 'pending' ? undefined : data;
}

export function FolderSize({ id }: { id: string }) {
  const counted = useFolderSize(id);
  return counted && formatBytes(counted.size);
}
