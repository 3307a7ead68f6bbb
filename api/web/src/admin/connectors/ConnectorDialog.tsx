import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { api, fetchAll, type Schemas } from '../../api/client';
import { Checkbox, formText, Select, TextArea, TextField } from '../../components/Field';
import { Loaded } from '../../components/States';
import { toast } from '../../components/Toast';
import { NumberField, optionsOf } from '../../forms/Fields';
import { EditDialog } from '../../forms/Forms';
import { changedFields, formList, formNumber, formOptional } from '../../forms/values';
import { commonText, connectorsText as text, formsText } from '../../messages';
import { type Connector, type Kind, refreshes } from './model';

function commonSettings(form: FormData) {
  return {
    name: formText(form, 'name'),
    base_path: formText(form, 'base_path'),
    target_path: form.has('target_path') ? formText(form, 'target_path') : undefined,
    conflict_resolution: formText(form, 'conflict_resolution') as Schemas['Strategy'],
    identity_matching: formText(form, 'identity_matching') as Schemas['IdentityMatching'],
    sync_interval_minutes: formNumber(form, 'sync_interval_minutes') ?? 0,
    include_patterns: { extensions: formList(form, 'include_patterns') },
    exclude_patterns: { patterns: formList(form, 'exclude_patterns', /\n/) },
    sync_permissions: form.has('sync_permissions'),
    sync_hidden_files: form.has('sync_hidden_files'),
    sync_system_files: form.has('sync_system_files'),
    watch_changes: form.has('watch_changes'),
  };
}

function saveSmb(form: FormData, saved?: Connector) {
  const password = formText(form, 'password');
  const body = {
    ...commonSettings(form),
    server_host: formText(form, 'server_host'),
    server_port: formNumber(form, 'server_port') ?? 445,
    share_name: formText(form, 'share_name'),
    domain: formOptional(form, 'domain'),
    username: formText(form, 'username'),
    require_encryption: form.has('require_encryption'),
    sync_direction: formText(form, 'sync_direction') as Schemas['SmbDirection'],
  };
  return saved
    ? api.PATCH('/api/v1/smb-connectors/{id}', {
        params: { path: { id: saved.id } },
        body: { ...changedFields(saved, body), password: password || undefined },
      })
    : api.POST('/api/v1/smb-connectors', {
        body: { ...body, password, target_share_id: formText(form, 'target_share_id') },
      });
}

function saveSharePoint(form: FormData, saved?: Connector) {
  const secret = formText(form, 'azure_client_secret');
  const body = {
    ...commonSettings(form),
    site_url: formOptional(form, 'site_url'),
    library_name: formOptional(form, 'library_name'),
    azure_tenant_id: formText(form, 'azure_tenant_id'),
    azure_client_id: formText(form, 'azure_client_id'),
    login_url: formOptional(form, 'login_url'),
    graph_url: formOptional(form, 'graph_url'),
    sync_versions: form.has('sync_versions'),
    sync_direction: formText(form, 'sync_direction') as Schemas['SharePointDirection'],
  };
  const target_share_id = formText(form, 'target_share_id');
  return saved
    ? api.PATCH('/api/v1/sharepoint-connectors/{id}', {
        params: { path: { id: saved.id } },
        body: { ...changedFields(saved, body), azure_client_secret: secret || undefined },
      })
    : api.POST('/api/v1/sharepoint-connectors', {
        body: { ...body, azure_client_secret: secret, target_share_id },
      });
}

/** Returns builders of fields that show a connector's settings. */
function fieldsOf(connector?: Connector) {
  const values = new Map<string, unknown>(
    Object.entries(connector ?? { server_port: 445, watch_changes: true, sync_permissions: true }),
  );
  const placeholders: Partial<Record<string, string>> = text.placeholders;
  return {
    input: (name: keyof typeof text.fields, required = false) => (
      <TextField
        {...{ name, required }}
        label={text.fields[name]}
        placeholder={placeholders[name]}
        defaultValue={(values.get(name) as string | number | null | undefined) ?? ''}
      />
    ),
    secret: (name: 'password' | 'azure_client_secret') => (
      <TextField
        type="password"
        name={name}
        label={text.fields[name]}
        autoComplete="new-password"
        hint={connector && text.secretKept}
        required={!connector}
      />
    ),
    toggle: (name: keyof typeof text.switches, hint?: string) => (
      <Checkbox
        {...{ name, hint }}
        label={text.switches[name]}
        defaultChecked={values.get(name) === true}
      />
    ),
  };
}

interface FieldsProps {
  kind: Kind;
  connector?: Connector;
}

