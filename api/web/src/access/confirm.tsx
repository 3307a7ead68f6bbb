// Asks before a change that alters who has access.

import { lazy, Suspense, useEffect, useId } from 'react';

import { sessionExpired, sessionRenewed } from '../api/client';
import { ApiError } from '../api/errors';
import { queryClient } from '../api/queries';
import { type Item, parentOf, type Place } from '../files/items';
import { resourceOf } from '../files/queries';
import { filesText, outsideText } from '../messages';
import { fetchOutsiders, type Outsider } from '../sharing/SharingMarks';
import { createStore, useStore } from '../store';
import { copyMayGainReaders, moveMayGainReaders } from './copies';
import { keepChosenLinks, type LinkChoice } from './endedLinks';
import {
  type Change,
  changeOf,
  CHANGES_MAX,
  type Edit,
  fetchPreview,
  movesOf,
  needsReview,
  type Preview,
  previewKey,
} from './preview';

const ReviewDialog = lazy(() => import('./ReviewDialog'));

/** What the user has to know before an action. */
export interface Findings {
  preview?: Preview;
  outsiders?: Outsider[];
  warning?: string;
  /** The id of a destination whose readers may not all be able to open the items now. */
  opensTo?: string;
  /** Some of the effect is unknown. */
  isUnchecked?: boolean;
  /** The user has been asked about the links that the preview ends. */
  hasOfferedLinks?: boolean;
}

interface Action {
  changes?: Change[];
  title: string;
  /** Names the items, as `filesText.subject` does. */
  subject: string;
  submitLabel: string;
  /** Explains the action. */
  description?: string;
  /** It may ask at any time, so it waits for an open question instead of cancelling it. */
  isBackground?: boolean;
  /** Receives the user's choice about the links that the changes disable. */
  links?: LinkChoice;
}

export interface Question extends Action, Findings {
  resolve: (isConfirmed: boolean) => void;
}

export const question = createStore<Question | undefined>(undefined);
const hosts = createStore<string[]>([]);

function questionChanged(): Promise<void> {
  return new Promise((resolve) => {
    const stop = question.subscribe(() => {
      stop();
      resolve();
    });
  });
}

export async function ask(asked: Action & Findings): Promise<boolean> {
  while (asked.isBackground && question.get()) await questionChanged();
  question.get()?.resolve(false);
  // An earlier preview in the cache would be shown instead of this one.
  queryClient.removeQueries({ queryKey: previewKey(JSON.stringify(asked.changes ?? [])) });
  return new Promise((resolve) => question.set({ ...asked, resolve }));
}

function hasNews(found: Findings, seen: Findings): boolean {
  const { preview, outsiders, warning, opensTo, isUnchecked } = found;
  const isSame = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);
  return [
    preview && needsReview(preview) && !isSame(preview, seen.preview),
    preview?.ended_link_count && !(seen.hasOfferedLinks && isSame(preview, seen.preview)),
    outsiders?.some((one) => !seen.outsiders?.some((other) => isSame(one, other))),
    warning && warning !== seen.warning,
    opensTo && opensTo !== seen.opensTo,
    isUnchecked && !seen.isUnchecked,
  ].some(Boolean);
}

/**
 * Returns whether to go on. Access can change while a dialog is open, so every answer is followed
 * by another check, until one finds nothing new. `check` returns nothing if there is no effect.
 */
async function review(
  action: Action,
  check: () => Promise<Findings | undefined>,
  seen: Findings = {},
  alwaysAsks = false,
): Promise<boolean> {
  const found = await check();
  if (!found || (!alwaysAsks && !hasNews(found, seen))) return true;
  for (const { link, can_keep } of found.preview?.ended_links ?? [])
    if (can_keep && !action.links?.has(link.id)) action.links?.set(link.id, false);
  const isConfirmed = await ask({ ...action, ...found });
  return isConfirmed && review(action, check, { ...found, hasOfferedLinks: true });
}

async function checkChanges(changes: Change[]): Promise<Findings | undefined> {
  if (changes.length === 0) return undefined;
  try {
    return { preview: await fetchPreview(changes) };
  } catch (error) {
    // The changes themselves are refused for the same reason, and report that.
    const isRefused = error instanceof ApiError && error.status < 500 && !error.isTransient;
    return isRefused && changes.length <= CHANGES_MAX ? undefined : { isUnchecked: true };
  }
}

export function checkOutsiders(ids: string[]): Promise<Findings> {
  return fetchOutsiders(ids).then(
    (outsiders) => ({ outsiders }),
    () => ({ isUnchecked: true }),
  );
}

/** Returns whether to go on with the changes. By default, it asks only if they alter access. */
export function confirmChanges(
  target: { name: string },
  changes: Change[],
  action: Omit<Action, 'subject'>,
  { alwaysAsks = false } = {},
): Promise<boolean> {
  const subject = filesText.subject(1, target.name);
  return review({ ...action, subject, changes }, () => checkChanges(changes), {}, alwaysAsks);
}

