import { useInfiniteQuery } from '@tanstack/react-query';
import { Search } from 'lucide-react';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { TextField } from '../../components/Field';
import { ErrorState, Loaded } from '../../components/States';
import { type Column, Table } from '../../components/Table';
import { Time } from '../../components/Time';
import { formatBytes } from '../../format';
import { actionsColumn, type Dialogs, runAction, Section } from '../../forms/Forms';
import { backupRestoreText as text, backupsText, formsText } from '../../messages';
import { TenantName } from '../TenantName';
import { openReport, RESTORES_KEY } from './Restores';

type Match = Schemas['BackupMatch'];

const PATH = '/api/v1/cluster/backups';
const PAGE_ROWS = 100;

const stateKey = ({ entry, share_id, path, version }: Match) =>
  [entry.id, entry.trashed_at, share_id, version, path].join();

/** Keeps the newest backup of those in which an item is the same. */
function distinct(matches: Match[]): Match[] {
  const seen = new Set<string>();
  return matches.filter((match) => !seen.has(stateKey(match)) && seen.add(stateKey(match)));
}

/** Joins the server's pages, each of which covers at most one backup. */
async function fetchMatches(pattern: string, from: string | undefined, signal: AbortSignal) {
  const skipped: Schemas['SkippedBackup'][] = [];
  let matches: Match[] = [];
  let cursor = from;
  do {
    const params = { query: { pattern, cursor, limit: PAGE_ROWS } };
    const page: Schemas['BackupMatchList'] = await unwrap(
      api.GET(`${PATH}/matches`, { params, signal }),
    );
    matches = distinct([...matches, ...page.matches]);
    skipped.push(...page.skipped);
    cursor = page.next_cursor ?? undefined;
  } while (cursor && matches.length < PAGE_ROWS);
  return { matches, skipped, cursor };
}

function columns(dialogs: Dialogs): Column<Match>[] {
  const restore = ({ backup, tenant_id: tenant, share_id: share, entry }: Match) => {
    const body = { backup, tenant, share, path: entry.id };
    const started = unwrap(api.POST(`${PATH}/restores`, { body }));
    void runAction([RESTORES_KEY], started, ({ job }) => openReport(dialogs, job.id));
  };
  const name = (one: Match) => (
    <>
      <p className="wrap-anywhere">{one.share_name + one.path}</p>
      <p className="small muted">
        <TenantName name={one.tenant_name} />{' '}
        {one.entry.trashed_at && <span className="badge">{text.trashed}</span>}
      </p>
    </>
  );
  return [
    { header: formsText.name, cell: name },
    { header: text.newestBackup, cell: (one) => one.backup },
    {
      header: text.modified,
      hideOnPhone: true,
      cell: ({ entry }) => entry.modified_at && <Time value={entry.modified_at} />,
    },
    {
      header: backupsText.size,
      hideOnPhone: true,
      cell: ({ entry }) => entry.size != null && formatBytes(entry.size),
    },
    {
      ...actionsColumn,
      cell: (one) => (
        <Button onClick={() => restore(one)}>
          {one.entry.kind === 'file' ? text.submit.file : text.submit.folder}
        </Button>
      ),
    },
  ];
}

/** `serial` counts the searches, because the backups can change between two for one pattern. */
interface BackupSearch {
  pattern: string;
  serial: number;
}

function Matches({ pattern, serial, dialogs }: BackupSearch & { dialogs: Dialogs }) {
  const query = useInfiniteQuery({
    queryKey: ['backup-matches', pattern, serial],
    gcTime: 0,
    initialPageParam: undefined as string | undefined,
    queryFn: ({ pageParam, signal }) => fetchMatches(pattern, pageParam, signal),
    getNextPageParam: (page) => page.cursor,
    // A search reads the metadata of every backup.
    staleTime: Infinity,
  });
  const pages = query.data?.pages ?? [];
  const rows = distinct(pages.flatMap((page) => page.matches));
  const skipped = pages.flatMap((page) => page.skipped);
  return (
    <Loaded query={query}>
      {() => (
        <>
          {skipped.map(({ backup, reason }) => (
            <p key={backup} className="notice notice-warning wrap-anywhere">
              {text.notSearched(String(backup))} <span lang="en">{reason}</span>
            </p>
          ))}
          {rows.length > 0 ? (
            <Table label={text.find} rows={rows} rowKey={stateKey} columns={columns(dialogs)} />
          ) : (
            <p className="muted">{text.noMatches}</p>
          )}
          {query.isError && <ErrorState error={query.error} />}
          {query.hasNextPage && (
            <Button busy={query.isFetching} onClick={() => void query.fetchNextPage()}>
              {text.searchOn}
            </Button>
          )}
        </>
      )}
    </Loaded>
  );
}

export function FindInBackups({ dialogs }: { dialogs: Dialogs }) {
  const [typed, setTyped] = useState('');
  const [search, setSearch] = useState<BackupSearch>({ pattern: '', serial: 0 });
  return (
    <Section title={text.find} description={text.findHint}>
      <form
        className="row"
        onSubmit={(event) => {
          event.preventDefault();
          setSearch({ pattern: typed.trim(), serial: search.serial + 1 });
        }}
      >
        <div className="grow">
          <TextField
            hideLabel
            label={text.pattern}
            placeholder={text.pattern}
            value={typed}
            onChange={(event) => setTyped(event.target.value)}
          />
        </div>
        <Button type="submit" icon={Search}>
          {text.search}
        </Button>
      </form>
      {search.pattern && <Matches {...search} dialogs={dialogs} />}
    </Section>
  );
}
