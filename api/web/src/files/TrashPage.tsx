import './trash.css';

import { useQuery } from '@tanstack/react-query';
import { ArchiveRestore, Trash2 } from 'lucide-react';
import { useCallback, useMemo, useState } from 'react';
import { Link, useLocation, useSearchParams } from 'wouter';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Select, TextField } from '../components/Field';
import type { MenuEntry } from '../components/Menu';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import { toast, toastError } from '../components/Toast';
import {
  changesText,
  filesText,
  retainedText,
  searchText,
  shellText,
  trashText,
} from '../messages';
import { useSetParams } from '../shell/params';
import { useDebounced } from '../useDebounced';
import { ItemList } from './ItemList';
import { LostAccess } from './LostAccess';
import { subjectOf } from './operations';
import { useMyShares } from './queries';
import { useSelection } from './selection';
import { emptyTrash, purgeItems, restoreItems } from './selectionChanges';
import { Toolbar } from './Toolbar';
import { contentsUrl, trashColumns } from './trashColumns';
import { type TrashScope, useTrashSource } from './trashSource';

type Entry = Schemas['TrashEntry'];
/** The selected entries, or what emptying the trash would delete. */
type Doomed = Entry[] | Schemas['EmptyTrashPreview'];

/** Says what a permanent deletion includes, and who can still undo it. */
function PurgeWarning({ doomed }: { doomed: Doomed }) {
  const me = useMe();
  const all = Array.isArray(doomed) ? undefined : doomed;
  const subject = Array.isArray(doomed) ? subjectOf(doomed) : filesText.items(doomed.total);
  const ids = new Set(Array.isArray(doomed) ? doomed.map((it) => it.share_id) : doomed.share_ids);
  const affected = useMyShares(me.id).data?.filter(({ id }) => ids.has(id)) ?? [];
  const recoverable = affected.filter(({ role }) => role !== 'owner' && role !== 'admin');
  const finalCount = affected.length - recoverable.length;
  const namesOf = (some: { name: string }[]) => some.map(({ name }) => name).join(', ');
  const recovery =
    finalCount > 0 && recoverable.length > 0
      ? retainedText.adminsCanRestoreIn(namesOf(recoverable))
      : retainedText.adminsCanRestore;
  return (
    <>
      <p>
        {me.is_admin || (finalCount > 0 && recoverable.length === 0)
          ? trashText.purgeWarning(subject)
          : `${retainedText.purgeWarning(subject)} ${recovery}`}
      </p>
      {all && <p>{trashText.emptiedIn(namesOf(affected))}</p>}
      {!!all?.deleted_by_others && (
        <p>{retainedText.ofOthers(filesText.items(all.deleted_by_others))}</p>
      )}
      {!!all?.retained && <p>{retainedText.emptyWarning}</p>}
    </>
  );
}

