import { useQuery } from '@tanstack/react-query';
import { Pause, Play, SlidersHorizontal, Trash2, UserCheck, UserRound, Users } from 'lucide-react';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Select, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import type { Column } from '../components/Table';
import { Time } from '../components/Time';
import { toast } from '../components/Toast';
import { formatDate, formatNumber } from '../format';
import { NumberField } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  useDialogs,
} from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { PagedTable, useFilter } from '../forms/PagedTable';
import { type Choice, Picker, requireChoice } from '../forms/Picker';
import { withEdits } from '../forms/values';
import { useDebounced } from '../useDebounced';
import { adminText, commonText, formsText, guestsText as text } from '../messages';
import { filterOptions, NoMatch } from './parts';
import { guestExpiryEffects } from './settingsEffects';
import { WaitingNotices } from './WaitingUsers';
import { welcomeItem } from './Welcome';

type Guest = Schemas['Guest'];
type Policy = Schemas['GuestPolicy'];

const PATH = '/api/v1/admin/guests/{id}';
const POLICY = '/api/v1/admin/tenant/guest-policy';
const TONES = { active: 'badge-success', suspended: 'badge-warning', expired: '' };
const refreshes = ['guests', 'users', 'quota'];

function PolicyDialog({ policy, onClose }: { policy: Policy; onClose: () => void }) {
  const save = async (form: FormData) => {
    const next = {
      idle_days: Number(form.get('idle_days')),
      invitations_per_sponsor: Number(form.get('invitations_per_sponsor')),
      invitations_per_tenant: Number(form.get('invitations_per_tenant')),
    };
    return api.PUT(POLICY, { body: withEdits(policy, next, await unwrap(api.GET(POLICY))) });
  };
  const field = (name: keyof Policy) => ({ name, defaultValue: policy[name], required: true });
  return (
    <EditDialog
      title={text.limits}
      submitLabel={commonText.save}
      effects={(form) => guestExpiryEffects(policy.idle_days, Number(form.get('idle_days')))}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <NumberField {...field('idle_days')} max={3650} label={text.idleDays} hint={text.idleHint} />
      <NumberField {...field('invitations_per_sponsor')} min={0} label={text.perSponsor} />
      <NumberField {...field('invitations_per_tenant')} min={0} label={text.perTenant} />
    </EditDialog>
  );
}

function SponsorDialog({ guest, onClose }: { guest: Guest; onClose: () => void }) {
  const [sponsor, setSponsor] = useState<Choice | null>(null);
  const params = { path: { id: guest.id } };
  return (
    <EditDialog
      title={text.sponsorTitle(guest.display_name)}
      submitLabel={commonText.save}
      {...{ refreshes, onClose }}
      onSubmit={() => api.PATCH(PATH, { params, body: { sponsor_id: requireChoice(sponsor).id } })}
    >
      <Picker
        label={text.sponsor}
        hint={text.sponsorHint}
        only="user"
        offers={({ isGuest }) => !isGuest}
        value={sponsor}
        onChange={setSponsor}
      />
    </EditDialog>
  );
}

function GuestMenu({ guest, dialogs }: { guest: Guest; dialogs: Dialogs }) {
  const { display_name: name, status } = guest;
  const params = { path: { id: guest.id } };
  const change = (action: 'suspend' | 'activate') => () =>
    void runAction(refreshes, api.POST(`/api/v1/admin/users/{id}/${action}`, { params }));
  const sponsor = () => dialogs.open((onClose) => <SponsorDialog {...{ guest, onClose }} />);
  const convert = () =>
    dialogs.open((onClose) => (
      <EditDialog
        title={text.convertTitle(name)}
        submitLabel={text.convert}
        {...{ refreshes, onClose }}
        onSubmit={async () => {
          await unwrap(api.POST(`${PATH}/convert`, { params }));
          toast(text.converted(name));
        }}
      >
        <p>{text.convertHint}</p>
      </EditDialog>
    ));
  const remove = () =>
    dialogs.confirm({
      title: text.removeTitle(name),
      message: text.removeWarning,
      submitLabel: text.remove,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params }),
    });
  return (
    <RowMenu
      name={name}
      items={[
        { label: text.changeSponsor, icon: Users, onSelect: sponsor },
        status === 'active' && welcomeItem(guest, dialogs),
        { label: text.convert, icon: UserCheck, onSelect: convert },
        status === 'suspended'
          ? { label: adminText.activate, icon: Play, onSelect: change('activate') }
          : { label: adminText.suspend, icon: Pause, onSelect: change('suspend') },
        'separator',
        { label: text.remove, icon: Trash2, danger: true, onSelect: remove },
      ]}
    />
  );
}

