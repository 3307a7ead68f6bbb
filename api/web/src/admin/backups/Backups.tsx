import { useQuery } from '@tanstack/react-query';
import {
  ArchiveRestore,
  DatabaseBackup,
  Eraser,
  Pause,
  Pencil,
  Play,
  ShieldCheck,
  Trash2,
} from 'lucide-react';

import { api, type Schemas, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { Page } from '../../components/Page';
import { EmptyState, Loaded } from '../../components/States';
import { Table } from '../../components/Table';
import { Time } from '../../components/Time';
import { toastError } from '../../components/Toast';
import { formatBytes, formatDateTime, formatDuration, formatNumber } from '../../format';
import {
  actionsColumn,
  type Dialogs,
  Facts,
  RowMenu,
  runAction,
  Section,
  useDialogs,
} from '../../forms/Forms';
import { backupRestoreText, backupsText as text, formsText } from '../../messages';
import { AddButton } from '../parts';
import { FindInBackups } from './FindInBackups';
import { RestoreDialog } from './RestoreDialog';
import { openReport, Restores } from './Restores';
import { CurrentRun, History } from './Runs';
import { ScheduleDialog } from './ScheduleDialog';

type Status = Schemas['BackupStatus'];
type Snapshot = Schemas['BackupSnapshot'];
interface Props {
  status: Status;
  dialogs: Dialogs;
}

const PATH = '/api/v1/cluster/backups';
const RUNNING_POLL_MS = 1000;
const IDLE_POLL_MS = 15_000;
const refreshes = ['backups'];

const currentRun = (status?: Status) => status?.runs.find((run) => !run.finished_at);
const start = (body: Schemas['StartBackupRun']) =>
  void runAction(refreshes, api.POST(`${PATH}/runs`, { body }));

function edit({ status: { schedule, recovery_key_fingerprint }, dialogs }: Props) {
  const open = (recoveryKey?: string) =>
    dialogs.open((onClose) => <ScheduleDialog {...{ schedule, recoveryKey, onClose }} />);
  if (recovery_key_fingerprint) open();
  else
    unwrap(api.GET(`${PATH}/new-recovery-key`)).then((key) => open(key.recovery_key), toastError);
}

function Problems({ status }: { status: Status }) {
  const damaged = status.damaged_backups?.length ?? 0;
  return (
    <>
      {damaged > 0 && (
        <p className="notice notice-danger" role="alert">
          <strong>{text.damagedCount(formatNumber(damaged))}</strong>
          <br />
          {text.damagedHint}
        </p>
      )}
      {status.recovery_key_outdated && <p className="notice notice-warning">{text.keyOutdated}</p>}
    </>
  );
}

function Schedule({ status, dialogs, schedule }: Props & { schedule: Schemas['BackupSchedule'] }) {
  const { paused, next_run_at, last_backup_at, runs } = status;
  const stored = runs.find((run) => run.stored_bytes != null)?.stored_bytes;
  const isBusy = !!currentRun(status);
  const toggle = () =>
    void runAction(refreshes, api.PATCH(`${PATH}/schedule`, { body: { paused: !paused } }));
  const remove = () =>
    dialogs.confirm({
      title: text.remove,
      message: text.removeWarning,
      submitLabel: formsText.remove,
      refreshes,
      onSubmit: () => api.DELETE(`${PATH}/schedule`),
    });
  const prune = () =>
    dialogs.confirm({
      title: text.prune,
      message: text.pruneWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.POST(`${PATH}/runs`, { body: { kind: 'prune' } }),
    });
  const items = [
    { label: formsText.edit, icon: Pencil, onSelect: () => edit({ status, dialogs }) },
    { label: paused ? text.resume : text.pause, icon: paused ? Play : Pause, onSelect: toggle },
    { label: text.prune, icon: Eraser, onSelect: prune },
    { label: text.remove, icon: Trash2, danger: true, onSelect: remove },
  ];
  return (
    <section className="card section">
      <div className="row">
        <h2 className="grow wrap-anywhere">{schedule.target.location}</h2>
        <RowMenu name={schedule.target.location} items={items} />
      </div>
      {status.error && (
        <p className="notice notice-danger wrap-anywhere" role="alert">
          <strong>{text.failed}</strong>
          <br />
          <span lang="en">{status.error}</span>
        </p>
      )}
      <Problems status={status} />
      <Facts
        facts={[
          [text.last, last_backup_at ? <Time value={last_backup_at} /> : formsText.never],
          [text.next, next_run_at ? formatDateTime(next_run_at) : text.paused],
          [text.interval, formatDuration((schedule.interval_minutes ?? 0) * 60)],
          [text.stored, stored == null ? formsText.unavailable : formatBytes(stored)],
          [text.fingerprint, <code key="key">{status.recovery_key_fingerprint}</code>],
        ]}
      />
      <div className="row wrap">
        <Button variant="primary" disabled={isBusy} onClick={() => start({ kind: 'backup' })}>
          {text.runNow}
        </Button>
        <Button disabled={isBusy || !last_backup_at} onClick={() => start({ kind: 'verify' })}>
          {text.verifyNow}
        </Button>
      </div>
    </section>
  );
}

function SnapshotState({ snapshot: { damage, error, lost_chunks } }: { snapshot: Snapshot }) {
  const reason = damage ?? error;
  if (reason) {
    return (
      <>
        <span className="badge badge-danger">{text.damaged}</span>
        <p className="small muted wrap-anywhere" lang="en">
          {reason}
        </p>
      </>
    );
  }
  const [tone, label] = lost_chunks > 0 ? ['warning', text.incomplete] : ['success', text.complete];
  return <span className={`badge badge-${tone}`}>{label}</span>;
}

function deleteItem(dialogs: Dialogs, backup: number) {
  const onSelect = () =>
    dialogs.confirm({
      title: text.deleteBackup(String(backup)),
      message: text.deleteWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.POST(`${PATH}/runs`, { body: { kind: 'delete', backup } }),
    });
  return { label: formsText.delete, icon: Trash2, danger: true, onSelect };
}

function Snapshots({ status, dialogs }: Props) {
  const lastRun = status.runs.find((run) => run.finished_at);
  const query = useQuery({
    queryKey: [
      'backup-snapshots',
      status.schedule?.target,
      status.recovery_key_fingerprint,
      lastRun?.id,
    ],
    queryFn: () => unwrap(api.GET(`${PATH}/snapshots`)),
    // It reads the target, which changes only with the parts of the key.
    staleTime: Infinity,
    gcTime: 0,
  });
  const restore = (backup: number) =>
    dialogs.open((onClose) => (
      <RestoreDialog {...{ backup, onClose }} onStarted={(id) => openReport(dialogs, id)} />
    ));
  const menu = ({ number: backup }: Snapshot) => (
    <RowMenu
      name={text.numbered(String(backup))}
      items={[
        { label: backupRestoreText.open, icon: ArchiveRestore, onSelect: () => restore(backup) },
        {
          label: text.verifyNow,
          icon: ShieldCheck,
          onSelect: () => start({ kind: 'verify', backup }),
        },
        ...(backup === query.data?.snapshots[0]?.number ? [] : [deleteItem(dialogs, backup)]),
      ]}
    />
  );
  if (query.data?.snapshots.length === 0) return null;
  return (
    <Section title={text.snapshots}>
      <Loaded query={query}>
        {({ snapshots }) => (
          <Table
            label={text.snapshots}
            rows={snapshots}
            rowKey={(one) => String(one.number)}
            columns={[
              { header: text.number, cell: (one) => one.number },
              {
                header: text.created,
                cell: (one) => one.created_at && formatDateTime(one.created_at),
              },
              { header: formsText.status, cell: (one) => <SnapshotState snapshot={one} /> },
              {
                header: text.verified,
                hideOnPhone: true,
                cell: (one) => one.verified_at && <Time value={one.verified_at} />,
              },
              { header: text.size, align: 'end', cell: (one) => formatBytes(one.bytes) },
              { ...actionsColumn, cell: menu },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}

function Content(props: Props) {
  const { schedule, runs } = props.status;
  if (!schedule) {
    return (
      <EmptyState icon={DatabaseBackup} title={text.none} hint={text.noneHint}>
        <AddButton label={text.setUp} onClick={() => edit(props)} />
      </EmptyState>
    );
  }
  const current = currentRun(props.status);
  return (
    <div className="stack">
      <Schedule {...props} schedule={schedule} />
      {current && <CurrentRun run={current} />}
      <Snapshots {...props} />
      <FindInBackups dialogs={props.dialogs} />
      <Restores dialogs={props.dialogs} />
      {runs.length > 0 && <History runs={runs} />}
    </div>
  );
}

export function Backups() {
  const dialogs = useDialogs();
  const query = useQuery({
    queryKey: refreshes,
    queryFn: () => unwrap(api.GET(PATH)),
    refetchInterval: ({ state }) => (currentRun(state.data) ? RUNNING_POLL_MS : IDLE_POLL_MS),
  });
  return (
    <Page title={text.title} description={text.description}>
      <Loaded query={query}>{(status) => <Content {...{ status, dialogs }} />}</Loaded>
      {dialogs.element}
    </Page>
  );
}
