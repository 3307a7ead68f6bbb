import { useMutation, useQuery } from '@tanstack/react-query';
import {
  Archive,
  List,
  Pause,
  Pencil,
  Play,
  RotateCw,
  Trash2,
  Webhook as WebhookIcon,
} from 'lucide-react';
import { useState } from 'react';

import { api, fetchAll, randomId, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { formText, Select, TextArea, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { Table } from '../components/Table';
import { Time } from '../components/Time';
import { toast } from '../components/Toast';
import { formatDateTime } from '../format';
import { CopyField, optionsOf } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  useDialogs,
} from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { changedFields, formList, formOptional } from '../forms/values';
import { adminText, commonText, formsText, setAsideText, webhooksText as text } from '../messages';
import { AddButton } from './parts';
import { SetAsideDialog } from './SetAsideEvents';
import { PausedBadge } from './undecided';

type Webhook = Schemas['Webhook'];
type Delivery = Schemas['WebhookDelivery'];

const PATH = '/api/v1/webhooks/{id}';
const POLL_MS = 3000;
const TONES = { active: 'success', failing: 'danger', disabled: '' };
const RESULT_TONES = { delivered: 'success', retrying: 'warning', failed: 'danger' };
const refreshes = ['webhooks', 'belongings'];

function WebhookDialog({ webhook, onClose }: { webhook?: Webhook; onClose: () => void }) {
  const [type, setType] = useState<Webhook['type']>(webhook?.type ?? 'webhook');
  const [generated] = useState(() => randomId() + randomId());
  const generates = !webhook && type === 'webhook';
  const save = (form: FormData) => {
    const body = {
      name: formOptional(form, 'name') ?? undefined,
      url: formText(form, 'url'),
      secret: generates ? generated : (formOptional(form, 'secret') ?? undefined),
      events: formList(form, 'events'),
      ca_certificate: formOptional(form, 'ca_certificate'),
    };
    return webhook
      ? api.PATCH(PATH, {
          params: { path: { id: webhook.id } },
          body: changedFields(webhook, body),
        })
      : api.POST('/api/v1/webhooks', { body: { ...body, type } });
  };
  return (
    <EditDialog
      title={webhook ? text.edit : text.add}
      submitLabel={webhook ? commonText.save : text.add}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <Select
        name="type"
        label={text.type}
        hint={text.typeHints[type]}
        options={optionsOf(text.types)}
        value={type}
        onChange={(event) => setType(event.target.value as Webhook['type'])}
        disabled={webhook !== undefined}
      />
      <TextField
        name="url"
        label={text.url}
        placeholder={text.urlExamples[type]}
        defaultValue={webhook?.url}
        required
      />
      {generates && <CopyField label={text.secret} hint={text.secretHint} value={generated} />}
      {!generates && type !== 'syslog' && (
        <TextField
          type="password"
          name="secret"
          autoComplete="new-password"
          label={type === 'webhook' ? text.secret : text.token}
          hint={webhook?.has_secret ? text.secretKept : undefined}
          required={!webhook && type === 'splunk_hec'}
        />
      )}
      {type === 'syslog' && (
        <TextArea
          name="secret"
          autoComplete="off"
          spellCheck={false}
          label={text.identity}
          hint={webhook?.has_secret ? text.secretKept : text.identityHint}
        />
      )}
      <TextField
        name="events"
        label={text.events}
        hint={text.eventsHint}
        defaultValue={webhook?.events.join(', ') ?? '*'}
        required
      />
      <TextField
        name="name"
        label={formsText.name}
        hint={webhook ? undefined : text.nameHint}
        defaultValue={webhook?.name}
      />
      <details className="disclosure" open={Boolean(webhook?.ca_certificate)}>
        <summary>{text.certificate}</summary>
        <TextArea
          name="ca_certificate"
          label={text.certificateLabel}
          hint={text.certificateHint}
          defaultValue={webhook?.ca_certificate ?? ''}
        />
      </details>
    </EditDialog>
  );
}

function Result({ delivery: { status, error, next_attempt_at } }: { delivery: Delivery }) {
  return (
    <>
      <span className={`badge badge-${RESULT_TONES[status]}`}>{text.results[status]}</span>
      {error && <p className="small wrap-anywhere">{error}</p>}
      {next_attempt_at && (
        <p className="small muted">{text.nextAttempt(formatDateTime(next_attempt_at))}</p>
      )}
    </>
  );
}

function LogDialog({ webhook: { id, name }, onClose }: { webhook: Webhook; onClose: () => void }) {
  return (
    <Dialog title={text.logOf(name)} size="wide" onClose={onClose}>
      <PagedTable
        label={text.log}
        queryKey={['webhooks', id]}
        fetchPage={(query) => api.GET(`${PATH}/deliveries`, { params: { path: { id }, query } })}
        rowsOf={(page) => page.deliveries}
        rowKey={(one) => `${one.delivery_id} ${one.attempt} ${one.attempted_at}`}
        refetchInterval={POLL_MS}
        empty={<p className="muted">{text.noDeliveries}</p>}
        columns={[
          { header: adminText.audit.time, cell: (one) => <Time value={one.attempted_at} /> },
          {
            header: text.event,
            cell: (one) => (one.event_count > 1 ? text.batch(one.event_count) : one.action),
          },
          { header: text.attempt, hideOnPhone: true, cell: (one) => one.attempt },
          { header: text.result, cell: (delivery) => <Result delivery={delivery} /> },
        ]}
      />
    </Dialog>
  );
}

function Actions({ webhook, dialogs }: { webhook: Webhook; dialogs: Dialogs }) {
  const { id, name, enabled } = webhook;
  const params = { path: { id } };
  const test = useMutation({
    mutationFn: () =>
      runAction(refreshes, unwrap(api.POST(`${PATH}/test`, { params })), (result) => {
        if (result.error) toast(text.testFailed(name, result.error), { isError: true });
        else toast(text.testPassed(name, result.duration_ms));
      }),
  });
  const showLog = () => dialogs.open((onClose) => <LogDialog {...{ webhook, onClose }} />);
  const edit = () => dialogs.open((onClose) => <WebhookDialog {...{ webhook, onClose }} />);
  const retry = () => void runAction(refreshes, api.POST(`${PATH}/retry`, { params, body: {} }));
  const toggle = () =>
    void runAction(refreshes, api.PATCH(PATH, { params, body: { enabled: !enabled } }));
  const remove = () =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: text.deleteWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params }),
    });
  const canRetry = enabled && (webhook.status === 'failing' || webhook.retrying > 0);
  return (
    <div className="row">
      <Button aria-label={text.testOf(name)} busy={test.isPending} onClick={() => test.mutate()}>
        {text.test}
      </Button>
      <RowMenu
        name={name}
        items={[
          { label: text.log, icon: List, onSelect: showLog },
          (!!webhook.set_aside || webhook.unlisted_from_number != null) && {
            label: setAsideText.title,
            icon: Archive,
            onSelect: () => dialogs.open((onClose) => <SetAsideDialog {...{ webhook, onClose }} />),
          },
          canRetry && { label: text.retry, icon: RotateCw, onSelect: retry },
          { label: formsText.edit, icon: Pencil, onSelect: edit },
          enabled
            ? { label: text.pause, icon: Pause, onSelect: toggle }
            : { label: text.resume, icon: Play, onSelect: toggle },
          { label: formsText.delete, icon: Trash2, danger: true, onSelect: remove },
        ]}
      />
    </div>
  );
}

