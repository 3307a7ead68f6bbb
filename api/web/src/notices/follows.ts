import { queryOptions, useQuery } from '@tanstack/react-query';
import { Bell, BellOff } from 'lucide-react';

import { api, unwrap } from '../api/client';
import { invalidate } from '../api/queries';
import type { MenuEntry } from '../components/Menu';
import { toast, toastError } from '../components/Toast';
import { bellText as text } from '../messages';

interface Resource {
  id: string;
  name: string;
}

export const followsQuery = queryOptions({
  queryKey: ['notices', 'follows'],
  queryFn: async () => (await unwrap(api.GET('/api/v1/users/me/follows'))).follows,
});

export async function setFollowed({ id, name }: Resource, isFollowed: boolean): Promise<void> {
  const options = { params: { path: { resource_id: id } } };
  try {
    if (isFollowed) await api.PUT('/api/v1/users/me/follows/{resource_id}', options);
    else await api.DELETE('/api/v1/users/me/follows/{resource_id}', options);
    toast(isFollowed ? text.followed(name) : text.unfollowed(name));
  } catch (error) {
    toastError(error);
  }
  await invalidate(followsQuery.queryKey);
}

/** Returns the menu entry that follows or unfollows a file, folder or share. */
export function useFollowAction(resource: Resource | undefined): MenuEntry {
  const follows = useQuery(followsQuery).data;
  const isFollowed = follows?.some((follow) => follow.resource_id === resource?.id);
  return (
    resource && {
      label: isFollowed ? text.unfollow : text.follow,
      icon: isFollowed ? BellOff : Bell,
      onSelect: () => void setFollowed(resource, !isFollowed),
    }
  );
}
