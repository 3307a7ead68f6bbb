import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Checkbox, formText, Select, TextArea, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { Loaded } from '../components/States';
import { CopyField, optionsOf } from '../forms/Fields';
import {
  type Dialogs,
  EditDialog,
  Facts,
  runAction,
  Section,
  useDialogs,
  useOptimisticValue,
} from '../forms/Forms';
import { useFilter } from '../forms/PagedTable';
import { formList, formNumber, formOptional } from '../forms/values';
import { formsText, signInPolicyText, singleSignOnText as text } from '../messages';
import { companyName } from './companyName';
import { AddButton } from './parts';
import { useActsAs } from './roles';
import { requireUnchanged } from './unchanged';

interface Props {
  params: { path: { id: string } };
  settings: Schemas['TenantSignIn'];
  dialogs: Dialogs;
}

const PATH = '/api/v1/admin/tenants/{id}/identity-provider';
const POLICY = '/api/v1/admin/tenants/{id}/sign-in-policy';
const DEFAULT_SCOPE = 'openid profile email offline_access';
const PAIRS = ['claims', 'required_claims', 'authorization_params'] as const;
const refreshes = ['single-sign-on'];

function formPairs(form: FormData, name: string): Record<string, string> {
  const pairs = formList(form, name, /\n/).map((line): [string, string] => {
    const [key = '', ...value] = line.split('=');
    return [key.trim(), value.join('=').trim()];
  });
  return Object.fromEntries(pairs);
}

const readProvider = (form: FormData): Schemas['SetIdentityProvider'] => ({
  issuer: formText(form, 'issuer'),
  client_id: formText(form, 'client_id'),
  client_secret: form.has('remove_secret') ? '' : formOptional(form, 'client_secret'),
  sync_groups: formText(form, 'sync_groups'),
  assume_email_verified: form.has('assume_email_verified'),
  scope: formOptional(form, 'scope'),
  bearer_token: formText(form, 'bearer_token'),
  audience: formOptional(form, 'audience'),
  desktop_callback_port: formNumber(form, 'desktop_callback_port'),
  ...Object.fromEntries(PAIRS.map((name) => [name, formPairs(form, name)])),
});

function AdvancedFields({ provider, has_client_secret }: Props['settings']) {
  return (
    <details className="disclosure">
      <summary>{text.advanced}</summary>
      <div className="stack">
        <TextField
          name="scope"
          label={text.scope}
          placeholder={DEFAULT_SCOPE}
          translate="no"
          defaultValue={provider?.scope ?? ''}
        />
        <Select
          name="bearer_token"
          label={text.bearer}
          options={optionsOf(text.bearers)}
          defaultValue={provider?.bearer_token ?? undefined}
        />
        <TextField name="audience" label={text.audience} defaultValue={provider?.audience ?? ''} />
        {PAIRS.map((name) => (
          <TextArea
            key={name}
            name={name}
            rows={2}
            label={text.pairs[name]}
            hint={text.pairsHint}
            defaultValue={Object.entries(provider?.[name] ?? {})
              .map((pair) => pair.join('='))
              .join('\n')}
          />
        ))}
        <TextField
          type="number"
          name="desktop_callback_port"
          label={text.port}
          defaultValue={provider?.desktop_callback_port ?? ''}
        />
        {has_client_secret && <Checkbox name="remove_secret" label={text.removeSecret} />}
      </div>
    </details>
  );
}

function editProvider({ params, settings, dialogs }: Props): void {
  const { provider } = settings;
  const save = async (form: FormData) => {
    requireUnchanged(provider, (await unwrap(api.GET(PATH, { params }))).provider);
    return api.PUT(PATH, { params, body: readProvider(form) });
  };
  dialogs.open((onClose) => (
    <EditDialog
      title={provider ? text.edit : text.add}
      submitLabel={text.save}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      {provider && <p className="muted">{text.editWarning}</p>}
      <TextField
        type="url"
        name="issuer"
        label={text.issuer}
        hint={text.issuerHint}
        defaultValue={provider?.issuer}
        required
      />
      <TextField
        name="client_id"
        label={text.clientId}
        defaultValue={provider?.client_id}
        required
      />
      <TextField
        type="password"
        name="client_secret"
        autoComplete="new-password"
        label={text.secret}
        hint={settings.has_client_secret ? text.keepSecretHint : text.secretHint}
      />
      <Select
        name="sync_groups"
        label={text.groups}
        options={optionsOf(text.groupModes)}
        defaultValue={provider?.sync_groups ?? undefined}
      />
      <Checkbox
        name="assume_email_verified"
        label={text.assumeVerified}
        hint={text.assumeVerifiedHint}
        defaultChecked={provider?.assume_email_verified}
      />
      <AdvancedFields {...settings} />
    </EditDialog>
  ));
}

