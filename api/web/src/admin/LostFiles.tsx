import { keepPreviousData, useInfiniteQuery, useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import { formatBytes } from '../format';
import { Section } from '../forms/Forms';
import { formsText, lostFilesText as text } from '../messages';
import { RepairButton } from './backups/RepairButton';
import { polled } from './Repair';
import { TenantName } from './TenantName';

type LostFile = Schemas['LostFile'];

const RETRY_MS = 3000;

/** Skips the empty pages that the server returns while it searches a large tenant. */
async function fetchFiles(cursor: string | undefined, signal: AbortSignal) {
  for (let query = { cursor }; ;) {
    const page: Schemas['LostFileList'] = await unwrap(
      api.GET('/api/v1/cluster/lost-files', { params: { query }, signal }),
    );
    if (page.files.length > 0 || !page.next_cursor) return page;
    query = { cursor: page.next_cursor };
  }
}

function stateOf(file: LostFile) {
  if (file.conflict_id) return text.conflict;
  if (file.is_trashed) return text.trashed;
  return file.is_current ? text.current : text.old;
}

function Files({ lostChunks }: { lostChunks: number }) {
  // The search is too expensive to poll, so it is repeated only when the count changes.
  const query = useInfiniteQuery({
    queryKey: ['cluster', 'lost-files', lostChunks],
    initialPageParam: undefined as string | undefined,
    queryFn: ({ pageParam, signal }) => fetchFiles(pageParam, signal),
    getNextPageParam: (page) => page.next_cursor,
    placeholderData: keepPreviousData,
    // A node counts a loss a moment before the cluster records it.
    refetchInterval: ({ state }) => state.data?.pages[0]?.lost_chunks === 0 && RETRY_MS,
  });
  const files = query.data?.pages.flatMap((page) => page.files) ?? [];
  const columns: Column<LostFile>[] = [
    { header: text.tenant, cell: (file) => <TenantName name={file.tenant_name} /> },
    { header: text.share, cell: (file) => file.share_name },
    { header: text.path, cell: (file) => <span className="wrap-anywhere">{file.path}</span> },
    { header: text.version, cell: (file) => file.version },
    { header: formsText.status, cell: stateOf },
    { header: text.size, align: 'end', hideOnPhone: true, cell: (file) => formatBytes(file.size) },
  ];
  const rowKey = (file: LostFile) => [file.file_id, file.version, file.conflict_id].join();
  return (
    <Section
      card
      title={text.title}
      description={text.hint}
      actions={<RepairButton refreshes={['cluster']} />}
    >
      <Loaded query={query}>
        {() =>
          files.length > 0 ? (
            <Table label={text.title} rows={files} rowKey={rowKey} columns={columns} />
          ) : (
            <p className="muted">{text.none}</p>
          )
        }
      </Loaded>
      {query.hasNextPage && (
        <Button disabled={query.isFetching} onClick={() => void query.fetchNextPage()}>
          {text.more}
        </Button>
      )}
    </Section>
  );
}

/** Shows nothing unless chunks are lost. */
export function LostFiles() {
  const repair = useQuery(polled('repair', () => unwrap(api.GET('/api/v1/cluster/repair'))));
  const lostChunks = repair.data?.lost_chunks ?? 0;
  return lostChunks > 0 && <Files lostChunks={lostChunks} />;
}
