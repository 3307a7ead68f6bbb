import { useState } from 'react';

import { BASE } from '../../api/base';
import { api, type Schemas, unwrap } from '../../api/client';
import { useMe } from '../../api/queries';
import { formText, Select, TextArea, TextField } from '../../components/Field';
import { toast } from '../../components/Toast';
import { NumberField, optionsOf } from '../../forms/Fields';
import { EditDialog } from '../../forms/Forms';
import { formNumber, formOptional } from '../../forms/values';
import { backupsText, mailServerText as text } from '../../messages';
import { requireUnchanged } from '../unchanged';

type Server = Schemas['MailServer'] | null | undefined;

/** The first administrator's address, which has no mailbox. */
const PLACEHOLDER_ADDRESS = 'admin@scaidrive.local';

async function save(form: FormData, saved: Server) {
  const optional = (name: string) => formOptional(form, name);
  const pem = optional('ca_certificate');
  // A text area changes white space, which must not count as another connection.
  const isSamePem = pem?.replace(/\s/g, '') === saved?.ca_certificate?.replace(/\s/g, '');
  const body = {
    server: {
      host: optional('host') ?? '',
      port: formNumber(form, 'port'),
      security: optional('security'),
      from: optional('from') ?? '',
      username: optional('username'),
      oauth_token_url: optional('oauth_token_url'),
      oauth_client_id: optional('oauth_client_id'),
      oauth_scope: optional('oauth_scope'),
      ca_certificate: isSamePem ? saved?.ca_certificate : pem,
      public_url: optional('public_url'),
    },
    password: formText(form, 'password') || null,
    oauth_client_secret: optional('oauth_client_secret'),
    oauth_refresh_token: optional('oauth_refresh_token'),
    test_recipient: formText(form, 'test_recipient'),
  };
  requireUnchanged(saved, (await unwrap(api.GET('/api/v1/cluster/mail'))).server);
  await api.PUT('/api/v1/cluster/mail', { body });
  toast(text.sent);
}

const field = (server: Server, name: keyof Schemas['MailServer'] & keyof typeof text) => ({
  name,
  label: text[name],
  defaultValue: server?.[name] ?? '',
});

export function RecipientField({ name }: { name: string }) {
  const { email } = useMe();
  const own = email === PLACEHOLDER_ADDRESS ? '' : (email ?? '');
  return <TextField type="email" name={name} label={text.recipient} defaultValue={own} required />;
}

function LoginFields({ server }: { server: Server }) {
  const saved = server?.oauth_token_url ? 'oauth' : server?.username ? 'password' : 'none';
  const [login, setLogin] = useState<string>(server ? saved : 'password');
  const secret = (name: 'password' | 'oauth_client_secret' | 'oauth_refresh_token') => (
    <TextField
      type="password"
      autoComplete="new-password"
      name={name}
      label={text[name]}
      hint={login === saved ? text.secretKept : undefined}
      required={login !== saved && name !== 'oauth_refresh_token'}
    />
  );
  return (
    <>
      <div className="columns">
        <TextField {...field(server, 'from')} required />
        <Select
          label={text.login}
          options={optionsOf({ password: text.password, oauth: text.oauth, none: text.off })}
          value={login}
          onChange={(event) => setLogin(event.target.value)}
        />
      </div>
      {login !== 'none' && (
        <div className="columns">
          <TextField {...field(server, 'username')} autoComplete="off" required />
          {login === 'password' && secret('password')}
          {login === 'oauth' && (
            <>
              <TextField {...field(server, 'oauth_token_url')} type="url" required />
              <TextField {...field(server, 'oauth_client_id')} required />
              {secret('oauth_client_secret')}
              {secret('oauth_refresh_token')}
              <TextField {...field(server, 'oauth_scope')} />
            </>
          )}
        </div>
      )}
    </>
  );
}

export function ServerDialog(props: { status: Schemas['MailServerStatus']; onClose: () => void }) {
  const { server, is_public_url_fixed } = props.status;
  return (
    <EditDialog
      title={server ? text.edit : text.setUp}
      submitLabel={backupsText.save}
      refreshes={['mail', 'links']}
      onClose={props.onClose}
      onSubmit={(form) => save(form, server)}
    >
      <TextField {...field(server, 'host')} required />
      <div className="columns">
        <Select
          name="security"
          label={text.security}
          options={optionsOf({ starttls: text.starttls, tls: text.tls, none: text.off })}
          defaultValue={server?.security ?? 'starttls'}
        />
        <NumberField name="port" label={text.port} max={65535} defaultValue={server?.port} />
      </div>
      <LoginFields server={server} />
      {!is_public_url_fixed && (
        <TextField
          type="url"
          name="public_url"
          label={text.public_url}
          hint={text.publicUrlHint}
          defaultValue={server?.public_url ?? location.origin + BASE}
          required
        />
      )}
      <RecipientField name="test_recipient" />
      <details className="disclosure" open={!!server?.ca_certificate}>
        <summary>{backupsText.target.connection}</summary>
        <TextArea
          name="ca_certificate"
          label={backupsText.target.certificate}
          defaultValue={server?.ca_certificate ?? ''}
        />
      </details>
    </EditDialog>
  );
}
