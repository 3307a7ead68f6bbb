import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { formatBytes } from '../format';
import { sharingText } from '../messages';

/** Explains the part of the user's storage that is in files which the user cannot open. */
export function UnreadableUsage() {
  // The count reads all of the tenant's items, so it is repeated only when the page opens.
  const bytes = useQuery({
    queryKey: ['unreadable usage'],
    queryFn: () => unwrap(api.GET('/api/v1/users/me/quota/unreadable')),
    staleTime: Infinity,
    gcTime: 0,
  }).data?.used_bytes;
  if (!bytes) return null;
  return <p className="notice small">{sharingText.unreadableUsage(formatBytes(bytes))}</p>;
}
