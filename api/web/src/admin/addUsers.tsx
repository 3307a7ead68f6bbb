// Creates the accounts of "Add user", and reports what became of each address.

import { api, type Schemas, unwrap } from '../api/client';
import { ApiError, errorMessage, UserError } from '../api/errors';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { toast } from '../components/Toast';
import { CopyField } from '../forms/Fields';
import type { Dialogs } from '../forms/Forms';
import { adminText, errorsText, formsText, welcomeText } from '../messages';
import { createWelcome } from './Welcome';

const text = adminText.users;

type NewUser = Schemas['CreateUser'];

interface Outcome {
  added: number;
  links: { email: string; url: string }[];
  /** A sentence for each address that failed. */
  problems: string[];
}

function Report({ added, links, problems, onClose }: Outcome & { onClose: () => void }) {
  return (
    <Dialog
      title={added === 1 && problems.length === 0 ? welcomeText.linkTitle : text.added(added)}
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <div className="stack">
        {problems.map((problem) => (
          <p key={problem} className="notice notice-danger wrap-anywhere" role="alert">
            {problem}
          </p>
        ))}
        {links.map(({ email, url }, at) => (
          <CopyField
            key={email}
            label={welcomeText.linkFor(email)}
            value={url}
            hint={at === links.length - 1 ? welcomeText.linkHint : undefined}
          />
        ))}
      </div>
    </Dialog>
  );
}

/** The server's message about an address is a fragment that follows the field's name. */
function reasonOf(error: unknown): string {
  const isInvalid = error instanceof ApiError && error.body?.error.reason === 'invalid_email';
  return isInvalid ? errorsText.invalidEmail : errorMessage(error);
}

/** Rejects only if no user was added, because the form can then be submitted again. */
export async function addUsers(dialogs: Dialogs, users: NewUser[], welcomes: boolean) {
  if (users.length === 0) throw new UserError(text.addressesHint);
  const outcome: Outcome = { added: 0, links: [], problems: [] };
  for (const body of users) {
    const { email } = body;
    let describe = text.notAdded;
    try {
      const { id } = await unwrap(api.POST('/api/v1/admin/users', { body }));
      outcome.added += 1;
      describe = text.notWelcomed;
      const url = welcomes && (await createWelcome(id));
      if (url) outcome.links.push({ email, url });
    } catch (error) {
      if (users.length === 1 && outcome.added === 0) throw error;
      outcome.problems.push(describe(email, reasonOf(error)));
    }
  }
  const { added, links, problems } = outcome;
  if (added === 0) throw new UserError(problems.join(' '));
  if (links.length + problems.length > 0)
    dialogs.open((onClose) => <Report {...outcome} onClose={onClose} />);
  else if (welcomes)
    toast(added === 1 ? welcomeText.queued(users[0]?.email ?? '') : text.welcomed(added));
  else toast(text.added(added));
}
