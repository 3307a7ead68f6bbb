import { useQuery } from '@tanstack/react-query';
import {
  KeyRound,
  Laptop,
  Pause,
  Pencil,
  Play,
  ShieldCheck,
  Smartphone,
  Trash2,
} from 'lucide-react';
import { useState } from 'react';

import { userAccessItem } from '../access/UserAccess';
import { UserAppPasswords } from '../account/Credentials';
import { UserSecondFactor } from '../account/SecondFactor';
import { UserDevices } from '../account/SignedInDevices';
import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { sessionQuery } from '../api/session';
import { Checkbox, formText, Select, TextArea, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { Time } from '../components/Time';
import { toast } from '../components/Toast';
import { formatBytes } from '../format';
import { BytesField, optionsOf } from '../forms/Fields';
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
import { useDebounced } from '../useDebounced';
import { changedFields, formBytes, formOptional } from '../forms/values';
import {
  adminText,
  commonText,
  credentialsText,
  devicesText,
  formsText,
  guestsText,
  offboardingText,
  secondFactorText,
  welcomeText,
} from '../messages';
import { LinkAllButton, useLinkItem } from './AccountLinks';
import { type Address, parseAddresses } from './addresses';
import { addUsers } from './addUsers';
import { DeleteUserDialog } from './deletions';
import { offboardingItem } from './Offboarding';
import { AddButton, filterOptions, NoMatch, showCredentials, StatusBadge } from './parts';
import { applyOrWarn } from './PauseWarning';
import { findExcessOverDefault, limitEffects, quotasQuery } from './quotaEffects';
import { useDefaultQuotaText } from './Quotas';
import { rankOf } from './roles';
import { PausedBadge, useUndecided } from './undecided';
import { ImportButton } from './UserImport';
import { WaitingBadge, WaitingNotices } from './WaitingUsers';
import { welcomeItem } from './Welcome';

type User = Schemas['User'];

const text = adminText.users;
const PATH = '/api/v1/admin/users/{id}';
const refreshes = ['users', 'belongings', 'quota', 'me', 'name'];

const nameOf = (user: User) => user.display_name ?? user.email ?? commonText.unknownPerson;

/** Users have passwords where the built-in identity provider signs the administrator in. */
function useHasPasswords(): boolean {
  return useQuery(sessionQuery).data?.can_change_password ?? false;
}

async function setPassword(dialogs: Dialogs, user: User, chosen?: string): Promise<void> {
  const request = { params: { path: { id: user.id } }, body: { password: chosen } };
  const { password } = await unwrap(api.POST(`${PATH}/password`, request));
  if (password) showCredentials(dialogs, user.email ?? '', password);
  else toast(text.passwordChanged);
}

async function quotaEffects(user: User, limit: number | null) {
  const target = { target_type: 'user', target_id: user.id, target_name: nameOf(user) } as const;
  if (limit === (user.quota_bytes ?? null)) return [];
  return limit === null ? [await findExcessOverDefault(target)] : limitEffects(target, limit);
}

function UserQuota({ user: { id, quota_bytes: bytes, is_guest: isGuest } }: { user: User }) {
  const withoutQuota = useDefaultQuotaText();
  const quotas = useQuery({ ...quotasQuery, enabled: bytes != null }).data;
  if (quotas?.some((quota) => quota.target_id === id && quota.exempt))
    return <span className="badge badge-accent">{adminText.quotas.exempt}</span>;
  if (bytes != null) return formatBytes(bytes);
  return isGuest ? '–' : withoutQuota;
}

function UserDialog(props: { user?: User; dialogs: Dialogs; onClose: () => void }) {
  const withoutQuota = useDefaultQuotaText();
  const { user, dialogs, onClose } = props;
  const me = useMe();
  const isSelf = me.id === user?.id;
  const hasPasswords = useHasPasswords();
  const isHigher = rankOf(user?.admin_role) > 1;
  const roles = optionsOf(text.roles).slice(0, isHigher ? undefined : 2);
  const [addresses, setAddresses] = useState<Address[]>([]);
  const save = async (form: FormData) => {
    const body = {
      email: formText(form, 'email'),
      display_name: formOptional(form, 'display_name'),
      quota_bytes: formBytes(form, 'quota_bytes'),
      ...(form.has('admin_role') && {
        admin_role: formOptional(form, 'admin_role') as User['admin_role'],
      }),
    };
    if (user) {
      const request = { params: { path: { id: user.id } }, body: changedFields(user, body) };
      const apply = () => api.PATCH(PATH, request);
      const isDemoted = user.admin_role && form.has('admin_role') && !body.admin_role;
      const change = { userId: user.id, successorId: me.id, refreshes, apply };
      const labels = { title: nameOf(user), submitLabel: commonText.save };
      await (isDemoted ? applyOrWarn(dialogs, { ...change, ...labels }) : apply());
      return;
    }
    const users = addresses.map(({ email, name }) => ({
      ...body,
      email,
      display_name: body.display_name ?? name,
    }));
    await addUsers(dialogs, users, form.has('welcome'));
  };
  return (
    <EditDialog
      title={user ? text.edit : text.add}
      submitLabel={user ? commonText.save : text.add}
      effects={user && ((form) => quotaEffects(user, formBytes(form, 'quota_bytes')))}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      {user ? (
        <TextField
          type="email"
          name="email"
          label={formsText.email}
          defaultValue={user.email ?? ''}
          required
        />
      ) : (
        <TextArea
          name="email"
          label={text.addresses}
          hint={text.addressesHint}
          rows={2}
          inputMode="email"
          autoCapitalize="none"
          spellCheck={false}
          onChange={(event) => setAddresses(parseAddresses(event.target.value))}
          required
        />
      )}
      {addresses.length <= 1 && (
        <TextField
          name="display_name"
          label={formsText.name}
          defaultValue={user?.display_name ?? ''}
        />
      )}
      <Select
        name="admin_role"
        label={text.role}
        hint={isHigher ? text.higherRole : isSelf ? text.ownRole : undefined}
        options={roles}
        defaultValue={user?.admin_role ?? ''}
        disabled={isHigher || isSelf || user?.is_guest}
      />
      <BytesField
        name="quota_bytes"
        label={text.quota}
        defaultValue={user?.quota_bytes}
        placeholder={user?.is_guest ? '–' : withoutQuota}
      />
      {!user && hasPasswords && (
        <Checkbox
          name="welcome"
          label={welcomeText.onCreate}
          hint={welcomeText.onCreateHint}
          defaultChecked
        />
      )}
    </EditDialog>
  );
}

function UserMenu({ user, dialogs }: { user: User; dialogs: Dialogs }) {
  const me = useMe();
  const hasPasswords = useHasPasswords();
  const name = nameOf(user);
  const linkItem = useLinkItem(user.id, name, dialogs);
  const offboard = offboardingItem(user, dialogs);
  const devices = {
    label: devicesText.title,
    icon: Laptop,
    onSelect: () => dialogs.open((onClose) => <UserDevices id={user.id} {...{ name, onClose }} />),
  };
  if (rankOf(user.admin_role) > rankOf(me.admin_role)) return null;
  if (user.status === 'deleted') return <RowMenu name={name} items={[devices, offboard]} />;
  const params = { path: { id: user.id } };
  const edit = () => dialogs.open((onClose) => <UserDialog {...{ user, dialogs, onClose }} />);
  const activate = () => void runAction(refreshes, api.POST(`${PATH}/activate`, { params }));
  const apply = async () => {
    await api.POST(`${PATH}/suspend`, { params });
    toast(adminText.suspended(name), { action: { label: commonText.undo, onSelect: activate } });
  };
  const change = { userId: user.id, successorId: me.id, refreshes, apply };
  const labels = { title: name, submitLabel: adminText.suspend };
  const suspend = () =>
    void runAction(
      refreshes,
      user.is_guest ? apply() : applyOrWarn(dialogs, { ...change, ...labels }),
    );
  const reset = () =>
    dialogs.open((onClose) => (
      <EditDialog
        title={text.resetTitle(name)}
        submitLabel={text.resetPassword}
        refreshes={[]}
        onSubmit={(form) => setPassword(dialogs, user, formText(form, 'password') || undefined)}
        onClose={onClose}
      >
        <TextField
          type="password"
          name="password"
          autoComplete="new-password"
          minLength={8}
          label={text.newPassword}
          hint={text.newPasswordHint}
        />
      </EditDialog>
    ));
  const deletion = {
    ...change,
    title: adminText.deleteTitle(name),
    submitLabel: formsText.delete,
    apply: () => api.DELETE(PATH, { params }),
  };
  const remove = () =>
    dialogs.open((onClose) => (
      <DeleteUserDialog
        {...{ user, name, refreshes, onClose }}
        onSubmit={() => (user.is_guest ? deletion.apply() : applyOrWarn(dialogs, deletion))}
      />
    ));
  const isOther = user.id !== me.id;
  const isGuest = user.is_guest ?? false;
  const isSuspended = user.status === 'suspended';
  return (
    <RowMenu
      name={name}
      items={[
        { label: formsText.edit, icon: Pencil, onSelect: edit },
        userAccessItem(user.id, name, dialogs),
        isOther &&
          user.status === 'active' &&
          (hasPasswords || isGuest) &&
          welcomeItem(user, dialogs),
        isOther &&
          hasPasswords &&
          !isGuest && { label: text.resetPassword, icon: KeyRound, onSelect: reset },
        isOther && {
          label: secondFactorText.title,
          icon: ShieldCheck,
          onSelect: () =>
            dialogs.open((onClose) => <UserSecondFactor id={user.id} {...{ name, onClose }} />),
        },
        {
          label: credentialsText.appPasswords.title,
          icon: Smartphone,
          onSelect: () =>
            dialogs.open((onClose) => (
              <UserAppPasswords id={user.id} Badge={PausedBadge} {...{ name, onClose }} />
            )),
        },
        devices,
        linkItem,
        isOther && !isSuspended && { label: adminText.suspend, icon: Pause, onSelect: suspend },
        isSuspended && { label: adminText.activate, icon: Play, onSelect: activate },
        'separator',
        isOther && offboard,
        isOther && { label: formsText.delete, icon: Trash2, danger: true, onSelect: remove },
      ]}
    />
  );
}

function UserStatus({ user: { id, status } }: { user: User }) {
  const { data } = useUndecided();
  if (status === 'suspended' && data?.offboarded_user_ids.includes(id)) {
    return <span className="badge">{offboardingText.offboarded}</span>;
  }
  return (
    <span className="badges badges-narrow">
      <StatusBadge status={status} />
      <WaitingBadge id={id} />
    </span>
  );
}

const lastSignIn = ({ last_login_at: at }: User) => (at ? <Time value={at} /> : formsText.never);

export function Users() {
  const dialogs = useDialogs();
  const hasPasswords = useHasPasswords();
  const search = useFilter('search');
  const status = useFilter<User['status']>('status');
  const role = useFilter<'true' | 'false'>('is_admin');
  const filter = {
    search: useDebounced(search.value),
    status: status.value,
    is_admin: role.value && role.value === 'true',
  };
  const { active, suspended, deleted } = formsText.userStatuses;
  const statuses = filterOptions({ active, suspended, deleted });
  const add = () => dialogs.open((onClose) => <UserDialog {...{ dialogs, onClose }} />);
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={
        <>
          <LinkAllButton dialogs={dialogs} />
          <ImportButton {...{ dialogs, hasPasswords }} />
          <AddButton label={text.add} onClick={add} />
        </>
      }
    >
      <WaitingNotices dialogs={dialogs} />
      <div className="toolbar-form narrow">
        <TextField
          type="search"
          label={text.search}
          placeholder={formsText.searchPeoplePlaceholder}
          {...search.field}
        />
        <Select label={text.role} options={filterOptions(text.roleFilter)} {...role.field} />
        <Select label={formsText.status} options={statuses} {...status.field} />
      </div>
      <PagedTable
        label={text.title}
        queryKey={['users', filter]}
        fetchPage={(range) =>
          api.GET('/api/v1/admin/users', { params: { query: { ...filter, ...range } } })
        }
        rowsOf={(page) => page.users}
        rowKey={(user) => user.id}
        empty={<NoMatch />}
        columns={[
          {
            header: text.user,
            cell: (user) => (
              <Identity
                type="user"
                name={nameOf(user)}
                detail={user.email}
                onPhone={[text.lastSignIn, lastSignIn(user)]}
              />
            ),
          },
          {
            header: text.role,
            hideOnPhone: true,
            cell: (user) =>
              user.is_guest ? (
                <span className="badge">{guestsText.badge}</span>
              ) : (
                text.roles[user.admin_role ?? '']
              ),
          },
          { header: formsText.status, cell: (user) => <UserStatus user={user} /> },
          {
            header: text.quota,
            hideOnPhone: true,
            cell: (user) => <UserQuota user={user} />,
          },
          {
            header: text.lastSignIn,
            hideOnPhone: true,
            cell: lastSignIn,
          },
          { ...actionsColumn, cell: (user) => <UserMenu user={user} dialogs={dialogs} /> },
        ]}
      />
      {dialogs.element}
    </Page>
  );
}
