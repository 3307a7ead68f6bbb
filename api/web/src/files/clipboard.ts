// Ctrl+V pastes what was copied last: items of the app, or files from the system's clipboard.
import { useEffect, useEffectEvent } from 'react';

import { toast } from '../components/Toast';
import { filesText } from '../messages';
import { hasModifier, isForPage, useGlobalKeys } from '../shell/keys';
import { createStore, useStore } from '../store';
import { uploaderTo } from '../upload/checked';
import type { Item, Place } from './items';
import { copyItems, moveItems, subjectOf } from './operations';

interface Content {
  mode: 'move' | 'copy';
  items: Item[];
  /** The system's clipboard got their names, so any file in it was copied later. */
  hasReplacedSystem: boolean;
}

const clipboard = createStore<Content | undefined>(undefined);

/** Call it while the key is being handled, and do not prevent its default. */
export function putOnClipboard(mode: Content['mode'], items: Item[]): void {
  clipboard.set({ mode, items, hasReplacedSystem: false });
  toast(filesText.onClipboard[mode](subjectOf(items)));
  const type = mode === 'move' ? 'cut' : 'copy';
  const replace = (event: ClipboardEvent) => {
    event.preventDefault();
    event.clipboardData?.setData('text/plain', items.map(({ name }) => name).join('\n'));
    clipboard.set({ mode, items, hasReplacedSystem: true });
  };
  document.addEventListener(type, replace);
  setTimeout(() => document.removeEventListener(type, replace));
}

/** Handles Ctrl+V in a folder. Returns the action for a menu, if the app has items to paste. */
export function usePaste(place: Place | undefined, name: string): (() => void) | undefined {
  const content = useStore(clipboard);
  const paste = () => {
    if (!content || !place) return;
    if (content.mode === 'move') clipboard.set(undefined);
    void (content.mode === 'move' ? moveItems : copyItems)(content.items, place, name);
  };
  useGlobalKeys((event) => {
    if (!content || !hasModifier(event) || event.key !== 'v') return;
    if (content.hasReplacedSystem && !event.repeat) return;
    event.preventDefault();
    if (!event.repeat) paste();
  });
  const onPaste = useEffectEvent((event: ClipboardEvent) => {
    const files = [...(event.clipboardData?.files ?? [])];
    if (!place || !isForPage(event)) return;
    if (files.length === 0) return paste();
    clipboard.set(undefined);
    uploaderTo(place, name, { showsReaders: true })(
      files.map((file) => ({ path: file.name, file })),
    );
  });
  useEffect(() => {
    const listener = (event: ClipboardEvent) => onPaste(event);
    document.addEventListener('paste', listener);
    return () => document.removeEventListener('paste', listener);
  }, []);
  return content && paste;
}