const lastActive = ({ last_active_at: at }: Guest) => (at ? <Time value={at} /> : formsText.never);

const columns = (dialogs: Dialogs): Column<Guest>[] => [
  {
    header: text.badge,
    cell: (guest) => (
      <Identity
        type="user"
        name={guest.display_name}
        detail={guest.email}
        onPhone={[text.lastActive, lastActive(guest)]}
      />
    ),
  },
  {
    header: text.sponsor,
    hideOnPhone: true,
    cell: ({ sponsor_email: email }) => (
      <span className="wrap-anywhere">{email ?? formsText.userStatuses.deleted}</span>
    ),
  },
  {
    header: formsText.status,
    cell: ({ status }) => <span className={`badge ${TONES[status]}`}>{text.statuses[status]}</span>,
  },
  {
    header: text.grants,
    hideOnPhone: true,
    align: 'end',
    cell: (guest) => formatNumber(guest.grant_count),
  },
  {
    header: text.lastActive,
    hideOnPhone: true,
    cell: lastActive,
  },
  { header: text.expires, hideOnPhone: true, cell: ({ expires_at: at }) => at && formatDate(at) },
  { ...actionsColumn, cell: (guest) => <GuestMenu {...{ guest, dialogs }} /> },
];

export function Guests() {
  const dialogs = useDialogs();
  const search = useFilter('search');
  const status = useFilter<Guest['status']>('status');
  const filter = { search: useDebounced(search.value), status: status.value };
  const policy = useQuery({
    queryKey: ['guests', 'policy'],
    queryFn: () => unwrap(api.GET(POLICY)),
  }).data;
  const tenant = useQuery({
    queryKey: ['guests', 'tenant'],
    queryFn: () => unwrap(api.GET('/api/v1/admin/tenant')),
    staleTime: 0,
  }).data;
  const editLimits = () =>
    policy && dialogs.open((onClose) => <PolicyDialog {...{ policy, onClose }} />);
  const none = <EmptyState icon={UserRound} title={text.none} hint={text.noneHint} />;
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={
        <Button icon={SlidersHorizontal} disabled={!policy} onClick={editLimits}>
          {text.limits}
        </Button>
      }
    >
      {tenant?.settings.external_sharing === false && (
        <p className="notice notice-warning">{text.sharingOff}</p>
      )}
      <WaitingNotices />
      <div className="toolbar-form narrow">
        <TextField
          type="search"
          label={text.search}
          placeholder={formsText.searchPeoplePlaceholder}
          {...search.field}
        />
        <Select label={formsText.status} options={filterOptions(text.statuses)} {...status.field} />
      </div>
      <PagedTable
        label={text.title}
        queryKey={['guests', filter]}
        fetchPage={(range) =>
          api.GET('/api/v1/admin/guests', { params: { query: { ...filter, ...range } } })
        }
        rowsOf={(page) => page.guests}
        rowKey={(guest) => guest.id}
        empty={filter.search || filter.status ? <NoMatch /> : none}
        columns={columns(dialogs)}
      />
      {dialogs.element}
    </Page>
  );
}
