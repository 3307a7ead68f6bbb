import { queryOptions, useQuery } from '@tanstack/react-query';
import { Globe, Link2, LockKeyhole, Users } from 'lucide-react';

import { batched } from '../api/batch';
import { api, type Schemas, unwrap } from '../api/client';
import { meQuery, queryClient } from '../api/queries';
import { grantsText, outsideText as text } from '../messages';

export const MARKS_KEY = ['files', 'marks'];

type OutsideAccess = Schemas['OutsideAccess'];

const fetchMarks = batched((ids) => unwrap(api.POST('/api/v1/sharing-marks', { body: { ids } })));

async function fetchMarksOf(id: string) {
  const { marks, outside_access, restricted, has_scan_states } = await fetchMarks(id);
  const own = marks.find((one) => one.id === id);
  const isRestricted = restricted?.includes(id);
  return { own, outside: outside_access?.[id], isRestricted, hasScanStates: has_scan_states };
}

export function marksQuery(id: string) {
  return queryOptions({
    queryKey: [...MARKS_KEY, id],
    queryFn: () => fetchMarksOf(id),
    // Scrolling through a large folder must not keep a query for every row.
    gcTime: 10_000,
  });
}

/** A guest learns only whether the item is restricted. */
export function useMarks(id: string) {
  return useQuery(marksQuery(id)).data;
}

export function describeLinks(outside?: OutsideAccess) {
  return outside?.has_open_link
    ? text.openLink
    : outside?.has_restricted_link && text.restrictedLink;
}

/** Says which outsiders can open a file, folder or share. Empty if there are none. */
export function useOutsideReaders(id: string, guests = text.guests): string {
  const outside = useMarks(id)?.outside;
  return [outside?.has_guests && guests, describeLinks(outside)].filter(Boolean).join(' ');
}

/** One kind of outsider who can open the resource `id`. */
export interface Outsider {
  id: string;
  sentence: string;
  /** The files that go there, if an upload has several destinations. */
  paths?: string[];
}

function outsidersOf(id: string, outside?: OutsideAccess): Outsider[] {
  const sentences = [outside?.has_guests && text.guests, describeLinks(outside)];
  return sentences.flatMap((sentence) => (sentence ? [{ id, sentence }] : []));
}

/** Returns what the notice or the marks of a resource show. Call it only if they are on screen. */
export function shownOutsiders(id: string): Outsider[] {
  return outsidersOf(id, queryClient.getQueryData(marksQuery(id).queryKey)?.outside);
}

/** Asks the server, because links are not in the change feed. */
export async function fetchOutsiders(ids: string[]): Promise<Outsider[]> {
  if (queryClient.getQueryData(meQuery.queryKey)?.is_guest) return [];
  const lists = [...new Set(ids)].map(async (id) => {
    const marks = await fetchMarksOf(id);
    queryClient.setQueryData(marksQuery(id).queryKey, marks);
    return outsidersOf(id, marks.outside);
  });
  return (await Promise.all(lists)).flat();
}

/** Tells a member that guests or a link can open a file, folder or share. */
export function OutsideNotice({ id, guestHint }: { id: string; guestHint?: string }) {
  const readers = useOutsideReaders(id, guestHint);
  if (!readers) return null;
  return (
    <p className="notice notice-warning small outside-notice" role="note">
      <Globe size={16} aria-hidden />
      <span>{readers}</span>
    </p>
  );
}

/** The icons beside the name of an item that is shared or restricted. */
export function SharingMarks({ id }: { id: string }) {
  const { own, outside, isRestricted } = useMarks(id) ?? {};
  const { marks } = grantsText;
  const shown = [
    [LockKeyhole, isRestricted && text.restricted],
    [Users, own?.has_people && marks.has_people],
    [Globe, outside?.has_guests ? text.guests : own?.has_guests && marks.has_guests],
    [Link2, describeLinks(outside) || (own?.has_links && marks.has_links)],
  ] as const;
  return shown.map(
    ([Icon, label]) =>
      label && (
        <span key={label} className="item-shared" role="img" aria-label={label} title={label}>
          <Icon size={14} aria-hidden />
        </span>
      ),
  );
}
