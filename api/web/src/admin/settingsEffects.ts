// Says what a change of the tenant's settings deletes or ends.

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { formatBytes, formatDate, formatNumber } from '../format';
import { type Effects, listNames } from '../forms/effects';
import { effectsText as text, formsText, retentionText } from '../messages';

type Settings = Schemas['TenantDetails']['settings'];
type Limit = number | null | undefined;

const DAY_MS = 86_400_000;

/** An empty limit is no limit. */
const isLowered = (old: Limit, next: Limit): next is number =>
  next != null && next < (old ?? Infinity);

const counted = (message: (count: string, names: string) => string, names: string[]) =>
  names.length > 0 && message(formatNumber(names.length), listNames(names));

const fetchActiveGuests = () =>
  fetchAll(
    (range) =>
      api.GET('/api/v1/admin/guests', { params: { query: { status: 'active', ...range } } }),
    (page) => page.guests,
  );

export async function storageEffects(old: Settings, next: Partial<Settings>): Promise<Effects> {
  const { trash_retention_days: trash, version_retention_days: age, max_versions: count } = next;
  const usage = await unwrap(api.GET('/api/v1/quotas/usage/tenant'));
  const versions = usage.version_bytes > 0 && formatBytes(usage.version_bytes);
  return [
    usage.trash_bytes > 0 &&
      isLowered(old.trash_retention_days, trash) &&
      text.trashExpires(retentionText.dayCount(trash), formatBytes(usage.trash_bytes)),
    versions &&
      isLowered(old.version_retention_days, age) &&
      text.versionsExpire(retentionText.dayCount(age), versions),
    versions &&
      isLowered(old.max_versions, count) &&
      text.versionsTrimmed(formatNumber(count), versions),
  ];
}

export async function linkPolicyEffects(old: Settings, next: Partial<Settings>): Promise<Effects> {
  const endsSharing = old.external_sharing && next.external_sharing === false;
  const needsPassword = !old.link_password_required && next.link_password_required === true;
  const { link_max_lifetime_days: lifetime } = next;
  const days = isLowered(old.link_max_lifetime_days, lifetime) ? lifetime : Infinity;
  if (!endsSharing && !needsPassword && days === Infinity) return [];
  const links = await fetchAll(
    (range) =>
      api.GET('/api/v1/external/links', { params: { query: { status: 'active', ...range } } }),
    (page) => page.links,
  );
  const stopped: string[] = [];
  const shortened: string[] = [];
  for (const link of links) {
    const name = link.resource_name ?? link.custom_name ?? formsText.unavailable;
    const end = Date.parse(link.created_at) + days * DAY_MS;
    if (endsSharing || (needsPassword && !link.password_required) || end <= Date.now())
      stopped.push(name);
    else if (end < (link.expires_at ? Date.parse(link.expires_at) : Infinity)) shortened.push(name);
  }
  const guests = endsSharing ? await fetchActiveGuests() : [];
  return [
    counted(text.linksStop, stopped),
    counted(text.linksShortened, shortened),
    counted(
      text.guestsLockedOut,
      guests.map((guest) => guest.email),
    ),
  ];
}

export async function guestExpiryEffects(oldDays: number, days: number): Promise<Effects> {
  if (days >= oldDays) return [];
  const cutoff = Date.now() - days * DAY_MS;
  const idle = (await fetchActiveGuests())
    .filter((guest) => Date.parse(guest.last_active_at ?? guest.created_at) < cutoff)
    .map((guest) => guest.email);
  return [counted(text.guestsExpire, idle)];
}

export async function auditExpiryEffects(oldDays: Limit, days: Limit): Promise<Effects> {
  if (!isLowered(oldDays, days)) return [];
  // Events expire by whole days in UTC.
  const cutoff = (Math.floor(Date.now() / DAY_MS) - days) * DAY_MS;
  if (cutoff <= 0) return [];
  const query = { to: new Date(cutoff).toISOString(), limit: 1 };
  const { total } = await unwrap(api.GET('/api/v1/enterprise/audit/events', { params: { query } }));
  return [total > 0 && text.eventsExpire(formatDate(query.to), formatNumber(total))];
}
