// Turns a preview into sentences that name people: "Gus will be able to open “Notes.md”."

import type { Schemas } from '../api/client';
import { accessText as text, locale } from '../messages';
import type { Preview } from './preview';

type Permission = Schemas['PermissionName'];
type Verb = keyof typeof text.verbs;

export function listNames(names: string[], max = names.length): string {
  const shown =
    names.length > max ? [...names.slice(0, max), text.more(names.length - max)] : names;
  return new Intl.ListFormat(locale).format(shown);
}

/** Returns the most important thing that these permissions allow. */
function verbOf(permissions: Permission[], isGain: boolean): Verb | undefined {
  const edits = permissions.includes('WRITE') || permissions.includes('DELETE');
  if (permissions.includes('READ')) return isGain && edits ? 'openAndEdit' : 'open';
  if (edits) return 'edit';
  if (permissions.includes('CREATE')) return 'add';
  return permissions.length > 0 ? 'share' : undefined;
}

function outcomesOf(change: Schemas['AccessDelta'], subject: string) {
  const sides = [
    [true, change.gained, change.gained_below],
    [false, change.lost, change.lost_below],
  ] as const;
  return sides.flatMap(([isGain, here, below]) => {
    const [verb, inner] = [verbOf(here, isGain), verbOf(below, isGain)];
    const hasMoreInside = !verb || (below.includes('READ') && !here.includes('READ'));
    return [
      ...(verb ? [{ isGain, verb, what: subject }] : []),
      ...(inner && hasMoreInside ? [{ isGain, verb: inner, what: text.itemsIn(subject) }] : []),
    ];
  });
}

function linkName({ place, has_password, has_allow_list }: Schemas['AccessLink']): string {
  const name = place.path.split('/').at(-1) || place.share_name;
  if (!name || name === '…') return text.linkToHidden;
  return has_password || has_allow_list ? text.restrictedLinkTo(name) : text.anyoneWithLink(name);
}

/** Returns one sentence for each link, and for each set of users with the same outcome. */
export function describeOutcomes({ own, entries }: Preview, subject: string): string[] {
  const groups = new Map<string, ReturnType<typeof outcomesOf>[number] & { names: string[] }>();
  for (const { user, link, change } of entries) {
    const name = link ? linkName(link) : user?.is_guest ? text.guestNamed(user.name) : user?.name;
    for (const outcome of outcomesOf(change, subject)) {
      const key = JSON.stringify([outcome, link?.id]);
      groups.set(key, { ...outcome, names: [...(groups.get(key)?.names ?? []), name ?? ''] });
    }
  }
  const others = [...groups.values()].map(({ isGain, verb, what, names }) =>
    (isGain ? text.will : text.willNot)(listNames(names), names.length, text.verbs[verb], what),
  );
  const mine = (own ? outcomesOf(own, subject) : [])
    .filter(({ isGain }) => !isGain)
    .map(({ verb, what }) => text.youWillNot(text.verbs[verb], what));
  return [...new Set([...mine, ...others])];
}
