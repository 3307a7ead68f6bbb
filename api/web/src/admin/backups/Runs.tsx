import { useState } from 'react';

import { api, type Schemas } from '../../api/client';
import { Button } from '../../components/Button';
import { Meter } from '../../components/Meter';
import { Table } from '../../components/Table';
import { Time } from '../../components/Time';
import { formatBytes, formatNumber } from '../../format';
import { runAction, Section } from '../../forms/Forms';
import { backupsText as text, commonText, formsText } from '../../messages';

type Run = Schemas['BackupRun'];

const RUNS_SHOWN = 10;
const TONES = { queued: '', running: '', succeeded: 'success', failed: 'danger', cancelled: '' };

export function CurrentRun({ run }: { run: Run }) {
  const cancel = () => void runAction(['backups'], api.POST('/api/v1/cluster/backups/cancel'));
  const title = text.running[run.kind];
  const done = formsText.usedOf(formatBytes(run.done_bytes), formatBytes(run.bytes));
  return (
    <Section
      card
      title={title}
      description={run.error ? text.retrying : run.bytes > 0 ? done : undefined}
      actions={<Button onClick={cancel}>{commonText.cancel}</Button>}
    >
      <Meter kind="progress" label={title} value={run.done_bytes} max={run.bytes} />
      {run.error && (
        <p className="notice notice-warning wrap-anywhere" lang="en">
          {run.error}
        </p>
      )}
    </Section>
  );
}

function Result({ run }: { run: Run }) {
  return (
    <>
      <span className={`badge badge-${TONES[run.state]}`}>{text.states[run.state]}</span>
      {run.error && (
        <p className="small muted wrap-anywhere" lang="en">
          {run.error}
        </p>
      )}
      {run.state === 'succeeded' && run.damaged_chunks > 0 && !run.damaged_backups && (
        <p className="small muted">{text.repaired(formatNumber(run.damaged_chunks))}</p>
      )}
      {!!run.damaged_backups && (
        <p className="small danger">{text.damagedCount(formatNumber(run.damaged_backups))}</p>
      )}
      {!!run.freed_bytes && (
        <p className="small muted">{text.freed(formatBytes(run.freed_bytes))}</p>
      )}
      {!!run.retained_bytes && (
        <p className="small muted">{text.retained(formatBytes(run.retained_bytes))}</p>
      )}
    </>
  );
}

const coversSeveral = (run: Run) => run.kind === 'verify' && (run.checked_backups ?? 0) > 1;

export function History({ runs }: { runs: Run[] }) {
  const [limit, setLimit] = useState(RUNS_SHOWN);
  const showAll = <Button onClick={() => setLimit(Infinity)}>{text.showAll}</Button>;
  return (
    <Section title={text.history} actions={runs.length > limit && showAll}>
      <Table
        label={text.history}
        rows={runs.slice(0, limit)}
        rowKey={(run) => run.id}
        columns={[
          { header: text.started, cell: (run) => <Time value={run.started_at} /> },
          { header: text.kind, cell: (run) => text.kinds[run.kind] },
          {
            header: text.number,
            hideOnPhone: true,
            cell: (run) => (coversSeveral(run) ? null : run.backup),
          },
          { header: formsText.status, cell: (run) => <Result run={run} /> },
          {
            header: text.sent,
            hideOnPhone: true,
            align: 'end',
            cell: (run) => formatBytes(run.uploaded_bytes),
          },
          {
            header: text.verified,
            hideOnPhone: true,
            align: 'end',
            cell: (run) => formatBytes(run.verified_bytes),
          },
        ]}
      />
    </Section>
  );
}
