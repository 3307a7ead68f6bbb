import { ArchiveRestore } from 'lucide-react';
import { Link } from 'wouter';

import type { Schemas } from '../api/client';
import { useName } from '../api/names';
import { IconButton } from '../components/Button';
import { Person } from '../components/Person';
import { usePhone } from '../components/phone';
import { Time } from '../components/Time';
import { formatDate } from '../format';
import { changesText, retainedText, trashText } from '../messages';
import { type ItemColumn, Location, locationColumn, sizeColumn } from './columns';

type Entry = Schemas['TrashEntry'];

/** Returns the page of a deleted folder's contents, if the entry has one. */
export function contentsUrl({ type, id, retained, is_restricted }: Entry): string | undefined {
  return type === 'folder' && !retained && !is_restricted ? `/trash?folder=${id}` : undefined;
}

function KeptUntil({ entry }: { entry: Entry }) {
  return entry.kept_until && changesText.keptUntil(formatDate(entry.kept_until));
}

/** Says how an entry that only the share's admins see left the share. */
function RetainedNote({ entry }: { entry: Entry }) {
  const { retained, deleted_by } = entry;
  const person = useName(deleted_by) ?? retainedText.somebody;
  const text =
    retained?.cause === 'version'
      ? retainedText.version(retained.version ?? 0, person)
      : retained?.cause === 'moved'
        ? retainedText.moved(person)
        : retainedText.purged(person);
  return (
    <span className="item-note muted truncate" title={text}>
      {text}
      {' · '}
      <KeptUntil entry={entry} />
      <span className="trash-location">
        {' · '}
        <Location item={entry} />
      </span>
    </span>
  );
}

/** Has the expiry, and stands in for the columns that have no room. */
function Note({ entry }: { entry: Entry }) {
  if (usePhone()) {
    return (
      <span className="item-lines item-note muted">
        <span className="item-date-size">
          <span>{entry.deleted_at && <Time value={entry.deleted_at} />}</span>
          <span className="truncate">
            <Location item={entry} />
          </span>
          <span>
            <Person id={entry.deleted_by} />
          </span>
        </span>
        <span className="truncate">
          <KeptUntil entry={entry} />
        </span>
      </span>
    );
  }
  return (
    <span className="item-note muted truncate">
      <KeptUntil entry={entry} />
      <span className="trash-location">
        {' · '}
        <Location item={entry} />
      </span>
    </span>
  );
}

export const trashColumns = (restore: (entries: Entry[]) => Promise<void>): ItemColumn[] => [
  {
    ...locationColumn,
    header: trashText.originalLocation,
    name(item) {
      const href = contentsUrl(item);
      return (
        href && (
          <Link className="item-link truncate" href={href} tabIndex={-1}>
            {item.name}
          </Link>
        )
      );
    },
  },
  {
    header: trashText.deleted,
    kind: 'time',
    cell: (item: Entry) => item.deleted_at && <Time value={item.deleted_at} />,
  },
  {
    header: trashText.deletedBy,
    kind: 'person',
    cell: (item: Entry) => <Person id={item.deleted_by} />,
    note: (item: Entry) => (item.retained ? <RetainedNote entry={item} /> : <Note entry={item} />),
  },
  sizeColumn,
  {
    header: trashText.restore,
    kind: 'action',
    cell: (item) => (
      <IconButton
        icon={ArchiveRestore}
        label={retainedText.restore(item.name)}
        tabIndex={-1}
        onClick={() => void restore([item])}
      />
    ),
  },
];
