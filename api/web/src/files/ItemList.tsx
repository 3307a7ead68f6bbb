import './files.css';
import './phone.css';

import { defaultRangeExtractor, useVirtualizer } from '@tanstack/react-virtual';
import { ArrowDown, ArrowUp } from 'lucide-react';
import {
  type KeyboardEvent,
  type ReactNode,
  useEffect,
  useId,
  useLayoutEffect,
  useRef,
  useState,
} from 'react';

import { ContextMenu, type MenuEntry } from '../components/Menu';
import { usePhone } from '../components/phone';
import { ErrorState, Loading } from '../components/States';
import { filesText } from '../messages';
import { rememberedOffset, useScrollMemory } from '../shell/history';
import type { ItemColumn } from './columns';
import { RowThumbnail } from './FileIcon';
import { ItemRow, ItemTile, Placeholder } from './ItemRow';
import { type Item, type Order, shownName } from './items';
import { useListKeys } from './listKeys';
import type { Layout } from './preferences';
import type { Selection } from './selection';
import type { ItemSource } from './source';

// These match files.css and phone.css.
const HEADER_HEIGHT = 36;
const ROW_HEIGHT = 44;
const PHONE_HEADER_HEIGHT = 44;
const PHONE_ROW_HEIGHT = 68;
const TILE_HEIGHT = 188;
const TILE_WIDTH_MIN = 168;

export interface Sorting extends Order {
  onSort: (sort: Order['sort']) => void;
}

interface ItemListProps {
  label: string;
  source: ItemSource;
  selection: Selection;
  layout: Layout;
  columns: ItemColumn[];
  sorting?: Sorting;
  favorites?: Set<string>;
  empty: ReactNode;
  /** The actions for the selection. */
  menu: MenuEntry[];
  /** The actions for the space around the items. */
  backgroundMenu?: MenuEntry[];
  onOpen?: (item: Item) => void;
  /** Handles further keys, and returns whether it used the key. */
  onKey: (event: KeyboardEvent, focused: Item) => boolean;
}

function SelectAll({ source, selection, children }: ItemListProps & { children?: ReactNode }) {
  const count = selection.items.length;
  const isAll = count > 0 && count >= (source.total ?? 0);
  return (
    <div role="gridcell">
      <label className="item-check">
        {children}
        <input
          type="checkbox"
          tabIndex={-1}
          aria-label={filesText.selectAll}
          checked={isAll}
          ref={(input) => void (input && (input.indeterminate = count > 0 && !isAll))}
          onChange={isAll ? selection.clear : selection.all}
        />
      </label>
    </div>
  );
}

/** Takes the place of the toolbar, which moves to the bottom while items are selected. */
function PhoneHeader(props: ItemListProps) {
  return (
    <div role="row" aria-rowindex={1} className="item-row item-header">
      <SelectAll {...props}>{filesText.selectAll}</SelectAll>
    </div>
  );
}

function Header(props: ItemListProps) {
  const { columns, sorting } = props;
  const header = (text: string, className: string, sort?: Order['sort']) => {
    const order = sort && sorting?.sort === sort ? sorting.order : undefined;
    const Arrow = order === 'asc' ? ArrowUp : ArrowDown;
    return (
      <div
        key={text}
        role="columnheader"
        className={className}
        aria-sort={order && (order === 'asc' ? 'ascending' : 'descending')}
      >
        {sort && sorting ? (
          <button type="button" tabIndex={-1} data-repeats onClick={() => sorting.onSort(sort)}>
            {text}
            {order && <Arrow size={14} aria-hidden />}
          </button>
        ) : (
          text
        )}
      </div>
    );
  };
  return (
    <div role="row" aria-rowindex={1} className="item-row item-header">
      <SelectAll {...props} />
      {header(filesText.name, 'item-name', 'name')}
      {columns.map((column) =>
        column.kind === 'action' ? (
          <div key={column.header} role="columnheader" className="item-cell item-action">
            <span className="visually-hidden">{column.header}</span>
          </div>
        ) : (
          header(column.header, `item-cell item-${column.kind}`, column.sort)
        ),
      )}
      <div role="columnheader" className="item-menu-header">
        <span className="visually-hidden">{filesText.actions}</span>
      </div>
    </div>
  );
}

interface MenuState {
  at: { x: number; y: number };
  isForItems: boolean;
}

