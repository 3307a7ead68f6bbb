import { queryOptions, useQuery } from '@tanstack/react-query';
import { Gauge, Pencil, Trash2 } from 'lucide-react';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Checkbox, Select, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { toast, toastError } from '../components/Toast';
import { formatBytes, formatNumber } from '../format';
import { listNames } from '../forms/effects';
import { BytesField, NumberField, optionsOf } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  Facts,
  InlineForm,
  RowMenu,
  runAction,
  Section,
  useDialogs,
} from '../forms/Forms';
import { Identity, Name } from '../forms/Identity';
import { PagedTable } from '../forms/PagedTable';
import { StorageChart, UsageMeter } from '../forms/Usage';
import { changedFields, formBytes, formNumber, formOptional } from '../forms/values';
import { adminText, commonText, effectsText, formsText } from '../messages';
import { withCompanyName } from './companyName';
import { groupSharesQuery } from './groupShares';
import { type LimitTarget, readThresholds, ThresholdFields, useTargetFields } from './limits';
import { AddButton } from './parts';
import {
  defaultQuotaEffects,
  findExcessOverDefault,
  hasGrace,
  paramsOf,
  quotaEffects,
  quotasQuery,
} from './quotaEffects';
import { LIMIT_SETTERS, useActsAs } from './roles';

type Quota = Schemas['QuotaSummary'];

const text = adminText.quotas;
const PATH = '/api/v1/quotas/{target_type}/{target_id}';
const TOP_USERS = 6;
const GRACE_DAYS = 7;
const GRACE_PERCENT = 10;
const refreshes = ['quota', 'users', 'shares'];

const quotaDefaultsQuery = queryOptions({
  queryKey: ['quota', 'defaults'],
  queryFn: () => unwrap(api.GET('/api/v1/quotas/defaults')),
});

/** Describes the limit of a user who has no quota of their own. */
export function useDefaultQuotaText(): string {
  const bytes = useQuery(quotaDefaultsQuery).data?.user_limit_bytes;
  return bytes == null ? formsText.noLimit : text.byDefault(formatBytes(bytes));
}

function EnforcementFields({ quota }: { quota?: Quota }) {
  const [type, setType] = useState(quota?.limit_type ?? 'hard');
  const [isExempt, setExempt] = useState(quota?.exempt ?? false);
  return (
    <>
      <Select
        name="limit_type"
        label={text.enforcement}
        hint={text.typeHints[type]}
        options={optionsOf(text.types)}
        value={type}
        onChange={(event) => setType(event.target.value as Quota['limit_type'])}
      />
      {type === 'soft' && (
        <div className="columns">
          <NumberField
            name="grace_period_days"
            label={text.graceDays}
            min={0}
            defaultValue={quota?.grace_period_days ?? GRACE_DAYS}
          />
          <NumberField
            name="grace_extra_percent"
            label={text.graceExtra}
            min={0}
            defaultValue={quota?.grace_extra_percent ?? GRACE_PERCENT}
          />
        </div>
      )}
      <ThresholdFields values={quota} />
      {quota && (
        <Checkbox
          name="exempt"
          label={text.exemptLabel}
          checked={isExempt}
          onChange={(event) => setExempt(event.target.checked)}
        />
      )}
      {isExempt && (
        <TextField
          name="exempt_reason"
          label={text.exemptReason}
          defaultValue={quota?.exempt_reason ?? ''}
        />
      )}
    </>
  );
}

/** Says which team folders a group's quota limits. */
function GroupScope({ group: { target_id, target_name } }: { group: LimitTarget }) {
  const names = useQuery(groupSharesQuery(target_id, target_name)).data;
  if (!names) return null;
  return (
    <p className={`notice wrap-anywhere ${names.length === 0 ? 'notice-warning' : ''}`}>
      {names.length === 0
        ? effectsText.groupOwnsNothing(target_name)
        : effectsText.groupOwns(listNames(names))}
    </p>
  );
}

function GroupDetail({ group: { target_id, target_name } }: { group: LimitTarget }) {
  const names = useQuery(groupSharesQuery(target_id, target_name)).data;
  if (!names) return adminText.levels.group;
  return names.length === 0
    ? effectsText.limitsNothing
    : effectsText.limitsFolders(listNames(names));
}

