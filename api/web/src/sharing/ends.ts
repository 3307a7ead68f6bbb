import type { Schemas } from '../api/client';
import { formatDate } from '../format';
import { grantsText as text } from '../messages';
import type { Grant } from './grants';

type Recipient = Pick<Schemas['GrantedRecipient'], 'principal_id' | 'name' | 'expires_at'>;

/** Explains the end dates that differ from the requested one. */
export function describeEnds(
  recipients: Recipient[],
  requested: string | null,
  earlier: Pick<Grant, 'principal_id' | 'expires_at' | 'inherited_from'>[],
): string[] {
  const lines = recipients.flatMap(({ principal_id: id, name, expires_at: end }) => {
    if (!end || (requested && Date.parse(end) >= Date.parse(requested))) return [];
    const isKept =
      !requested &&
      earlier.some((it) => it.principal_id === id && !it.inherited_from && it.expires_at === end);
    return isKept ? text.endKept(name ?? id, formatDate(end)) : text.shortened(formatDate(end));
  });
  return [...new Set(lines)];
}
