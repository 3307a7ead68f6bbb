import './trash.css';

import { useQuery } from '@tanstack/react-query';
import { ArchiveRestore, Trash2 } from 'lucide-react';
import { useCallback, useEffect, useMemo, useState } from 'react';
import { useSearchParams } from 'wouter';

import type { Schemas } from '../api/client';
import { useName } from '../api/names';
import { useMe } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Select } from '../components/Field';
import type { MenuEntry } from '../components/Menu';
import { Page } from '../components/Page';
import { Person } from '../components/Person';
import { usePhone } from '../components/phone';
import { EmptyState, Loaded } from '../components/States';
import { Time } from '../components/Time';
import { toastError } from '../components/Toast';
import {
  filesText,
  retainedText,
  searchText,
  sharedItemsText,
  shellText,
  trashText,
} from '../messages';
import { useSetParams } from '../shell/params';
import { type ItemColumn, Location, locationColumn, sizeColumn } from './columns';
import { ItemList } from './ItemList';
import { LostAccess } from './LostAccess';
import { purgeItems, restoreItems } from './operations';
import { forgetTrash, SHARED, useMyShares } from './queries';
import { useSelection } from './selection';
import { useSharedItems } from './sharedItems';
import { useItemSource } from './source';
import { Toolbar } from './Toolbar';
import { fetchTrash, fetchTrashPage, recallTrashPage, TRASH_PAGE } from './trash';

type Entry = Schemas['TrashEntry'];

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
      <span className="trash-location">
        {' · '}
        <Location item={entry} />
      </span>
    </span>
  );
}

/** Stands in for the columns that have no room. */
function Note({ entry }: { entry: Entry }) {
  const isPhone = usePhone();
  return (
    <span className="item-note trash-location muted truncate">
      {isPhone && entry.deleted_at && (
        <>
          <Time value={entry.deleted_at} />
          {' · '}
          <Person id={entry.deleted_by} />
          {' · '}
        </>
      )}
      <Location item={entry} />
    </span>
  );
}

const columnsWith = (restore: (entries: Entry[]) => Promise<void>): ItemColumn[] => [
  { ...locationColumn, header: trashText.originalLocation },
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
        onClick={({ detail }) => {
          // The second half of a double click would restore the next row.
          if (detail < 2) void restore([item]);
        }}
      />
    ),
  },
];

/** A share, or everything that was shared with the user. */
interface TrashLocation {
  id: string;
  name: string;
  mayEmpty: boolean;
  isAdmin: boolean;
}

/** Says what a permanent deletion includes, and who can still undo it. */
function PurgeWarning(props: { entries: Entry[]; isAll?: boolean; locations: TrashLocation[] }) {
  const { entries, isAll, locations } = props;
  const me = useMe();
  const subject = isAll
    ? filesText.items(entries.length)
    : filesText.subject(entries.length, entries[0]?.name ?? '');
  const affected = locations.filter(({ id }) => entries.some((entry) => entry.share_id === id));
  const final = affected.filter(({ isAdmin }) => isAdmin);
  const recoverable = affected.filter(({ isAdmin }) => !isAdmin);
  const namesOf = (some: TrashLocation[]) => some.map(({ name }) => name).join(', ');
  const ofOthers = entries.filter((one) => one.deleted_by && one.deleted_by !== me.id).length;
  const recovery =
    final.length > 0
      ? retainedText.adminsCanRestoreIn(namesOf(recoverable))
      : retainedText.adminsCanRestore;
  return (
    <>
      <p>
        {me.is_admin || (final.length > 0 && recoverable.length === 0)
          ? trashText.purgeWarning(subject)
          : `${retainedText.purgeWarning(subject)} ${recovery}`}
      </p>
      {isAll && <p>{trashText.emptiedIn(namesOf(affected))}</p>}
      {isAll && ofOthers > 0 && <p>{retainedText.ofOthers(filesText.items(ofOthers))}</p>}
      {isAll && entries.some((entry) => entry.retained) && <p>{retainedText.emptyWarning}</p>}
    </>
  );
}

