import { CalendarClock, Pencil, Trash2, X } from 'lucide-react';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { UserError } from '../api/errors';
import { Button, IconButton } from '../components/Button';
import { formText, Select, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import { toast } from '../components/Toast';
import { fetchSourceWarning } from '../files/SourceWarning';
import { formatBytes } from '../format';
import { listNames } from '../forms/effects';
import { NumberField, optionsOf } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  useDialogs,
} from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { changedFields, formNumber } from '../forms/values';
import {
  adminText,
  commonText,
  effectsText,
  filesText,
  formsText,
  retentionText as text,
  scopeText,
} from '../messages';
import { fetchConnectors } from './connectors/model';
import { AddButton } from './parts';
import { scopeName, useScope } from './Scope';

type Policy = Schemas['RetentionPolicy'];

const POLICIES = '/api/v1/enterprise/retention-policies';
const FILES_SHOWN = 10;
const refreshes = ['retention-policies'];

const scopesOf = ({ scope_type, scope_ids, scope_names }: Policy) =>
  scope_ids.map((id, at) => ({ id, name: scopeName(scope_type, id, scope_names[at]) }));

/** Says which protection an edit ends. `keptIds` are the scopes that stay. */
function findWeakening(
  policy: Policy,
  type: Policy['scope_type'],
  keptIds: string[],
  days: number,
  trigger: string,
) {
  const { minimum_days: old, scope_type: oldType } = policy;
  if (!old) return [];
  const dropped =
    oldType === 'tenant'
      ? [scopeText.types.tenant]
      : scopesOf(policy).flatMap(({ id, name }) => (keptIds.includes(id) ? [] : [name]));
  return [
    days < old && effectsText.shorterMinimum(effectsText.dayCount(days), effectsText.dayCount(old)),
    days > 0 &&
      trigger === 'creation' &&
      policy.trigger !== trigger &&
      effectsText.countsFromCreation(effectsText.dayCount(days)),
    type !== 'tenant' && dropped.length > 0 && effectsText.uncovered(listNames(dropped)),
  ];
}

/** The files of the tenant, a user or a group can be in any connector's share. */
async function placesOf(type: Policy['scope_type'], ids: string[]): Promise<string[]> {
  if (type === 'share' || type === 'folder' || type === 'file') return ids;
  return (await fetchConnectors()).map((connector) => connector.target_share_id);
}

interface ConfirmProps {
  warning: string | undefined;
  preview: Schemas['RetentionPreview'];
  action: Policy['action'];
  onSubmit: () => Promise<unknown>;
  onClose: () => void;
}

function ConfirmDialog({ preview, action, warning, ...dialog }: ConfirmProps) {
  const { due, files, held, kept_longer: kept } = preview;
  const shown = preview.sample.slice(0, FILES_SHOWN);
  return (
    <EditDialog
      danger
      title={due > 0 ? text.confirmTitle : filesText.source.title.delete}
      submitLabel={due > 0 ? text.confirmLabel(due) : commonText.save}
      refreshes={refreshes}
      {...dialog}
    >
      <p className="notice notice-warning">
        {text.effect(text.actions[action], due, files, formatBytes(preview.due_bytes))}
      </p>
      {warning && <p className="notice notice-warning">{warning}</p>}
      <ul className="plain-list small" aria-label={text.dueFiles}>
        {shown.map(({ file_id, path }) => (
          <li key={file_id} className="wrap-anywhere">
            {path}
          </li>
        ))}
        {due > shown.length && <li className="muted">{text.more(due - shown.length)}</li>}
      </ul>
      {held + kept > 0 && <p className="small muted">{text.spared(held, kept)}</p>}
    </EditDialog>
  );
}

function TermFields({ policy }: { policy?: Policy }) {
  return (
    <>
      <div className="columns">
        <Select
          name="trigger"
          label={text.trigger}
          options={optionsOf(text.triggers)}
          defaultValue={policy?.trigger}
        />
        <NumberField
          name="minimum_days"
          label={text.minimum}
          hint={text.minimumHint}
          min={0}
          defaultValue={policy?.minimum_days}
        />
      </div>
      <div className="columns">
        <Select
          name="action"
          label={text.action}
          options={optionsOf(text.actions)}
          defaultValue={policy?.action}
        />
        <NumberField
          name="retention_days"
          label={text.days}
          hint={text.daysHint}
          min={0}
          defaultValue={policy?.retention_days}
        />
      </div>
    </>
  );
}

