// Asks before a change that alters who has access.

import { lazy, Suspense, useEffect, useId } from 'react';

import { ApiError } from '../api/errors';
import type { Item, Place } from '../files/items';
import { resourceOf } from '../files/queries';
import { filesText, outsideText } from '../messages';
import { mayHaveOutsideReaders } from '../sharing/SharingMarks';
import { createStore, useStore } from '../store';
import { copyMayGainReaders } from './copies';
import type { Destination } from './DestinationNotice';
import {
  type Change,
  changeOf,
  type Edit,
  fetchPreview,
  needsReview,
  type Preview,
} from './preview';

const ReviewDialog = lazy(() => import('./ReviewDialog'));

export interface Question {
  changes: Change[];
  /** Missing if the request failed. */
  preview?: Preview;
  submitLabel: string;
  /** Says what is about to happen. */
  description?: string;
  destination?: Destination;
  warning?: string;
  resolve: (isConfirmed: boolean) => void;
}

const question = createStore<Question | undefined>(undefined);
const hosts = createStore<string[]>([]);

/** Returns whether to go on with the changes. By default, it asks only if they alter access. */
export async function confirmChanges(
  changes: Change[],
  submitLabel: string,
  {
    alwaysAsks,
    ...shown
  }: Pick<Question, 'description' | 'destination'> & { alwaysAsks?: boolean } = {},
): Promise<boolean> {
  if (changes.length === 0) return true;
  let preview: Preview | undefined;
  try {
    preview = await fetchPreview(changes);
    if (!alwaysAsks && !needsReview(preview)) return true;
  } catch (error) {
    // The change itself is refused for the same reason, and reports that.
    if (error instanceof ApiError && error.status < 500 && !error.isTransient) return true;
  }
  return ask({ changes, preview, submitLabel, ...shown });
}

function ask(asked: Omit<Question, 'resolve'>): Promise<boolean> {
  question.get()?.resolve(false);
  return new Promise((resolve) => question.set({ ...asked, resolve }));
}

/** Returns whether to go on with a copy or an upload. It asks if outsiders can open the folder. */
export async function confirmDestination(
  place: Place,
  submitLabel: string,
  description: string,
): Promise<boolean> {
  if (!(await mayHaveOutsideReaders(resourceOf(place).id))) return true;
  return ask({ changes: [], submitLabel, description, destination: { place } });
}

/** Returns whether to go on with a copy. `isPreviewed`: the user knows of outside readers. */
export async function confirmCopy(
  items: Item[],
  place: Place,
  description: string,
  isPreviewed: boolean,
): Promise<boolean> {
  const submitLabel = filesText.pickerSubmit.copy;
  if (await copyMayGainReaders(items, place)) {
    const warning = outsideText.copiesInherit;
    return ask({ changes: [], submitLabel, description, destination: { place }, warning });
  }
  return isPreviewed || confirmDestination(place, submitLabel, description);
}

export function confirmAccessChange(
  target: Parameters<typeof changeOf>[0],
  edit: Edit,
  submitLabel: string,
): Promise<boolean> {
  return confirmChanges([changeOf(target, edit)], submitLabel);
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