function Trash({ locations }: { locations: TrashLocation[] }) {
  const ids = locations.map(({ id }) => id);
  const source = useItemSource({
    key: ['trash', ids],
    pageSize: TRASH_PAGE,
    fetchPage: (offset) => fetchTrash(ids, offset, TRASH_PAGE, recallTrashPage),
    fetchMany: async (offset, count) => (await fetchTrash(ids, offset, count)).items,
  });
  // The change feed does not announce what others purge, or what expires.
  useEffect(() => () => forgetTrash(), []);
  const locationOf = (entry: Entry) => locations.find(({ id }) => id === entry.share_id);
  const mayEmpty = (entry?: Entry) => !!entry && !!locationOf(entry)?.mayEmpty;
  const selection = useSelection(source);
  const [doomed, setDoomed] = useState<{ entries: Entry[]; isAll?: boolean }>();
  const { items } = selection;
  const total = source.total ?? 0;
  const hasRetained = source.loaded.some((item?: Entry) => item?.retained);
  const hint = hasRetained ? retainedText.hint : trashText.hint;
  const [recovered, setRecovered] = useState<string[]>([]);
  const restoreEntries = useCallback(async (entries: Entry[]) => {
    const retained = new Set(entries.filter((entry) => entry.retained).map((entry) => entry.id));
    setRecovered((earlier) => earlier.filter((one) => !retained.has(one)));
    const restored = (await restoreItems(entries)).filter((one) => retained.has(one));
    setRecovered((earlier) => [...new Set([...restored, ...earlier])]);
  }, []);
  const columns = useMemo(() => columnsWith(restoreEntries), [restoreEntries]);
  const restore = () => {
    selection.clear();
    void restoreEntries(items);
  };
  const purge = () => setDoomed({ entries: items });
  // The list is fixed before the question, so that what others delete meanwhile is not destroyed.
  const empty = () =>
    void source
      .fetchRange(0, total - 1)
      .then((entries) => setDoomed({ entries: entries.filter(mayEmpty), isAll: true }), toastError);
  const actions: MenuEntry[] = [
    { label: trashText.restore, icon: ArchiveRestore, onSelect: restore },
    { label: trashText.purge, icon: Trash2, danger: true, onSelect: purge },
  ];
  return (
    <>
      <LostAccess ids={recovered} />
      <Toolbar
        selection={selection}
        buttons={actions}
        end={
          source.loaded.some(mayEmpty) && <Button onClick={empty}>{trashText.emptyTrash}</Button>
        }
      >
        <p className="small muted">{ids.join() === SHARED ? sharedItemsText.trashHint : hint}</p>
      </Toolbar>
      <ItemList
        label={shellText.trash}
        source={source}
        selection={selection}
        layout="list"
        columns={columns}
        menu={actions}
        empty={<EmptyState icon={Trash2} title={trashText.empty} hint={trashText.emptyHint} />}
        onKey={({ key }) => {
          if (key === ' ') selection.toggle(selection.cursor);
          else if (key === 'Delete' && items.length > 0) purge();
          else return false;
          return true;
        }}
      />
      {doomed && (
        <FormDialog
          title={trashText.purgeTitle}
          submitLabel={trashText.purge}
          danger
          onClose={() => setDoomed(undefined)}
          onSubmit={() => {
            selection.clear();
            void purgeItems(doomed.entries);
            return Promise.resolve();
          }}
        >
          <PurgeWarning {...doomed} locations={locations} />
        </FormDialog>
      )}
    </>
  );
}

export default function TrashPage() {
  const me = useMe();
  const shares = useMyShares(me.id);
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const sharedTotal = useQuery({
    queryKey: ['files', 'shared-trash'],
    queryFn: async () => (await fetchTrashPage(SHARED, 1, 0)).total,
    staleTime: 0,
  }).data;
  const hasShared = !!useSharedItems().data?.length || !!sharedTotal;
  const mine = (shares.data ?? []).map(({ id, name, role, no_access }) => ({
    id,
    name,
    mayEmpty: role !== 'reader',
    isAdmin: role === 'owner' || role === 'admin',
    isClosed: !!no_access,
  }));
  const shared = { id: SHARED, name: shellText.sharedWithMe, mayEmpty: false, isAdmin: false };
  const choices = hasShared || params.get('share') === SHARED ? [...mine, shared] : mine;
  const chosen = choices.find(({ id }) => id === params.get('share'));
  // What the user can read of a closed share is listed with the shared items.
  const locations = chosen ? [chosen] : [...mine.filter(({ isClosed }) => !isClosed), shared];
  const picker = choices.length > 1 && (
    <Select
      label={trashText.share}
      hideLabel
      value={chosen?.id ?? ''}
      options={[
        { value: '', label: searchText.everywhere },
        ...choices.map(({ id, name }) => ({ value: id, label: name })),
      ]}
      onChange={(event) => setParams({ share: event.target.value })}
    />
  );
  return (
    <Page title={shellText.trash} actions={picker} fill>
      <Loaded query={shares}>{() => <Trash key={chosen?.id} locations={locations} />}</Loaded>
    </Page>
  );
}
