import { useQuery } from '@tanstack/react-query';
import { ArrowDown, ArrowDownUp, ArrowUp, Info, LayoutGrid, List } from 'lucide-react';
import { lazy, type ReactNode, Suspense, useEffect, useRef } from 'react';
import { useSearchParams } from 'wouter';

import { IconButton } from '../components/Button';
import { Menu, type MenuEntry } from '../components/Menu';
import { toastError } from '../components/Toast';
import { filesText } from '../messages';
import type { SearchHit } from '../preview/viewers';
import { returnedFrom } from '../shell/history';
import { useSetParams } from '../shell/params';
import { useStore } from '../store';
import type { Crumb } from './Breadcrumbs';
import type { ItemColumn } from './columns';
import { ItemList, type Sorting } from './ItemList';
import { isFile, type Item, type Place } from './items';
import { FolderLocks } from './locks';
import { FolderOpenMarks, useFolderOpenMarks } from './openFiles';
import { layoutPreference } from './preferences';
import { itemQuery } from './queries';
import { useSelection } from './selection';
import type { ItemSource } from './source';
import { Toolbar } from './Toolbar';
import { useItemActions } from './useItemActions';

const DetailsPanel = lazy(() => import('./DetailsPanel'));
const Preview = lazy(() => import('../preview/Preview'));

interface BrowserProps {
  label: string;
  source: ItemSource;
  columns: ItemColumn[];
  empty: ReactNode;
  sorting?: Sorting;
  /** The folder that is shown, if the list is one. */
  folder?: Place;
  trail?: Crumb[];
  backgroundMenu?: MenuEntry[];
  /** Set for search results: where a preview finds the words. Such items have only some fields. */
  hitOf?: (item: Item) => SearchHit;
  /** The buttons that add to the folder. */
  create?: ReactNode;
  /** The toolbar while nothing is selected. */
  children?: ReactNode;
}

function SortMenu({ sort, order, onSort }: Sorting) {
  const keys = [
    ['name', filesText.name],
    ['modified_at', filesText.modified],
    ['size', filesText.size],
  ] as const;
  return (
    <Menu
      trigger={<IconButton icon={ArrowDownUp} label={filesText.sortBy} />}
      items={keys.map(([key, label]) => ({
        label,
        icon: key !== sort ? ArrowDownUp : order === 'asc' ? ArrowUp : ArrowDown,
        onSelect: () => onSort(key),
      }))}
    />
  );
}

/** A list of items with its toolbar, side panel, preview and dialogs. */
export function Browser({ folder, trail = [], hitOf, create, children, ...list }: BrowserProps) {
  const { source, sorting } = list;
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const preferred = useStore(layoutPreference);
  // A tile has no room for an excerpt.
  const layout = hitOf ? 'list' : preferred;
  const selection = useSelection(source);
  const actions = useItemActions({ selection, total: source.total ?? 0, folder, trail });
  const openMarks = useFolderOpenMarks(source.total ? folder : undefined);
  const panel = params.get('panel');
  const preview = params.get('preview');

  const partial = hitOf && panel && selection.items.length === 1 ? selection.items[0] : undefined;
  const complete = useQuery({
    ...itemQuery(partial?.type ?? 'file', partial?.id ?? ''),
    enabled: !!partial,
  }).data;
  const detailed = !partial ? selection.items : complete ? [complete] : [];

  const wanted = params.get('select');
  const revealed = useRef<string>(null);
  useEffect(() => {
    if (!wanted || revealed.current === wanted) return;
    const index = source.loaded.findIndex((item) => item?.id === wanted);
    const { total = 0 } = source;
    if (index < 0 && (total <= source.loaded.length || preview)) return;
    revealed.current = wanted;
    if (index >= 0) return selection.only(index);
    // In a large folder, only the whole list says where an item is.
    void source.fetchRange(0, total - 1).then((items) => {
      const found = items.findIndex(({ id }) => id === wanted);
      if (found >= 0) selection.only(found);
    }, toastError);
  });
  const left = useRef(returnedFrom());
  useEffect(() => {
    const index = source.loaded.findIndex((item) => item && item.id === left.current);
    if (index < 0) return;
    left.current = undefined;
    // While something is selected, a tap selects instead of opening.
    if (matchMedia('(pointer: coarse)').matches) selection.moveCursor(index);
    else selection.only(index);
  });

  return (
    <FolderLocks value={actions.locks}>
      <FolderOpenMarks value={openMarks}>
        <Toolbar
          selection={selection}
          buttons={actions.toolbar}
          menu={actions.menu}
          create={create}
          end={
            <>
              {!!source.total && !hitOf && (
                <span className="small muted hide-on-phone">{filesText.items(source.total)}</span>
              )}
              {sorting && <SortMenu {...sorting} />}
              {!hitOf && (
                <IconButton
                  icon={layout === 'list' ? LayoutGrid : List}
                  label={layout === 'list' ? filesText.showGrid : filesText.showList}
                  onClick={() => layoutPreference.set(layout === 'list' ? 'grid' : 'list')}
                />
              )}
              <IconButton
                className={folder && selection.items.length === 0 ? undefined : 'hide-on-phone'}
                icon={Info}
                label={filesText.details}
                aria-pressed={!!panel}
                onClick={() => setParams({ panel: panel ? '' : 'details' })}
              />
            </>
          }
        >
          {children}
        </Toolbar>
        <div className="browser">
          <ItemList
            {...list}
            selection={selection}
            layout={layout}
            favorites={actions.favorites}
            menu={actions.menu}
            onOpen={actions.open}
            onKey={actions.onKey}
          />
          <Suspense>
            {panel && <DetailsPanel tab={panel} items={detailed} folder={trail.at(-1)} />}
          </Suspense>
        </div>
        <Suspense>
          {preview && (
            <Preview
              id={preview}
              siblings={source.loaded
                .filter(isFile)
                .map((file) => ({ ...file, hit: hitOf?.(file) }))}
            />
          )}
        </Suspense>
        {actions.dialogs}
      </FolderOpenMarks>
    </FolderLocks>
  );
}