function Trash({ scope }: { scope: TrashScope }) {
  const [, navigate] = useLocation();
  const source = useTrashSource(scope);
  const selection = useSelection(source);
  const [doomed, setDoomed] = useState<Doomed>();
  const { items } = selection;
  const isWhole = !scope.folder_id && !scope.item_id && !scope.q;
  const shares = useMyShares(useMe().id).data;
  const mayEmpty = (entry?: Entry) =>
    shares?.some(({ id, role }) => id === entry?.share_id && role !== 'reader');
  const hasRetained = source.loaded.some((item?: Entry) => item?.retained);
  const [recovered, setRecovered] = useState<string[]>([]);
  const restoreEntries = useCallback(async (entries: Entry[]) => {
    const retained = new Set(entries.filter((entry) => entry.retained).map((entry) => entry.id));
    setRecovered((earlier) => earlier.filter((one) => !retained.has(one)));
    const restored = (await restoreItems(entries)).filter((one) => retained.has(one));
    setRecovered((earlier) => [...new Set([...restored, ...earlier])]);
  }, []);
  const columns = useMemo(() => trashColumns(restoreEntries), [restoreEntries]);
  const restore = () => {
    selection.clear();
    void restoreEntries(items);
  };
  // What was deleted only together with its folder can be purged only with that.
  const purge = () => (scope.folder_id ? toast(changesText.purgeWithFolder) : setDoomed(items));
  const empty = () => {
    const params = { query: { share_id: scope.share_id } };
    unwrap(api.GET('/api/v1/trash/empty', { params })).then(
      (preview) => (preview.total > 0 ? setDoomed(preview) : toast(changesText.nothingToPurge)),
      toastError,
    );
  };
  const actions: MenuEntry[] = [
    { label: trashText.restore, icon: ArchiveRestore, onSelect: restore },
    !scope.folder_id && { label: trashText.purge, icon: Trash2, danger: true, onSelect: purge },
  ];
  const canEmpty = isWhole && source.loaded.some(mayEmpty);
  return (
    <>
      <LostAccess ids={recovered} />
      <Toolbar
        selection={selection}
        buttons={actions}
        end={canEmpty && <Button onClick={empty}>{trashText.emptyTrash}</Button>}
      >
        <p className="small muted">{hasRetained ? retainedText.hint : trashText.hint}</p>
      </Toolbar>
      <ItemList
        label={shellText.trash}
        source={source}
        selection={selection}
        layout="list"
        columns={columns}
        menu={actions}
        empty={
          isWhole ? (
            <EmptyState icon={Trash2} title={trashText.empty} hint={trashText.emptyHint} />
          ) : (
            <EmptyState icon={Trash2} title={changesText.noMatch} />
          )
        }
        onKey={({ key }, focused) => {
          const contents = contentsUrl(focused);
          if (key === ' ') selection.toggle(selection.cursor);
          else if (key === 'Enter' && contents) navigate(contents);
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
            void (Array.isArray(doomed) ? purgeItems(doomed) : emptyTrash(doomed));
            return Promise.resolve();
          }}
        >
          <PurgeWarning doomed={doomed} />
        </FormDialog>
      )}
    </>
  );
}

/** Names the deleted folder whose contents are shown. */
function useFolderName(id?: string): string | undefined {
  const params = { query: { item_id: id } };
  return useQuery({
    queryKey: ['files', 'trashed', id],
    queryFn: () => unwrap(api.GET('/api/v1/trash/items', { params })),
    enabled: !!id,
  }).data?.items[0]?.name;
}

export default function TrashPage() {
  const shares = useMyShares(useMe().id).data ?? [];
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const [typed, setTyped] = useState('');
  const q = useDebounced(typed.trim()) || undefined;
  const share_id = params.get('share')?.match(/^shr_\w+$/)?.[0];
  const [folder_id, item_id] = [params.get('folder'), params.get('item')];
  const scope = item_id ? { item_id } : folder_id ? { folder_id } : { share_id, q };
  const folder = useFolderName(folder_id ?? undefined);
  const filters = (
    <>
      <TextField
        type="search"
        label={changesText.find}
        placeholder={changesText.find}
        hideLabel
        value={typed}
        onChange={(event) => setTyped(event.target.value)}
      />
      {shares.length > 1 && (
        <Select
          label={trashText.share}
          hideLabel
          value={share_id ?? ''}
          options={[
            { value: '', label: searchText.everywhere },
            ...shares.map(({ id, name }) => ({ value: id, label: name })),
          ]}
          onChange={(event) => setParams({ share: event.target.value })}
        />
      )}
    </>
  );
  const back = (
    <Link className="button button-secondary" href="/trash">
      {changesText.wholeTrash}
    </Link>
  );
  return (
    <Page
      title={folder ? changesText.inTrash(folder) : shellText.trash}
      actions={item_id || folder_id ? back : filters}
      fill
    >
      <Trash key={JSON.stringify(scope)} scope={scope} />
    </Page>
  );
}
