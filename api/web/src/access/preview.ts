import { api, type Schemas, unwrap } from '../api/client';
import { type MovedItem, parentOf, type Place, ROOT } from '../files/items';
import { resourceOf } from '../files/queries';

/** `from` is the id of a moved item's folder. It is not sent. */
export type Change = Schemas['AccessChange'] & { from?: string };
export type Preview = Schemas['DetailedAccessPreview'];
/** A change without the resource that it applies to. */
export type Edit = Omit<Change, 'resource_type' | 'resource_id'>;

/** The most changes that the server tries in one request. */
export const CHANGES_MAX = 1000;
/** Of a larger move between folders with the same readers, these show what else would change. */
const SAMPLE_SIZE = 20;
const ORIGINS_MAX = 20;
export const FIRST_ENTRIES = 50;

export function changeOf(resource: { type: Change['resource_type']; id: string }, edit: Edit) {
  return { resource_type: resource.type, resource_id: resource.id, ...edit };
}

export function movesOf(items: MovedItem[], { shareId, folderId }: Place): Change[] {
  const move_to = folderId === ROOT ? { target_share_id: shareId } : { target_folder_id: folderId };
  return items.map((item) => ({
    ...changeOf(item, { move_to: { ...move_to, name: item.newName } }),
    from: resourceOf(parentOf(item)).id,
  }));
}

/** `changes` is in JSON. */
export const previewKey = (changes: string, limit = FIRST_ENTRIES) => [
  'access-preview',
  changes,
  limit,
];

/** Whether all changes are moves between folders that have the same readers. */
async function keepsReaders(changes: Change[]): Promise<boolean> {
  const target = changes[0]?.move_to;
  const to = target?.target_folder_id ?? target?.target_share_id;
  const origins = [...new Set(changes.map(({ from }) => from))];
  if (!to || origins.length > ORIGINS_MAX) return false;
  const isEqual = async (from?: string) =>
    !!from &&
    (await unwrap(api.GET('/api/v1/permissions/compare', { params: { query: { from, to } } })))
      .is_equal;
  return Promise.all(origins.map(isEqual)).then(
    (all) => all.every(Boolean),
    () => false,
  );
}

export async function fetchPreview(changes: Change[], limit = FIRST_ENTRIES): Promise<Preview> {
  const isUniform = changes.length > CHANGES_MAX && (await keepsReaders(changes));
  const tried = changes.slice(0, isUniform ? SAMPLE_SIZE : CHANGES_MAX);
  const body = { changes: tried.map((change) => ({ ...change, from: undefined })), limit };
  const preview = await unwrap(api.POST('/api/v1/permissions/preview', { body }));
  const coversAll = changes.length <= CHANGES_MAX || (isUniform && !needsReview(preview));
  return { ...preview, is_complete: preview.is_complete && coversAll };
}

/** Whether a change needs a second look. A loss for people who cannot be named does not. */
export function needsReview({ others_gain, total, own, is_complete }: Preview): boolean {
  const losesSight = !!own && [...own.lost, ...own.lost_below].includes('READ');
  return others_gain || total > 0 || losesSight || !is_complete;
}
