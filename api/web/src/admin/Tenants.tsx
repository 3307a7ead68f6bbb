import { useQuery } from '@tanstack/react-query';
import {
  Building2,
  ChartColumn,
  FolderInput,
  FolderOutput,
  Gauge,
  KeyRound,
  LogIn,
  Palette,
  Pause,
  Pencil,
  Play,
  UserPlus,
} from 'lucide-react';
import { useLocation } from 'wouter';

import { createCredential } from '../account/Credentials';
import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { formText, Select, TextField } from '../components/Field';
import type { MenuEntry } from '../components/Menu';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import type { Column } from '../components/Table';
import { Time } from '../components/Time';
import { toast } from '../components/Toast';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  useDialogs,
} from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { PagedTable, useFilter } from '../forms/PagedTable';
import { UsageMeter } from '../forms/Usage';
import { formOptional } from '../forms/values';
import {
  adminText,
  brandText,
  commonText,
  credentialsText,
  formsText,
  singleSignOnText,
  tenantTransferText,
} from '../messages';
import { editBrand } from './Brand';
import { AddBudget, BudgetList } from './Budgets';
import { companyName } from './companyName';
import { AddButton, NoMatch, showCredentials, StatusBadge } from './parts';
import { quotasQuery } from './quotaEffects';
import { QuotaDialog } from './Quotas';
import { useActsAs } from './roles';
import { deletionActions, Deletions, useDeletions } from './tenants/Deletions';
import { exportTenant, importTenant, Transfers } from './tenants/Transfers';

/** A tenant has all the fields of a partner. */
type Organization = Schemas['Partner'];

const { tenants, partners } = adminText;
const PARTNER = '/api/v1/admin/partners/{id}';
const refreshes = ['organizations'];

const nameOf = (organization: Organization) =>
  companyName(organization.display_name ?? organization.name);

/** The columns of both lists. `actions` come before those that set limits. */
function useColumns(
  type: 'tenant' | 'partner',
  dialogs: Dialogs,
  actions: (row: Organization) => MenuEntry[],
): Column<Organization>[] {
  const ownId = useMe()[`${type}_id`];
  const quotas = useQuery(quotasQuery).data;
  const quotaOf = ({ id }: Organization) => quotas?.find((quota) => quota.target_id === id);
  const limitActions = (row: Organization): MenuEntry[] => {
    const target = { target_type: type, target_id: row.id, target_name: nameOf(row) };
    const setQuota = () =>
      dialogs.open((onClose) => <QuotaDialog quota={quotaOf(row)} {...{ target, onClose }} />);
    const showBudgets = () =>
      dialogs.open((onClose) => (
        <Dialog
          title={tenants.budgetsOf(nameOf(row))}
          size="wide"
          onClose={onClose}
          footer={<AddBudget target={target} />}
        >
          <BudgetList target={target} />
        </Dialog>
      ));
    return [
      quotas && { label: tenants.setQuota, icon: Gauge, onSelect: setQuota },
      { label: adminText.budgets.title, icon: ChartColumn, onSelect: showBudgets },
    ];
  };
  return [
    {
      header: adminText.levels[type],
      cell: (row) => (
        <div className="row">
          <Identity
            type={type}
            name={nameOf(row)}
            detail={companyName(row.name) === row.name && row.name}
          />
          {row.id === ownId && <span className="badge badge-accent">{tenants.yours}</span>}
        </div>
      ),
    },
    { header: formsText.status, cell: (row) => <StatusBadge status={row.status} /> },
    {
      header: tenants.storage,
      hideOnPhone: true,
      cell: (row) => {
        const quota = quotaOf(row);
        if (!quota) return quotas && formsText.noLimit;
        return <UsageMeter label={nameOf(row)} used={quota.used_bytes} limit={quota.limit_bytes} />;
      },
    },
    {
      header: adminText.created,
      hideOnPhone: true,
      cell: (row) => <Time value={row.created_at} />,
    },
    {
      ...actionsColumn,
      cell: (row) => (
        <RowMenu name={nameOf(row)} items={[...actions(row), 'separator', ...limitActions(row)]} />
      ),
    },
  ];
}

type Create = (body: Schemas['CreateTenant']) => Promise<unknown>;

