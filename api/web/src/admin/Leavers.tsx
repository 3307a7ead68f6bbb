import { Ban, CircleCheck, UserCheck } from 'lucide-react';

import { api, type Schemas } from '../api/client';
import { Button } from '../components/Button';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import type { Column } from '../components/Table';
import { formatNumber } from '../format';
import { labelOf } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  Section,
  useDialogs,
} from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { PagedTable } from '../forms/PagedTable';
import { adminText, belongingsText, formsText, leaversText as text } from '../messages';
import { offboardingItem } from './Offboarding';
import { StatusBadge } from './parts';
import { groupByKind, toBatches, useUndecided } from './undecided';

type Belonging = Schemas['UndecidedBelonging'];

const ENDED_PASSWORDS_MAX = 20;
const refreshes = ['belongings', 'credentials', 'service-accounts', 'webhooks', 'connectors'];

/** Pages through rows that are already loaded. */
function Rows<Row extends { id: string }>(props: {
  label: string;
  rows: Row[];
  columns: Column<Row>[];
}) {
  const { label, rows, columns } = props;
  return (
    <PagedTable
      {...{ label, columns }}
      queryKey={['leavers', rows]}
      fetchPage={({ limit, offset }) =>
        Promise.resolve({ data: { total: rows.length, rows: rows.slice(offset, offset + limit) } })
      }
      rowsOf={(page) => page.rows}
      rowKey={(row) => row.id}
      empty={null}
    />
  );
}

/** Sends ids instead of `*`, so that the decision covers only what was listed. */
function decide(dialogs: Dialogs, action: 'adopt' | 'end', name: string, chosen: Belonging[]) {
  const endsPasswords = action === 'end' && chosen.some(({ kind }) => kind === 'password');
  const onSubmit = async () => {
    for (const belongings of toBatches(chosen, endsPasswords ? ENDED_PASSWORDS_MAX : undefined)) {
      await api.POST(`/api/v1/admin/belongings/${action}`, { body: { belongings } });
    }
  };
  dialogs.open((onClose) => (
    <EditDialog
      title={text[`${action}Title`](name)}
      submitLabel={text[action]}
      danger={action === 'end'}
      {...{ refreshes, onSubmit, onClose }}
    >
      <p>{text[`${action}Warning`]}</p>
    </EditDialog>
  ));
}

function KindSection({
  kind,
  rows,
  dialogs,
}: {
  kind: string;
  rows: Belonging[];
  dialogs: Dialogs;
}) {
  const title = labelOf(belongingsText.kinds, kind);
  const all = `${title} (${formatNumber(rows.length)})`;
  const actions = rows.length > 1 && (
    <>
      <Button onClick={() => decide(dialogs, 'adopt', all, rows)}>{text.adoptAll}</Button>
      {rows.every((one) => one.can_end) && (
        <Button onClick={() => decide(dialogs, 'end', all, rows)}>{text.endAll}</Button>
      )}
    </>
  );
  const menuOf = (one: Belonging) => [
    {
      label: text.adopt,
      icon: UserCheck,
      onSelect: () => decide(dialogs, 'adopt', one.name, [one]),
    },
    one.can_end && {
      label: text.end,
      icon: Ban,
      danger: true,
      onSelect: () => decide(dialogs, 'end', one.name, [one]),
    },
  ];
  const columns: Column<Belonging>[] = [
    {
      header: formsText.name,
      cell: ({ name, sources }) => (
        <>
          <span className="identity-name wrap-anywhere">{name}</span>
          <p className="small muted wrap-anywhere">
            {sources.length > 0 ? text.source(sources.join(', ')) : text.noSource}
          </p>
        </>
      ),
    },
    {
      header: formsText.status,
      align: 'end',
      cell: ({ is_paused }) => (
        <span className={is_paused ? 'badge badge-warning' : 'badge'}>
          {is_paused ? belongingsText.taken.pause : text.working}
        </span>
      ),
    },
    { ...actionsColumn, cell: (one) => <RowMenu name={one.name} items={menuOf(one)} /> },
  ];
  return (
    <Section card {...{ title, actions }}>
      <Rows label={title} {...{ rows, columns }} />
    </Section>
  );
}

function Awaiting({ rows, dialogs }: { rows: Schemas['InactiveUser'][]; dialogs: Dialogs }) {
  const users = rows.map((user) => ({ ...user, display_name: user.display_name || user.email }));
  return (
    <Section card title={text.awaiting}>
      <Rows
        label={text.awaiting}
        rows={users}
        columns={[
          {
            header: adminText.users.user,
            cell: (user) => <Identity type="user" name={user.display_name} detail={user.email} />,
          },
          {
            header: formsText.status,
            align: 'end',
            cell: (user) => <StatusBadge status={user.is_deleted ? 'deleted' : 'suspended'} />,
          },
          {
            ...actionsColumn,
            cell: (user) => (
              <RowMenu name={user.display_name} items={[offboardingItem(user, dialogs)]} />
            ),
          },
        ]}
      />
    </Section>
  );
}

/** The belongings that need a decision, and the users who await off-boarding. */
export function Leavers() {
  const dialogs = useDialogs();
  const query = useUndecided();
  return (
    <Page title={text.title} description={text.description}>
      <Loaded query={query}>
        {({ items, awaiting_offboarding: users }) => (
          <>
            {items.length + users.length === 0 && (
              <EmptyState icon={CircleCheck} title={text.none} />
            )}
            {groupByKind(items).map(([kind, rows]) => (
              <KindSection key={kind} {...{ kind, rows, dialogs }} />
            ))}
            {users.length > 0 && <Awaiting rows={users} dialogs={dialogs} />}
          </>
        )}
      </Loaded>
      {dialogs.element}
    </Page>
  );
}
