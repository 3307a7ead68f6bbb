import { useQuery } from '@tanstack/react-query';
import { ArchiveRestore, Trash2 } from 'lucide-react';
import { useCallback, useMemo, useState } from 'react';
import { Link, useSearchParams } from 'wouter';

import { api, type Schemas, unwrap } from '../api/client';
import { useName } from '../api/names';
import { useMe } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Select } from '../components/Field';
import type { MenuEntry } from '../components/Menu';
import { Page } from '../components/Page';
import { Person } from '../components/Person';
import { EmptyState, Loaded } from '../components/States';
import { Time } from '../components/Time';
import { toastError } from '../components/Toast';
import { filesText, retainedText, sharedItemsText, shellText, trashText } from '../messages';
import { useSetParams } from '../shell/params';
import { type ItemColumn, locationColumn, sizeColumn } from './columns';
import { ItemList } from './ItemList';
import { LostAccess } from './LostAccess';
import { purgeItems, restoreItems } from './operations';
import { useMyShares } from './queries';
import { useSelection } from './selection';
import { useSharedItems } from './sharedItems';
import { useItemSource } from './source';
import { Toolbar } from './Toolbar';

type Entry = Schemas['TrashEntry'];

/** Says how an entry that only the share's admins see left the share. */
function RetainedNote({ entry: { retained, deleted_by } }: { entry: Entry }) {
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
    note: (item: Entry) => item.retained && <RetainedNote entry={item} />,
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

/** Stands for all shares of which the user can read only what was shared. */
const SHARED = 'shared';

function fetchTrash(id: string, limit: number, offset: number) {
  const query = { limit, offset };
  return id === SHARED
    ? unwrap(api.GET('/api/v1/users/me/shared-items/trash', { params: { query } }))
    : unwrap(api.GET('/api/v1/trash', { params: { query: { share_id: id, ...query } } }));
}

function Trash({ id, mayEmpty, isAdmin }: { id: string; mayEmpty: boolean; isAdmin: boolean }) {
  const source = useItemSource({
    key: ['trash', id],
    pageSize: 100,
    fetchPage: (offset) => fetchTrash(id, 100, offset),
  });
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
      .then((entries) => setDoomed({ entries, isAll: true }), toastError);
  const actions: MenuEntry[] = [
    { label: trashText.restore, icon: ArchiveRestore, onSelect: restore },
    { label: trashText.purge, icon: Trash2, danger: true, onSelect: purge },
  ];
  const chosen = doomed?.entries ?? [];
  const subject = doomed?.isAll
    ? filesText.items(chosen.length)
    : filesText.subject(chosen.length, chosen[0]?.name ?? '');
  return (
    <>
      <LostAccess ids={recovered} />
      <Toolbar
        selection={selection}
        buttons={actions}
        end={total > 0 && mayEmpty && <Button onClick={empty}>{trashText.emptyTrash}</Button>}
      >
        <p className="small muted">{id === SHARED ? sharedItemsText.trashHint : hint}</p>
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
            void purgeItems(chosen);
            return Promise.resolve();
          }}
        >
          <p>
            {isAdmin
              ? trashText.purgeWarning(subject)
              : `${retainedText.purgeWarning(subject)} ${retainedText.adminsCanRestore}`}
          </p>
          {doomed.isAll && chosen.some((entry) => entry.retained) && (
            <p>{retainedText.emptyWarning}</p>
          )}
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
    queryFn: async () => (await fetchTrash(SHARED, 1, 0)).total,
    staleTime: 0,
  }).data;
  const hasShared = !!useSharedItems().data?.length || !!sharedTotal;
  const choices = (shares.data ?? []).map(({ id, name, role }) => ({
    id,
    name,
    mayEmpty: role !== 'reader',
    isAdmin: me.is_admin || role === 'owner' || role === 'admin',
  }));
  if (hasShared || params.get('share') === SHARED)
    choices.push({
      id: SHARED,
      name: shellText.sharedWithMe,
      mayEmpty: false,
      isAdmin: me.is_admin,
    });
  const share = choices.find(({ id }) => id === params.get('share')) ?? choices[0];
  const picker = choices.length > 1 && (
    <Select
      label={trashText.share}
      hideLabel
      value={share?.id}
      options={choices.map(({ id, name }) => ({ value: id, label: name }))}
      onChange={(event) => setParams({ share: event.target.value })}
    />
  );
  return (
    <Page title={shellText.trash} actions={picker} fill>
      {!!sharedTotal && !params.has('share') && share?.id !== SHARED && (
        <p className="notice">
          <Link href={`/trash?share=${SHARED}`}>{sharedItemsText.showTrash}</Link>
        </p>
      )}
      <Loaded query={shares}>
        {() =>
          share ? (
            <Trash key={share.id} {...share} />
          ) : (
            <EmptyState icon={Trash2} title={trashText.empty} />
          )
        }
      </Loaded>
    </Page>
  );
}