/**
 * Makes changes that restrict an item. If they disable links, it asks first which to keep. Returns
 * that choice, or nothing if the user cancels.
 */
export async function restrictIfConfirmed(
  target: { name: string },
  changes: Change[],
  action: Omit<Action, 'subject'>,
  restrict: () => Promise<unknown>,
): Promise<LinkChoice | undefined> {
  const links: LinkChoice = new Map();
  const check = async () => {
    const found = await checkChanges(changes);
    return found?.isUnchecked || found?.preview?.ended_link_count ? found : undefined;
  };
  const subject = filesText.subject(1, target.name);
  if (!(await review({ ...action, subject, changes, links }, check))) return undefined;
  await restrict();
  await keepChosenLinks(links);
  return links;
}

/** Returns the outsiders whom the user has accepted, or nothing if the user cancels. */
export async function reviewOutsiders(
  action: Action,
  check: () => Promise<Findings>,
  seen: Outsider[] = [],
): Promise<Outsider[] | undefined> {
  let last: Findings = {};
  const isConfirmed = await review(action, async () => (last = await check()), { outsiders: seen });
  return isConfirmed ? (last.outsiders ?? seen) : undefined;
}

/** Asks before content goes into resources that outsiders can open. See `reviewOutsiders`. */
export function confirmOutsiders(
  ids: string[],
  action: Action,
  seen?: Outsider[],
): Promise<Outsider[] | undefined> {
  const check = async (): Promise<Findings> => {
    const found = await checkOutsiders(ids);
    return found.isUnchecked && sessionExpired.get() ? sessionRenewed().then(check) : found;
  };
  return reviewOutsiders(action, check, seen);
}

/** The question before an upload of `subject` into a folder. */
export function uploadAction(subject: string, folder: string): Action {
  const title = outsideText.titles.upload(subject, folder);
  return { title, subject, submitLabel: filesText.upload };
}

/** Returns whether to go on with a copy. */
export function confirmCopy(
  items: Item[],
  place: Place,
  placeName: string,
  seen?: Findings,
): Promise<boolean> {
  const to = resourceOf(place).id;
  const check = async () => {
    const [mayGain, outside] = await Promise.all([
      copyMayGainReaders(items, place),
      checkOutsiders([to]),
    ]);
    return mayGain ? { ...outside, opensTo: to, warning: outsideText.copiesInherit } : outside;
  };
  const subject = filesText.subject(items.length, items[0]?.name ?? '');
  const title = outsideText.titles.copy(subject, placeName);
  return review({ title, subject, submitLabel: filesText.pickerSubmit.copy }, check, seen);
}

export function moveWarning(items: Item[], place: Place): string | undefined {
  return items.some((item) => item.share_id !== place.shareId)
    ? outsideText.versionsMove
    : undefined;
}

/** Returns whether to go on with a move. */
export function confirmMove(
  items: Item[],
  place: Place,
  action: Action,
  seen?: Findings,
): Promise<boolean> {
  const changes = movesOf(items, place);
  const to = resourceOf(place).id;
  const from = [...new Set(items.map((item) => resourceOf(parentOf(item)).id))];
  const check = async () => {
    const [found, outside] = await Promise.all([
      checkChanges(changes),
      checkOutsiders([to, ...from]),
    ]);
    if (!found) return undefined;
    const { preview } = found;
    const outsidersOf = (id: string) => outside.outsiders?.filter((one) => one.id === id) ?? [];
    const warning = moveWarning(items, place);
    const isUnchecked = !preview || outside.isUnchecked;
    const mayGain = preview?.disclosure === 'own' && (await moveMayGainReaders(items, place));
    const findings = { preview, warning, isUnchecked, opensTo: mayGain ? to : undefined };
    const wereOpen = from.every((id) => outsidersOf(id).length > 0);
    if (wereOpen && !hasNews(findings, {})) return undefined;
    return { ...findings, outsiders: outsidersOf(to) };
  };
  return review({ ...action, changes }, check, seen);
}

export function confirmAccessChange(
  target: Parameters<typeof changeOf>[0] & { name: string },
  edit: Edit,
  action: Omit<Action, 'subject'>,
): Promise<boolean> {
  return confirmChanges(target, [changeOf(target, edit)], action);
}

/** Shows the question. Render one inside a dialog that asks, so that the two are nested. */
export function AccessQuestion() {
  const id = useId();
  const current = useStore(question);
  const isNewest = useStore(hosts).at(-1) === id;
  useEffect(() => {
    hosts.set([...hosts.get(), id]);
    return () => hosts.set(hosts.get().filter((other) => other !== id));
  }, [id]);
  if (!current || !isNewest) return null;
  const resolve = (isConfirmed: boolean) => {
    question.set(undefined);
    current.resolve(isConfirmed);
  };
  return (
    <Suspense>
      <ReviewDialog {...current} resolve={resolve} />
    </Suspense>
  );
}
