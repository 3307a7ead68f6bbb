// A copy has the permissions of its destination alone, so it can be more open than its original.

import { api, unwrap } from '../api/client';
import { queryClient } from '../api/queries';
import { type Item, parentOf, type Place } from '../files/items';
import { permissionsQuery, resourceOf } from '../files/queries';

/** Each file takes up to three requests. */
const CHECKED_MAX = 20;

async function keepsReaders(file: Item, place: Place): Promise<boolean> {
  const own = await queryClient.fetchQuery(permissionsQuery({ type: 'file', id: file.id }));
  // Only managers learn of deny entries.
  if (!own.can_manage_permissions) return false;
  const path = { resource_type: 'file', resource_id: file.id } as const;
  const query = { from: resourceOf(parentOf(file)).id, to: resourceOf(place).id };
  const [sharing, folders] = await Promise.all([
    unwrap(api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params: { path } })),
    unwrap(api.GET('/api/v1/permissions/compare', { params: { query } })),
  ]);
  return folders.is_equal && !sharing.is_restricted && !sharing.has_denials;
}

/** False only if that is certain. A folder may contain restricted items. */
export async function copyMayGainReaders(items: Item[], place: Place): Promise<boolean> {
  if (items.length > CHECKED_MAX || items.some((item) => item.type === 'folder')) return true;
  const checks = items.map((file) => keepsReaders(file, place).catch(() => false));
  return (await Promise.all(checks)).includes(false);
}
