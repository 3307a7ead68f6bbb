import { useQuery } from '@tanstack/react-query';
import { CalendarClock, Trash2, Undo2 } from 'lucide-react';

import { api, type Schemas, unwrap } from '../../api/client';
import { UserError } from '../../api/errors';
import { formText, TextField } from '../../components/Field';
import type { MenuEntry } from '../../components/Menu';
import { type Column, Table } from '../../components/Table';
import { formatDateTime } from '../../format';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  refresh,
  RowMenu,
  runAction,
  Section,
} from '../../forms/Forms';
import { formNumber } from '../../forms/values';
import { adminText, formsText, tenantDeletionText as text } from '../../messages';
import { useActsAs } from '../roles';

type Deletion = Schemas['TenantDeletion'];
type Tenant = Pick<Schemas['Tenant'], 'id' | 'name'>;

const PATH = '/api/v1/admin/tenants/{id}/deletion';
const GRACE_DAYS = 30;
const refreshes = ['organizations', 'tenant-deletions'];
/** With a margin, because the browser's clock may be behind the server's. */
const isDue = ({ purge_at }: Deletion) => Date.parse(purge_at) < Date.now() + 3_600_000;

/** Returns the unfinished deletions, and reloads the tenants after them: a purge removes one. */
export function useDeletions(): Deletion[] {
  const { data } = useQuery({
    queryKey: ['tenant-deletions'],
    queryFn: async ({ client, queryKey }) => {
      const list = await unwrap(api.GET('/api/v1/admin/tenant-deletions'));
      if (client.getQueryData(queryKey)) void refresh(['organizations']);
      return list;
    },
    refetchInterval: (query) => (query.state.data?.deletions.some(isDue) ? 2000 : 60_000),
  });
  return data?.deletions ?? [];
}

function DeleteDialog({ tenant, onClose }: { tenant: Tenant; onClose: () => void }) {
  const isSuper = useActsAs()('super_admin');
  const submit = async (form: FormData) => {
    const body = {
      confirm_name: formText(form, 'confirm_name'),
      grace_days: formNumber(form, 'grace_days'),
    };
    if (body.confirm_name !== tenant.name) throw new UserError(text.wrongName);
    await api.PUT(PATH, { params: { path: { id: tenant.id } }, body });
  };
  return (
    <EditDialog
      danger
      title={text.title(tenant.name)}
      submitLabel={text.action}
      onSubmit={submit}
      {...{ refreshes, onClose }}
    >
      <p>{text.warning}</p>
      <TextField name="confirm_name" label={text.confirm(tenant.name)} required />
      <TextField
        type="number"
        name="grace_days"
        label={text.graceDays}
        hint={isSuper ? text.graceHint : undefined}
        defaultValue={GRACE_DAYS}
        min={isSuper ? 0 : GRACE_DAYS}
        max={3650}
        required
      />
    </EditDialog>
  );
}

export function deletionActions(
  dialogs: Dialogs,
  tenant: Tenant,
  isScheduled: boolean,
  disabledReason?: string,
): MenuEntry[] {
  const onSelect = () => dialogs.open((onClose) => <DeleteDialog {...{ tenant, onClose }} />);
  if (!isScheduled)
    return [{ label: text.action, icon: Trash2, danger: true, onSelect, disabledReason }];
  const cancel = () =>
    void runAction(refreshes, api.DELETE(PATH, { params: { path: { id: tenant.id } } }));
  return [
    { label: text.cancel, icon: Undo2, onSelect: cancel },
    { label: text.reschedule, icon: CalendarClock, onSelect },
  ];
}

export function Deletions({ deletions, dialogs }: { deletions: Deletion[]; dialogs: Dialogs }) {
  if (deletions.length === 0) return null;
  const columns: Column<Deletion>[] = [
    { header: adminText.levels.tenant, cell: (row) => row.tenant_name },
    {
      header: formsText.status,
      cell: (row) => (
        <>
          {text.states[row.state]}
          {row.blocked_reason && (
            <p className="small danger" lang="en">
              {row.blocked_reason}
            </p>
          )}
        </>
      ),
    },
    { header: text.purgeAt, cell: (row) => formatDateTime(row.purge_at) },
    {
      ...actionsColumn,
      cell: ({ tenant_id: id, tenant_name: name, state }) =>
        (state === 'scheduled' || state === 'blocked') && (
          <RowMenu name={name} items={deletionActions(dialogs, { id, name }, true)} />
        ),
    },
  ];
  return (
    <Section title={text.list}>
      <Table label={text.list} columns={columns} rows={deletions} rowKey={(row) => row.tenant_id} />
    </Section>
  );
}
