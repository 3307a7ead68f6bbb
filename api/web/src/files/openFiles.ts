// Who has which file open in a synced folder. Unlike a lock, this blocks nothing.
import { skipToken, useQuery } from '@tanstack/react-query';
import { createContext } from 'react';

import { api, fetchAll } from '../api/client';
import { useMe } from '../api/queries';
import type { Place } from './items';
import { type Lock, REFETCH_MS } from './locks';

const NONE: Lock[] = [];

/** Other users' open marks on the files of the open folder. */
export const FolderOpenMarks = createContext(NONE);

/** Returns the marks of all users except `me`. */
export async function fetchOpenMarks(
  { shareId: id, folderId: folder_id }: Place,
  me: string,
): Promise<Lock[]> {
  const marks = await fetchAll(
    (page) =>
      api.GET('/api/v1/shares/{id}/open-files', {
        params: { path: { id }, query: { ...page, folder_id } },
      }),
    (page) => page.locks,
  );
  return marks.filter((mark) => mark.holder_id !== me);
}

export function useFolderOpenMarks(folder: Place | undefined): Lock[] {
  const me = useMe().id;
  const query = useQuery({
    queryKey: ['open-files', folder?.shareId, folder?.folderId],
    queryFn: folder ? () => fetchOpenMarks(folder, me) : skipToken,
    refetchInterval: REFETCH_MS,
  });
  return query.data ?? NONE;
}
