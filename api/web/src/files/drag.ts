import { type DragEvent, useState } from 'react';

import { toastError } from '../components/Toast';
import { createStore } from '../store';
import { uploaderTo } from '../upload/checked';
import { readDrop } from '../upload/pick';
import type { Item, Place } from './items';
import { canMoveTo, copyItems, moveItems } from './operations';

const ITEMS_TYPE = 'application/x-scaidrive-items';
/** Browsers hide the content of a drag until the drop, so it is kept here. */
const dragged = createStore<Item[]>([]);

export function startDrag(event: DragEvent, items: Item[], label: string): void {
  dragged.set(items);
  event.dataTransfer.setData(ITEMS_TYPE, '');
  event.dataTransfer.effectAllowed = 'copyMove';
  const image = Object.assign(document.createElement('div'), {
    className: 'drag-image',
    textContent: label,
  });
  document.body.append(image);
  event.dataTransfer.setDragImage(image, -8, -8);
  setTimeout(() => image.remove());
}

/** Returns the props of an element that takes dragged items, and files from the computer. */
export function useDropTarget(
  place: Place | undefined,
  name: string,
  { showsReaders = false } = {},
) {
  const [isOver, setOver] = useState(false);
  if (!place) return {};
  const hasFiles = (event: DragEvent) => event.dataTransfer.types.includes('Files');
  const isCopy = (event: DragEvent) => event.ctrlKey || event.altKey;
  const accepts = (event: DragEvent) =>
    hasFiles(event) ||
    (event.dataTransfer.types.includes(ITEMS_TYPE) &&
      dragged.get().length > 0 &&
      dragged.get().every((item) => canMoveTo(item, place)));
  return {
    'data-drop': isOver || undefined,
    onDragOver(event: DragEvent) {
      // A folder inside this element has taken the drag if the default is prevented.
      const isMine = !event.defaultPrevented && accepts(event);
      setOver(isMine);
      if (!isMine) return;
      event.preventDefault();
      event.dataTransfer.dropEffect = hasFiles(event) || isCopy(event) ? 'copy' : 'move';
    },
    onDragLeave(event: DragEvent) {
      if (!event.currentTarget.contains(event.relatedTarget as Node | null)) setOver(false);
    },
    onDrop(event: DragEvent) {
      setOver(false);
      if (event.defaultPrevented || !accepts(event)) return;
      event.preventDefault();
      if (hasFiles(event)) {
        readDrop(event.dataTransfer).then(uploaderTo(place, name, { showsReaders }), toastError);
      } else {
        void (isCopy(event) ? copyItems : moveItems)(dragged.get(), place, name);
      }
    },
  };
}
