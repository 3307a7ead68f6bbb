import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { ShieldBan, ShieldCheck, Trash2 } from 'lucide-react';
import { useEffect, useRef } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { invalidate } from '../api/queries';
import { describeVerdict } from '../antivirus/verdicts';
import { Button } from '../components/Button';
import { Checkbox } from '../components/Field';
import { Page } from '../components/Page';
import { Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import { Time } from '../components/Time';
import { splitPath } from '../files/items';
import { formatNumber } from '../format';
import {
  actionsColumn,
  type Dialogs,
  Facts,
  InlineForm,
  RowMenu,
  runAction,
  Section,
  useDialogs,
} from '../forms/Forms';
import { antivirusText as text, commonText, filesText, formsText } from '../messages';
import { useActsAs } from './roles';
import { fetchScanSummary, isScanningUsed } from './scanSummary';

type Summary = Schemas['AntivirusSummary'];
type InfectedFile = Schemas['InfectedFile'];

const POLL_MS = 3000;
/** The server stops counting here. */
const COUNT_MAX = 10_000;
const ENABLE_COMMAND = 'scaidrived antivirus enable --clamd /run/clamav/clamd.ctl';
const VERSION = '/api/v1/admin/antivirus/files/{id}/versions/{number}';
const FILES_KEY = ['antivirus', 'files'];
const refreshes = ['antivirus', 'files'];

const formatCount = (count: number) => formatNumber(count) + (count >= COUNT_MAX ? '+' : '');

function Status({ summary }: { summary: Summary }) {
  const { is_enabled, is_scanner_down, signatures_outdated } = summary;
  const isOperator = useActsAs()('super_admin');
  const state = !is_enabled ? 'off' : is_scanner_down ? 'down' : 'on';
  const tone = { off: '', down: 'danger', on: 'success' }[state];
  return (
    <Section
      card
      title={formsText.status}
      description={text.hints[state]}
      actions={<span className={`badge badge-${tone}`}>{text.states[state]}</span>}
    >
      {!is_enabled && <p>{isOperator ? text.howToEnable : text.askOperator}</p>}
      {!is_enabled && isOperator && <code className="notice wrap-anywhere">{ENABLE_COMMAND}</code>}
      {is_enabled && signatures_outdated && (
        <p className="notice notice-warning">{text.outdated}</p>
      )}
      {is_enabled && (
        <Facts
          facts={[
            [text.blockedCount, formatCount(summary.infected_versions)],
            [text.releasedCount, formatCount(summary.released_versions)],
            [text.waitingCount, formatCount(summary.waiting_versions)],
          ]}
        />
      )}
    </Section>
  );
}

function Policy({ saved }: { saved: Summary['unscanned_files'] }) {
  const save = async (form: FormData) => {
    const unscanned_files = form.get('unscanned_files') === 'refuse' ? 'refuse' : 'allow';
    if (unscanned_files === saved) return;
    await api.PUT('/api/v1/admin/antivirus/policy', { body: { unscanned_files } });
  };
  return (
    <Section card title={text.policy} description={text.policyHint}>
      <InlineForm saved={{ unscanned_files: saved }} refreshes={refreshes} onSubmit={save}>
        <div className="choices" role="radiogroup" aria-label={text.policy}>
          {(['allow', 'refuse'] as const).map((value) => (
            <Checkbox
              key={value}
              type="radio"
              name="unscanned_files"
              value={value}
              label={text.policies[value]}
              hint={text.policyHints[value]}
              defaultChecked={value === saved}
            />
          ))}
        </div>
      </InlineForm>
    </Section>
  );
}

function Actions({ file, dialogs }: { file: InfectedFile; dialogs: Dialogs }) {
  const name = splitPath(file.path)[1];
  const params = { path: { id: file.file_id, number: file.version } };
  const release = () =>
    dialogs.confirm({
      title: text.releaseTitle(name),
      message: file.cause ? text.releaseUnscanned : text.releaseWarning(file.signature),
      submitLabel: text.release,
      refreshes,
      onSubmit: () => api.PUT(`${VERSION}/release`, { params }),
    });
  const block = () => void runAction(refreshes, api.DELETE(`${VERSION}/release`, { params }));
  const kind = !file.is_current ? 'old' : file.is_trashed ? 'trashed' : 'current';
  const remove = () =>
    dialogs.confirm({
      title: text.deleteTitle(file.version, name),
      message: text.deleteWarnings[kind],
      submitLabel: filesText.delete,
      refreshes,
      onSubmit: () => api.DELETE(VERSION, { params }),
    });
  const deletion = { label: filesText.delete, icon: Trash2, danger: true, onSelect: remove };
  const items = file.is_released
    ? [{ label: text.blockAgain, icon: ShieldBan, onSelect: block }]
    : [
        { label: text.release, icon: ShieldCheck, onSelect: release },
        ...(file.cause ? [] : [deletion]),
      ];
  return <RowMenu name={name} items={items} />;
}

function FileCell({ file }: { file: InfectedFile }) {
  const version = file.is_current ? text.version : text.oldVersion;
  const facts = [file.share_name, version(file.version), file.is_trashed && text.trashed];
  return (
    <div className="wrap-anywhere">
      <bdi>{file.path}</bdi>
      <p className="small muted">{facts.filter(Boolean).join(' · ')}</p>
    </div>
  );
}

function FindingCell({ file }: { file: InfectedFile }) {
  if (file.cause)
    return (
      <>
        {file.is_released && <span className="badge badge-warning">{text.released}</span>}
        <p className="small">
          {
            describeVerdict({ status: 'not_scanned', cause: file.cause, is_withheld: false })
              .sentence
          }
        </p>
      </>
    );
  return (
    <>
      <span className={`badge badge-${file.is_released ? 'warning' : 'danger'}`}>
        {file.is_released ? text.released : text.blocked}
      </span>
      <p className="small wrap-anywhere" translate="no">
        {file.signature}
      </p>
    </>
  );
}

/** Lists the infected files, or those that the scanner could not check. */
function ListedFiles({ summary, notScanned }: { summary: Summary; notScanned?: boolean }) {
  const title = notScanned ? text.unscannedFiles : text.files;
  const dialogs = useDialogs();
  const query = useInfiniteQuery({
    queryKey: [...FILES_KEY, notScanned],
    staleTime: 0,
    initialPageParam: undefined as string | undefined,
    queryFn: ({ pageParam: cursor }) =>
      unwrap(
        api.GET('/api/v1/admin/antivirus/files', {
          params: { query: { cursor, not_scanned: notScanned } },
        }),
      ),
    getNextPageParam: (page) => page.next_cursor,
  });
  // The list can have many pages, so it is read again only when the counts change.
  const counts = notScanned
    ? String(summary.not_scanned_versions)
    : [summary.infected_versions, summary.released_versions].join();
  const listedCounts = useRef(counts);
  useEffect(() => {
    if (listedCounts.current !== counts) void invalidate(FILES_KEY);
    listedCounts.current = counts;
  }, [counts]);
  const files = query.data?.pages.flatMap((page) => page.files) ?? [];
  const columns: Column<InfectedFile>[] = [
    { header: text.file, cell: (file) => <FileCell file={file} /> },
    { header: text.finding, cell: (file) => <FindingCell file={file} /> },
    {
      header: text.uploadedBy,
      hideOnPhone: true,
      cell: (file) => file.uploader_name ?? commonText.unknownPerson,
    },
    { header: text.foundAt, hideOnPhone: true, cell: (file) => <Time value={file.found_at} /> },
    { ...actionsColumn, cell: (file) => <Actions file={file} dialogs={dialogs} /> },
  ];
  const rowKey = (file: InfectedFile) => `${file.file_id} ${file.version}`;
  return (
    <Section card title={title} description={notScanned ? text.unscannedHint : text.filesHint}>
      <Loaded query={query}>
        {() =>
          files.length > 0 ? (
            <Table label={title} rows={files} rowKey={rowKey} columns={columns} />
          ) : (
            <p className="muted">{text.noFiles}</p>
          )
        }
      </Loaded>
      {query.hasNextPage && (
        <Button busy={query.isFetchingNextPage} onClick={() => void query.fetchNextPage()}>
          {commonText.showMore}
        </Button>
      )}
      {dialogs.element}
    </Section>
  );
}

export function Antivirus() {
  const query = useQuery({
    queryKey: ['antivirus', 'summary'],
    queryFn: fetchScanSummary,
    refetchInterval: POLL_MS,
  });
  return (
    <Page title={text.title} description={text.description}>
      <Loaded query={query}>
        {(summary) => (
          <>
            <Status summary={summary} />
            {isScanningUsed(summary) && <ListedFiles summary={summary} />}
            {summary.is_enabled && !!summary.not_scanned_versions && (
              <ListedFiles summary={summary} notScanned />
            )}
            {summary.is_enabled && <Policy saved={summary.unscanned_files} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}
