import { queryOptions, useMutation, useQuery } from '@tanstack/react-query';
import { Pencil, Sparkles, Star, Trash2 } from 'lucide-react';
import { useState } from 'react';

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Checkbox, formText, Select, TextField } from '../components/Field';
import { EmptyState } from '../components/States';
import { Table } from '../components/Table';
import { toast } from '../components/Toast';
import { NumberField, optionsOf } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  Section,
  useDialogs,
  useOptimisticValue,
} from '../forms/Forms';
import { changedFields, formNumber, formOptional } from '../forms/values';
import { adminText, commonText, formsText, providersText as text } from '../messages';
import { AddButton } from './parts';
import { patchTenant } from './Settings';
import { tenantQuery } from './TenantName';

export type Provider = Schemas['Provider'];
type Kind = Provider['kind'];

const PATH = '/api/v1/vectorization/providers/{id}';
const TONES = { unknown: '', healthy: 'success', failing: 'danger' };
const refreshes = ['vectorization', 'tenant'];

export const providersQuery = queryOptions({
  queryKey: ['vectorization', 'providers'],
  queryFn: () =>
    fetchAll(
      (query) => api.GET('/api/v1/vectorization/providers', { params: { query } }),
      (page) => page.providers,
    ),
});

function LocalModel({ current = '' }: { current?: string }) {
  const models = {
    [current]: current || text.automatic,
    'granite-multilingual-107m': text.multilingualModel,
    'all-MiniLM-L6-v2': text.englishModel,
  };
  return (
    <Select
      name="model"
      label={text.model}
      hint={current ? text.modelChangeHint : undefined}
      options={optionsOf(models)}
      defaultValue={current}
    />
  );
}

function RemoteFields({ kind, provider }: { kind: Kind; provider?: Provider }) {
  const isSelfHosted = kind === 'openai_compatible';
  const isKeyOptional = isSelfHosted || kind === 'huggingface';
  return (
    <>
      {kind === 'bedrock' && (
        <TextField
          name="region"
          label={text.region}
          defaultValue={provider?.region ?? ''}
          required
        />
      )}
      <TextField
        type="url"
        name="endpoint"
        label={text.endpoint}
        placeholder={isSelfHosted ? undefined : text.automatic}
        defaultValue={provider?.endpoint ?? ''}
        required={isSelfHosted}
      />
      <TextField
        type="password"
        name="api_key"
        autoComplete="new-password"
        label={text.apiKey}
        hint={provider?.has_api_key ? text.apiKeyKept : undefined}
        required={!isKeyOptional && !provider?.has_api_key}
      />
      {provider?.has_api_key && isKeyOptional && (
        <Checkbox name="remove_key" label={text.removeKey} />
      )}
      <TextField
        name="model"
        label={text.model}
        placeholder={isKeyOptional ? undefined : text.automatic}
        defaultValue={provider?.model}
        required={isSelfHosted}
      />
      <div className="columns">
        <NumberField
          name="dimension"
          label={text.dimension}
          placeholder={text.automatic}
          defaultValue={provider?.dimension}
        />
        <NumberField
          name="max_tokens_per_request"
          label={text.maxTokens}
          placeholder={text.automatic}
          defaultValue={provider?.max_tokens_per_request}
        />
      </div>
    </>
  );
}

function ProviderDialog({ provider, onClose }: { provider?: Provider; onClose: () => void }) {
  const [kind, setKind] = useState<Kind>(provider?.kind ?? 'local');
  const save = (form: FormData) => {
    const name = formText(form, 'name');
    const model = formOptional(form, 'model') ?? undefined;
    const remote = kind !== 'local' && {
      endpoint: formOptional(form, 'endpoint'),
      region: formOptional(form, 'region'),
      dimension: formNumber(form, 'dimension') ?? undefined,
      max_tokens_per_request: formNumber(form, 'max_tokens_per_request'),
    };
    const api_key = formOptional(form, 'api_key') ?? (form.has('remove_key') ? null : undefined);
    if (!provider) {
      return api.POST('/api/v1/vectorization/providers', {
        body: { name, kind, model, api_key, ...remote },
      });
    }
    const body = { ...changedFields(provider, { name, model, ...remote }), api_key };
    return api.PATCH(PATH, { params: { path: { id: provider.id } }, body });
  };
  return (
    <EditDialog
      title={provider ? text.editProvider : text.addProvider}
      submitLabel={provider ? commonText.save : text.addProvider}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <TextField name="name" label={formsText.name} defaultValue={provider?.name} required />
      <Select
        name="kind"
        label={text.kind}
        hint={text.kindHints[kind]}
        options={optionsOf(text.kinds)}
        value={kind}
        onChange={(event) => setKind(event.target.value as Kind)}
        disabled={provider !== undefined}
      />
      {kind === 'local' ? (
        <LocalModel current={provider?.model} />
      ) : (
        <RemoteFields kind={kind} provider={provider} />
      )}
    </EditDialog>
  );
}