function SourceFields({ kind, connector }: FieldsProps) {
  const { input, secret } = fieldsOf(connector);
  return kind === 'smb' ? (
    <>
      <div className="columns">
        {input('server_host', true)}
        {input('share_name', true)}
      </div>
      <div className="columns">
        {input('username', true)}
        {secret('password')}
      </div>
      <div className="columns">
        {input('domain')}
        {input('base_path')}
      </div>
    </>
  ) : (
    <>
      {input('site_url')}
      <div className="columns">
        {input('library_name')}
        {input('base_path')}
      </div>
      <div className="columns">
        {input('azure_tenant_id', true)}
        {input('azure_client_id', true)}
      </div>
      {secret('azure_client_secret')}
    </>
  );
}

function ShareSelect({ connector }: { connector?: Connector }) {
  const shares = useQuery({
    queryKey: ['shares', 'all'],
    queryFn: () =>
      fetchAll(
        (query) => api.GET('/api/v1/shares', { params: { query } }),
        (page) => page.shares,
      ),
  });
  return (
    <Loaded query={shares}>
      {(all) => (
        <Select
          name="target_share_id"
          label={text.share}
          options={[{ id: '', name: '' }, ...all].map(({ id, name }) => ({
            value: id,
            label: name,
          }))}
          defaultValue={connector?.target_share_id}
          disabled={connector !== undefined}
          required
        />
      )}
    </Loaded>
  );
}

function MoreOptions({ kind, connector }: FieldsProps) {
  const { input, toggle } = fieldsOf(connector);
  return (
    <details className="disclosure">
      <summary>{text.advanced}</summary>
      <div className="stack">
        <div className="columns">
          <NumberField
            name="sync_interval_minutes"
            min={0}
            label={text.interval}
            hint={text.intervalHint}
            defaultValue={connector?.sync_interval_minutes ?? 15}
            required
          />
          <Select
            name="identity_matching"
            label={text.matching}
            options={optionsOf(text.matchings)}
            defaultValue={connector?.identity_matching}
          />
        </div>
        <TextField
          name="include_patterns"
          label={text.extensions}
          hint={text.extensionsHint}
          defaultValue={connector?.include_patterns.extensions?.join(', ')}
        />
        <TextArea
          name="exclude_patterns"
          label={text.excluded}
          hint={text.excludedHint}
          defaultValue={connector?.exclude_patterns.patterns?.join('\n')}
        />
        {toggle('watch_changes')}
        {toggle('sync_hidden_files')}
        {toggle('sync_system_files')}
        {kind === 'smb' && toggle('require_encryption')}
        <div className="columns">
          {input(kind === 'smb' ? 'server_port' : 'login_url')}
          {kind === 'sharepoint' && input('graph_url')}
        </div>
      </div>
    </details>
  );
}

export function ConnectorDialog(props: { connector?: Connector; onClose: () => void }) {
  const { connector, onClose } = props;
  const [kind, setKind] = useState<Kind>(connector?.kind ?? 'smb');
  const { input, toggle } = fieldsOf(connector);
  const directions = {
    bidirectional: text.directions.both,
    [`${kind}_to_scaidrive`]: text.directions.in,
    [`scaidrive_to_${kind}`]: text.directions.out,
  };
  const save = async (form: FormData) => {
    // The folder may have been renamed since the dialog opened.
    if (form.get('target_path') === connector?.target_path) form.delete('target_path');
    await (kind === 'smb' ? saveSmb(form, connector) : saveSharePoint(form, connector));
    if (!connector) toast(text.created);
  };
  return (
    <EditDialog
      title={connector ? text.edit : text.add}
      submitLabel={connector ? commonText.save : text.add}
      size="wide"
      onSubmit={save}
      {...{ refreshes, onClose }}
    >
      <div className="columns">
        <TextField name="name" label={formsText.name} defaultValue={connector?.name} required />
        <Select
          label={text.kind}
          options={optionsOf(text.kinds)}
          value={kind}
          onChange={(event) => setKind(event.target.value as Kind)}
          disabled={connector !== undefined}
        />
      </div>
      <SourceFields key={`source ${kind}`} {...{ kind, connector }} />
      <div className="columns">
        <ShareSelect connector={connector} />
        {input('target_path')}
      </div>
      <div className="columns">
        <Select
          name="sync_direction"
          label={text.direction}
          options={optionsOf(directions)}
          defaultValue={connector?.sync_direction}
        />
        <Select
          name="conflict_resolution"
          label={text.conflicts}
          options={optionsOf(text.strategies)}
          defaultValue={connector?.conflict_resolution}
        />
      </div>
      {toggle('sync_permissions', text.permissionsHint)}
      {kind === 'sharepoint' && toggle('sync_versions')}
      <MoreOptions key={`options ${kind}`} {...{ kind, connector }} />
    </EditDialog>
  );
}
