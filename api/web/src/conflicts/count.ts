import { useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import { useLocation } from 'wouter';

import { api, unwrap } from '../api/client';
import { queryClient } from '../api/queries';

const TOTALS = ['files', 'conflict-count'];
const POLL_MS = 60_000;

function useTotal(include_resolved: boolean): number | undefined {
  const query = { limit: 1, include_resolved };
  return useQuery({
    queryKey: [...TOTALS, include_resolved],
    queryFn: () => unwrap(api.GET('/api/v1/sync/conflicts', { params: { query } })),
    refetchInterval: POLL_MS,
  }).data?.total;
}

/** Returns the number of open conflicts, and whether the Conflicts page has anything to list. */
export function useConflictCount(isOnPage: boolean): { open?: number; hasAny: boolean } {
  const [open, all] = [useTotal(false), useTotal(true)];
  const [path] = useLocation();
  // A new conflict changes no file, so the change feed does not announce it.
  useEffect(
    () => void queryClient.invalidateQueries({ queryKey: TOTALS }, { cancelRefetch: false }),
    [path],
  );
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
