import { queryOptions } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { Checkbox, formText, Select, TextArea, TextField } from '../components/Field';
import { NumberField, optionsOf } from '../forms/Fields';
import { EditDialog } from '../forms/Forms';
import { formNumber, formOptional } from '../forms/values';
import { commonText, directoryText as text } from '../messages';
import { useActsAs } from './roles';
import { requireUnchanged } from './unchanged';

type Settings = Schemas['DirectorySyncSettings'];

const OPTIONAL = Object.keys(text.optional) as (keyof typeof text.optional)[];

const SIGN_IN = '/api/v1/admin/directory/sign-in';

export const signInQuery = queryOptions({
  queryKey: ['directory', 'sign-in'],
  queryFn: () => unwrap(api.GET(SIGN_IN)),
});

interface Props {
  settings?: Settings | null;
  signsIn: boolean;
  onClose: () => void;
}

async function save(form: FormData, { settings: old, signsIn }: Props, isSuper: boolean) {
  const certificate = formOptional(form, 'ca_certificate');
  // The server asks for the password again if the certificate's text changes.
  const isSame = certificate?.replace(/\s/g, '') === old?.ca_certificate?.replace(/\s/g, '');
  const body: Settings = {
    type: formText(form, 'type') as Settings['type'],
    url: formText(form, 'url'),
    bind_dn: formText(form, 'bind_dn'),
    password: (form.get('password') as string) || null,
    base_dn: formText(form, 'base_dn'),
    ca_certificate: isSame ? old?.ca_certificate : certificate,
    sync_interval_minutes: formNumber(form, 'sync_interval_minutes'),
    link_existing_groups: form.has('link_existing_groups'),
  };
  for (const name of OPTIONAL) body[name] = formOptional(form, name);
  const params = { query: { private_network: isSuper } };
  requireUnchanged(old, (await unwrap(api.GET('/api/v1/admin/directory'))).settings);
  await api.PUT('/api/v1/admin/directory', { params, body });
  const enabled = form.has('enabled');
  if (enabled !== signsIn) await api.PUT(SIGN_IN, { body: { enabled } });
}

function Selection({ settings }: { settings?: Settings | null }) {
  return (
    <details className="disclosure" open={OPTIONAL.some((name) => settings?.[name])}>
      <summary>{text.selection}</summary>
      <div className="stack">
        {OPTIONAL.map((name) => (
          <TextField
            key={name}
            name={name}
            label={text.optional[name]}
            defaultValue={settings?.[name] ?? ''}
          />
        ))}
        <Checkbox
          name="link_existing_groups"
          label={text.linkGroups}
          hint={text.linkGroupsHint}
          defaultChecked={settings?.link_existing_groups}
        />
      </div>
    </details>
  );
}

export function DirectoryDialog(props: Props) {
  const { settings, signsIn, onClose } = props;
  const isSuper = useActsAs()('super_admin');
  const required = (name: 'url' | 'bind_dn' | 'base_dn', label: string, hint: string) => (
    <TextField {...{ name, label, hint }} defaultValue={settings?.[name]} required />
  );
  return (
    <EditDialog
      title={settings ? text.edit : text.connect}
      submitLabel={commonText.save}
      refreshes={['directory']}
      onClose={onClose}
      onSubmit={(form) => save(form, props, isSuper)}
    >
      {!settings && <p className="small muted">{text.earlierUsers}</p>}
      <Select
        name="type"
        label={text.type}
        options={optionsOf(text.types)}
        defaultValue={settings?.type}
      />
      {required('url', text.url, text.urlHint)}
      {required('bind_dn', text.bindDn, text.bindDnHint)}
      <TextField
        type="password"
        name="password"
        autoComplete="new-password"
        label={text.password}
        hint={settings ? text.passwordKept : undefined}
        required={!settings}
      />
      {required('base_dn', text.baseDn, text.baseDnHint)}
      <TextArea
        name="ca_certificate"
        label={text.certificate}
        hint={text.certificateHint}
        defaultValue={settings?.ca_certificate ?? ''}
      />
      <NumberField
        name="sync_interval_minutes"
        label={text.interval}
        hint={text.intervalHint}
        min={0}
        defaultValue={settings?.sync_interval_minutes ?? 60}
        required
      />
      <Checkbox
        name="enabled"
        label={text.signIn}
        hint={text.signInHint}
        defaultChecked={!settings || signsIn}
      />
      <Selection settings={settings} />
    </EditDialog>
  );
}
