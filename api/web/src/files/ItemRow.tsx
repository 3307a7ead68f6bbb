import { Ellipsis, Star } from 'lucide-react';
import type { DragEvent, MouseEvent, ReactNode } from 'react';

import { IconButton } from '../components/Button';
import { commonText, filesText } from '../messages';
import { SharingMarks } from '../sharing/SharingMarks';
import { hasModifier } from '../shell/keys';
import { useVersionDrop } from '../upload/version';
import type { ItemColumn } from './columns';
import { startDrag, useDropTarget } from './drag';
import { FileIcon, Thumbnail } from './FileIcon';
import { type Item, placeOf, shownName } from './items';
import { ItemTags } from './ItemTags';
import { LockMark } from './LockMarks';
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
  const isOnControl = (event: MouseEvent) => !!(event.target as Element).closest('button, label');
  return {
    ...drop,
    ...versionDrop,
    id,
    'aria-selected': selection.has(item),
    'data-cursor': selection.cursor === index || undefined,
    draggable: !!onOpen,
    onDragStart(event: DragEvent) {
      const items = selection.has(item) ? selection.items : [item];
      startDrag(event, items, items.length > 1 ? filesText.items(items.length) : item.name);
    },
    onClick(event: MouseEvent) {
      if (isOnControl(event)) return;
      event.preventDefault();
      const isTouch = (event.nativeEvent as PointerEvent).pointerType === 'touch';
      if (event.shiftKey) selection.extend(index);
      else if (hasModifier(event) || (isTouch && selection.items.length > 0))
        selection.toggle(index);
      else if (onOpen && (isTouch || (event.target as Element).closest('a'))) {
        selection.moveCursor(index);
        // The second half of a double click would open whatever is now under the pointer.
        if (event.detail < 2) onOpen(item);
      } else selection.only(index);
    },
    onDoubleClick(event: MouseEvent) {
      if (!isOnControl(event) && selection.has(item)) onOpen?.(item);
    },
    onContextMenu(event: MouseEvent) {
      event.preventDefault();
      onMenu(index, { x: event.clientX, y: event.clientY });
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

function Name({ item, isFavorite, onOpen, note }: ItemProps & { note?: ReactNode }) {
  return (
    <>
      <FileIcon item={item} />
      {onOpen ? (
        <a
          className="item-link truncate"
          href={openUrl(item)}
          title={item.name}
          tabIndex={-1}
          draggable={false}
        >
          {shownName(item)}
        </a>
      ) : (
        <div className="item-lines">
          <span className="truncate" title={item.name}>
            {item.name}
          </span>
          {note}
        </div>
      )}
      {onOpen && <SharingMarks id={item.id} />}
      <LockMark item={item} />
      <OpenMark item={item} />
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

export function ItemRow(props: ItemProps & { columns: ItemColumn[]; top: number }) {
  const { item, index, columns, top } = props;
  return (
    <div
      role="row"
      aria-rowindex={index + 2}
      className="item item-row"
      style={{ top }}
      {...useItemProps(props)}
    >
      <div role="gridcell">
        <Check {...props} />
      </div>
      <div role="gridcell" className="item-name">
        <Name {...props} note={columns.find((column) => column.note)?.note?.(item)} />
        <ItemTags attributes={item.attributes} />
      </div>
      {columns.map((column) => (
        <div key={column.header} role="gridcell" className={`item-cell item-${column.kind}`}>
          {column.cell(item)}
        </div>
      ))}
      <div role="gridcell">
        <MenuButton {...props} />
      </div>
    </div>
  );
}

export function ItemTile(props: ItemProps) {
  return (
    <div role="gridcell" className="item item-tile" {...useItemProps(props)}>
      <Thumbnail item={props.item} />
      <Check {...props} />
      <div className="row">
        <div className="item-name">
          <Name {...props} />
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
