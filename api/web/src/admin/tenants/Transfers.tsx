import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';

import { api, type Schemas, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { Checkbox, formText, TextField } from '../../components/Field';
import { Meter } from '../../components/Meter';
import { type Column, Table } from '../../components/Table';
import { Time } from '../../components/Time';
import { toast } from '../../components/Toast';
import { formatBytes } from '../../format';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  refresh,
  runAction,
  Section,
} from '../../forms/Forms';
import { formNumber, formOptional } from '../../forms/values';
import { adminText, commonText, formsText, tenantTransferText as text } from '../../messages';
import { NewKey } from '../backups/NewKey';
import { formTarget, TargetFields } from '../backups/TargetFields';
import { TenantName } from '../TenantName';

type Transfer = Schemas['TenantTransfer'];
type Tenant = Pick<Schemas['Tenant'], 'id' | 'name'>;

const refreshes = ['tenant-transfers'];
const isActive = ({ state }: Transfer) => state === 'queued' || state === 'running';

function ExportDialog(props: { tenant: Tenant; newKey: string; onClose: () => void }) {
  const { tenant, newKey, onClose } = props;
  const [isUpdate, setUpdate] = useState(false);
  const submit = (form: FormData) => {
    const key = isUpdate ? formText(form, 'key') : newKey;
    const body = {
      tenant_id: tenant.id,
      target: formTarget(form),
      key,
      accept_loss: form.has('accept_loss'),
    };
    return api.POST('/api/v1/admin/tenant-exports', { body });
  };
  return (
    <EditDialog
      title={text.exportTitle(tenant.name)}
      submitLabel={text.export}
      onSubmit={submit}
      {...{ refreshes, onClose }}
    >
      <p>{text.exportHint}</p>
      <TargetFields />
      <Checkbox
        label={text.update}
        checked={isUpdate}
        onChange={(event) => setUpdate(event.target.checked)}
      />
      {isUpdate ? (
        <TextField type="password" name="key" label={text.key} required />
      ) : (
        <NewKey
          value={newKey}
          label={text.key}
          hint={text.newKeyHint}
          fileName={`${tenant.name}-export.key`}
        />
      )}
      <Checkbox name="accept_loss" label={text.acceptLoss} />
    </EditDialog>
  );
}

export function exportTenant(dialogs: Dialogs, tenant: Tenant): void {
  void runAction([], unwrap(api.GET('/api/v1/admin/tenant-export-keys')), ({ key }) =>
    dialogs.open((onClose) => <ExportDialog newKey={key} {...{ tenant, onClose }} />),
  );
}

export function importTenant(dialogs: Dialogs, partnerId: string): void {
  const submit = async (form: FormData) => {
    const body = {
      target: formTarget(form),
      key: formText(form, 'key'),
      partner_id: partnerId,
      name: formOptional(form, 'name'),
      tenant: formOptional(form, 'tenant'),
      snapshot: formNumber(form, 'snapshot'),
      activate: form.has('activate'),
      follow: form.has('follow'),
      accept_loss: form.has('accept_loss'),
    };
    const { notes } = await unwrap(api.POST('/api/v1/admin/tenant-imports', { body }));
    for (const warning of notes) toast(warning, { persistent: true });
  };
  dialogs.open((onClose) => (
    <EditDialog
      title={text.import}
      submitLabel={text.import}
      onSubmit={submit}
      {...{ refreshes, onClose }}
    >
      <TargetFields />
      <TextField type="password" name="key" label={text.key} hint={text.keyHint} />
      <Checkbox name="activate" label={text.activate} />
      <details className="disclosure">
        <summary>{text.options}</summary>
        <div className="stack">
          <TextField name="name" label={text.newName} />
          <TextField name="tenant" label={adminText.levels.tenant} hint={text.tenantHint} />
          <TextField
            type="number"
            min={1}
            name="snapshot"
            label={text.snapshot}
            hint={text.snapshotHint}
          />
          <Checkbox name="follow" label={text.follow} />
          <Checkbox name="accept_loss" label={text.acceptLoss} />
        </div>
      </details>
    </EditDialog>
  ));
}

function Status({ transfer }: { transfer: Transfer }) {
  const { state, done, total, error, notes } = transfer;
  return (
    <>
      {adminText.jobs.statuses[state]}
      {isActive(transfer) && !!total && (
        <Meter kind="progress" label={adminText.jobs.progress} value={done} max={total} />
      )}
      {isActive(transfer) && transfer.follow && <p className="small muted">{text.follow}</p>}
      {error && (
        <p className="small danger" lang="en">
          {error}
        </p>
      )}
      {notes.map((note) => (
        <p key={note} className="small muted" lang="en">
          {note}
        </p>
      ))}
    </>
  );
}

const cancel = (id: string) =>
  void runAction(refreshes, api.POST('/api/v1/jobs/{id}/cancel', { params: { path: { id } } }));

const COLUMNS: Column<Transfer>[] = [
  {
    header: adminText.levels.tenant,
    cell: (row) => (
      <>
        <TenantName name={row.tenant_name} />
        <p className="small muted transfer-location">
          {text.directions[row.direction](row.location)}
        </p>
      </>
    ),
  },
  { header: formsText.status, cell: (row) => <Status transfer={row} /> },
  {
    header: text.size,
    hideOnPhone: true,
    cell: (row) => row.state === 'succeeded' && formatBytes(row.bytes),
  },
  { header: adminText.created, hideOnPhone: true, cell: (row) => <Time value={row.created_at} /> },
  {
    ...actionsColumn,
    cell: (row) =>
      isActive(row) && <Button onClick={() => cancel(row.job_id)}>{commonText.cancel}</Button>,
  },
];

export function Transfers() {
  const transfers = useQuery({
    queryKey: refreshes,
    queryFn: () => unwrap(api.GET('/api/v1/admin/tenant-transfers')),
    refetchInterval: (query) => (query.state.data?.transfers.some(isActive) ? 1000 : false),
  }).data?.transfers;
  // An import ends with a new tenant, or with the purge of what it wrote.
  const ended = transfers?.map((one) => (isActive(one) ? '' : one.job_id)).join('');
  useEffect(() => {
    if (ended) void refresh(['organizations', 'tenant-deletions']);
  }, [ended]);
  if (!transfers?.length) return null;
  return (
    <Section title={text.list}>
      <Table label={text.list} columns={COLUMNS} rows={transfers} rowKey={(row) => row.job_id} />
    </Section>
  );
}
