// The virus scanner's verdicts. A server that does not scan is never asked for them.
import { queryOptions, useQuery } from '@tanstack/react-query';

import { batched } from '../api/batch';
import { api, type Schemas, unwrap } from '../api/client';
import { queryClient } from '../api/queries';
import { marksQuery } from '../sharing/SharingMarks';

export type ScanState = Schemas['ScanState'];

export const SCAN_KEY = ['files', 'scan'];

const FAST_POLLS = 10;
const FAST_POLL_MS = 2000;
const SLOW_POLL_MS = 30_000;

/**
 * Returns when to ask again, because a new policy or an outage is not in the change feed. All queries
 * are due at the same moments, so the rows of a list share one request.
 */
export function pollInterval(states: ScanState[], polls: number): number | false {
  const isPending = states.some(({ status }) => status === 'pending');
  if (!isPending && !states.some(({ is_withheld }) => is_withheld)) return false;
  const period = isPending && polls < FAST_POLLS ? FAST_POLL_MS : SLOW_POLL_MS;
  return period - (Date.now() % period);
}

export function useHasScanStates(id: string | undefined): boolean {
  const marks = useQuery({ ...marksQuery(id ?? ''), enabled: !!id, refetchOnMount: false });
  return !!marks.data?.hasScanStates;
}

export async function hasScanStates(id: string): Promise<boolean> {
  return !!(await queryClient.ensureQueryData(marksQuery(id))).hasScanStates;
}

const fetchStates = batched((ids) => unwrap(api.POST('/api/v1/scan-states', { body: { ids } })));

/** Returns the state of the file's current version in a list, which is empty if it has none. */
export async function fetchCurrentState(id: string): Promise<ScanState[]> {
  return (await fetchStates(id)).states.filter(({ file_id }) => file_id === id);
}

function currentStateQuery(id: string, version?: number) {
  return queryOptions({
    // A new version must not show the verdict of the previous one.
    queryKey: [...SCAN_KEY, id, version],
    queryFn: () => fetchCurrentState(id),
    refetchInterval: ({ state }) => pollInterval(state.data ?? [], state.dataUpdateCount),
    gcTime: 10_000,
  });
}

export function useScanState(file?: { id: string; version?: number }): ScanState | undefined {
  const enabled = useHasScanStates(file?.id);
  const { data } = useQuery({ ...currentStateQuery(file?.id ?? '', file?.version), enabled });
  return enabled ? data?.[0] : undefined;
}
