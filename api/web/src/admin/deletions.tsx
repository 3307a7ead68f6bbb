// The dialogs that delete a group or a user, with what becomes of their team folders.

import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Loaded } from '../components/States';
import { formatBytes, formatNumber } from '../format';
import { EffectList, listNames } from '../forms/effects';
import { EditDialog } from '../forms/Forms';
import { adminText, effectsText as text, formsText } from '../messages';
import { groupSharesQuery } from './groupShares';
import { quotasQuery } from './quotaEffects';
import { fetchActiveGuests } from './settingsEffects';

interface DeletionProps {
  refreshes: string[];
  onSubmit: () => Promise<unknown>;
  onClose: () => void;
}

export function DeleteGroupDialog(props: DeletionProps & { group: Schemas['Group'] }) {
  const { group, ...dialog } = props;
  const owned = useQuery(groupSharesQuery(group.id, group.name));
  const quotas = useQuery({ ...quotasQuery, staleTime: 0 });
  const quota = quotas.data?.find((one) => one.target_id === group.id && !one.exempt);
  return (
    <EditDialog
      danger
      title={adminText.deleteTitle(group.name)}
      submitLabel={formsText.delete}
      disabled={owned.isFetching || quotas.isFetching}
      {...dialog}
    >
      <p>{text.membersLoseAccess(formatNumber(group.member_count))}</p>
      <Loaded query={owned}>
        {(names) =>
          names.length > 0 && (
            <EffectList
              effects={[
                text.youInherit(listNames(names)),
                quota?.limit_bytes != null && text.limitKept(formatBytes(quota.limit_bytes)),
              ]}
            />
          )
        }
      </Loaded>
    </EditDialog>
  );
}

export function DeleteUserDialog(props: DeletionProps & { user: Schemas['User']; name: string }) {
  const { user, name, ...dialog } = props;
  const params = { path: { id: user.id }, query: { successor_id: useMe().id } };
  const { data: preview, isFetching } = useQuery({
    queryKey: ['offboarding', user.id, 'deletion'],
    queryFn: () => unwrap(api.GET('/api/v1/admin/users/{id}/offboarding/preview', { params })),
    enabled: !user.is_guest,
    retry: false,
    gcTime: 0,
  });
  const sponsored = useQuery({
    queryKey: ['guests', 'sponsored', user.id],
    queryFn: () => fetchActiveGuests(user.id),
    enabled: !user.is_guest,
    gcTime: 0,
  });
  const guests = sponsored.data?.map((guest) => guest.email) ?? [];
  // Every user owns a personal share, which matters only if there is something to hand over.
  const isOwner = preview && (preview.files > 0 || preview.shares.length > 1);
  const owned = isOwner ? preview.shares.map((share) => share.name) : [];
  return (
    <EditDialog
      danger
      title={adminText.deleteTitle(name)}
      submitLabel={formsText.delete}
      disabled={isFetching || sponsored.isLoading}
      {...dialog}
    >
      <p>{adminText.users.deleteWarning}</p>
      <EffectList
        effects={[
          owned.length > 0 && text.foldersOrphaned(listNames(owned)),
          preview && preview.links > 0 && text.linksEnd(formatNumber(preview.links)),
          guests.length > 0 && text.guestsOrphaned(formatNumber(guests.length), listNames(guests)),
        ]}
      />
    </EditDialog>
  );
}
