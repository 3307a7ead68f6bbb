import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';

function useTotal(include_resolved: boolean): number | undefined {
  const query = { limit: 1, include_resolved };
  return useQuery({
    queryKey: ['files', 'conflict-count', include_resolved],
    queryFn: () => unwrap(api.GET('/api/v1/sync/conflicts', { params: { query } })),
  }).data?.total;
}

/** Returns the number of open conflicts, and whether the Conflicts page has anything to list. */
export function useConflictCount(isOnPage: boolean): { open?: number; hasAny: boolean } {
  const [open, all] = [useTotal(false), useTotal(true)];
  // Finding the conflict copies takes many requests, so a change to a file does not repeat it.
  const listed = useQuery({
    queryKey: ['conflict-copies', all],
    queryFn: async () => (await (await import('./conflicts')).fetchConflicts()).length,
    enabled: open === 0 && !!all && !isOnPage,
    staleTime: 0,
    refetchOnWindowFocus: false,
  }).data;
  return { open, hasAny: !!open || !!listed };
}
