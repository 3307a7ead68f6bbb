import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { Dialog } from '../../components/Dialog';
import { Meter } from '../../components/Meter';
import { Loaded } from '../../components/States';
import { Time } from '../../components/Time';
import { formatBytes, formatNumber } from '../../format';
import { actionsColumn, type Dialogs, Facts, runAction, Section } from '../../forms/Forms';
import { PagedTable } from '../../forms/PagedTable';
import { backupRestoreText as text, backupsText, formsText } from '../../messages';

type Restore = Schemas['BackupRestore'];

export const RESTORES_KEY = 'backup-restores';
const PATH = '/api/v1/cluster/backups/restores';
const REPORT_POLL_MS = 1000;
const LIST_POLL_MS = 5000;
const TONES = { queued: '', running: '', succeeded: 'success', failed: 'danger', cancelled: '' };

const place = (share: string, path?: string | null) =>
  path === '/' ? share : share + (path ?? '');

function State({ restore: { job, failures } }: { restore: Restore }) {
  const [tone, label] =
    job.status === 'succeeded' && failures > 0
      ? ['warning', backupsText.incomplete]
      : [TONES[job.status], backupsText.states[job.status]];
  return <span className={`badge badge-${tone}`}>{label}</span>;
}

function Report({ restore }: { restore: Restore }) {
  const { job, issues, restored_share_name: share } = restore;
  const params = { path: { id: job.id } };
  const stop = () =>
    void runAction([RESTORES_KEY], api.POST('/api/v1/jobs/{id}/cancel', { params }));
  return (
    <div className="stack">
      <div className="row" role="status">
        <strong className="grow wrap-anywhere">{place(restore.share_name, restore.path)}</strong>
        <State restore={restore} />
        {!job.finished_at && <Button onClick={stop}>{text.stop}</Button>}
      </div>
      {!job.finished_at && (
        <Meter
          kind="progress"
          label={formsText.status}
          value={job.progress.done}
          max={job.progress.total ?? 0}
        />
      )}
      {job.error && (
        <p className="notice notice-danger wrap-anywhere" lang="en">
          {job.error.message}
        </p>
      )}
      {share && (
        <p className="wrap-anywhere">{text.location(place(share, restore.restored_path))}</p>
      )}
      <Facts
        facts={[
          [text.folders, formatNumber(restore.folders)],
          [formsText.files, formatNumber(restore.files)],
          [formsText.versions, formatNumber(restore.older_versions)],
          [backupsText.size, formatBytes(restore.bytes)],
          [text.failures, formatNumber(restore.failures)],
        ]}
      />
      {issues.map(({ kind, subject, detail }, index) => (
        <div key={index} className="wrap-anywhere">
          <p>{subject}</p>
          <p className="small muted">
            {text.issues[kind]} <span lang={kind === 'failed' ? 'en' : undefined}>{detail}</span>
          </p>
        </div>
      ))}
      {restore.has_more_issues && <p className="muted">{text.moreIssues}</p>}
    </div>
  );
}

function ReportDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const query = useQuery({
    queryKey: [RESTORES_KEY, id],
    queryFn: () => unwrap(api.GET(`${PATH}/{id}`, { params: { path: { id } } })),
    refetchInterval: ({ state }) => !state.data?.job.finished_at && REPORT_POLL_MS,
  });
  return (
    <Dialog size="wide" title={text.report} onClose={onClose}>
      <Loaded query={query}>{(restore) => <Report restore={restore} />}</Loaded>
    </Dialog>
  );
}

export const openReport = (dialogs: Dialogs, id: string) =>
  dialogs.open((onClose) => <ReportDialog id={id} onClose={onClose} />);

export function Restores({ dialogs }: { dialogs: Dialogs }) {
  return (
    <Section title={text.list}>
      <PagedTable
        label={text.list}
        queryKey={[RESTORES_KEY]}
        fetchPage={(query) => api.GET(PATH, { params: { query } })}
        rowsOf={(page) => page.restores}
        rowKey={(one) => one.job.id}
        refetchInterval={LIST_POLL_MS}
        empty={<p className="muted">{text.none}</p>}
        columns={[
          { header: backupsText.started, cell: (one) => <Time value={one.job.created_at} /> },
          { header: text.selection, cell: (one) => place(one.share_name, one.path) },
          { header: backupsText.number, hideOnPhone: true, cell: (one) => one.backup },
          { header: formsText.status, cell: (one) => <State restore={one} /> },
          {
            ...actionsColumn,
            cell: (one) => (
              <Button onClick={() => openReport(dialogs, one.job.id)}>{text.report}</Button>
            ),
          },
        ]}
      />
    </Section>
  );
}
