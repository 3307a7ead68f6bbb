// Ctrl+V pastes what was copied last: items of the app, or files from the system's clipboard.
import { useEffect, useEffectEvent } from 'react';

import { toast } from '../components/Toast';
import { filesText } from '../messages';
import { hasModifier, isForPage, useGlobalKeys } from '../shell/keys';
import { createStore, useStore } from '../store';
import { uploaderTo } from '../upload/checked';
import type { Item, Place } from './items';
import { copyItems, moveItems, subjectOf } from './operations';
import { fetchItem } from './queries';
import { departed } from './selection';

interface Content {
  mode: 'move' | 'copy';
  items: Item[];
  /** What the system's clipboard got. If it has anything else, that was copied later. */
  names?: string;
  dismissHint: () => void;
}

const REREAD_MAX = 20;

const clipboard = createStore<Content | undefined>(undefined);

/** Call it while the key is being handled, and do not prevent its default. */
export function putOnClipboard(mode: Content['mode'], items: Item[]): void {
  clipboard.get()?.dismissHint();
  const dismissHint = toast(filesText.onClipboard[mode](subjectOf(items)));
  clipboard.set({ mode, items, dismissHint });
  const type = mode === 'move' ? 'cut' : 'copy';
  const replace = (event: ClipboardEvent) => {
    const names = items.map(({ name }) => name).join('\n');
    event.preventDefault();
    event.clipboardData?.setData('text/plain', names);
    clipboard.set({ mode, items, names, dismissHint });
  };
  document.addEventListener(type, replace);
  setTimeout(() => document.removeEventListener(type, replace));
}

/** A few items are read again, since a colleague may have renamed or moved them meanwhile. */
async function pasteItems(content: Content, place: Place, name: string): Promise<void> {
  const reread = (item: Item) => fetchItem(item.type, item.id).catch(() => item);
  const items =
    content.items.length > REREAD_MAX
      ? content.items
      : await Promise.all(content.items.map(reread));
  if (content.mode === 'copy') return copyItems(items, place, name);
  // The cut ends when the move starts, and not if the user cancels a question.
  const stop = departed.subscribe(() => clipboard.get() === content && clipboard.set(undefined));
  await moveItems(items, place, name);
  stop();
}

/** Handles Ctrl+V in a folder. Returns the action for a menu, if the app has items to paste. */
export function usePaste(place: Place | undefined, name: string): (() => void) | undefined {
  const content = useStore(clipboard);
  const paste = () => {
    if (!content || !place) return;
    content.dismissHint();
    void pasteItems(content, place, name);
  };
  useGlobalKeys((event) => {
    if (!content || !hasModifier(event) || event.key !== 'v') return;
    if (content.names !== undefined && !event.repeat) return;
    event.preventDefault();
    if (!event.repeat) paste();
  });
  const onPaste = useEffectEvent((event: ClipboardEvent) => {
    const files = [...(event.clipboardData?.files ?? [])];
    if (!place || !isForPage(event)) return;
    const text = event.clipboardData?.getData('text/plain').replaceAll('\r\n', '\n');
    if (files.length === 0 && text === content?.names) return paste();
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
