// The paths that a run held, skipped or planned.

import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../../api/client';
import { formatNumber } from '../../format';
import { connectorsText as text } from '../../messages';
import { type Connector, routeOf } from './model';

type List = Schemas['ConnectorPathList'];

const RUNNING_POLL_MS = 500;
const OPEN_ENTRIES_MAX = 5;

const isHeld = ({ type }: List) => type.startsWith('held_');
const isDeletion = (list: List) => isHeld(list) || list.type.startsWith('delete_');

function fetchRun(connector: Connector, run_id: string) {
  const params = { path: { id: connector.id, run_id } };
  return unwrap(api.GET(`${routeOf(connector).path}/runs/{run_id}`, { params }));
}

/** Follows a run until it has ended. */
export function useRun(connector: Connector, id: string) {
  return useQuery({
    queryKey: ['connectors', connector.id, 'run', id],
    queryFn: () => fetchRun(connector, id),
    refetchInterval: ({ state }) => state.data?.run.status === 'running' && RUNNING_POLL_MS,
  });
}

export function RunLists({ lists }: { lists: List[] }) {
  return lists.map((list) => {
    const { type, total, entries } = list;
    return (
      <details
        key={type}
        className="disclosure"
        open={isDeletion(list) || total <= OPEN_ENTRIES_MAX}
      >
        <summary>
          {text.lists[type]}{' '}
          <span className={isDeletion(list) ? 'badge badge-danger' : 'badge'}>
            {formatNumber(total)}
          </span>
        </summary>
        <div className="path-list" role="region" aria-label={text.lists[type]} tabIndex={0}>
          <ul className="plain-list small wrap-anywhere">
            {entries.map((entry, at) => (
              <li key={at}>{entry}</li>
            ))}
          </ul>
        </div>
        {total > entries.length && <p className="small muted">{text.firstOnly(entries.length)}</p>}
      </details>
    );
  });
}

/** Loads the deletions that the last complete run held. They stay the same during a review. */
export function useHeldDeletions(connector: Connector) {
  const { path, params } = routeOf(connector);
  return useQuery({
    queryKey: ['connectors', connector.id, 'held'],
    gcTime: 0,
    staleTime: Infinity,
    queryFn: async () => {
      const { runs } = await unwrap(
        api.GET(`${path}/runs`, { params: { ...params, query: { limit: 100 } } }),
      );
      const run = runs.find(({ status, trigger }) => status === 'partial' && trigger !== 'dry_run');
      return { run, lists: run ? (await fetchRun(connector, run.id)).lists.filter(isHeld) : [] };
    },
  });
}
