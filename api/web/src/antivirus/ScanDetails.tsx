// The verdicts in the side panel.
import { queryOptions, useQueries } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { Time } from '../components/Time';
import { scanningText, withheldText as text } from '../messages';
import { pollInterval, SCAN_KEY, type ScanState, useHasScanStates } from './states';
import { describeVerdict } from './verdicts';

/** Says what the scanner found or why the file is blocked, and what the user can do. */
export function ScanNotice({ state }: { state: ScanState }) {
  const { status, tone } = describeVerdict(state);
  const blocked = status === 'pending' ? text.untilScanned : scanningText.errors.unscanned;
  const advice =
    status === 'infected' || status === 'released' ? text[status] : state.is_withheld && blocked;
  if (!advice) return null;
  return (
    <div className={`notice notice-${tone} lock-notice`} role="note">
      {state.signature && <p>{text.found(state.signature)}</p>}
      <p>{advice}</p>
    </div>
  );
}

export function Verdict({ state }: { state: ScanState }) {
  return (
    <>
      {describeVerdict(state).sentence}
      {state.scanned_at && (
        <span className="muted">
          {' · '}
          <Time value={state.scanned_at} />
        </span>
      )}
    </>
  );
}

/** Like the mark in a list, it is absent only for a clean version. */
export function VersionBadge({ state }: { state: ScanState | undefined }) {
  if (!state || state.status === 'clean') return null;
  const { label, sentence, tone } = describeVerdict(state);
  return (
    <span className={`badge badge-${tone}`} title={state.signature ?? sentence}>
      {label}
    </span>
  );
}

function versionStatesQuery(id: string, newest: number, query: { limit: number; offset: number }) {
  const params = { path: { id }, query };
  return queryOptions({
    queryKey: [...SCAN_KEY, id, newest, query],
    queryFn: async () =>
      (await unwrap(api.GET('/api/v1/files/{id}/scan-states', { params }))).states,
    refetchInterval: ({ state }) => pollInterval(state.data ?? [], state.dataUpdateCount),
  });
}

/** Returns the states in the first `pages` of a file's versions, by version number. */
export function useVersionStates(
  file: { id: string; version: number },
  pages: number,
  limit: number,
): Map<number, ScanState> {
  const length = useHasScanStates(file.id) ? pages : 0;
  const results = useQueries({
    queries: Array.from({ length }, (_, page) =>
      versionStatesQuery(file.id, file.version, { limit, offset: page * limit }),
    ),
  });
  return new Map(results.flatMap(({ data = [] }) => data).map((state) => [state.version, state]));
}
