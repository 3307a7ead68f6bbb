import { ArrowUpFromLine, Trash2, Undo2 } from 'lucide-react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox } from '../components/Field';
import { formatDuration, formatNumber } from '../format';
import { CopyField, NumberField } from '../forms/Fields';
import { type Dialogs, EditDialog, Facts, RowMenu, Section } from '../forms/Forms';
import { UsageMeter } from '../forms/Usage';
import { formNumber } from '../forms/values';
import { clusterText as text, formsText } from '../messages';
import { LayoutDialog } from './LayoutDialog';

type Node = Schemas['Node'];

const PATH = '/api/v1/cluster/nodes/{id}';
const refreshes = ['cluster'];

function JoinDialog({ ticket, onClose }: { ticket: Schemas['JoinTicket']; onClose: () => void }) {
  const flags = '--data-dir DIR --cluster-listen HOST:8001';
  const via = ticket.via.map((address) => `--via ${address}`).join(' ');
  const commands = `scaidrived join ${flags} ${via} --token ${ticket.token}\nscaidrived serve ${flags}`;
  return (
    <Dialog
      title={text.addNode}
      size="wide"
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <div className="stack">
        <p>{text.joinSteps(formatDuration(ticket.expires_in_seconds))}</p>
        <CopyField label={text.joinCommand} hint={text.joinHint} value={commands} rows={5} />
      </div>
    </Dialog>
  );
}

export function addNode(dialogs: Dialogs): void {
  const createToken = async (form: FormData) => {
    const hours = formNumber(form, 'expires_in_seconds') ?? 1;
    const body = { uses: formNumber(form, 'uses'), expires_in_seconds: hours * 3600 };
    const ticket = await unwrap(api.POST('/api/v1/cluster/nodes', { body }));
    dialogs.open((onClose) => <JoinDialog {...{ ticket, onClose }} />);
  };
  dialogs.open((onClose) => (
    <EditDialog
      title={text.addNode}
      submitLabel={text.createToken}
      refreshes={refreshes}
      onSubmit={createToken}
      onClose={onClose}
    >
      <p>{text.addHint}</p>
      <div className="columns">
        <NumberField name="uses" label={text.nodeCount} defaultValue={1} />
        <NumberField name="expires_in_seconds" label={text.validHours} defaultValue={1} />
      </div>
    </EditDialog>
  ));
}

function RemoveDialog({ node: { id, is_needed }, onClose }: { node: Node; onClose: () => void }) {
  return (
    <EditDialog
      danger
      title={text.removeTitle(id)}
      submitLabel={formsText.remove}
      {...{ refreshes, onClose }}
      onSubmit={(form) =>
        api.DELETE(PATH, { params: { path: { id }, query: { force: form.has('force') } } })
      }
    >
      <p>{text.removeWarning}</p>
      {is_needed && (
        <>
          <p className="notice notice-danger">{text.forceWarning}</p>
          <Checkbox name="force" label={text.force} required />
        </>
      )}
    </EditDialog>
  );
}

interface NodeProps {
  node: Node;
  isAlone: boolean;
  dialogs: Dialogs;
}

function NodeMenu({ node, isAlone, dialogs }: NodeProps) {
  const { id, seat } = node;
  const params = { path: { id } };
  const drain = () =>
    dialogs.open((onClose) => (
      <LayoutDialog
        title={text.drainTitle(id)}
        message={text.drainWarning}
        submitLabel={text.drain}
        change={{ drain_nodes: [id] }}
        onSubmit={() => api.POST(`${PATH}/drain`, { params })}
        onClose={onClose}
      />
    ));
  const promoteLabel = seat === 'drains' ? text.cancelDrain : text.promote;
  const promote = () =>
    dialogs.open((onClose) => (
      <LayoutDialog
        title={text.node(id)}
        submitLabel={promoteLabel}
        change={{ promote_nodes: [id], force: true }}
        onSubmit={() => api.POST(`${PATH}/promote`, { params })}
        onClose={onClose}
      />
    ));
  return (
    <RowMenu
      name={text.node(id)}
      items={[
        seat !== 'drains' && {
          label: text.drain,
          icon: ArrowUpFromLine,
          onSelect: drain,
          disabledReason: isAlone ? text.onlyNode : undefined,
        },
        seat !== 'may_vote' && { label: promoteLabel, icon: Undo2, onSelect: promote },
        {
          label: formsText.remove,
          icon: Trash2,
          danger: true,
          onSelect: () => dialogs.open((onClose) => <RemoveDialog {...{ node, onClose }} />),
          disabledReason: node.is_needed && node.state === 'up' ? text.stillNeeded : undefined,
        },
      ]}
    />
  );
}

export function NodeCard(props: NodeProps) {
  const { node } = props;
  const { state, drives: report } = node;
  const name = text.node(node.id);
  return (
    <Section
      card
      level={3}
      title={name}
      description={`${node.address} · ${text.zone(node.zone)}`}
      actions={<NodeMenu {...props} />}
    >
      <div className="badges">
        <span className={`badge badge-${state === 'up' ? 'success' : 'danger'}`}>
          {text.states[state]}
        </span>
        <span className={node.role === 'leader' ? 'badge badge-accent' : 'badge'}>
          {text.roles[node.role]}
        </span>
        {node.version && <span className="badge">{node.version}</span>}
        {node.seat === 'drains' && (
          <span className="badge badge-warning">
            {node.is_needed ? text.draining : text.drained}
          </span>
        )}
      </div>
      {report ? (
        <UsageMeter
          label={name}
          used={report.total_bytes - report.free_bytes}
          limit={report.total_bytes}
        />
      ) : (
        <p className="muted">{text.noReport}</p>
      )}
      {!!report?.suspect_drives && (
        <p className="notice notice-danger">{text.failingDrives(report.suspect_drives)}</p>
      )}
      {report && (
        <Facts
          facts={[
            [text.shards, formatNumber(report.shards)],
            [text.lag, formatNumber(node.lag_entries ?? 0)],
          ]}
        />
      )}
    </Section>
  );
}
