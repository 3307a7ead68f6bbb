import { useQuery } from '@tanstack/react-query';
import { Globe, Link2, Users } from 'lucide-react';

import { batched } from '../api/batch';
import { api, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { grantsText as text } from '../messages';

export const MARKS_KEY = ['files', 'marks'];

const fetchMarks = batched((ids) => unwrap(api.POST('/api/v1/sharing-marks', { body: { ids } })));

const MARKS = [
  ['has_people', Users],
  ['has_guests', Globe],
  ['has_links', Link2],
] as const;

/** The icons beside the name of an item that is shared. */
export function SharingMarks({ id }: { id: string }) {
  const { data: marks } = useQuery({
    queryKey: [...MARKS_KEY, id],
    queryFn: async () => (await fetchMarks(id)).marks.find((one) => one.id === id) ?? null,
    enabled: !useMe().is_guest,
    // Scrolling through a large folder must not keep a query for every row.
    gcTime: 10_000,
  });
  return MARKS.filter(([mark]) => marks?.[mark]).map(([mark, Icon]) => (
    <span
      key={mark}
      className="item-shared"
      role="img"
      aria-label={text.marks[mark]}
      title={text.marks[mark]}
    >
      <Icon size={14} aria-hidden />
    </span>
  ));
}