function askForName(dialogs: Dialogs, title: string, create: Create): void {
  const submit = (form: FormData) =>
    create({ name: formText(form, 'name'), display_name: formOptional(form, 'display_name') });
  dialogs.open((onClose) => (
    <EditDialog {...{ title, refreshes, onClose }} submitLabel={title} onSubmit={submit}>
      <TextField name="name" label={formsText.name} hint={tenants.nameHint} required />
      <TextField name="display_name" label={adminText.displayName} />
    </EditDialog>
  ));
}

function addAdministrator(dialogs: Dialogs, tenant: Organization): void {
  const submit = async (form: FormData) => {
    const body = {
      email: formText(form, 'email'),
      display_name: formOptional(form, 'display_name'),
    };
    const params = { path: { id: tenant.id } };
    const path = '/api/v1/admin/tenants/{id}/administrators';
    const { password } = await unwrap(api.POST(path, { params, body }));
    if (password) showCredentials(dialogs, body.email, password);
    else toast(tenants.administratorAdded);
  };
  dialogs.open((onClose) => (
    <EditDialog
      title={tenants.administratorOf(nameOf(tenant))}
      submitLabel={tenants.addAdministrator}
      refreshes={['users']}
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{tenants.accessHint}</p>
      <TextField
        type="email"
        name="email"
        label={formsText.email}
        hint={tenants.administratorHint}
        required
      />
      <TextField name="display_name" label={formsText.name} />
    </EditDialog>
  ));
}

function createKey(dialogs: Dialogs, { id }: Organization): void {
  const levels = Object.entries(credentialsText.levels).filter(([scopes]) =>
    scopes.includes('tenant:admin'),
  );
  createCredential(
    dialogs,
    credentialsText.keys,
    Object.fromEntries(levels),
    (body) => api.POST('/api/v1/admin/tenants/{id}/keys', { params: { path: { id } }, body }),
    <p>{tenants.accessHint}</p>,
  );
}

function statusAction(dialogs: Dialogs, tenant: Organization, isOwn: boolean): MenuEntry {
  const params = { path: { id: tenant.id } };
  const setStatus = (status: Organization['status']) =>
    api.PATCH('/api/v1/admin/tenants/{id}', { params, body: { status } });
  if (tenant.status !== 'active') {
    const activate = () => void runAction(refreshes, setStatus('active'));
    return { label: adminText.activate, icon: Play, onSelect: activate };
  }
  const suspend = () =>
    dialogs.confirm({
      title: partners.suspendTitle(nameOf(tenant)),
      message: tenants.suspendWarning,
      submitLabel: adminText.suspend,
      refreshes,
      onSubmit: () => setStatus('suspended'),
    });
  const disabledReason = isOwn ? tenants.ownTenant : undefined;
  return { label: adminText.suspend, icon: Pause, onSelect: suspend, disabledReason };
}

const listPartners = (query: { limit: number; offset: number }) =>
  api.GET('/api/v1/admin/partners', { params: { query } });

function brandAction(dialogs: Dialogs, { id }: Organization): MenuEntry {
  const onSelect = () => editBrand(dialogs, { type: 'tenants', id });
  return { label: brandText.edit, icon: Palette, onSelect };
}

