import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { knownOr } from '../api/enums';
import { Button } from '../components/Button';
import { Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import { formatBytes } from '../format';
import { actionsColumn, type Dialogs, EditDialog, Section } from '../forms/Forms';
import { clusterText, formsText, layoutText as text } from '../messages';
import { LayoutDialog } from './LayoutDialog';
import { polled } from './Repair';

type Drive = Schemas['ClusterDrive'];
type DriveList = Schemas['ClusterDriveList'];

/** As many as `scaidrived drive list` shows. */
const ID_DIGITS = 8;
const TONES = {
  healthy: 'success',
  full: 'warning',
  failing: 'danger',
  hung: 'danger',
  missing: 'danger',
  unknown: 'warning',
};

const nameOf = ({ path, id }: Drive) => path ?? id?.slice(0, ID_DIGITS) ?? '';
const sizeOf = (bytes?: number | null) => (bytes == null ? '–' : formatBytes(bytes));
const freeOf = ({ free_bytes: free, total_bytes: total }: Drive) =>
  total == null ? sizeOf(free) : formsText.usedOf(sizeOf(free), sizeOf(total));

const describeCapacity = ({ usable_bytes: total, usable_free_bytes: free }: DriveList) =>
  total == null ? text.usableUnknown : text.usable(sizeOf(total), sizeOf(free));

function State({ drive }: { drive: Drive }) {
  const state = knownOr(TONES, drive.state, 'unknown');
  return <span className={`badge badge-${TONES[state]}`}>{text.states[state]}</span>;
}

/** Columns on a wide screen, and lines below the path on a phone. */
const DETAILS: Column<Drive>[] = [
  { header: text.state, cell: (drive) => <State drive={drive} /> },
  { header: text.usage, cell: ({ usage }) => text.usages[knownOr(text.usages, usage, 'unknown')] },
  { header: text.live, align: 'end', cell: (drive) => sizeOf(drive.live_bytes) },
  { header: text.retired, align: 'end', cell: (drive) => sizeOf(drive.retired_bytes) },
  { header: text.free, align: 'end', cell: freeOf },
];

function Path({ drive }: { drive: Drive }) {
  return (
    <>
      <span className="wrap-anywhere" translate="no">
        {nameOf(drive)}
      </span>
      {DETAILS.map(({ header, cell }) => (
        <p key={header} className="phone-only small">
          <span className="muted">{header}</span> {cell(drive)}
        </p>
      ))}
    </>
  );
}

function StagingButton({ isStaged, dialogs }: { isStaged: boolean; dialogs: Dialogs }) {
  const title = isStaged ? text.applyStaged : text.stage;
  const render = (onClose: () => void) =>
    isStaged ? (
      <LayoutDialog
        {...{ title, onClose }}
        message={text.applyHint}
        submitLabel={text.apply}
        change={{ apply_staged: true }}
      />
    ) : (
      <EditDialog
        {...{ title, onClose }}
        submitLabel={title}
        refreshes={['cluster']}
        onSubmit={() => api.POST('/api/v1/cluster/layout/stage')}
      >
        <p>{text.stageHint}</p>
      </EditDialog>
    );
  return <Button onClick={() => dialogs.open(render)}>{title}</Button>;
}

export function Drives({ nodes, dialogs }: { nodes?: Schemas['Node'][]; dialogs: Dialogs }) {
  const query = useQuery(polled('drives', () => unwrap(api.GET('/api/v1/cluster/drives'))));
  const list = query.data;
  const renderAction = (drive: Drive) => {
    const { id, node_id, usage } = drive;
    const isActive = usage === 'active';
    // One drive must remain, and the drives of a draining node return only with their node.
    const canChange = isActive
      ? list?.drives.some((other) => other.id !== id && other.usage === 'active')
      : ['draining', 'drained'].includes(usage) &&
        nodes?.some((node) => node.id === node_id && node.seat !== 'drains');
    if (!id || !canChange) return null;
    const submitLabel = isActive ? clusterText.drain : text.resume;
    const render = (onClose: () => void) => (
      <LayoutDialog
        {...{ submitLabel, onClose }}
        title={isActive ? text.drainTitle : text.resumeTitle}
        message={(isActive ? text.drainHint : text.resumeHint)(nameOf(drive), node_id)}
        change={isActive ? { drain_drives: [id] } : { resume_drives: [id] }}
      />
    );
    return <Button onClick={() => dialogs.open(render)}>{submitLabel}</Button>;
  };
  return (
    <Section
      card
      title={clusterText.drives}
      description={list && describeCapacity(list)}
      actions={list && <StagingButton isStaged={list.is_staged} dialogs={dialogs} />}
    >
      {list?.is_staged && <p className="notice">{text.stageHint}</p>}
      <Loaded query={query}>
        {({ drives }) => (
          <Table
            label={clusterText.drives}
            rows={drives}
            rowKey={(drive) => `${drive.node_id}:${drive.id ?? drive.path}`}
            columns={[
              { header: text.node, cell: (drive) => drive.node_id },
              { header: text.path, cell: (drive) => <Path drive={drive} /> },
              ...DETAILS.map((column) => ({ ...column, hideOnPhone: true })),
              { ...actionsColumn, cell: renderAction },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}