function Grid(props: ItemListProps & { total: number; openMenu: (menu: MenuState) => void }) {
  const { label, source, selection, layout, columns, favorites, total, onOpen, onKey, openMenu } =
    props;
  const id = useId();
  const scroller = useRef<HTMLDivElement>(null);
  const [size, setSize] = useState({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const element = scroller.current;
    if (!element) return;
    const measure = () => setSize({ width: element.clientWidth, height: element.clientHeight });
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    measure();
    // After opening a folder, the list that had the focus is gone.
    if (document.activeElement === document.body) element.focus({ preventScroll: true });
    return () => observer.disconnect();
  }, []);

  const isList = layout === 'list';
  const perRow = isList ? 1 : Math.max(2, Math.floor(size.width / TILE_WIDTH_MIN));
  const isPhone = usePhone();
  const rowHeight = !isList ? TILE_HEIGHT : isPhone ? PHONE_ROW_HEIGHT : ROW_HEIGHT;
  const hasHeader = isPhone ? selection.isActive : isList;
  const headerHeight = !hasHeader ? 0 : isPhone ? PHONE_HEADER_HEIGHT : HEADER_HEIGHT;
  const cursorRow = Math.floor(selection.cursor / perRow);
  const virtualizer = useVirtualizer({
    count: Math.ceil(total / perRow),
    getScrollElement: () => scroller.current,
    estimateSize: () => rowHeight,
    overscan: isList ? 10 : 1,
    scrollMargin: headerHeight,
    scrollPaddingStart: headerHeight,
    initialOffset: () => rememberedOffset(layout),
    useFlushSync: false,
    // Screen readers follow the focused row, so it must exist even when it is scrolled away.
    rangeExtractor: (range) =>
      [...new Set([...defaultRangeExtractor(range), cursorRow])].sort((a, b) => a - b),
  });
  useLayoutEffect(() => virtualizer.measure(), [virtualizer, rowHeight]);
  useScrollMemory(scroller, layout);
  const rows = virtualizer.getVirtualItems();
  const { startIndex = 0, endIndex = 0 } = virtualizer.range ?? {};
  useEffect(() => source.show(startIndex * perRow, (endIndex + 1) * perRow));
  const scrolledTo = useRef(0);
  useEffect(() => {
    if (scrolledTo.current !== selection.moves) virtualizer.scrollToIndex(cursorRow);
    scrolledTo.current = selection.moves;
  });

  const onMenu = (index: number, at: MenuState['at']) => {
    const item = source.loaded[index];
    if (item && !selection.has(item)) selection.only(index);
    openMenu({ at, isForItems: true });
  };
  const rowsPerScreen = Math.max(1, Math.floor(size.height / rowHeight) - 1);
  const onListKey = useListKeys(source, selection, { perRow, rowsPerScreen });
  const onKeyDown = (event: KeyboardEvent) => {
    const focused = source.loaded[selection.cursor];
    if (event.key === 'ContextMenu' || (event.key === 'F10' && event.shiftKey)) {
      const box = document.getElementById(id + selection.cursor)?.getBoundingClientRect();
      onMenu(selection.cursor, { x: (box?.left ?? 0) + 48, y: box?.bottom ?? 0 });
    } else if (!onListKey(event) && !(focused && onKey(event, focused))) return;
    event.preventDefault();
  };

  const itemProps = (index: number, item: Item) => ({
    ...{ id: id + index, index, item, selection, onOpen, onMenu },
    isFavorite: favorites?.has(item.id) ?? false,
  });
  const renderRow = (row: number, top: number) => {
    const item = source.loaded[row];
    const rowIndex = row + (hasHeader ? 2 : 1);
    if (isList && item)
      return (
        <ItemRow key={item.id + row} {...itemProps(row, item)} {...{ columns, top, rowIndex }} />
      );
    const indexes = Array.from(
      { length: Math.min(perRow, total - row * perRow) },
      (_, at) => row * perRow + at,
    );
    return (
      <div
        key={row}
        role="row"
        aria-rowindex={rowIndex}
        className={isList ? 'item-row' : 'item-tiles'}
        style={{ top, gridTemplateColumns: `repeat(${perRow}, minmax(0, 1fr))` }}
      >
        {indexes.map((index) => {
          const tile = source.loaded[index];
          return tile ? (
            <ItemTile key={index} {...itemProps(index, tile)} />
          ) : (
            <Placeholder key={index} id={id + index} />
          );
        })}
      </div>
    );
  };

  return (
    <div
      ref={scroller}
      role="grid"
      className="item-grid"
      tabIndex={0}
      aria-label={label}
      aria-multiselectable
      aria-rowcount={Math.ceil(total / perRow) + (hasHeader ? 1 : 0)}
      aria-activedescendant={rows.length > 0 ? id + selection.cursor : undefined}
      data-selecting={selection.isActive || undefined}
      onKeyDown={onKeyDown}
      onFocus={(event) => event.currentTarget.focus({ preventScroll: true })}
      onClick={(event) =>
        (event.target as Element).closest('.item, .item-header') ?? selection.clear()
      }
    >
      {hasHeader && (isPhone ? <PhoneHeader {...props} /> : <Header {...props} />)}
      <div role="rowgroup" className="item-rows" style={{ height: virtualizer.getTotalSize() }}>
        {rows.map((row) => renderRow(row.index, row.start - headerHeight))}
      </div>
    </div>
  );
}

function MenuHeader({ items }: { items: Item[] }) {
  const one = items.length === 1 ? items[0] : undefined;
  return (
    <div className="item-summary">
      {one && <RowThumbnail item={one} iconSize={34} />}
      <strong>{one ? shownName(one) : filesText.selected(items.length)}</strong>
    </div>
  );
}

/** A virtual list or grid of files and folders, with selection, keys and context menus. */
export function ItemList(props: ItemListProps) {
  const { source, selection, layout, empty, menu, backgroundMenu } = props;
  const [open, setOpen] = useState<MenuState>();
  const area = useRef<HTMLDivElement>(null);
  const { total } = source;
  if (source.error) return <ErrorState error={source.error} onRetry={source.retry} />;
  if (total === undefined) return <Loading />;
  return (
    <>
      <div
        ref={area}
        className="item-list"
        onContextMenu={(event) => {
          if (event.defaultPrevented || !backgroundMenu?.some(Boolean)) return;
          event.preventDefault();
          selection.clear();
          setOpen({ at: { x: event.clientX, y: event.clientY }, isForItems: false });
        }}
      >
        {total === 0 ? empty : <Grid key={layout} {...props} total={total} openMenu={setOpen} />}
      </div>
      {open && (
        <ContextMenu
          label={filesText.actions}
          at={open.at}
          items={open.isForItems ? menu : (backgroundMenu ?? [])}
          header={open.isForItems && <MenuHeader items={selection.items} />}
          onClose={(hasChosen) => {
            if (!hasChosen && !selection.isActive) selection.clear();
            setOpen(undefined);
            area.current?.querySelector<HTMLElement>('[role=grid]')?.focus({ preventScroll: true });
          }}
        />
      )}
    </>
  );
}