export function Tenants() {
  const dialogs = useDialogs();
  const me = useMe();
  const isSuper = useActsAs()('super_admin');
  const filter = useFilter('partner');
  const [, navigate] = useLocation();
  const path = { id: (isSuper && filter.value) || me.partner_id };
  const allPartners = useQuery({
    queryKey: [...refreshes, 'all-partners'],
    queryFn: () => fetchAll(listPartners, (page) => page.partners),
    enabled: isSuper,
  }).data;
  const deletions = useDeletions();
  const isScheduled = ({ id }: Organization) => deletions.some((one) => one.tenant_id === id);
  const columns = useColumns('tenant', dialogs, (tenant) => [
    {
      label: tenants.addAdministrator,
      icon: UserPlus,
      onSelect: () => addAdministrator(dialogs, tenant),
    },
    brandAction(dialogs, tenant),
    { label: credentialsText.keys.add, icon: KeyRound, onSelect: () => createKey(dialogs, tenant) },
    isSuper && {
      label: singleSignOnText.title,
      icon: LogIn,
      onSelect: () => navigate(`/admin/single-sign-on?tenant=${tenant.id}`),
    },
    isSuper && {
      label: tenantTransferText.export,
      icon: FolderOutput,
      onSelect: () => exportTenant(dialogs, tenant),
    },
    !isScheduled(tenant) && statusAction(dialogs, tenant, tenant.id === me.tenant_id),
    ...deletionActions(
      dialogs,
      tenant,
      isScheduled(tenant),
      tenant.id === me.tenant_id ? tenants.ownTenant : undefined,
    ),
  ]);
  const create: Create = (body) => api.POST(`${PARTNER}/tenants`, { params: { path }, body });
  return (
    <Page
      title={tenants.title}
      description={tenants.description}
      actions={
        <>
          <Button icon={Palette} onClick={() => editBrand(dialogs, { type: 'partners', ...path })}>
            {brandText.preset}
          </Button>
          {isSuper && (
            <Button icon={FolderInput} onClick={() => importTenant(dialogs, path.id)}>
              {tenantTransferText.import}
            </Button>
          )}
          <AddButton label={tenants.add} onClick={() => askForName(dialogs, tenants.add, create)} />
        </>
      }
    >
      {allPartners && allPartners.length > 1 && (
        <div className="toolbar-form">
          <Select
            label={adminText.levels.partner}
            options={allPartners.map((partner) => ({ value: partner.id, label: nameOf(partner) }))}
            value={path.id}
            onChange={filter.field.onChange}
          />
        </div>
      )}
      <PagedTable
        label={tenants.title}
        queryKey={[...refreshes, 'tenants', path.id]}
        fetchPage={(query) => api.GET(`${PARTNER}/tenants`, { params: { path, query } })}
        rowsOf={(page): Organization[] => page.tenants}
        rowKey={(tenant) => tenant.id}
        empty={<EmptyState icon={Building2} title={tenants.empty} hint={tenants.emptyHint} />}
        columns={columns}
      />
      <Deletions {...{ deletions, dialogs }} />
      {isSuper && <Transfers />}
      {dialogs.element}
    </Page>
  );
}

export function Partners() {
  const dialogs = useDialogs();
  const me = useMe();
  const [, navigate] = useLocation();
  const columns = useColumns('partner', dialogs, (partner) => {
    const { id, status } = partner;
    const patch = (body: Schemas['PatchPartner']) =>
      api.PATCH(PARTNER, { params: { path: { id } }, body });
    const edit = () =>
      dialogs.open((onClose) => (
        <EditDialog
          title={partners.edit}
          submitLabel={commonText.save}
          {...{ refreshes, onClose }}
          onSubmit={(form) => patch({ display_name: formText(form, 'display_name') })}
        >
          <TextField
            name="display_name"
            label={adminText.displayName}
            defaultValue={nameOf(partner)}
            required
          />
        </EditDialog>
      ));
    const suspend = () =>
      dialogs.confirm({
        title: partners.suspendTitle(nameOf(partner)),
        message: partners.suspendWarning,
        submitLabel: adminText.suspend,
        refreshes,
        onSubmit: () => patch({ status: 'suspended' }),
      });
    const activate = () => void runAction(refreshes, patch({ status: 'active' }));
    const showTenants = () => navigate(`/admin/tenants?partner=${id}`);
    const disabledReason = id === me.partner_id ? partners.ownPartner : undefined;
    return [
      { label: partners.showTenants, icon: Building2, onSelect: showTenants },
      { label: formsText.edit, icon: Pencil, onSelect: edit },
      status === 'active'
        ? { label: adminText.suspend, icon: Pause, onSelect: suspend, disabledReason }
        : { label: adminText.activate, icon: Play, onSelect: activate },
    ];
  });
  const create: Create = (body) => api.POST('/api/v1/admin/partners', { body });
  return (
    <Page
      title={partners.title}
      description={partners.description}
      actions={
        <AddButton label={partners.add} onClick={() => askForName(dialogs, partners.add, create)} />
      }
    >
      <PagedTable
        label={partners.title}
        queryKey={[...refreshes, 'partners']}
        fetchPage={listPartners}
        rowsOf={(page) => page.partners}
        rowKey={(partner) => partner.id}
        empty={<NoMatch />}
        columns={columns}
      />
      {dialogs.element}
    </Page>
  );
}
