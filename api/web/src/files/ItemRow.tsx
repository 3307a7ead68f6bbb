import { Ellipsis, Star } from 'lucide-react';
import type { DragEvent, MouseEvent, ReactNode } from 'react';

import { ScanMark } from '../antivirus/ScanMark';
import { IconButton } from '../components/Button';
import { usePhone } from '../components/phone';
import { commonText, filesText } from '../messages';
import { OfflineMark } from '../offline/actions';
import { SharingMarks } from '../sharing/SharingMarks';
import { hasModifier } from '../shell/keys';
import { useVersionDrop } from '../upload/version';
import type { ItemColumn } from './columns';
import { startDrag, useDropTarget } from './drag';
import { FileIcon, RowThumbnail, Thumbnail } from './FileIcon';
import { isFile, type Item, placeOf, shownName } from './items';
import { ItemTags } from './ItemTags';
import { LockMark } from './LockMarks';
import { useLongPress } from './longPress';
import { OpenMark } from './OpenMarks';
import { openUrl } from './paths';
import type { Selection } from './selection';

export interface ItemProps {
  id: string;
  index: number;
  item: Item;
  selection: Selection;
  isFavorite: boolean;
  /** Absent for items that cannot be opened or dragged, as in the trash. */
  onOpen?: (item: Item) => void;
  onMenu: (index: number, at: { x: number; y: number }) => void;
}

/** Returns the mouse, touch and drag behaviour that rows and tiles share. */
function useItemProps({ id, index, item, selection, onOpen, onMenu }: ItemProps) {
  const drop = useDropTarget(
    onOpen && item.type === 'folder' ? placeOf(item) : undefined,
    item.name,
  );
  const versionDrop = useVersionDrop(onOpen ? item : undefined);
  const isPhone = usePhone();
  const press = useLongPress(() => selection.toggle(index));
  const isOnControl = (event: MouseEvent) => !!(event.target as Element).closest('button, label');
  return {
    ...drop,
    ...versionDrop,
    ...(isPhone && press.handlers),
    id,
    'aria-selected': selection.has(item),
    'data-cursor': selection.cursor === index || undefined,
    draggable: !!onOpen && !isPhone,
    onDragStart(event: DragEvent) {
      const items = selection.has(item) ? selection.items : [item];
      startDrag(event, items, items.length > 1 ? filesText.items(items.length) : item.name);
    },
    onClick(event: MouseEvent) {
      if (isOnControl(event)) return;
      event.preventDefault();
      if (isPhone && press.wasLong()) return;
      const isTouch = isPhone || (event.nativeEvent as PointerEvent).pointerType === 'touch';
      if (event.shiftKey) selection.extend(index);
      else if (hasModifier(event) || (isTouch && selection.isActive)) selection.toggle(index);
      else if (onOpen && (isTouch || (event.target as Element).closest('a'))) {
        selection.moveCursor(index);
        // The second half of a double click would open whatever is now under the pointer.
        if (event.detail < 2) onOpen(item);
      } else if (isPhone) selection.toggle(index);
      else selection.only(index);
    },
    onDoubleClick(event: MouseEvent) {
      if (!isPhone && !isOnControl(event) && selection.has(item)) onOpen?.(item);
    },
    onContextMenu(event: MouseEvent) {
      event.preventDefault();
      if (!(isPhone && press.finish())) onMenu(index, { x: event.clientX, y: event.clientY });
    },
  };
}

// The controls of an item are not tab stops: the list is one, and has keys for them.
function Check({ index, item, selection }: ItemProps) {
  return (
    <label className="item-check">
      <input
        type="checkbox"
        tabIndex={-1}
        aria-label={filesText.select(shownName(item))}
        checked={selection.has(item)}
        onChange={(event) =>
          (event.nativeEvent as globalThis.MouseEvent).shiftKey
            ? selection.extend(index)
            : selection.toggle(index)
        }
      />
    </label>
  );
}

function Name({
  item,
  onOpen,
  columns = [],
  note,
}: ItemProps & { columns?: ItemColumn[]; note?: ReactNode }) {
  const special = columns.find((column) => column.name)?.name?.(item);
  const name = onOpen ? (
    <a
      className="item-link truncate"
      href={openUrl(item)}
      title={item.name}
      tabIndex={-1}
      draggable={false}
    >
      {special || shownName(item)}
    </a>
  ) : (
    <span className="truncate" title={item.name}>
      {special || item.name}
    </span>
  );
  if (onOpen && !note) return name;
  return (
    <div className="item-lines">
      {name}
      {note}
    </div>
  );
}

