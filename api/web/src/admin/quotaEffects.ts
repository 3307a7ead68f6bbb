// Reads the quotas, and says what a new limit would do.

import { queryOptions } from '@tanstack/react-query';

import { api, fetchAll, unwrap } from '../api/client';
import { queryClient } from '../api/queries';
import { formatBytes } from '../format';
import { type Effects, listNames } from '../forms/effects';
import { effectsText as text } from '../messages';
import { withCompanyName } from './companyName';
import { groupSharesQuery } from './groupShares';
import type { LimitTarget } from './limits';

const LARGEST_USERS = 100;

/** Every quota that the user administers. */
export const quotasQuery = queryOptions({
  queryKey: ['quota', 'all'],
  queryFn: () =>
    fetchAll(
      (query) => api.GET('/api/v1/quotas', { params: { query } }),
      (page) => page.quotas.map(withCompanyName),
    ),
});

export const fetchQuotas = () => queryClient.fetchQuery({ ...quotasQuery, staleTime: 0 });

export function paramsOf({ target_type, target_id }: Omit<LimitTarget, 'target_name'>) {
  return { path: { target_type: `${target_type}s` as const, target_id } };
}

/** Warns if the target already stores as much as `limit`. */
export async function findExcess(target: LimitTarget, limit: number, isSoft = false) {
  const params = paramsOf(target);
  const usage = await unwrap(api.GET('/api/v1/quotas/usage/{target_type}/{target_id}', { params }));
  const describe = isSoft ? text.overSoftLimit : text.overLimit;
  return (
    usage.used_bytes > limit &&
    describe(target.target_name, formatBytes(usage.used_bytes), formatBytes(limit))
  );
}

interface QuotaChange {
  target: LimitTarget;
  limit: number;
  isSoft: boolean;
  /** The form has shown the target's quota. */
  isEdit: boolean;
  isExempt: boolean;
}

export async function quotaEffects(change: QuotaChange): Promise<Effects> {
  const { target, limit, isSoft, isEdit, isExempt } = change;
  const { target_type: type, target_id: id, target_name: name } = target;
  const old = (await fetchQuotas()).find((quota) => quota.target_id === id);
  const replaced = isEdit ? undefined : old;
  const isUnchanged =
    old?.limit_bytes === limit && (old.limit_type === 'soft') === isSoft && !old.exempt;
  const isEnforced = !isExempt && !replaced?.exempt;
  const owned = type === 'group' && (await queryClient.fetchQuery(groupSharesQuery(id, name)));
  return [
    replaced?.limit_bytes != null &&
      text.replacesQuota(name, formatBytes(replaced.limit_bytes), formatBytes(limit)),
    replaced?.exempt && text.staysExempt,
    owned && owned.length === 0 && text.groupOwnsNothing(name),
    isEnforced && !isUnchanged && (await findExcess(target, limit, isSoft)),
  ];
}

export async function defaultQuotaEffects(old: number | null, limit: number | null) {
  if (limit === old) return [];
  if (limit === null) return [text.noDefault(formatBytes(old ?? 0))];
  const query = { sort: 'used', limit: LARGEST_USERS } as const;
  const { users } = await unwrap(api.GET('/api/v1/quotas/usage/users', { params: { query } }));
  const over = new Set(users.filter((one) => one.used_bytes > limit).map((one) => one.target_id));
  if (over.size === 0) return [];
  const all = await fetchAll(
    (range) => api.GET('/api/v1/admin/users', { params: { query: range } }),
    (page) => page.users,
  );
  const names = all
    .filter((user) => over.has(user.id) && user.quota_bytes == null && !user.is_guest)
    .map((user) => user.display_name ?? user.email ?? '');
  return [names.length > 0 && text.overDefault(formatBytes(limit), listNames(names))];
}
