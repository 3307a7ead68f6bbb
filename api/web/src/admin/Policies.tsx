import { Pencil, Plus, Trash2, X } from 'lucide-react';
import { useState } from 'react';

import { api, type Schemas } from '../api/client';
import { useName } from '../api/names';
import { Button, IconButton } from '../components/Button';
import { Checkbox, formText, Select, TextArea, TextField } from '../components/Field';
import { formatNumber } from '../format';
import { NumberField, optionsOf } from '../forms/Fields';
import { actionsColumn, EditDialog, RowMenu, Section, useDialogs } from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { MultiPicker } from '../forms/Picker';
import { changedFields, formList, formNumber, formOptional } from '../forms/values';
import { adminText, commonText, formsText, providersText as text } from '../messages';
import type { Provider } from './Providers';

type Policy = Schemas['VectorPolicy'];

const PATH = '/api/v1/vectorization/policies/{id}';
const refreshes = ['vectorization'];

function ShareChip({ id, onRemove }: { id: string; onRemove: () => void }) {
  const name = useName(id) ?? formsText.unavailable;
  return (
    <li className="chip">
      <span className="truncate">{name}</span>
      <IconButton icon={X} label={text.removeShare(name)} onClick={onRemove} />
    </li>
  );
}

function PolicyDialog(props: { policy?: Policy; providers: Provider[]; onClose: () => void }) {
  const { policy, providers, onClose } = props;
  const [effect, setEffect] = useState<keyof typeof text.effects>(
    policy?.exclude ? 'exclude' : 'include',
  );
  const [shareIds, setShareIds] = useState(policy?.share_ids ?? []);
  const without = (id: string) => shareIds.filter((other) => other !== id);
  const save = (form: FormData) => {
    const body = {
      name: formText(form, 'name'),
      exclude: effect === 'exclude',
      provider_id: formOptional(form, 'provider_id'),
      priority: formNumber(form, 'priority') ?? 0,
      share_ids: shareIds,
      path_prefixes: formList(form, 'path_prefixes', /\n/),
      mime_types: formList(form, 'mime_types'),
      is_enabled: form.has('is_enabled'),
    };
    return policy
      ? api.PATCH(PATH, { params: { path: { id: policy.id } }, body: changedFields(policy, body) })
      : api.POST('/api/v1/vectorization/policies', { body });
  };
  const named = providers.map(({ id, name }) => ({ value: id, label: name }));
  return (
    <EditDialog
      title={policy ? text.editPolicy : text.addPolicy}
      submitLabel={policy ? commonText.save : text.addPolicy}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <TextField name="name" label={formsText.name} defaultValue={policy?.name} required />
      <Select
        label={text.effect}
        hint={text.effectHints[effect]}
        options={optionsOf(text.effects)}
        value={effect}
        onChange={(event) => setEffect(event.target.value as typeof effect)}
      />
      {effect === 'include' && (
        <div className="columns">
          <Select
            name="provider_id"
            label={text.provider}
            options={[{ value: '', label: text.defaultProvider }, ...named]}
            defaultValue={policy?.provider_id ?? ''}
          />
          <NumberField
            name="priority"
            label={text.priority}
            hint={text.priorityHint}
            min={undefined}
            defaultValue={policy?.priority ?? 0}
          />
        </div>
      )}
      <MultiPicker
        label={text.shares}
        hint={shareIds.length === 0 ? text.sharesHint : undefined}
        only="share"
        onPick={({ id }) => setShareIds([...without(id), id])}
      />
      {shareIds.length > 0 && (
        <ul className="plain-list row wrap">
          {shareIds.map((id) => (
            <ShareChip key={id} id={id} onRemove={() => setShareIds(without(id))} />
          ))}
        </ul>
      )}
      <TextArea
        name="path_prefixes"
        label={text.paths}
        hint={text.pathsHint}
        rows={2}
        defaultValue={policy?.path_prefixes.join('\n')}
      />
      <TextField
        name="mime_types"
        label={text.mediaTypes}
        hint={text.mediaTypesHint}
        defaultValue={policy?.mime_types.join(', ')}
      />
      <Checkbox
        name="is_enabled"
        label={text.isEnabled}
        defaultChecked={policy?.is_enabled ?? true}
      />
    </EditDialog>
  );
}

function describeMatch({ share_ids, path_prefixes, mime_types }: Policy): string {
  const shares = share_ids.length > 0 && text.shareCount(share_ids.length);
  const parts = [shares, path_prefixes.join(', '), mime_types.join(', ')];
  return parts.filter(Boolean).join(' · ') || text.everything;
}

export function Policies({ providers }: { providers: Provider[] }) {
  const dialogs = useDialogs();
  const edit = (policy?: Policy) =>
    dialogs.open((onClose) => <PolicyDialog {...{ policy, providers, onClose }} />);
  const remove = ({ id, name }: Policy) =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: text.deletePolicyWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params: { path: { id } } }),
    });
  const providerOf = ({ provider_id }: Policy) =>
    providers.find(({ id }) => id === provider_id)?.name ?? text.defaultProvider;
  return (
    <Section
      card
      title={text.policies}
      description={text.policiesHint}
      actions={
        <Button icon={Plus} onClick={() => edit()}>
          {text.addPolicy}
        </Button>
      }
    >
      <PagedTable
        label={text.policies}
        queryKey={['vectorization', 'policies']}
        fetchPage={(query) => api.GET('/api/v1/vectorization/policies', { params: { query } })}
        rowsOf={(page) => page.policies}
        rowKey={(policy) => policy.id}
        empty={<p className="muted">{text.noPolicies}</p>}
        columns={[
          {
            header: text.policy,
            cell: ({ name, is_enabled }) => (
              <div className="row wrap">
                <span className="identity-name wrap-anywhere">{name}</span>
                {!is_enabled && <span className="badge">{text.disabled}</span>}
              </div>
            ),
          },
          { header: text.matches, hideOnPhone: true, cell: describeMatch },
          {
            header: text.provider,
            cell: (policy) =>
              policy.exclude ? (
                <span className="badge badge-warning">{text.excluded}</span>
              ) : (
                providerOf(policy)
              ),
          },
          {
            header: text.priority,
            hideOnPhone: true,
            cell: ({ exclude, priority }) => !exclude && formatNumber(priority),
          },
          {
            ...actionsColumn,
            cell: (policy) => (
              <RowMenu
                name={policy.name}
                items={[
                  { label: formsText.edit, icon: Pencil, onSelect: () => edit(policy) },
                  {
                    label: formsText.delete,
                    icon: Trash2,
                    danger: true,
                    onSelect: () => remove(policy),
                  },
                ]}
              />
            ),
          },
        ]}
      />
      {dialogs.element}
    </Section>
  );
}