function Marks({ item, isFavorite, onOpen }: ItemProps) {
  return (
    <>
      {onOpen && isFile(item) && <ScanMark file={item} />}
      {onOpen && <SharingMarks id={item.id} />}
      <LockMark item={item} />
      <OpenMark item={item} />
      <OfflineMark id={item.id} />
      {isFavorite && (
        <Star size={14} className="item-star" role="img" aria-label={filesText.favorite} />
      )}
    </>
  );
}

function MenuButton({ index, item, onMenu }: ItemProps) {
  return (
    <IconButton
      className="item-menu"
      icon={Ellipsis}
      label={filesText.actionsFor(shownName(item))}
      tabIndex={-1}
      aria-haspopup="menu"
      onClick={(event) => {
        const { left, bottom } = event.currentTarget.getBoundingClientRect();
        onMenu(index, { x: left, y: bottom });
      }}
    />
  );
}

type CellsProps = ItemProps & { columns: ItemColumn[] };

const noteOf = ({ item, columns }: CellsProps) => columns.find(({ note }) => note)?.note?.(item);

function cellsOf(columns: ItemColumn[], item: Item) {
  return columns.map((column) => (
    <div key={column.header} role="gridcell" className={`item-cell item-${column.kind}`}>
      {column.cell(item)}
    </div>
  ));
}

function DesktopCells(props: CellsProps) {
  const { item, columns } = props;
  return (
    <>
      <div role="gridcell">
        <Check {...props} />
      </div>
      <div role="gridcell" className="item-name">
        <RowThumbnail item={item} iconSize={22} />
        <Name {...props} note={noteOf(props)} />
        <Marks {...props} />
        <ItemTags attributes={item.attributes} />
      </div>
      {cellsOf(columns, item)}
      <div role="gridcell">
        <MenuButton {...props} />
      </div>
    </>
  );
}

/** The name has the whole width. Everything else about the item is on a line below it. */
function PhoneCells(props: CellsProps) {
  const { item, columns, selection } = props;
  const fact = (kind: ItemColumn['kind']) => columns.find((one) => one.kind === kind)?.cell(item);
  const location = fact('location');
  const actions = columns.filter(({ kind }) => kind === 'action');
  return (
    <>
      <div role="gridcell" className="item-summary">
        <RowThumbnail item={item} iconSize={34} />
        <div className="grow">
          <div className="item-name">
            <Name {...props} />
          </div>
          <div className="item-facts">
            {noteOf(props) || (
              <span className="item-date-size">
                <span>{fact('time')}</span>
                <span className="truncate">{location}</span>
                <span>{(location && fact('person')) || fact('size')}</span>
              </span>
            )}
            <Marks {...props} />
            <ItemTags attributes={item.attributes} />
          </div>
        </div>
      </div>
      {cellsOf(actions, item)}
      <div role="gridcell">
        {selection.isActive ? <Check {...props} /> : <MenuButton {...props} />}
      </div>
    </>
  );
}

export function ItemRow(props: CellsProps & { top: number; rowIndex: number }) {
  const Cells = usePhone() ? PhoneCells : DesktopCells;
  return (
    <div
      role="row"
      aria-rowindex={props.rowIndex}
      className="item item-row"
      style={{ top: props.top }}
      {...useItemProps(props)}
    >
      <Cells {...props} />
    </div>
  );
}

export function ItemTile(props: ItemProps) {
  const isPhone = usePhone();
  return (
    <div role="gridcell" className="item item-tile" {...useItemProps(props)}>
      <Thumbnail item={props.item} />
      {(!isPhone || props.selection.isActive) && <Check {...props} />}
      <div className="row">
        <div className="item-name">
          {!isPhone && <FileIcon item={props.item} />}
          <Name {...props} />
          <Marks {...props} />
        </div>
        <MenuButton {...props} />
      </div>
    </div>
  );
}

/** Stands in for an item whose page has not arrived. */
export function Placeholder({ id }: { id: string }) {
  return (
    <div id={id} role="gridcell" className="item-placeholder">
      <span className="visually-hidden">{commonText.loading}</span>
    </div>
  );
}
