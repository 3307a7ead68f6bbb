// Reads the quotas, and says what a new limit would do.

import { queryOptions } from '@tanstack/react-query';

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { queryClient } from '../api/queries';
import { formatBytes } from '../format';
import { type Effects, listNames } from '../forms/effects';
import { DAY_MS } from '../forms/retentionEffects';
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

type Terms = Pick<
  Schemas['Quota'],
  'limit_type' | 'grace_period_days' | 'grace_extra_percent' | 'grace_started_at'
>;

/** Whether a target that is above `limit` can still upload. */
export function hasGrace(terms: Terms, limit: number, used: number): boolean {
  const start = terms.grace_started_at ? Date.parse(terms.grace_started_at) : Infinity;
  return (
    terms.limit_type === 'soft' &&
    terms.grace_period_days > 0 &&
    Date.now() < start + terms.grace_period_days * DAY_MS &&
    used < limit * (1 + terms.grace_extra_percent / 100)
  );
}

async function fetchUsed(target: LimitTarget): Promise<number> {
  const params = paramsOf(target);
  const usage = await unwrap(api.GET('/api/v1/quotas/usage/{target_type}/{target_id}', { params }));
  return usage.used_bytes;
}

/** Warns if the target already stores more than `limit`. Without `terms`, the limit is hard. */
async function findExcess(target: LimitTarget, limit: number, terms?: Terms) {
  const used = await fetchUsed(target);
  if (used <= limit) return false;
  const facts = [target.target_name, formatBytes(used), formatBytes(limit)] as const;
  if (terms?.limit_type !== 'soft') return text.overLimit(...facts);
  if (!hasGrace(terms, limit, used)) return text.overGrace(...facts);
  return !terms.grace_started_at && text.overSoftLimit(...facts);
}

/** For a form that changes only the limit, so that the quota keeps its other terms. */
export async function limitEffects(target: LimitTarget, limit: number): Promise<Effects> {
  const old = (await fetchQuotas()).find((quota) => quota.target_id === target.target_id);
  return [old?.exempt ? text.staysExempt : await findExcess(target, limit, old)];
}

/** Warns if the default quota stops a user who loses their own. */
export async function findExcessOverDefault(target: LimitTarget) {
  if (target.target_type !== 'user') return false;
  const { user_limit_bytes: limit } = await unwrap(api.GET('/api/v1/quotas/defaults'));
  if (limit == null) return false;
  const used = await fetchUsed(target);
  if (used <= limit) return false;
  const params = { path: { id: target.target_id } };
  const user = await unwrap(api.GET('/api/v1/admin/users/{id}', { params }));
  return (
    !user.is_guest && text.defaultApplies(target.target_name, formatBytes(used), formatBytes(limit))
  );
}

interface QuotaChange {
  target: LimitTarget;
  limit: number;
  terms: Terms;
  /** The form has shown the target's quota. */
  isEdit: boolean;
  isExempt: boolean;
}

export async function quotaEffects(change: QuotaChange): Promise<Effects> {
  const { target, limit, terms, isEdit, isExempt } = change;
  const { target_type: type, target_id: id, target_name: name } = target;
  const old = (await fetchQuotas()).find((quota) => quota.target_id === id);
  const replaced = isEdit ? undefined : old;
  const next = { ...terms, grace_started_at: old?.grace_started_at };
  const isUnchanged =
    old?.limit_bytes === limit &&
    old.limit_type === terms.limit_type &&
    !old.exempt &&
    (terms.limit_type === 'hard' ||
      (old.grace_period_days <= terms.grace_period_days &&
        old.grace_extra_percent <= terms.grace_extra_percent));
  const isEnforced = !isExempt && !replaced?.exempt;
  const owned = type === 'group' && (await queryClient.fetchQuery(groupSharesQuery(id, name)));
  return [
    replaced?.limit_bytes != null &&
      text.replacesQuota(name, formatBytes(replaced.limit_bytes), formatBytes(limit)),
    replaced?.exempt && text.staysExempt,
    owned && owned.length === 0 && text.groupOwnsNothing(name),
    isEnforced && !isUnchanged && (await findExcess(target, limit, next)),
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