export function QuotaDialog(props: { target?: LimitTarget; quota?: Quota; onClose: () => void }) {
  const { target, quota, onClose } = props;
  const targets = useTargetFields(['user', 'group', 'share', 'tenant', 'partner'], target, {
    group: effectsText.groupFolders,
  });
  const effects = (form: FormData) =>
    quotaEffects({
      target: targets.read(),
      limit: formBytes(form, 'limit_bytes') ?? 0,
      terms: {
        limit_type: form.get('limit_type') === 'soft' ? 'soft' : 'hard',
        grace_period_days:
          formNumber(form, 'grace_period_days') ?? quota?.grace_period_days ?? GRACE_DAYS,
        grace_extra_percent:
          formNumber(form, 'grace_extra_percent') ?? quota?.grace_extra_percent ?? GRACE_PERCENT,
      },
      isEdit: quota !== undefined,
      isExempt: form.has('exempt'),
    });
  const save = async (form: FormData) => {
    const params = paramsOf(targets.read());
    const body = {
      limit_bytes: formBytes(form, 'limit_bytes'),
      limit_type: formOptional(form, 'limit_type') as Quota['limit_type'],
      grace_period_days: formNumber(form, 'grace_period_days'),
      grace_extra_percent: formNumber(form, 'grace_extra_percent'),
      ...readThresholds(form),
    };
    await api.PUT(PATH, { params, body: quota ? changedFields(quota, body) : body });
    const exemption = {
      exempt: form.has('exempt'),
      exempt_reason: formOptional(form, 'exempt_reason'),
    };
    if (quota && Object.keys(changedFields(quota, exemption)).length > 0) {
      await api.POST(`${PATH}/exempt`, { params, body: exemption });
    }
  };
  return (
    <EditDialog
      title={target ? text.titleFor(target.target_name) : text.add}
      {...{ refreshes, effects, onClose }}
      onSubmit={save}
    >
      {targets.fields}
      {targets.chosen?.target_type === 'group' && <GroupScope group={targets.chosen} />}
      <BytesField
        name="limit_bytes"
        label={text.limit}
        defaultValue={quota?.limit_bytes}
        required
      />
      <EnforcementFields quota={quota} />
    </EditDialog>
  );
}

async function removeQuota(quota: Quota, dialogs: Dialogs): Promise<void> {
  const params = paramsOf(quota);
  const restore = async () => {
    const { limit_bytes, limit_type, grace_period_days, grace_extra_percent } = quota;
    const { warning_threshold_1, warning_threshold_2, warning_threshold_3 } = quota;
    const limit = { limit_bytes, limit_type, grace_period_days, grace_extra_percent };
    const body = { ...limit, warning_threshold_1, warning_threshold_2, warning_threshold_3 };
    await api.PUT(PATH, { params, body });
    const { exempt, exempt_reason } = quota;
    if (exempt) await api.POST(`${PATH}/exempt`, { params, body: { exempt, exempt_reason } });
  };
  const action = { label: commonText.undo, onSelect: () => void runAction(refreshes, restore()) };
  const onSubmit = async () => {
    await api.DELETE(PATH, { params });
    toast(text.removed(quota.target_name), { action });
  };
  const message = await findExcessOverDefault(quota);
  if (!message) return runAction(refreshes, onSubmit());
  const title = text.titleFor(quota.target_name);
  dialogs.confirm({ title, message, submitLabel: formsText.remove, refreshes, onSubmit });
}

function TenantStorage() {
  const { tenant_id } = useMe();
  const quota = useQuery(quotasQuery).data?.find(({ target_id }) => target_id === tenant_id);
  const query = useQuery({
    queryKey: ['quota', 'usage', tenant_id],
    queryFn: () => unwrap(api.GET('/api/v1/quotas/usage/tenant')),
  });
  return (
    <Section card title={text.storage}>
      <Loaded query={query}>
        {(usage) => (
          <>
            <StorageChart usage={usage} limit={quota?.limit_bytes} />
            <Facts
              facts={[
                [text.files, formatNumber(usage.file_count)],
                [text.folders, formatNumber(usage.folder_count)],
                [text.physical, formatBytes(usage.physical_bytes)],
              ]}
            />
          </>
        )}
      </Loaded>
    </Section>
  );
}