function Actions({ provider, dialogs }: { provider: Provider; dialogs: Dialogs }) {
  const { id, name } = provider;
  const params = { path: { id } };
  const test = useMutation({
    mutationFn: () =>
      runAction(refreshes, unwrap(api.POST(`${PATH}/test`, { params })), (result) => {
        if (result.success) toast(text.testPassed(name, result.dimension ?? 0, result.latency_ms));
        else toast(text.testFailed(name, result.error ?? ''), { isError: true });
      }),
  });
  const edit = () => dialogs.open((onClose) => <ProviderDialog {...{ provider, onClose }} />);
  const makeDefault = () =>
    void runAction(refreshes, api.PATCH(PATH, { params, body: { is_default: true } }));
  const remove = () =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: text.deleteProviderWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params }),
    });
  return (
    <div className="row">
      <Button aria-label={text.testOf(name)} busy={test.isPending} onClick={() => test.mutate()}>
        {text.test}
      </Button>
      <RowMenu
        name={name}
        items={[
          { label: formsText.edit, icon: Pencil, onSelect: edit },
          !provider.is_default && { label: text.makeDefault, icon: Star, onSelect: makeDefault },
          { label: formsText.delete, icon: Trash2, danger: true, onSelect: remove },
        ]}
      />
    </div>
  );
}

function SemanticSwitch() {
  const saved = useQuery(tenantQuery).data?.settings.vectorization_enabled;
  const [isOn, setOn] = useOptimisticValue(saved ?? false, refreshes, (vectorization_enabled) =>
    patchTenant({ settings: { vectorization_enabled } }),
  );
  return (
    <Checkbox
      label={text.semantic}
      checked={isOn}
      disabled={saved === undefined}
      onChange={(event) => setOn(event.target.checked)}
    />
  );
}

export function Providers({ providers }: { providers: Provider[] }) {
  const dialogs = useDialogs();
  const add = () => dialogs.open((onClose) => <ProviderDialog onClose={onClose} />);
  return (
    <Section
      card
      title={text.providers}
      description={text.providersHint}
      actions={<AddButton label={text.addProvider} onClick={add} />}
    >
      {providers.length === 0 ? (
        <EmptyState icon={Sparkles} title={text.noProviders} hint={text.noProvidersHint} />
      ) : (
        <>
          <Table
            label={text.providers}
            rows={providers}
            rowKey={(provider) => provider.id}
            columns={[
              {
                header: text.provider,
                cell: ({ name, is_default }) => (
                  <div className="row wrap">
                    <span className="identity-name wrap-anywhere">{name}</span>
                    {is_default && <span className="badge badge-accent">{text.isDefault}</span>}
                  </div>
                ),
              },
              { header: text.kind, hideOnPhone: true, cell: ({ kind }) => text.kinds[kind] },
              { header: text.model, hideOnPhone: true, cell: ({ model }) => model },
              {
                header: formsText.status,
                cell: ({ health: { status, error } }) => (
                  <>
                    <span className={`badge badge-${TONES[status]}`}>{text.statuses[status]}</span>
                    {error && <p className="small danger wrap-anywhere">{error}</p>}
                  </>
                ),
              },
              { ...actionsColumn, cell: (provider) => <Actions {...{ provider, dialogs }} /> },
            ]}
          />
          <SemanticSwitch />
        </>
      )}
      {dialogs.element}
    </Section>
  );
}
