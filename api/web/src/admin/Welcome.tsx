import { useQuery } from '@tanstack/react-query';
import { MailPlus } from 'lucide-react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox, formText } from '../components/Field';
import { toast } from '../components/Toast';
import { CopyField } from '../forms/Fields';
import { type Dialogs, EditDialog } from '../forms/Forms';
import { formsText, welcomeText as text } from '../messages';

export type Delivery = Schemas['WelcomeDelivery'];

interface Recipient {
  id: string;
  email?: string | null;
}

/** Returns nothing until the server has responded. */
export function useCanMail(): boolean | undefined {
  const queryFn = () => unwrap(api.GET('/api/v1/admin/mail'));
  return useQuery({ queryKey: ['welcome', 'mail'], queryFn }).data?.configured;
}

/** Mails a link that sets the user's password, or returns it. */
export async function createWelcome(id: string, delivery?: Delivery) {
  const request = { params: { path: { id } }, body: { delivery } };
  return (await unwrap(api.POST('/api/v1/admin/users/{id}/welcome', request))).url;
}

/** Mails a link that sets the user's password, or shows it. */
export async function sendWelcome(dialogs: Dialogs, user: Recipient, delivery?: Delivery) {
  const url = await createWelcome(user.id, delivery);
  const email = user.email ?? '';
  if (!url) {
    toast(text.queued(email));
    return;
  }
  dialogs.open((onClose) => (
    <Dialog
      title={text.linkTitle}
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <CopyField label={text.linkFor(email)} value={url} hint={text.linkHint} />
    </Dialog>
  ));
}

function WelcomeDialog(props: { user: Recipient; dialogs: Dialogs; onClose: () => void }) {
  const { user, dialogs, onClose } = props;
  const canMail = useCanMail();
  const send = (form: FormData) =>
    sendWelcome(dialogs, user, formText(form, 'passOn') ? 'link' : undefined);
  return (
    <EditDialog
      title={text.send}
      submitLabel={canMail === false ? text.createLink : text.send}
      refreshes={['users']}
      onSubmit={send}
      onClose={onClose}
    >
      <p>{text.explanation(user.email ?? '')}</p>
      {canMail && <Checkbox name="passOn" label={text.passOn} />}
      {canMail === false && <p className="notice">{text.noMail}</p>}
    </EditDialog>
  );
}

/** Returns the entry for the menu of a user or a guest. */
export function welcomeItem(user: Recipient, dialogs: Dialogs) {
  const onSelect = () =>
    dialogs.open((onClose) => <WelcomeDialog {...{ user, dialogs, onClose }} />);
  return { label: text.send, icon: MailPlus, onSelect };
}
