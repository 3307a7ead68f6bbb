import { api, fetchAll, type Schemas } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Time } from '../components/Time';
import { toast, toastError } from '../components/Toast';
import { actionsColumn, runAction, useDialogs } from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { adminText, setAsideText as text, webhooksText } from '../messages';

const PATH = '/api/v1/webhooks/{id}';
const POLL_MS = 3000;
const refreshes = ['webhooks'];

/** The events that a webhook gave up on. */
export function SetAsideDialog(props: { webhook: Schemas['Webhook']; onClose: () => void }) {
  const { id, name, unlisted_from_number: unlisted } = props.webhook;
  const dialogs = useDialogs();
  const retry = (body: Schemas['RetryWebhook']) =>
    api.POST(`${PATH}/retry`, { params: { path: { id } }, body });
  const send = (body: Schemas['RetryWebhook']) =>
    void runAction(refreshes, retry(body), () => toast(text.sending));
  const fetchPage = (range: { limit: number; offset: number }) =>
    api.GET(`${PATH}/deliveries`, {
      params: { path: { id }, query: { ...range, set_aside: true } },
    });
  const listNumbers = () =>
    fetchAll(fetchPage, (page) => page.deliveries.map((one) => one.event_number));
  // An event that is set aside while the question is open stays in the list.
  const dismissOnly = async (shown: number[]) => {
    const listed = await listNumbers();
    const chosen = listed.filter((number) => shown.includes(number));
    if (chosen.length === listed.length) await retry({ set_aside: 'dismiss' });
    else for (const event_number of chosen) await retry({ set_aside: 'dismiss', event_number });
  };
  const confirm = (shown: number[]) =>
    dialogs.confirm({
      title: text.dismiss,
      message: text.dismissWarning,
      submitLabel: text.dismiss,
      refreshes,
      onSubmit: () => dismissOnly(shown),
    });
  const dismiss = () => void listNumbers().then(confirm, toastError);
  const footer = (
    <>
      <Button onClick={dismiss}>{text.dismiss}</Button>
      <Button variant="primary" onClick={() => send({ set_aside: 'resend' })}>
        {text.resendAll}
      </Button>
    </>
  );
  return (
    <Dialog title={text.titleOf(name)} size="wide" onClose={props.onClose} footer={footer}>
      <div className="stack">
        {unlisted != null && (
          <div className="notice notice-warning row wrap">
            <span className="grow">{text.unlisted}</span>
            <Button onClick={() => send({ from_number: unlisted })}>{text.replay}</Button>
          </div>
        )}
        <PagedTable
          label={text.title}
          queryKey={['webhooks', id, 'set-aside']}
          fetchPage={fetchPage}
          rowsOf={(page) => page.deliveries}
          rowKey={(one) => `${one.delivery_id} ${one.event_number}`}
          refetchInterval={POLL_MS}
          empty={<p className="muted">{text.none}</p>}
          columns={[
            { header: adminText.audit.time, cell: (one) => <Time value={one.attempted_at} /> },
            { header: webhooksText.event, cell: (one) => one.action },
            {
              header: webhooksText.result,
              cell: (one) => <span className="small wrap-anywhere">{one.error}</span>,
            },
            {
              ...actionsColumn,
              cell: ({ event_number }) => (
                <Button onClick={() => send({ set_aside: 'resend', event_number })}>
                  {text.resend}
                </Button>
              ),
            },
          ]}
        />
      </div>
      {dialogs.element}
    </Dialog>
  );
}
