// The table that both access reports share.

import { useInfiniteQuery } from '@tanstack/react-query';
import { Download } from 'lucide-react';
import type { ReactNode } from 'react';

import { BASE } from '../api/base';
import type { Schemas } from '../api/client';
import { Button } from '../components/Button';
import { ErrorState, Loading } from '../components/States';
import { type Column, Table } from '../components/Table';
import { download } from '../files/download';
import { formatDate } from '../format';
import { accessText as text, commonText, permissionsText, sharingText } from '../messages';
import { describeAccess, type Permission } from '../sharing/entries';
import { describePlace } from './subjects';

type Details = Schemas['AccessDetails'];

const PAGE_SIZE = 200;

interface ReportPage<Row> {
  entries: Row[];
  next_cursor?: string | null;
}

function describeReason(found: Schemas['AccessReason']): string {
  const { reason, principal_type: type, group_name, role, place, expires_at } = found;
  let what: string;
  if (reason === 'entry') what = text.byEntry(place ? describePlace(place) : '…');
  else if (reason === 'member') what = text.byRole(sharingText.roles[role ?? 'reader']);
  else what = text.reasons[reason];
  const isGeneral = reason === 'entry' && (type === 'everyone' || type === 'creator_owner');
  return [
    what,
    type === 'group' && (group_name ? text.throughGroup(group_name) : text.throughAGroup),
    isGeneral && permissionsText.principals[type],
    expires_at && text.until(formatDate(expires_at)),
  ]
    .filter(Boolean)
    .join(' · ');
}

function Reasons({ access, className = '' }: { access: Details; className?: string }) {
  return (
    <span className={`access-lines small ${className}`}>
      {access.reasons.map((reason, at) => (
        <span key={at}>{describeReason(reason)}</span>
      ))}
    </span>
  );
}

function Permissions({ access, isFile }: { access: Details; isFile: boolean }) {
  const { permissions, contents_permissions: others, own_contents_permissions: own } = access;
  // Every member may change the permissions of an item that they own.
  const plain = (all: Permission[]) => all.filter((one) => one !== 'MANAGE_PERMISSIONS').join();
  return (
    <span className="access-lines">
      <span>{describeAccess(permissions)}</span>
      {!isFile && others.join() !== permissions.join() && (
        <span className="small muted">{text.contents(describeAccess(others))}</span>
      )}
      {plain(own) !== plain(others) && (
        <span className="small muted">{text.ownContents(describeAccess(own))}</span>
      )}
      {access.expires_at && (
        <span className="small muted">{text.ends(formatDate(access.expires_at))}</span>
      )}
    </span>
  );
}

interface ReportProps<Row> {
  label: string;
  queryKey: unknown[];
  fetchPage: (query: { limit: number; cursor?: string }) => Promise<ReportPage<Row>>;
  first: Pick<Column<Row>, 'header' | 'cell'>;
  sortKey: (row: Row) => string;
  isFile: (row: Row) => boolean;
  empty: ReactNode;
}

export function Report<Row extends { access: Details }>(props: ReportProps<Row>) {
  const { label, queryKey, fetchPage, first, sortKey, isFile, empty } = props;
  const query = useInfiniteQuery({
    queryKey: ['access', 'report', ...queryKey],
    queryFn: async ({ pageParam }): Promise<ReportPage<Row>> => {
      // The server ends a page after a fixed amount of work, even if it has found little.
      const entries: Row[] = [];
      let cursor = pageParam || undefined;
      do {
        const page = await fetchPage({ limit: PAGE_SIZE, cursor });
        entries.push(...page.entries);
        cursor = page.next_cursor ?? undefined;
      } while (cursor && entries.length < PAGE_SIZE);
      return { entries, next_cursor: cursor };
    },
    initialPageParam: '',
    getNextPageParam: (page) => page.next_cursor,
    staleTime: 0,
    gcTime: 0,
  });
  if (query.isError) return <ErrorState error={query.error} onRetry={query.refetch} />;
  if (!query.data) return <Loading />;
  const byKey = (one: Row, other: Row) => sortKey(one).localeCompare(sortKey(other));
  const rows = query.data.pages.flatMap((page) => page.entries.toSorted(byKey));
  if (rows.length === 0) return empty;
  const columns: Column<[number, Row]>[] = [
    { header: first.header, cell: ([, row]) => first.cell(row) },
    {
      header: permissionsText.access,
      cell: ([, row]) => (
        <>
          <Permissions access={row.access} isFile={isFile(row)} />
          <Reasons access={row.access} className="muted phone-only" />
        </>
      ),
    },
    { header: text.why, hideOnPhone: true, cell: ([, row]) => <Reasons access={row.access} /> },
  ];
  return (
    <div className="access-report">
      <Table label={label} columns={columns} rows={[...rows.entries()]} rowKey={([at]) => at} />
      {query.hasNextPage && (
        <div className="row">
          <span className="small muted">{text.partial}</span>
          <Button busy={query.isFetchingNextPage} onClick={() => void query.fetchNextPage()}>
            {commonText.showMore}
          </Button>
        </div>
      )}
    </div>
  );
}

/** Downloads the entire report at `path`, which is below /api/v1. */
export function ExportButton({ path }: { path: string }) {
  return (
    <Button icon={Download} onClick={() => download(`${BASE}/api/v1${path}?format=csv`)}>
      {text.exportCsv}
    </Button>
  );
}
