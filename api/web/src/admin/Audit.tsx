import { useMemo } from 'react';
import { useLocation } from 'wouter';

import { browserName } from '../account/browserName';
import { api, type Schemas } from '../api/client';
import { useName } from '../api/names';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Select, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { Time } from '../components/Time';
import { formatDateTime } from '../format';
import { CopyField, labelOf } from '../forms/Fields';
import { Facts, useDialogs } from '../forms/Forms';
import { Name } from '../forms/Identity';
import { PagedTable, useFilter } from '../forms/PagedTable';
import { type Choice, Picker } from '../forms/Picker';
import { endOfDay, startOfDay } from '../forms/values';
import { adminText, auditEventsText, auditFieldsText, commonText } from '../messages';
import { Visitor } from '../sharing/Visitor';
import { AuditActions } from './AuditActions';
import { payloadFacts } from './auditFields';
import { filterOptions, NoMatch } from './parts';
import { TenantName } from './TenantName';

type Event = Schemas['AttributedEvent'];

const text = adminText.audit;

/** A date field reports years such as 0020 while one types, and the URL may hold anything. */
const isDate = (value = ''): value is string =>
  /^2\d{3}-/.test(value) && Date.parse(`${value}T00:00:00`) > 0;
const TITLES = { ...auditEventsText, ...text.actions };
const titleOf = (event: Event) => labelOf(TITLES, event.action);

function Actor({ event: { actor, user_id, payload } }: { event: Event }) {
  if (actor.type === 'link' && payload.visitor_name) return <Visitor name={payload.visitor_name} />;
  const id = actor.type === 'user' ? actor.id : actor.type === 'node' ? user_id : null;
  return id ? (
    // Deleted users keep their names, so a user without one belongs to another tenant.
    <Name id={id} fallback={auditFieldsText.outsider} />
  ) : (
    labelOf(text.actors, actor.type)
  );
}

/** The item's current name, or the one that the event recorded if the item is gone. */
function Resource({ event: { resource_id, payload } }: { event: Event }) {
  // A link has no name of its own, so its events show the item that it shares.
  if (resource_id?.startsWith('lnk_') && payload.target) {
    const inner = payload.path?.replace(/^\/+/, '');
    const name = payload.target_path?.split('/').at(-1);
    return (
      <>
        <Name id={payload.target} fallback={name || undefined} />
        {inner && inner !== name && ` / ${inner}`}
      </>
    );
  }
  const recorded = payload.name ?? payload.path ?? payload.email ?? '';
  if (resource_id?.startsWith('tnt_')) return recorded && <TenantName name={recorded} />;
  return resource_id ? <Name id={resource_id} fallback={recorded} /> : recorded;
}

function EventDialog({ event, onClose }: { event: Event; onClose: () => void }) {
  const [path, navigate] = useLocation();
  const narrow = (filter: Record<string, string>) => {
    navigate(`${path}?${new URLSearchParams(filter)}`);
    onClose();
  };
  const { action, resource_id, service_account } = event;
  const details = {
    [text.address]: event.ip,
    [text.client]: event.user_agent && browserName(event.user_agent),
    [text.serviceAccount]: service_account?.startsWith('usr_') ? (
      <Name id={service_account} />
    ) : (
      service_account
    ),
  };
  const payload = { ...event.payload };
  // The item is the tenant, and this is only its short name.
  if (resource_id?.startsWith('tnt_') && !payload.old_name) delete payload.name;
  const footer = (
    <>
      <Button onClick={() => narrow({ action })}>{text.sameAction}</Button>
      {resource_id && <Button onClick={() => narrow({ resource_id })}>{text.sameResource}</Button>}
    </>
  );
  return (
    <Dialog title={titleOf(event)} size="wide" onClose={onClose} footer={footer}>
      <div className="stack">
        <Facts
          facts={[
            [text.time, formatDateTime(event.timestamp)],
            [text.actor, <Actor event={event} />],
            [text.resource, <Resource event={event} />],
            [text.category, text.categories[event.category]],
            [text.severity, text.severities[event.severity]],
            ...Object.entries(details).filter(([, value]) => value),
            ...payloadFacts(payload),
          ]}
        />
        <details className="disclosure">
          <summary>{commonText.details}</summary>
          <CopyField label={text.record} value={JSON.stringify(event, null, 2)} rows={12} />
        </details>
      </div>
    </Dialog>
  );
}

function UserFilter({ value: id, set }: ReturnType<typeof useFilter<string>>) {
  const name = useName(id);
  const user = useMemo(
    (): Choice | null => (id && name ? { type: 'user', id, name } : null),
    [id, name],
  );
  return (
    <Picker
      label={text.user}
      only="user"
      withLeavers
      value={user}
      onChange={(next) => set(next?.id ?? '')}
    />
  );
}

export function Audit() {
  const dialogs = useDialogs();
  const [path, navigate] = useLocation();
  const user = useFilter('user_id');
  const category = useFilter<Event['category']>('category');
  const severity = useFilter<Event['severity']>('severity');
  const [from, to] = [useFilter('from'), useFilter('to')];
  const filter = {
    user_id: user.value,
    category: category.value,
    severity: severity.value,
    action: useFilter('action').value,
    resource_id: useFilter('resource_id').value,
    from: isDate(from.value) ? startOfDay(from.value) : undefined,
    to: isDate(to.value) ? endOfDay(to.value) : undefined,
  };
  const show = (event: Event) => dialogs.open((onClose) => <EventDialog {...{ event, onClose }} />);
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={
        <>
          {Object.values(filter).some(Boolean) && (
            <Button onClick={() => navigate(path)}>{text.clear}</Button>
          )}
          <AuditActions {...{ filter, dialogs }} />
        </>
      }
    >
      <div className="toolbar-form">
        <UserFilter {...user} />
        <Select
          label={text.category}
          options={filterOptions(text.categories)}
          {...category.field}
        />
        <Select
          label={text.severity}
          options={filterOptions(text.severities)}
          {...severity.field}
        />
        <TextField type="date" label={text.from} {...from.field} />
        <TextField type="date" label={text.to} {...to.field} />
      </div>
      {(filter.action ?? filter.resource_id) && (
        <p className="notice">{filter.action ? text.onlyAction : text.onlyResource}</p>
      )}
      <PagedTable
        label={text.title}
        queryKey={['audit', filter]}
        fetchPage={(range) => {
          const params = { query: { ...filter, ...range } };
          return api.GET('/api/v1/enterprise/audit/events', { params });
        }}
        rowsOf={(page) => page.events}
        rowKey={(event) => event.event_id}
        empty={<NoMatch />}
        columns={[
          { header: text.time, cell: (event) => <Time value={event.timestamp} /> },
          {
            header: text.event,
            cell: (event) => (
              <div className="row wrap">
                <button type="button" className="text-button" onClick={() => show(event)}>
                  {titleOf(event)}
                </button>
                {event.severity !== 'info' && (
                  <span
                    className={`badge badge-${event.severity === 'warning' ? 'warning' : 'danger'}`}
                  >
                    {text.severities[event.severity]}
                  </span>
                )}
              </div>
            ),
          },
          { header: text.actor, cell: (event) => <Actor event={event} /> },
          {
            header: text.resource,
            hideOnPhone: true,
            cell: (event) => (
              <span className="wrap-anywhere">
                <Resource event={event} />
              </span>
            ),
          },
          { header: text.address, hideOnPhone: true, cell: (event) => event.ip },
        ]}
      />
      {dialogs.element}
    </Page>
  );
}
