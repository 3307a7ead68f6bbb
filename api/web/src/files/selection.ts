import { useEffect, useRef, useState } from 'react';

import { usePhone } from '../components/phone';
import { toastError } from '../components/Toast';
import { createStore } from '../store';
import type { Item } from './items';
import type { ItemSource } from './source';

export interface Selection {
  items: Item[];
  has: (item: Item) => boolean;
  /**
   * Whether the list shows its controls for a selection. On a phone, an item that is selected
   * only for its menu or its details does not count, so that the next tap still opens an item.
   */
  isActive: boolean;
  /** The position of the keyboard focus. */
  cursor: number;
  /** How often the user has moved the focus. The list scrolls to it then, and only then. */
  moves: number;
  moveCursor: (index: number) => void;
  only: (index: number) => void;
  toggle: (index: number) => void;
  /** Selects from the last item that was clicked to this one. */
  extend: (index: number) => void;
  all: () => void;
  clear: () => void;
}

/** The ids of the items that are being moved or deleted. A partly loaded list cannot notice that. */
export const departed = createStore<ReadonlySet<string>>(new Set());

export function useSelection(source: ItemSource): Selection {
  const [chosen, setChosen] = useState<ReadonlyMap<string, Item>>(new Map());
  const [focus, setFocus] = useState({ index: 0, id: '', moves: 0 });
  const [isSingle, setSingle] = useState(false);
  const isPhone = usePhone();
  const anchor = useRef(0);
  const latest = useRef(0);
  const total = source.total ?? 0;
  useEffect(
    () =>
      departed.subscribe(() =>
        setChosen((before) => new Map([...before].filter(([id]) => !departed.get().has(id)))),
      ),
    [],
  );

  // Items and positions change under the selection when other users edit the folder.
  const positions = new Map<string, number>();
  source.loaded.forEach((item, index) => item && positions.set(item.id, index));
  const isComplete = positions.size >= total;
  const items = [...chosen.values()].flatMap((item) => {
    const current = source.loaded[positions.get(item.id) ?? -1];
    return current ? [current] : isComplete ? [] : [item];
  });
  const cursor = Math.max(0, Math.min(positions.get(focus.id) ?? focus.index, total - 1));
  const isActive = items.length > 0 && !(isPhone && isSingle);

  const moveCursor = (index: number) =>
    setFocus({ index, id: source.loaded[index]?.id ?? '', moves: focus.moves + 1 });
  const choose = (next: Item[]) => {
    latest.current += 1;
    setSingle(false);
    setChosen(new Map(next.map((item) => [item.id, item])));
  };
  const chooseRange = (first: number, last: number) => {
    const turn = ++latest.current;
    source
      .fetchRange(first, last)
      .then((range) => turn === latest.current && choose(range), toastError);
  };

  return {
    items,
    isActive,
    cursor,
    moves: focus.moves,
    moveCursor,
    has: (item) => chosen.has(item.id),
    only(index) {
      const item = source.loaded[index];
      anchor.current = index;
      moveCursor(index);
      if (item) choose([item]);
      else chooseRange(index, index);
      setSingle(true);
    },
    toggle(index) {
      const item = source.loaded[index];
      if (!item) return;
      anchor.current = index;
      moveCursor(index);
      if (!isActive) return choose([item]);
      choose(chosen.has(item.id) ? items.filter(({ id }) => id !== item.id) : [...items, item]);
    },
    extend(index) {
      if (items.length === 0) anchor.current = cursor;
      moveCursor(index);
      chooseRange(Math.min(anchor.current, index), Math.max(anchor.current, index));
    },
    all: () => chooseRange(0, total - 1),
    clear: () => choose([]),
  };
}
