import { api, type Schemas, unwrap } from '../api/client';
import { type MovedItem, type Place, ROOT } from '../files/items';

export type Change = Schemas['AccessChange'];
export type Preview = Schemas['DetailedAccessPreview'];
/** A change without the resource that it applies to. */
export type Edit = Omit<Change, 'resource_type' | 'resource_id'>;

/** The most changes that the server tries in one request. */
export const CHANGES_MAX = 1000;
export const FIRST_ENTRIES = 50;

export function changeOf(resource: { type: Change['resource_type']; id: string }, edit: Edit) {
  return { resource_type: resource.type, resource_id: resource.id, ...edit };
}

export function movesOf(items: MovedItem[], { shareId, folderId }: Place): Change[] {
  const move_to = folderId === ROOT ? { target_share_id: shareId } : { target_folder_id: folderId };
  return items.map((item) => changeOf(item, { move_to: { ...move_to, name: item.newName } }));
}

/** `changes` is in JSON. */
export const previewKey = (changes: string, limit = FIRST_ENTRIES) => [
  'access-preview',
  changes,
  limit,
];

/** The query that makes a restriction end the rights of owners, once every node can do that. */
export async function restrictionQuery({ resource_type, resource_id }: Change) {
  const params = { path: { resource_type, resource_id } };
  const pending = api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params });
  return { limit_owners: (await unwrap(pending)).can_limit_owners };
}

export async function fetchPreview(changes: Change[], limit = FIRST_ENTRIES): Promise<Preview> {
  const body = { changes: changes.slice(0, CHANGES_MAX), limit };
  const restriction = changes.find((one) => one.set_inheritance?.inherit_from_parent === false);
  const params = { query: restriction && (await restrictionQuery(restriction)) };
  const preview = await unwrap(api.POST('/api/v1/permissions/preview', { params, body }));
  return { ...preview, is_complete: preview.is_complete && changes.length <= CHANGES_MAX };
}

/** Whether a change needs a second look. A loss for people who cannot be named does not. */
export function needsReview({ others_gain, total, own, is_complete }: Preview): boolean {
  const losesSight = !!own && [...own.lost, ...own.lost_below].includes('READ');
  return others_gain || total > 0 || losesSight || !is_complete;
}
