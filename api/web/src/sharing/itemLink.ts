// The link that "Copy link" copies: the item's external link if it has one, or else its address.

import { queryOptions, useQuery } from '@tanstack/react-query';

import { BASE } from '../api/base';
import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { itemUrl } from '../files/paths';
import { formatDateTime } from '../format';
import { linkActionsText as text, peopleText } from '../messages';
import { sharingQuery } from './grants';
import { describeLinks } from './SharingMarks';
import type { Target } from './target';

type Link = Schemas['Link'];

export const linkPolicyQuery = queryOptions({
  queryKey: ['links', 'policy'],
  queryFn: () => unwrap(api.GET('/api/v1/external/links/policy')),
});

/** The item's links that the user manages and that are not revoked, newest first. */
export function itemLinksQuery({ id }: Target) {
  return queryOptions({
    queryKey: ['links', 'item', id],
    queryFn: async () => {
      const links = await fetchAll(
        (range) =>
          api.GET('/api/v1/external/links', { params: { query: { resource_id: id, ...range } } }),
        (page) => page.links,
      );
      return links.filter((link) => link.status !== 'revoked');
    },
    staleTime: 0,
  });
}

/** Says who can open the item through any link, also one on a folder above. */
export function useLinkReaders(target: Target) {
  // Under `links`, so that a change to a link refreshes it.
  const queryKey = ['links', 'reach', target.id];
  const query = useQuery({ ...sharingQuery(target), queryKey, gcTime: 0 });
  return describeLinks(query.data?.outside_access);
}

/** A file request does not show the item. */
export const opensItem = (link: Link) => link.status === 'active' && link.link_type !== 'UPLOAD';

/** A used-up link admits no new visitors, but stays open for those that it has counted. */
export const isFinishing = (link: Link) => link.status === 'active' && !!link.status_reason;

/** A link with limits, recipients or a message was made for someone in particular. */
function isGeneral(link: Link): boolean {
  const limit = link.max_views ?? link.max_downloads ?? link.max_files;
  const recipients = link.allowed_emails.length + link.allowed_ips.length;
  return limit == null && recipients === 0 && !link.custom_message;
}

/** Whether `link` lacks a protection that the `earlier` one had. */
export function isMoreOpen(link: Link, earlier: Link): boolean {
  const protections = (one: Link) => [
    one.password_required,
    one.require_email,
    one.link_type === 'VIEW',
    !!one.expires_at,
    (one.max_views ?? one.max_downloads) != null,
    one.allowed_emails.length + one.allowed_ips.length > 0,
  ];
  const kept = protections(link);
  return protections(earlier).some((had, at) => had && !kept[at]);
}

export function mainLink(links: Link[], userId: string): Link | undefined {
  const usable = links.filter((link) => opensItem(link) && !isFinishing(link) && link.url);
  const own = usable.filter((link) => link.created_by === userId);
  return own.find(isGeneral) ?? own[0] ?? usable[0];
}

export const addressInApp = ({ type, id }: Target) => location.origin + BASE + itemUrl(type, id);

/** Says who can open a link, or without one the item's address in the app. */
export function describeAudience(link?: Link): string {
  if (!link) return text.internal;
  const sentences = [
    link.allowed_emails.length + link.allowed_ips.length > 0
      ? peopleText.onlyFor([...link.allowed_emails, ...link.allowed_ips].join(', '))
      : text.audiences[link.link_type],
    link.resource_type !== 'file' && link.link_type !== 'UPLOAD' && text.omitsRestricted,
    (link.max_views ?? link.max_downloads) != null && peopleText.hasLimit,
    link.password_required && text.needsPassword,
    link.require_email && text.needsEmail,
    link.expires_at && text.expires(formatDateTime(link.expires_at)),
  ];
  return sentences.filter(Boolean).join(' ');
}