function Status({
  webhook: { status, last_error, retrying, set_aside = 0, deferred = [] },
}: {
  webhook: Webhook;
}) {
  return (
    <>
      <span className={`badge badge-${TONES[status]}`}>{text.statuses[status]}</span>
      {last_error && <p className="small danger wrap-anywhere">{last_error}</p>}
      {retrying > 0 && <p className="small muted">{text.retrying(retrying)}</p>}
      {deferred.map(({ action, events }) => (
        <p key={action} className="small muted wrap-anywhere">
          {action}: {text.waiting(events)}
        </p>
      ))}
      {set_aside > 0 && <p className="small danger">{setAsideText.count(set_aside)}</p>}
    </>
  );
}

function WebhookTable({ webhooks, dialogs }: { webhooks: Webhook[]; dialogs: Dialogs }) {
  if (webhooks.length === 0) {
    return <EmptyState icon={WebhookIcon} title={text.none} hint={text.noneHint} />;
  }
  return (
    <Table
      label={text.title}
      rows={webhooks}
      rowKey={(webhook) => webhook.id}
      columns={[
        {
          header: text.destination,
          cell: ({ name, type }) => (
            <>
              <span className="identity-name wrap-anywhere">{name}</span>
              <p className="small muted">{text.types[type]}</p>
            </>
          ),
        },
        { header: text.events, hideOnPhone: true, cell: ({ events }) => events.join(', ') },
        {
          header: formsText.status,
          cell: (webhook) => (
            <PausedBadge id={webhook.id}>
              <Status webhook={webhook} />
            </PausedBadge>
          ),
        },
        {
          header: text.lastDelivery,
          hideOnPhone: true,
          cell: ({ last_delivered_at: at }) => (at ? <Time value={at} /> : formsText.never),
        },
        { ...actionsColumn, cell: (webhook) => <Actions {...{ webhook, dialogs }} /> },
      ]}
    />
  );
}

export function Webhooks() {
  const dialogs = useDialogs();
  const list = useQuery({
    queryKey: refreshes,
    queryFn: () =>
      fetchAll(
        (query) => api.GET('/api/v1/webhooks', { params: { query } }),
        (page) => page.webhooks,
      ),
    refetchInterval: ({ state }) => state.data !== undefined && POLL_MS,
  });
  const add = () => dialogs.open((onClose) => <WebhookDialog onClose={onClose} />);
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<AddButton label={text.add} onClick={add} />}
    >
      <Loaded query={list}>{(webhooks) => <WebhookTable {...{ webhooks, dialogs }} />}</Loaded>
      {dialogs.element}
    </Page>
  );
}
