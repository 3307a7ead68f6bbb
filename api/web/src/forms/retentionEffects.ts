// Says what shorter retention deletes, in the tenant or in one share.

import type { Schemas } from '../api/client';
import { formatBytes, formatNumber } from '../format';
import { effectsText as text } from '../messages';
import type { Effects } from './effects';

export type Limit = number | null | undefined;

type Retention = Partial<
  Record<'trash_retention_days' | 'version_retention_days' | 'max_versions', Limit>
>;

export const DAY_MS = 86_400_000;

/** An empty limit is no limit. */
export const isLowered = (old: Limit, next: Limit): next is number =>
  next != null && next < (old ?? Infinity);

interface Stored {
  fetchUsage: () => Promise<Schemas['Usage']>;
  /** Returns a time before which nothing in the trash was deleted. */
  findTrashStart: () => Promise<string> | string;
}

export async function retentionEffects(
  old: Retention,
  next: Retention,
  { fetchUsage, findTrashStart }: Stored,
): Promise<Effects> {
  const lowered = (name: keyof Retention) => (isLowered(old[name], next[name]) ? next[name] : null);
  const trash = lowered('trash_retention_days');
  const [age, count] = [lowered('version_retention_days'), lowered('max_versions')];
  if ((trash ?? age ?? count) == null) return [];
  const usage = await fetchUsage();
  const versions = usage.version_bytes > 0 && formatBytes(usage.version_bytes);
  return [
    trash != null &&
      usage.trash_bytes > 0 &&
      (trash === 0 || Date.parse(await findTrashStart()) + trash * DAY_MS < Date.now()) &&
      text.trashExpires(text.dayCount(trash), formatBytes(usage.trash_bytes)),
    versions && age != null && text.versionsExpire(text.dayCount(age), versions),
    versions && count != null && text.versionsTrimmed(formatNumber(count), versions),
  ];
}
