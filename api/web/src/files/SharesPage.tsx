import { useInfiniteQuery } from '@tanstack/react-query';
import {
  ArchiveRestore,
  Ellipsis,
  Plus,
  Settings,
  Star,
  StarOff,
  Trash2,
  UserPlus,
  Users,
} from 'lucide-react';
import { Suspense, useState } from 'react';
import { Link, useLocation, useSearchParams } from 'wouter';

import { api, type Schemas, unwrap } from '../api/client';
import { errorMessage } from '../api/errors';
import { invalidate, useMe } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Checkbox, formText, Select, TextField } from '../components/Field';
import { Menu } from '../components/Menu';
import { Meter } from '../components/Meter';
import { Page } from '../components/Page';
import { Person } from '../components/Person';
import { EmptyState, Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import { toast, toastError } from '../components/Toast';
import { formatBytes } from '../format';
import { OwnerField } from '../forms/OwnerField';
import { type Choice, MultiPicker } from '../forms/Picker';
import { commonText, filesText, sharesText, sharingText, shellText, trashText } from '../messages';
import { useFollowAction } from '../notices/follows';
import { type Role, ROLES } from '../sharing/entries';
import { grantsOf } from '../sharing/grants';
import Invitations from '../sharing/Invitations';
import { Recipients } from '../sharing/Recipients';
import { useSetParams } from '../shell/params';
import { FileIcon } from './FileIcon';
import { setFavorite } from './operations';
import { itemUrl } from './paths';
import { isOwnShare, useFavoriteIds, useMyShares } from './queries';
import { offerUndo } from './undo';
import { ShareDialog } from './useItemActions';

type Share = Pick<Schemas['MyShare'], 'id' | 'name' | 'owner_id' | 'used_bytes' | 'quota_bytes'> & {
  role?: Schemas['RoleName'];
  limited_role?: Schemas['LimitedRoleName'] | null;
};

const refreshShares = () => invalidate(['shares']);

async function restoreShare(id: string): Promise<void> {
  await api
    .POST('/api/v1/trash/share/{id}/restore', { params: { path: { id } } })
    .catch(toastError);
  await refreshShares();
}

async function deleteShare({ id, name }: Share): Promise<void> {
  await api.DELETE('/api/v1/shares/{id}', { params: { path: { id } } });
  offerUndo(sharesText.deleted(name), () => restoreShare(id));
  await refreshShares();
}

function NewShareDialog({ onClose }: { onClose: () => void }) {
  const me = useMe();
  const [, navigate] = useLocation();
  const [members, setMembers] = useState<Choice[]>([]);
  const add = (choice: Choice) => {
    if (choice.id !== me.id) setMembers([...members.filter(({ id }) => id !== choice.id), choice]);
  };
  const create = async (form: FormData) => {
    const body: Schemas['CreateShare'] = {
      name: formText(form, 'name').trim(),
      description: formText(form, 'description').trim() || null,
      share_type: form.has('central') ? 'central' : 'project',
      owner_id: formText(form, 'owner_id') || me.id,
    };
    const { id } = await unwrap(api.POST('/api/v1/shares', { body }));
    const recipients = members.map((member) => ({ principal_id: member.id }));
    const role = formText(form, 'role') as Role;
    // The team folder exists, so another attempt would create a second one.
    if (recipients.length > 0)
      await grantsOf({ type: 'share', id, shareId: id, name: body.name })
        .create({ recipients, role })
        .catch((error) =>
          toast(sharesText.membersFailed(errorMessage(error)), { isError: true, persistent: true }),
        );
    await refreshShares();
    // Going back must not reopen this dialog.
    onClose();
    navigate(itemUrl('share', id));
  };
  return (
    <FormDialog
      title={sharesText.newShare}
      submitLabel={commonText.create}
      onSubmit={create}
      onClose={onClose}
    >
      <p className="muted">{sharesText.newShareHint}</p>
      <TextField label={filesText.name} name="name" required />
      <MultiPicker label={sharesText.members} onPick={add} />
      {members.length > 0 && <Recipients chosen={members} onChange={setMembers} />}
      <Select
        name="role"
        label={sharingText.role}
        options={ROLES.map((value) => ({ value, label: sharesText.roles[value] }))}
        defaultValue="contributor"
      />
      <OwnerField />
      <TextField label={sharesText.description} name="description" />
      {me.is_admin && (
        <Checkbox label={sharesText.central} hint={sharesText.centralHint} name="central" />
      )}
    </FormDialog>
  );
}

function ShareMenu({ share }: { share: Share }) {
  const me = useMe();
  const [tab, setTab] = useState<'people' | 'settings'>();
  const isFavorite = useFavoriteIds()?.has(share.id);
  const follow = useFollowAction(share);
  const canDelete = share.role === 'owner' || me.is_admin;
  const target = { type: 'share', id: share.id, shareId: share.id, name: share.name } as const;
  return (
    <>
      <Menu
        trigger={<IconButton icon={Ellipsis} label={filesText.actionsFor(share.name)} />}
        items={[
          !me.is_guest &&
            (share.role ?? me.is_admin) && {
              label: sharesText.members,
              icon: UserPlus,
              onSelect: () => setTab('people'),
            },
          (canDelete || share.role === 'admin') && {
            label: sharesText.settings,
            icon: Settings,
            onSelect: () => setTab('settings'),
          },
          {
            label: isFavorite ? filesText.removeFavorite : filesText.addFavorite,
            icon: isFavorite ? StarOff : Star,
            onSelect: () => void setFavorite([target], !isFavorite),
          },
          follow,
          'separator',
          canDelete && {
            label: filesText.delete,
            icon: Trash2,
            danger: true,
            onSelect: () => void deleteShare(share).catch(toastError),
          },
        ]}
      />
      <Suspense>
        {tab && <ShareDialog target={target} tab={tab} onClose={() => setTab(undefined)} />}
      </Suspense>
    </>
  );
}

function DeletedShareMenu({ share }: { share: Share }) {
  const [isAsking, setAsking] = useState(false);
  const purge = async () => {
    const params = { path: { id: share.id }, query: { permanent: true } };
    await api.DELETE('/api/v1/shares/{id}', { params });
    await refreshShares();
  };
  return (
    <>
      <Menu
        trigger={<IconButton icon={Ellipsis} label={filesText.actionsFor(share.name)} />}
        items={[
          {
            label: trashText.restore,
            icon: ArchiveRestore,
            onSelect: () => void restoreShare(share.id),
          },
          { label: trashText.purge, icon: Trash2, danger: true, onSelect: () => setAsking(true) },
        ]}
      />
      {isAsking && (
        <FormDialog
          title={trashText.purgeTitle}
          submitLabel={trashText.purge}
          danger
          onSubmit={purge}
          onClose={() => setAsking(false)}
        >
          <p>{trashText.purgeWarning(filesText.subject(1, share.name))}</p>
        </FormDialog>
      )}
    </>
  );
}

function Usage({ share: { used_bytes: used, quota_bytes: limit } }: { share: Share }) {
  if (limit == null) return formatBytes(used);
  return (
    <div className="share-usage">
      {shellText.storageUsedOf(formatBytes(used), formatBytes(limit))}
      <Meter label={shellText.storage} value={used} max={limit} />
    </div>
  );
}

function ShareTable({
  label,
  shares,
  isDeleted,
}: {
  label: string;
  shares: Share[];
  isDeleted?: boolean;
}) {
  const isGuest = useMe().is_guest;
  const columns: Column<Share>[] = [
    {
      header: filesText.name,
      cell: ({ id, name }) => (
        <div className="row">
          <FileIcon item={{ type: 'share', name }} />
          {isDeleted ? (
            name
          ) : (
            <Link className="item-link" href={itemUrl('share', id)}>
              {name}
            </Link>
          )}
        </div>
      ),
    },
    {
      header: sharesText.role,
      cell: ({ role, limited_role }) =>
        role && <span className="badge">{sharesText.roles[limited_role ?? role]}</span>,
    },
    { header: filesText.owner, hideOnPhone: true, cell: (share) => <Person id={share.owner_id} /> },
    {
      header: filesText.size,
      hideHeader: isGuest,
      hideOnPhone: true,
      align: 'end',
      cell: (share) => !isGuest && <Usage share={share} />,
    },
    {
      header: filesText.actions,
      hideHeader: true,
      align: 'end',
      cell: (share) =>
        isDeleted ? <DeletedShareMenu share={share} /> : <ShareMenu share={share} />,
    },
  ];
  return (
    <div className="share-table">
      <Table label={label} columns={columns} rows={shares} rowKey={(share) => share.id} />
    </div>
  );
}

/** Public shares, shares that an administrator may see, and deleted shares. */
function OtherShares({ mine }: { mine: Share[] }) {
  const visible = useInfiniteQuery({
    queryKey: ['shares', 'visible'],
    initialPageParam: 0,
    queryFn: ({ pageParam: offset }) =>
      unwrap(
        api.GET('/api/v1/shares', {
          params: { query: { include_trashed: true, limit: 100, offset } },
        }),
      ),
    getNextPageParam: (page, _, offset) => (offset + 100 < page.total ? offset + 100 : undefined),
  });
  const known = new Set(mine.map((share) => share.id));
  const shares = visible.data?.pages.flatMap((page) => page.shares) ?? [];
  const others = shares.filter(
    (share) => !share.is_deleted && !known.has(share.id) && share.share_type !== 'personal',
  );
  const deleted = shares.filter((share) => share.is_deleted);
  return (
    <>
      {others.length > 0 && <h2>{sharesText.others}</h2>}
      {others.length > 0 && <ShareTable label={sharesText.others} shares={others} />}
      {deleted.length > 0 && <h2>{sharesText.deletedShares}</h2>}
      {deleted.length > 0 && (
        <ShareTable label={sharesText.deletedShares} shares={deleted} isDeleted />
      )}
      {visible.hasNextPage && (
        <Button busy={visible.isFetchingNextPage} onClick={() => void visible.fetchNextPage()}>
          {commonText.showMore}
        </Button>
      )}
    </>
  );
}

export default function SharesPage() {
  const me = useMe();
  const isCreating = useSearchParams()[0].has('new') && !me.is_guest;
  const setParams = useSetParams();
  const setCreating = (isOpen: boolean) => setParams({ new: isOpen ? '1' : '' }, { replace: true });
  const create = (
    <Button variant="primary" icon={Plus} onClick={() => setCreating(true)}>
      {sharesText.newShare}
    </Button>
  );
  return (
    <Page title={shellText.shares} actions={!me.is_guest && create}>
      <Invitations />
      <Loaded query={useMyShares(me.id)}>
        {(mine) => {
          const shares = mine.filter((share) => !isOwnShare(share, me.id));
          return (
            <>
              {shares.length > 0 ? (
                <ShareTable label={shellText.shares} shares={shares} />
              ) : (
                <EmptyState
                  icon={Users}
                  title={sharesText.empty}
                  hint={me.is_guest ? undefined : sharesText.emptyHint}
                />
              )}
              <OtherShares mine={mine} />
            </>
          );
        }}
      </Loaded>
      {isCreating && <NewShareDialog onClose={() => setCreating(false)} />}
    </Page>
  );
}
