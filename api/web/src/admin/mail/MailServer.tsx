import { useQuery } from '@tanstack/react-query';
import { Mail, Trash2 } from 'lucide-react';

import { api, type Schemas, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { formText } from '../../components/Field';
import { Page } from '../../components/Page';
import { EmptyState, Loaded } from '../../components/States';
import { type Dialogs, Facts, InlineForm, RowMenu, Section, useDialogs } from '../../forms/Forms';
import { effectsText, formsText, mailServerText as text } from '../../messages';
import { AddButton } from '../parts';
import { RecipientField, ServerDialog } from './ServerDialog';

const PATH = '/api/v1/cluster/mail';
const LOCAL_URL = /^https?:\/\/(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])([:/]|$)/;

const sendTest = (form: FormData) =>
  api.POST(`${PATH}/test`, { body: { recipient: formText(form, 'recipient') } });

function Content({ status, dialogs }: { status: Schemas['MailServerStatus']; dialogs: Dialogs }) {
  const edit = () => dialogs.open((onClose) => <ServerDialog {...{ status, onClose }} />);
  if (status.source === 'none') {
    return (
      <EmptyState icon={Mail} title={text.none} hint={text.noneHint}>
        <AddButton label={text.setUp} onClick={edit} />
      </EmptyState>
    );
  }
  const address = !status.is_public_url_fixed && status.server?.public_url;
  const remove = () =>
    dialogs.confirm({
      title: text.remove,
      message: text.removeWarning + (address ? ` ${effectsText.addressDropped(address)}` : ''),
      submitLabel: formsText.remove,
      refreshes: ['mail', 'links'],
      onSubmit: () => api.DELETE(PATH),
    });
  const server = status.source === 'console' ? status.server : undefined;
  const facts: [string, string][] = server ? [[text.from, server.from]] : [];
  const actions = server && (
    <>
      <Button onClick={edit}>{formsText.edit}</Button>
      <RowMenu
        name={server.host}
        items={[{ label: text.remove, icon: Trash2, danger: true, onSelect: remove }]}
      />
    </>
  );
  return (
    <div className="stack narrow wrap-anywhere">
      <Section card title={server?.host ?? text.host} actions={actions}>
        {!server && <p>{text.overridden}</p>}
        <Facts facts={[...facts, [text.public_url, status.public_url]]} />
        {LOCAL_URL.test(status.public_url) && (
          <p className="notice notice-warning">{text.localUrl}</p>
        )}
      </Section>
      <div className="card section">
        <InlineForm
          submitLabel={text.test}
          successMessage={text.sent}
          refreshes={[]}
          onSubmit={sendTest}
        >
          <RecipientField name="recipient" />
        </InlineForm>
      </div>
    </div>
  );
}

export function MailServer() {
  const dialogs = useDialogs();
  const query = useQuery({ queryKey: ['mail', 'server'], queryFn: () => unwrap(api.GET(PATH)) });
  return (
    <Page title={text.title} description={text.description}>
      <Loaded query={query}>{(status) => <Content {...{ status, dialogs }} />}</Loaded>
      {dialogs.element}
    </Page>
  );
}
