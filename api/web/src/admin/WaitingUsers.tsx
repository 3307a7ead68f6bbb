// Shows which users cannot sign in yet, and whose welcome mail has failed.

import { useQuery } from '@tanstack/react-query';
import { MailPlus } from 'lucide-react';

import { api, unwrap } from '../api/client';
import { queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { toast } from '../components/Toast';
import { formatNumber } from '../format';
import { listNames } from '../forms/effects';
import { type Dialogs, EditDialog } from '../forms/Forms';
import { adminText, waitingText as text } from '../messages';
import { createWelcome } from './Welcome';

const POLL_MS_MIN = 3000;
const POLL_MS_MAX = 600_000;
const DELAYED_MS = 12_000;
const queryKey = ['users', 'waiting'];

interface Queue {
  length: number;
  /** When the page first saw this length. */
  since: number;
  stalledMs: number;
}

function observeQueue(length: number): Queue {
  const old = queryClient.getQueryData<{ queue: Queue }>(queryKey)?.queue;
  const since = old?.length === length ? old.since : Date.now();
  return { length, since, stalledMs: Date.now() - since };
}

/** A result usually arrives in seconds, but a deferred mail can wait for days. */
const pollInterval = (queue?: Queue) =>
  !!queue?.length && Math.min(Math.max(queue.stalledMs, POLL_MS_MIN), POLL_MS_MAX);

async function fetchWaiting() {
  // In this order, an empty queue means that the list has every result.
  const mail = await unwrap(api.GET('/api/v1/admin/mail'));
  const [{ users }, { issuers }] = await Promise.all([
    unwrap(api.GET('/api/v1/admin/waiting-users')),
    unwrap(api.GET('/api/v1/admin/account-links')),
  ]);
  // With single sign-on, a user without a link is not waiting for one.
  const waiting = users.filter((user) => issuers.length === 0 || user.status !== 'no_link');
  const byId = new Map(waiting.map((user) => [user.user_id, user.status]));
  return { mail, queue: observeQueue(mail.queued), waiting, byId };
}

const WAITING = { queryKey, queryFn: fetchWaiting };

/** Shows what `WaitingNotices` on the same page has fetched. */
export function WaitingBadge({ id }: { id: string }) {
  const status = useQuery({ ...WAITING, enabled: false }).data?.byId.get(id);
  if (status === 'undelivered')
    return <span className="badge badge-danger">{text.undelivered}</span>;
  if (status === 'no_link') return <span className="badge badge-warning">{text.noLink}</span>;
  return status ? <span className="badge">{text.invited}</span> : null;
}

/** Without `dialogs`, it reports only failed and delayed mail. */
export function WaitingNotices({ dialogs }: { dialogs?: Dialogs }) {
  const { data } = useQuery({
    ...WAITING,
    staleTime: 0,
    refetchInterval: ({ state }) => pollInterval(state.data?.queue),
  });
  const withStatus = (status: string) => data?.waiting.filter((it) => it.status === status) ?? [];
  const undelivered = withStatus('undelivered').map((user) => user.email);
  const withoutLink = withStatus('no_link');
  const queue = withStatus('mailed').length > 0 ? data?.queue : undefined;
  const summary = text.withoutLink(
    formatNumber(withoutLink.length),
    listNames(withoutLink.map((user) => user.email)),
  );
  const mailAll = async () => {
    // An earlier attempt may have mailed some of them.
    const users = (await fetchWaiting()).waiting.filter((user) => user.status === 'no_link');
    const shown = users.filter((user) => data?.byId.has(user.user_id));
    for (const user of shown) await createWelcome(user.user_id, 'mail');
    toast(adminText.users.welcomed(shown.length));
  };
  const ask = () =>
    dialogs?.open((onClose) => (
      <EditDialog
        title={text.mailAll}
        submitLabel={text.mailAll}
        refreshes={['users']}
        onSubmit={mailAll}
        onClose={onClose}
      >
        <p className="wrap-anywhere">{summary}</p>
      </EditDialog>
    ));
  return (
    <>
      {undelivered.length > 0 && (
        <p className="notice notice-danger wrap-anywhere" role="alert">
          {text.undeliveredTo(listNames(undelivered))}
        </p>
      )}
      {queue && queue.length > 0 && queue.stalledMs >= DELAYED_MS && (
        <p className="notice notice-warning" role="status">
          {text.delayed(formatNumber(queue.length))}
        </p>
      )}
      {dialogs && data?.mail.configured && withoutLink.length > 0 && (
        <div className="notice notice-warning row wrap">
          <p className="grow wrap-anywhere">{summary}</p>
          <Button icon={MailPlus} onClick={ask}>
            {text.mailAll}
          </Button>
        </div>
      )}
    </>
  );
}
