// Who would gain or lose access through a change.

import { useQuery } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';

import type { Schemas } from '../api/client';
import { errorMessage } from '../api/errors';
import { Button } from '../components/Button';
import type { Item, Place } from '../files/items';
import { findClashes } from '../files/takenNames';
import { Identity } from '../forms/Identity';
import { useDebounced } from '../useDebounced';
import { accessText as text, commonText, filesText } from '../messages';
import { describeAccess, type Permission } from '../sharing/entries';
import { NewReaders, Warning } from './NewReaders';
import { describeOutcomes } from './outcomes';
import {
  type Change,
  fetchPreview,
  FIRST_ENTRIES,
  movesOf,
  type Preview,
  previewKey,
} from './preview';
import { Subject, subjectKey } from './subjects';

/** The most entries that the server returns at once. */
const ENTRIES_MAX = 10_000;

interface Props {
  changes: Change[];
  /** A result that the caller has already. */
  known?: Preview;
  /** Names the items. With it, the result is in sentences instead of permissions. */
  subject?: string;
}

function Delta({ change }: { change: Schemas['AccessDelta'] }) {
  const only = (below: Permission[], here: Permission[]) => below.filter((p) => !here.includes(p));
  const lines: [(permissions: string) => string, Permission[], string][] = [
    [text.gains, change.gained, 'access-gain'],
    [text.gainsInside, only(change.gained_below, change.gained), 'access-gain'],
    [text.loses, change.lost, 'danger'],
    [text.losesInside, only(change.lost_below, change.lost), 'danger'],
  ];
  return (
    <span className="access-lines small">
      {lines.map(
        ([describe, permissions, className], at) =>
          permissions.length > 0 && (
            <span key={at} className={className}>
              {describe(describeAccess(permissions))}
            </span>
          ),
      )}
    </span>
  );
}

function summaryOf({ disclosure, total, own, is_complete }: Preview): string {
  if (total > 0) return text.affected(total);
  if (!is_complete || disclosure !== 'full') return '';
  return own ? text.onlyYours : text.noChange;
}

/** Each user and link with the permissions that change, for the Advanced pages. */
function Details({ preview }: { preview: Preview }) {
  const { own, entries, total } = preview;
  return (
    <>
      <p role="status" className={total > 0 ? 'notice notice-warning' : 'small muted'}>
        {summaryOf(preview)}
      </p>
      {(own ?? entries.length > 0) && (
        <div className="access-changes" role="region" aria-label={text.changes} tabIndex={0}>
          <ul className="plain-list rows">
            {own && (
              <li>
                <Identity type="user" name={commonText.you} />
                <Delta change={own} />
              </li>
            )}
            {entries.map((entry) => (
              <li key={subjectKey(entry)}>
                <Subject {...entry} />
                <Delta change={entry.change} />
              </li>
            ))}
          </ul>
        </div>
      )}
    </>
  );
}

function Sentences({
  preview,
  changes,
  subject,
}: Omit<Required<Props>, 'known'> & { preview: Preview }) {
  const sentences = describeOutcomes(preview, subject);
  const to = changes[0]?.move_to;
  const destination = to?.target_folder_id ?? to?.target_share_id;
  // Only a manager learns who gains access.
  const isUnnamed = preview.others_gain && preview.total === 0;
  return (
    <div className="choices" role="status">
      {sentences.map((sentence) => (
        <Warning key={sentence}>{sentence}</Warning>
      ))}
      {isUnnamed && destination && <NewReaders id={destination} subject={subject} />}
      {sentences.length === 0 && <p className="small muted">{summaryOf(preview)}</p>}
    </div>
  );
}

function Outcome(props: { preview: Preview; onMore: () => void; children: ReactNode }) {
  const { preview, onMore, children } = props;
  const { entries, total, rejected, is_complete, assumes_ownership } = preview;
  return (
    <>
      {children}
      {!is_complete && <p className="notice notice-warning">{text.incomplete}</p>}
      {rejected.length > 0 && <p className="small muted">{text.rejected(rejected.length)}</p>}
      {entries.length < total && (
        <div className="row">
          <span className="small muted">{text.notShown(total - entries.length)}</span>
          {entries.length < ENTRIES_MAX && <Button onClick={onMore}>{commonText.showMore}</Button>}
        </div>
      )}
      {assumes_ownership && <p className="small muted">{text.assumesOwnership}</p>}
    </>
  );
}

/** Shows whose access `changes` would alter. */
export function AccessPreview({ changes, known, subject }: Props) {
  const wanted = JSON.stringify(changes);
  const settled = useDebounced(wanted);
  const [limit, setLimit] = useState(FIRST_ENTRIES);
  // Not under `access`: the change makes those queries refetch, and it cannot be tried twice.
  const query = useQuery({
    queryKey: previewKey(settled, limit),
    queryFn: () => fetchPreview(JSON.parse(settled) as Change[], limit),
    enabled: settled !== '[]',
    initialData: limit === FIRST_ENTRIES ? known : undefined,
    staleTime: Infinity,
    gcTime: 0,
  });
  if (changes.length === 0) return null;
  // The result for earlier input must not pass for the current one.
  const isCurrent = settled === wanted;
  const more = () => setLimit(Math.min(limit * 10, ENTRIES_MAX));
  return (
    <div className="choices access-preview">
      {isCurrent && query.data ? (
        <Outcome preview={query.data} onMore={more}>
          {subject ? (
            <Sentences preview={query.data} {...{ changes, subject }} />
          ) : (
            <Details preview={query.data} />
          )}
        </Outcome>
      ) : isCurrent && query.isError ? (
        <p className="notice notice-warning">{text.failed(errorMessage(query.error))}</p>
      ) : (
        <p className="small muted">{text.checking}</p>
      )}
    </div>
  );
}

/** Puts a form beside the preview of its changes, so that the buttons below stay in place. */
export function WithPreview({ changes, children }: { changes: Change[]; children: ReactNode }) {
  return (
    <div className="access-beside">
      <div className="stack">{children}</div>
      <div>
        <h3>{text.changes}</h3>
        {changes.length === 0 && <p className="small muted access-preview">{text.fillIn}</p>}
        <AccessPreview changes={changes} />
      </div>
    </div>
  );
}

/** Leaves out items whose names are taken. They are checked once the user has decided on them. */
export function MovePreview({ items, place }: { items: Item[]; place: Place }) {
  const { data: clashing } = useQuery({
    queryKey: ['taken-names', place.shareId, place.folderId, items.map(({ id }) => id)],
    queryFn: async () => (await findClashes(items, place)).map(({ item }) => item.id),
    enabled: items.length > 0,
    gcTime: 0,
  });
  if (items.length === 0) return null;
  if (!clashing) return <p className="small muted access-preview">{text.checking}</p>;
  const taken = new Set(clashing);
  const free = items.filter(({ id }) => !taken.has(id));
  const subject = filesText.subject(free.length, free[0]?.name ?? '');
  return (
    <>
      {clashing.length > 0 && <p className="notice small picker-notices">{text.nameTaken}</p>}
      <AccessPreview changes={movesOf(free, place)} subject={subject} />
    </>
  );
}
