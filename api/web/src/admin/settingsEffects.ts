// Says what a change of the tenant's settings deletes or ends.

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { formatDate, formatNumber } from '../format';
import { type Effects, listNames } from '../forms/effects';
import { DAY_MS, isLowered, type Limit, retentionEffects } from '../forms/retentionEffects';
import { commonText, effectsText as text } from '../messages';

type Tenant = Schemas['TenantDetails'];
type Settings = Tenant['settings'];

/** More than `listNames` shows. */
const CREATORS_MAX = 10;

const counted = (message: (count: string, names: string) => string, names: string[]) =>
  names.length > 0 && message(formatNumber(names.length), listNames(names));

export const fetchActiveGuests = (sponsor_id?: string) =>
  fetchAll(
    (range) =>
      api.GET('/api/v1/admin/guests', {
        params: { query: { status: 'active', sponsor_id, ...range } },
      }),
    (page) => page.guests,
  );

export function storageEffects(tenant: Tenant, next: Partial<Settings>): Promise<Effects> {
  return retentionEffects(tenant.settings, next, {
    fetchUsage: () => unwrap(api.GET('/api/v1/quotas/usage/tenant')),
    // No request lists the trash of all shares.
    findTrashStart: () => tenant.created_at,
  });
}

/** Names links by their items, and by their creators if the administrator may not read those. */
async function describeLinks(message: typeof text.linksStop, links: Schemas['Link'][]) {
  const named: string[] = [];
  const counts = new Map<string, number>();
  for (const { resource_name, custom_name, created_by: id } of links) {
    const name = resource_name ?? custom_name;
    if (name) named.push(name);
    else counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  const creators = [...counts].sort((one, other) => other[1] - one[1]).slice(0, CREATORS_MAX);
  const body = { ids: creators.map(([id]) => id) };
  const found = counts.size > 0 ? await unwrap(api.POST('/api/v1/names', { body })) : undefined;
  const others = creators.map(([id, count]) =>
    text.linksBy(formatNumber(count), found?.names[id] ?? commonText.unknownPerson),
  );
  return links.length > 0 && message(formatNumber(links.length), listNames([...others, ...named]));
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
  const stopped: typeof links = [];
  const shortened: typeof links = [];
  for (const link of links) {
    const end = Date.parse(link.created_at) + days * DAY_MS;
    if (endsSharing || (needsPassword && !link.password_required) || end <= Date.now())
      stopped.push(link);
    else if (end < (link.expires_at ? Date.parse(link.expires_at) : Infinity)) shortened.push(link);
  }
  const guests = endsSharing ? await fetchActiveGuests() : [];
  return [
    await describeLinks(text.linksStop, stopped),
    await describeLinks(text.linksShortened, shortened),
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
