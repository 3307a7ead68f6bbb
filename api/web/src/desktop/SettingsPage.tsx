import { Avatar } from '../components/Avatar';
import { Button } from '../components/Button';
import { Checkbox } from '../components/Field';
import { Page } from '../components/Page';
import { NumberField } from '../forms/Fields';
import { InlineForm, Section, useDialogs, useOptimisticValue } from '../forms/Forms';
import { LanguageForm } from '../forms/LanguageForm';
import { formNumber } from '../forms/values';
import { decisionsText, desktopText, formsText, languageText, shellText } from '../messages';
import { AccountFolderSettings } from './AccountFolder';
import { LocalTrash } from './LocalTrash';
import { isSignedIn, type Snapshot } from './model';
import { formProxy, ProxyFields, saveSettings } from './preferences';
import { change } from './process';
import { StatusCard } from './StatusCard';

const text = desktopText.settings;
const trashText = decisionsText.localTrash;
const KB = 1000;
/** A stored limit need not be a multiple of 1,000 bytes, and saving the form must keep it. */
const LIMIT_KB = { min: 10, max: 1_000_000_000, step: 'any' };

function Network({ state }: { state: Snapshot }) {
  const { settings } = state;
  const field = (name: 'upload' | 'download', bytes: number | null) => (
    <NumberField
      label={text[name]}
      name={name}
      placeholder={formsText.noLimit}
      defaultValue={bytes && bytes / KB}
      {...LIMIT_KB}
    />
  );
  const save = (form: FormData) => {
    const limit = (name: string) => Math.round((formNumber(form, name) ?? 0) * KB) || null;
    return saveSettings(state, {
      upload_bytes_per_second: limit('upload'),
      download_bytes_per_second: limit('download'),
      proxy: formProxy(form),
    });
  };
  return (
    <Section card title={text.network} description={text.networkHint}>
      <InlineForm refreshes={[]} onSubmit={save}>
        <div className="columns">
          {field('upload', settings.upload_bytes_per_second)}
          {field('download', settings.download_bytes_per_second)}
        </div>
        <ProxyFields state={state} />
      </InlineForm>
    </Section>
  );
}

export function SettingsPage({ state }: { state: Snapshot }) {
  const { account } = state;
  const dialogs = useDialogs();
  const [startsAtLogin, setStartsAtLogin] = useOptimisticValue(
    state.settings.start_at_login,
    ['state'],
    (value) => saveSettings(state, { start_at_login: value }),
  );
  const [showsInbox, setShowsInbox] = useOptimisticValue(
    !state.settings.mute_inbox,
    ['state'],
    (value) => saveSettings(state, { mute_inbox: !value }),
  );
  const confirmed = (route: string, submitLabel: string, title: string, message: string) => {
    const onSubmit = () => change('POST', route);
    const confirm = () => dialogs.confirm({ title, message, submitLabel, refreshes: [], onSubmit });
    return <Button onClick={confirm}>{submitLabel}</Button>;
  };
  return (
    <Page title={text.title}>
      {!isSignedIn(state) && <StatusCard state={state} />}
      {account && (
        <Section card title={shellText.account}>
          <div className="identity">
            {account.user && <Avatar name={account.user} />}
            <div className="grow">
              <span className="identity-name">{account.user}</span>
              <span className="small muted">{account.server}</span>
            </div>
            {confirmed('/sign-out', shellText.signOut, text.signOutTitle, text.signOutHint)}
          </div>
        </Section>
      )}
      <Section card title={text.general}>
        <Checkbox
          label={text.startAtLogin}
          checked={startsAtLogin}
          onChange={(event) => setStartsAtLogin(event.target.checked)}
        />
        <Checkbox
          label={text.inbox}
          checked={showsInbox}
          onChange={(event) => setShowsInbox(event.target.checked)}
        />
      </Section>
      {isSignedIn(state) && <AccountFolderSettings state={state} />}
      <Section card title={trashText.title} description={trashText.hint}>
        <LocalTrash dialogs={dialogs} />
      </Section>
      <Section card title={languageText.title}>
        <LanguageForm
          chosen={state.settings.language ?? ''}
          automatic={languageText.automaticOnDesktop}
          onChoose={(language) => saveSettings(state, { language })}
        />
      </Section>
      <Network state={state} />
      <div className="row">
        <span className="grow small muted">{text.version(state.version)}</span>
        {confirmed('/quit', text.quit, text.quitTitle, text.quitHint)}
      </div>
      {dialogs.element}
    </Page>
  );
}