function PolicyDialog(props: { policy?: Policy; dialogs: Dialogs; onClose: () => void }) {
  const { policy, dialogs, onClose } = props;
  const scope = useScope(policy?.scope_type ?? 'share');
  const [removed, setRemoved] = useState<string[]>([]);
  const scopes = policy?.scope_type === scope.type ? scopesOf(policy) : [];
  const kept = scopes.filter(({ id }) => !removed.includes(id));
  const keptIds = kept.map(({ id }) => id);
  const effects = (form: FormData) => {
    const days = formNumber(form, 'minimum_days') ?? 0;
    if (!days && formNumber(form, 'retention_days') === null) throw new UserError(text.noTerm);
    return policy
      ? findWeakening(policy, scope.type, keptIds, days, formText(form, 'trigger'))
      : [];
  };
  const save = async (form: FormData) => {
    const added = scope.isChosen || kept.length === 0 ? await scope.resolve(form) : undefined;
    const body = {
      name: formText(form, 'name'),
      scope_type: scope.type,
      scope_ids: [...keptIds, ...(added ? [added] : [])],
      trigger: formText(form, 'trigger') as Policy['trigger'],
      minimum_days: formNumber(form, 'minimum_days') ?? 0,
      retention_days: formNumber(form, 'retention_days') ?? null,
      action: formText(form, 'action') as Policy['action'],
    };
    const edits = changedFields(policy ?? {}, body);
    const { scope_type, scope_ids } = body;
    if (edits.scope_type ?? edits.scope_ids) Object.assign(edits, { scope_type, scope_ids });
    const params = policy && { path: { id: policy.id } };
    const preview = await unwrap(
      params
        ? api.POST(`${POLICIES}/{id}/preview`, { params, body: edits })
        : api.POST(`${POLICIES}/preview`, { body }),
    );
    const { confirmation } = preview;
    const put = async () => {
      if (params) await api.PATCH(`${POLICIES}/{id}`, { params, body: { ...edits, confirmation } });
      else await api.POST(POLICIES, { body: { ...body, confirmation } });
    };
    const deletes = body.action === 'delete' && body.retention_days !== null;
    const warning = await fetchSourceWarning(
      deletes ? await placesOf(scope.type, body.scope_ids) : [],
    );
    if (preview.due === 0 && !warning) return put();
    dialogs.open((close) => (
      <ConfirmDialog
        {...{ preview, warning }}
        action={body.action}
        onSubmit={put}
        onClose={close}
      />
    ));
  };
  return (
    <EditDialog
      title={policy ? text.edit : text.add}
      submitLabel={policy ? commonText.save : text.add}
      {...{ refreshes, effects, onClose }}
      onSubmit={save}
    >
      <TextField name="name" label={formsText.name} defaultValue={policy?.name} required />
      {scope.fields}
      {kept.length > 0 && (
        <ul className="plain-list row wrap">
          {kept.map(({ id, name }) => (
            <li key={id} className="chip">
              <span className="truncate">{name}</span>
              <IconButton
                icon={X}
                label={scopeText.remove(name)}
                onClick={() => setRemoved([...removed, id])}
              />
            </li>
          ))}
        </ul>
      )}
      <TermFields policy={policy} />
    </EditDialog>
  );
}

export function Retention() {
  const dialogs = useDialogs();
  const edit = (policy?: Policy) =>
    dialogs.open((onClose) => <PolicyDialog {...{ policy, dialogs, onClose }} />);
  const remove = ({ id, name }: Policy) =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: text.deleteWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(`${POLICIES}/{id}`, { params: { path: { id } } }),
    });
  const run = () =>
    void runAction(['jobs'], api.POST(`${POLICIES}/run`), () => toast(text.started));
  const menu = (policy: Policy) => [
    { label: formsText.edit, icon: Pencil, onSelect: () => edit(policy) },
    { label: formsText.delete, icon: Trash2, danger: true, onSelect: () => remove(policy) },
  ];
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={
        <>
          <Button onClick={run}>{text.run}</Button>
          <AddButton label={text.add} onClick={() => edit()} />
        </>
      }
    >
      <PagedTable
        label={text.title}
        queryKey={refreshes}
        fetchPage={(query) => api.GET(POLICIES, { params: { query } })}
        rowsOf={(page) => page.policies}
        rowKey={(policy) => policy.id}
        empty={<EmptyState icon={CalendarClock} title={text.none} hint={text.noneHint} />}
        columns={[
          {
            header: text.policy,
            cell: ({ name }) => <span className="identity-name wrap-anywhere">{name}</span>,
          },
          {
            header: scopeText.type,
            hideOnPhone: true,
            cell: (row) =>
              scopesOf(row)
                .map(({ name }) => name)
                .join(', ') || scopeText.types.tenant,
          },
          { header: text.trigger, hideOnPhone: true, cell: (row) => text.triggers[row.trigger] },
          {
            header: text.keeps,
            cell: ({ minimum_days: days }) => (days ? effectsText.dayCount(days) : text.nothing),
          },
          {
            header: text.action,
            cell: ({ action, retention_days: days }) =>
              days == null ? text.nothing : text.after(text.actions[action], days),
          },
          { ...actionsColumn, cell: (row) => <RowMenu name={row.name} items={menu(row)} /> },
        ]}
      />
      {dialogs.element}
    </Page>
  );
}
