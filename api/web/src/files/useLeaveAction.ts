import { useQuery } from '@tanstack/react-query';
import { ListX } from 'lucide-react';

import { api } from '../api/client';
import { ApiError } from '../api/errors';
import { queryClient, useMe } from '../api/queries';
import type { MenuEntry } from '../components/Menu';
import { toast, toastError } from '../components/Toast';
import { sharedItemsText as text } from '../messages';
import type { Item } from './items';
import { refreshFiles } from './queries';
import { sharedItemsQuery } from './sharedItems';

async function leave({ type, id, name }: Item, principal_id: string): Promise<void> {
  const params = { path: { resource_type: type, resource_id: id, principal_id } };
  try {
    await api.DELETE('/api/v1/sharing/{resource_type}/{resource_id}/grants/{principal_id}', {
      params,
    });
  } catch (error) {
    // The user has no grant of their own, so the item stays in the list.
    if (!(error instanceof ApiError && error.status === 422)) throw error;
  }
  await refreshFiles();
  const listed = await queryClient.fetchQuery({ ...sharedItemsQuery, staleTime: 0 });
  toast(listed.some((item) => item.id === id) ? text.cannotLeave(name) : text.left(name));
}

/** Offers to give up the user's own grant on an item in "Shared with me". */
export function useLeaveAction(item: Item | undefined): MenuEntry {
  const me = useMe();
  const listed = useQuery({ ...sharedItemsQuery, enabled: !!item }).data;
  return (
    item &&
    listed?.some(({ id }) => id === item.id) && {
      label: text.leave,
      icon: ListX,
      onSelect: () => void leave(item, me.id).catch(toastError),
    }
  );
}
