import { useQuery } from '@tanstack/react-query';
import {
  Cable,
  Eye,
  FileWarning,
  History,
  Pause,
  Pencil,
  Play,
  PlugZap,
  Trash2,
  Users,
} from 'lucide-react';

import { api, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { Checkbox } from '../../components/Field';
import { Page } from '../../components/Page';
import { EmptyState, Loaded } from '../../components/States';
import { Table } from '../../components/Table';
import { Time } from '../../components/Time';
import { toast } from '../../components/Toast';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  useDialogs,
} from '../../forms/Forms';
import { adminText, connectorsText as text, formsText } from '../../messages';
import { AddButton } from '../parts';
import { PausedBadge } from '../undecided';
import { ConnectorDialog } from './ConnectorDialog';
import { FormerTargets } from './FormerTargets';
import { KeptBackDialog } from './KeptBack';
import { MappingsDialog } from './Mappings';
import { type Connector, fetchConnectors, locationOf, POLL_MS, refreshes, routeOf } from './model';
import { RunLists, useHeldDeletions } from './RunLists';
import { CurrentProgress, RunDialog, RunsDialog } from './Runs';

const TONES = { idle: 'success', running: 'accent', paused: '', error: 'danger' };

function DeletionsDialog({ connector, onClose }: { connector: Connector; onClose: () => void }) {
  const { path, params } = routeOf(connector);
  const held = useHeldDeletions(connector);
  const run = held.data?.run;
  const files = (run ?? connector).held_deletions;
  const decide = (form: FormData) => {
    const decision = form.get('decision') === 'confirm' ? 'confirm' : 'reject';
    return api.POST(`${path}/deletions`, {
      params: { ...params, query: { run_id: run?.id } },
      body: { decision, files },
    });
  };
  return (
    <EditDialog
      title={text.review}
      submitLabel={text.apply}
      onSubmit={decide}
      {...{ refreshes, onClose }}
    >
      <p>{text.reviewHint(files)}</p>
      <Loaded query={held}>{({ lists }) => <RunLists lists={lists} />}</Loaded>
      <Checkbox type="radio" name="decision" value="reject" label={text.reject} required />
      <Checkbox
        type="radio"
        name="decision"
        value="confirm"
        label={text.confirm}
        hint={text.confirmHint}
        disabled={!run}
      />
    </EditDialog>
  );
}

interface RowProps {
  connector: Connector;
  dialogs: Dialogs;
}

function Actions({ connector, dialogs }: RowProps) {
  const { name, status } = connector;
  const { path, params } = routeOf(connector);
  const open = (View: typeof RunsDialog) => () =>
    dialogs.open((onClose) => <View {...{ connector, onClose }} />);
  const sync = () => void runAction(refreshes, api.POST(`${path}/sync`, { params }));
  const dryRun = () =>
    void runAction(refreshes, unwrap(api.POST(`${path}/dry-run`, { params })), (run) =>
      dialogs.open((onClose) => <RunDialog {...{ connector, run, onClose }} />),
    );
  const test = () =>
    void runAction([], unwrap(api.POST(`${path}/test`, { params })), (result) =>
      toast(`${result.message} ${result.error_detail ?? ''}`, { isError: !result.success }),
    );
  const pause = () => void runAction(refreshes, api.POST(`${path}/pause`, { params }));
  const resume = () => void runAction(refreshes, api.POST(`${path}/resume`, { params }));
  const remove = () =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: connector.sync_permissions
        ? `${text.deleteWarning} ${text.permissionsStay}`
        : text.deleteWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(path, { params }),
    });
  return (
    <div className="row">
      {connector.held_deletions > 0 ? (
        <Button onClick={open(DeletionsDialog)}>{text.review}</Button>
      ) : (
        <Button aria-label={text.syncOf(name)} busy={status === 'running'} onClick={sync}>
          {text.sync}
        </Button>
      )}
      <RowMenu
        name={name}
        items={[
          { label: text.runs, icon: History, onSelect: open(RunsDialog) },
          { label: text.keptBack, icon: FileWarning, onSelect: open(KeptBackDialog) },
          { label: text.test, icon: PlugZap, onSelect: test },
          { label: text.dryRun, icon: Eye, onSelect: dryRun },
          { label: text.mappings, icon: Users, onSelect: open(MappingsDialog) },
          { label: formsText.edit, icon: Pencil, onSelect: open(ConnectorDialog) },
          status === 'paused'
            ? { label: text.resume, icon: Play, onSelect: resume }
            : { label: text.pause, icon: Pause, onSelect: pause },
          { label: formsText.delete, icon: Trash2, danger: true, onSelect: remove },
        ]}
      />
    </div>
  );
}

function Status({ connector }: { connector: Connector }) {
  const { status, status_message, error_count } = connector;
  const problem = status !== 'error' && (status_message ?? (error_count > 0 && text.hasErrors));
  return (
    <>
      <PausedBadge id={connector.id}>
        <span className={`badge badge-${TONES[status]}`}>{text.statuses[status]}</span>
      </PausedBadge>
      {status === 'running' ? (
        <CurrentProgress connector={connector} />
      ) : (
        problem && <p className="small danger wrap-anywhere">{problem}</p>
      )}
    </>
  );
}

function Problem({ connector, dialogs }: RowProps) {
  if (connector.status !== 'error') return null;
  const edit = () => dialogs.open((onClose) => <ConnectorDialog {...{ connector, onClose }} />);
  return (
    <div className="notice notice-danger row wrap" role="alert">
      <div className="wrap-anywhere">
        <strong>{text.needsAttention(connector.name)}</strong>
        <p>{connector.status_message}</p>
      </div>
      {connector.held_deletions === 0 && <Button onClick={edit}>{text.edit}</Button>}
    </div>
  );
}

function ConnectorTable({ connectors, dialogs }: { connectors: Connector[]; dialogs: Dialogs }) {
  if (connectors.length === 0) {
    return <EmptyState icon={Cable} title={text.none} hint={text.noneHint} />;
  }
  return (
    <Table
      label={text.title}
      rows={connectors}
      rowKey={(connector) => connector.id}
      columns={[
        {
          header: text.connector,
          cell: (connector) => (
            <>
              <span className="identity-name wrap-anywhere">{connector.name}</span>
              <p className="small muted wrap-anywhere">{locationOf(connector)}</p>
            </>
          ),
        },
        { header: formsText.status, cell: (connector) => <Status connector={connector} /> },
        {
          header: text.lastSync,
          hideOnPhone: true,
          cell: ({ last_sync_at: at }) => (at ? <Time value={at} /> : formsText.never),
        },
        { ...actionsColumn, cell: (connector) => <Actions {...{ connector, dialogs }} /> },
      ]}
    />
  );
}

export function Connectors() {
  const dialogs = useDialogs();
  const list = useQuery({
    queryKey: refreshes,
    queryFn: fetchConnectors,
    refetchInterval: ({ state }) => state.data !== undefined && POLL_MS,
  });
  const add = () => dialogs.open((onClose) => <ConnectorDialog onClose={onClose} />);
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<AddButton label={text.add} onClick={add} />}
    >
      {list.data?.map((connector) => (
        <Problem key={connector.id} {...{ connector, dialogs }} />
      ))}
      <FormerTargets dialogs={dialogs} />
      <Loaded query={list}>
        {(connectors) => <ConnectorTable {...{ connectors, dialogs }} />}
      </Loaded>
      {dialogs.element}
    </Page>
  );
}