function TopUsers() {
  const query = { sort: 'used', limit: TOP_USERS } as const;
  const top = useQuery({
    queryKey: ['quota', 'top-users'],
    queryFn: () => unwrap(api.GET('/api/v1/quotas/usage/users', { params: { query } })),
    select: (page) => page.users.filter((user) => user.used_bytes > 0),
  });
  const largest = top.data?.[0]?.used_bytes ?? 1;
  return (
    <Section card title={text.topUsers}>
      <Loaded query={top}>
        {(users) =>
          users.length === 0 ? (
            <p className="muted">{text.noUsage}</p>
          ) : (
            <ol className="plain-list ranking">
              {users.map(({ target_id, used_bytes }) => (
                <li key={target_id}>
                  <span className="truncate">
                    <Name id={target_id} />
                  </span>
                  <span className="bar" style={{ width: `${(100 * used_bytes) / largest}%` }} />
                  <span className="small muted">{formatBytes(used_bytes)}</span>
                </li>
              ))}
            </ol>
          )
        }
      </Loaded>
    </Section>
  );
}

function DefaultQuota() {
  const save = async (shown: number | null, form: FormData) => {
    const body = { user_limit_bytes: formBytes(form, 'bytes') };
    if (body.user_limit_bytes !== shown) await api.PUT('/api/v1/quotas/defaults', { body });
  };
  return (
    <Section card title={text.defaultTitle}>
      <Loaded query={useQuery(quotaDefaultsQuery)}>
        {({ user_limit_bytes: bytes }) => (
          <InlineForm
            saved={{ bytes }}
            refreshes={refreshes}
            effects={(form) => defaultQuotaEffects(bytes, formBytes(form, 'bytes'))}
            onSubmit={(form) => save(bytes, form)}
          >
            <div className="columns">
              <BytesField
                name="bytes"
                label={text.perUser}
                hint={text.perUserHint}
                defaultValue={bytes}
              />
            </div>
          </InlineForm>
        )}
      </Loaded>
    </Section>
  );
}

function Enforcement({ quota }: { quota: Quota }) {
  return (
    <span className="badges">
      <span className="badge">{text.types[quota.limit_type]}</span>
      {quota.grace_started_at &&
        !quota.exempt &&
        (hasGrace(quota, quota.limit_bytes ?? Infinity, quota.used_bytes) ? (
          <span className="badge badge-warning">{text.inGrace}</span>
        ) : (
          <span className="badge badge-danger">{effectsText.uploadsRefused}</span>
        ))}
      {quota.exempt && (
        <span className="badge badge-accent" title={quota.exempt_reason ?? undefined}>
          {text.exempt}
        </span>
      )}
    </span>
  );
}

export function Quotas() {
  const dialogs = useDialogs();
  const actsAs = useActsAs();
  const edit = (quota?: Quota) =>
    dialogs.open((onClose) => <QuotaDialog target={quota} {...{ quota, onClose }} />);
  const menu = (quota: Quota) => (
    <RowMenu
      name={quota.target_name}
      items={[
        { label: formsText.edit, icon: Pencil, onSelect: () => edit(quota) },
        {
          label: formsText.remove,
          icon: Trash2,
          danger: true,
          onSelect: () => void removeQuota(quota, dialogs).catch(toastError),
        },
      ]}
    />
  );
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<AddButton label={text.add} onClick={() => edit()} />}
    >
      <div className="columns columns-wide">
        <TenantStorage />
        <TopUsers />
      </div>
      <DefaultQuota />
      <Section card title={text.limits}>
        <PagedTable
          label={text.title}
          queryKey={['quota', 'page']}
          fetchPage={(query) => api.GET('/api/v1/quotas', { params: { query } })}
          rowsOf={(page) => page.quotas.map(withCompanyName)}
          rowKey={(quota) => quota.id}
          empty={<EmptyState icon={Gauge} title={text.empty} hint={text.emptyHint} />}
          columns={[
            {
              header: adminText.appliesTo,
              cell: (quota) => {
                const { target_type: type, target_name: name } = quota;
                const detail =
                  type === 'group' ? <GroupDetail group={quota} /> : adminText.levels[type];
                return <Identity {...{ type, name, detail }} />;
              },
            },
            {
              header: text.usage,
              cell: ({ target_name, used_bytes, limit_bytes }) => (
                <UsageMeter label={target_name} used={used_bytes} limit={limit_bytes} />
              ),
            },
            {
              header: text.enforcement,
              hideOnPhone: true,
              cell: (quota) => <Enforcement quota={quota} />,
            },
            {
              ...actionsColumn,
              cell: (quota) => actsAs(LIMIT_SETTERS[quota.target_type]) && menu(quota),
            },
          ]}
        />
      </Section>
      {dialogs.element}
    </Page>
  );
}