function Provider(props: Props) {
  const { provider, domains } = props.settings;
  const edit = () => editProvider(props);
  const remove = () =>
    props.dialogs.confirm({
      title: text.remove,
      message: text.removeWarning,
      submitLabel: text.remove,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params: props.params }),
    });
  if (!provider) {
    return (
      <Section card title={text.provider} actions={<AddButton label={text.add} onClick={edit} />}>
        <p className="muted">{text.none}</p>
      </Section>
    );
  }
  const [tone, status] = domains.length ? ['success', text.active] : ['warning', text.needsDomain];
  const badge = <span className={`badge badge-${tone}`}>{status}</span>;
  return (
    <Section
      card
      title={text.provider}
      actions={
        <>
          <Button onClick={edit}>{text.edit}</Button>
          <Button onClick={remove}>{text.remove}</Button>
        </>
      }
    >
      <p className="wrap-anywhere">{provider.issuer}</p>
      <Facts
        facts={[
          [formsText.status, badge],
          [text.clientId, provider.client_id],
        ]}
      />
    </Section>
  );
}

function Domains({ params, settings: { domains }, dialogs }: Props) {
  const mayEdit = useActsAs()('super_admin');
  const save = (form: FormData) =>
    api.PUT('/api/v1/admin/tenants/{id}/sign-in-domains', {
      params,
      body: { domains: formList(form, 'domains') },
    });
  const edit = () =>
    dialogs.open((onClose) => (
      <EditDialog title={text.editDomains} {...{ refreshes, onClose }} onSubmit={save}>
        <TextArea
          name="domains"
          rows={4}
          label={text.domains}
          hint={text.editDomainsHint}
          defaultValue={domains.join('\n')}
        />
      </EditDialog>
    ));
  return (
    <Section
      card
      title={text.domains}
      description={text.domainsHint}
      actions={mayEdit && <Button onClick={edit}>{text.editDomains}</Button>}
    >
      <p className="wrap-anywhere">{domains.join(', ') || text.noDomains}</p>
    </Section>
  );
}

function UnlinkedNotice({ accounts }: { accounts?: Schemas['UnlinkedAccounts'] }) {
  if (!accounts?.total) return null;
  const { total, emails } = accounts;
  const listed = total > emails.length ? [...emails, '…'] : emails;
  return (
    <p className="notice notice-warning wrap-anywhere">
      {signInPolicyText.unlinked(total, listed.join(', '))}
    </p>
  );
}

function Policy({ params }: Pick<Props, 'params'>) {
  const dialogs = useDialogs();
  const query = useQuery({
    queryKey: [...refreshes, params.path.id, 'policy'],
    queryFn: () => unwrap(api.GET(POLICY, { params })),
  });
  const [policy, save] = useOptimisticValue(query.data, refreshes, (body = {}) =>
    api.PUT(POLICY, { params, body }),
  );
  const countUnlinked = () =>
    unwrap(api.GET('/api/v1/admin/tenants/{id}/unlinked-accounts', { params }));
  const isRequired = !!policy?.require_single_sign_on;
  const unlinked = useQuery({
    queryKey: [...refreshes, params.path.id, 'unlinked'],
    queryFn: countUnlinked,
    enabled: isRequired,
  }).data;
  const setRequired = (require_single_sign_on: boolean) => {
    const body = { ...policy, require_single_sign_on };
    if (!require_single_sign_on) return save(body);
    void runAction([], countUnlinked(), (accounts) =>
      dialogs.open((onClose) => (
        <EditDialog
          title={signInPolicyText.require}
          submitLabel={signInPolicyText.require}
          danger={accounts.total > 0}
          {...{ refreshes, onClose }}
          onSubmit={() => api.PUT(POLICY, { params, body })}
        >
          <p>{signInPolicyText.requireWarning}</p>
          <UnlinkedNotice accounts={accounts} />
        </EditDialog>
      )),
    );
  };
  return (
    <Section card title={signInPolicyText.title}>
      <Loaded query={query}>
        {() => (
          <>
            <Checkbox
              label={signInPolicyText.require}
              hint={signInPolicyText.requireHint}
              checked={isRequired}
              onChange={({ target }) => setRequired(target.checked)}
            />
            {isRequired && <UnlinkedNotice accounts={unlinked} />}
            <Checkbox
              label={signInPolicyText.signOut}
              hint={signInPolicyText.signOutHint}
              checked={!policy?.local_sign_out}
              onChange={({ target }) => save({ ...policy, local_sign_out: !target.checked })}
            />
          </>
        )}
      </Loaded>
      {dialogs.element}
    </Section>
  );
}

export function SingleSignOn() {
  const dialogs = useDialogs();
  const own = useMe().tenant_id;
  const id = useFilter('tenant').value || own;
  const params = { path: { id } };
  const query = useQuery({
    queryKey: [...refreshes, id],
    queryFn: () => unwrap(api.GET(PATH, { params })),
  });
  const other = useQuery({
    queryKey: ['organizations', id],
    queryFn: () => unwrap(api.GET('/api/v1/admin/tenants/{id}', { params })),
    enabled: id !== own,
  }).data;
  const description =
    id === own
      ? text.description
      : text.ofTenant(companyName(other?.display_name ?? other?.name ?? '…'));
  return (
    <Page title={text.title} description={description}>
      <Loaded query={query}>
        {(settings) => (
          <>
            <Provider {...{ params, settings, dialogs }} />
            <Domains {...{ params, settings, dialogs }} />
            <Policy params={params} />
            <Section card title={text.redirects}>
              <CopyField label={text.web} value={settings.redirect_uri} />
              <CopyField label={text.desktop} value={settings.desktop_callback_url} />
            </Section>
          </>
        )}
      </Loaded>
      {dialogs.element}
    </Page>
  );
}
