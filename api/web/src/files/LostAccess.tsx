import { useQueries } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { errorMessage } from '../api/errors';
import { Button } from '../components/Button';
import { Table } from '../components/Table';
import { formatNumber } from '../format';
import {
  commonText,
  linksText,
  permissionsText,
  restoreText as text,
  uploadText,
} from '../messages';

function holderOf({ holder_type, holder_name }: Schemas['LostAccess']): string {
  const kinds: Record<string, string> = {
    ...permissionsText.principals,
    link: linksText.link,
    others: text.others,
  };
  return holder_name ?? kinds[holder_type] ?? commonText.unknownPerson;
}

/** Lists the grants and links that did not come back with these restores or restored items. */
export function LostAccess({ ids }: { ids: string[] }) {
  const queries = useQueries({
    queries: ids.map((id) => ({
      queryKey: ['lost-access', id],
      queryFn: () =>
        unwrap(api.GET('/api/v1/restores/{id}/lost-access', { params: { path: { id } } })),
      gcTime: 0,
    })),
  });
  const failed = queries.filter(({ isError }) => isError);
  const lists = queries.flatMap(({ data }) => data ?? []);
  const failure = failed[0] && (
    <div className="notice notice-danger row wrap" role="alert">
      <p className="grow">{text.lostAccessFailed(errorMessage(failed[0].error))}</p>
      <Button onClick={() => failed.forEach(({ refetch }) => void refetch())}>
        {commonText.retry}
      </Button>
    </div>
  );
  const total = lists.reduce((sum, list) => sum + list.total, 0);
  if (total === 0) return failure;
  const rows = lists.flatMap((list) => list.items);
  const title = text.lostAccess(formatNumber(total));
  return (
    <div className="stack">
      {failure}
      <p className="notice notice-warning" role="status">
        {title}
      </p>
      <div
        style={{ maxHeight: '30vh', overflowY: 'auto' }}
        // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- It scrolls.
        tabIndex={0}
        role="group"
        aria-label={title}
      >
        <Table
          label={title}
          rows={rows}
          rowKey={(row) => `${row.resource_id} ${row.holder_id ?? row.holder_type}`}
          columns={[
            {
              header: text.item,
              cell: (row) => <span className="wrap-anywhere">{row.path ?? row.resource_id}</span>,
            },
            { header: text.hadAccess, cell: holderOf },
          ]}
        />
      </div>
      {total > rows.length && <p className="muted">{uploadText.more(total - rows.length)}</p>}
    </div>
  );
}
