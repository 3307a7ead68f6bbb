// Two-step verification: the user's own setup, an administrator's reset, and the tenant's rule.

import { queryOptions, useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox, formText, TextField } from '../components/Field';
import { Loaded } from '../components/States';
import { formatDateTime } from '../format';
import { CopyField } from '../forms/Fields';
import { EditDialog, Facts, InlineForm, Section, useDialogs } from '../forms/Forms';
import { formOptional } from '../forms/values';
import { formsText, secondFactorText as text } from '../messages';

type Proof = Schemas['SecondFactorProof'];

const PATH = '/api/v1/users/me/second-factor';
const refreshes = ['second-factor'];
const codeField = { name: 'code', label: text.code, autoComplete: 'one-time-code', required: true };

const statusQuery = queryOptions({
  queryKey: ['second-factor', 'me'],
  queryFn: () => unwrap(api.GET(PATH)),
});

/** Returns whether this server stores a password for the user, or undefined while that loads. */
export function useHasPassword(): boolean | undefined {
  const status = useQuery(statusQuery);
  return status.isError ? true : status.data?.available;
}

/** Goes with the user's password in a form. Shows nothing while two-step verification is off. */
export function CodeField() {
  const isOn = useQuery(statusQuery).data?.enabled_at;
  return isOn ? <TextField {...codeField} hint={text.codeHint} /> : null;
}

function Status({ status }: { status: Schemas['SecondFactorStatus'] }) {
  if (!status.enabled_at) return <Facts facts={[[formsText.status, text.off]]} />;
  return (
    <Facts
      facts={[
        [formsText.status, text.onSince(formatDateTime(status.enabled_at))],
        [text.codesLeft, status.recovery_codes_left],
      ]}
    />
  );
}

function RecoveryCodes({ codes }: { codes: string[] }) {
  return (
    <CopyField
      label={text.recoveryCodes}
      hint={text.recoveryHint}
      rows={codes.length}
      value={codes.join('\n')}
    />
  );
}

function SetupDialog(props: { setup: Schemas['SecondFactorSetup']; onClose: () => void }) {
  const { setup, onClose } = props;
  const enable = (form: FormData) =>
    api.POST(PATH, { body: { ticket: setup.ticket, code: formText(form, 'code') } });
  return (
    <EditDialog
      title={text.setupTitle}
      submitLabel={text.turnOn}
      {...{ refreshes, onClose }}
      onSubmit={enable}
    >
      <p>{text.scan}</p>
      <img src={setup.qr_code} alt={text.qrCode} width={200} height={200} />
      <CopyField label={text.key} value={setup.secret} />
      <RecoveryCodes codes={setup.recovery_codes} />
      <TextField {...codeField} inputMode="numeric" hint={text.firstCodeHint} />
    </EditDialog>
  );
}

export function SecondFactor() {
  const dialogs = useDialogs();
  const status = useQuery(statusQuery).data;
  if (!status?.available) return null;
  const action = (title: string, run: (proof: Proof) => Promise<unknown>) => {
    const submit = (form: FormData) =>
      run({ password: formText(form, 'password'), code: formOptional(form, 'code') });
    const open = () =>
      dialogs.open((onClose) => (
        <EditDialog submitLabel={text.next} {...{ title, refreshes, onClose }} onSubmit={submit}>
          <TextField
            type="password"
            name="password"
            autoComplete="current-password"
            label={text.password}
            required
          />
          <CodeField />
        </EditDialog>
      ));
    return <Button onClick={open}>{title}</Button>;
  };
  const setUp = async (body: Proof) => {
    const setup = await unwrap(api.POST(`${PATH}/setup`, { body }));
    dialogs.open((onClose) => <SetupDialog {...{ setup, onClose }} />);
  };
  const replaceCodes = async (body: Proof) => {
    const { recovery_codes } = await unwrap(api.POST(`${PATH}/recovery-codes`, { body }));
    dialogs.open((onClose) => (
      <Dialog
        title={text.title}
        onClose={onClose}
        footer={<Button onClick={onClose}>{formsText.done}</Button>}
      >
        <RecoveryCodes codes={recovery_codes} />
      </Dialog>
    ));
  };
  const turnOff = (body: Proof) => api.POST(`${PATH}/disable`, { body });
  const isOn = Boolean(status.enabled_at);
  return (
    <Section
      card
      title={text.title}
      description={status.required ? text.required : text.description}
    >
      <Status status={status} />
      <div className="row wrap">
        {action(isOn ? text.changeApp : text.setUp, setUp)}
        {isOn && action(text.newCodes, replaceCodes)}
        {isOn && !status.required && action(text.turnOff, turnOff)}
      </div>
      {dialogs.element}
    </Section>
  );
}

export function UserSecondFactor(props: { id: string; name: string; onClose: () => void }) {
  const { id, name, onClose } = props;
  const path = '/api/v1/admin/users/{id}/second-factor';
  const params = { path: { id } };
  const query = useQuery({
    queryKey: ['second-factor', id],
    queryFn: () => unwrap(api.GET(path, { params })),
  });
  return (
    <EditDialog
      danger
      title={text.titleOf(name)}
      submitLabel={text.reset}
      disabled={!query.data?.enabled_at}
      {...{ refreshes, onClose }}
      onSubmit={() => api.DELETE(path, { params })}
    >
      <Loaded query={query}>{(status) => <Status status={status} />}</Loaded>
      <p>{text.resetWarning}</p>
    </EditDialog>
  );
}

export function SecondFactorPolicy() {
  const path = '/api/v1/admin/tenant/second-factor';
  const query = useQuery({
    queryKey: ['second-factor', 'policy'],
    queryFn: () => unwrap(api.GET(path)),
  });
  const save = async (form: FormData) => {
    const required = form.has('required');
    if (required !== query.data?.required) await api.PUT(path, { body: { required } });
  };
  return (
    <Section card title={text.title} description={text.policyHint}>
      <Loaded query={query}>
        {({ required }) => (
          <InlineForm saved={{ required }} refreshes={refreshes} onSubmit={save}>
            <Checkbox name="required" label={text.policy} defaultChecked={required} />
          </InlineForm>
        )}
      </Loaded>
    </Section>
  );
}
