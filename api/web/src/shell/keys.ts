import { useEffect, useEffectEvent } from 'react';

const OWNS_INPUT =
  'input:not([type=checkbox]), textarea, select, [contenteditable], [role=menu], [role=dialog]';

/** Whether a key or a paste is meant for the page, and not for a field, a menu or a dialog. */
export function isForPage(event: Event): boolean {
  const isOwned = event.target instanceof Element && event.target.closest(OWNS_INPUT);
  return !isOwned && !event.defaultPrevented;
}

/** Handles keys pressed anywhere, except in text fields, menus and dialogs. */
export function useGlobalKeys(handler: (event: KeyboardEvent) => void): void {
  const handle = useEffectEvent(handler);
  useEffect(() => {
    const listener = (event: KeyboardEvent) => {
      if (isForPage(event)) handle(event);
    };
    document.addEventListener('keydown', listener);
    return () => document.removeEventListener('keydown', listener);
  }, []);
}

/** Whether Ctrl is held, or Command on a Mac. */
export function hasModifier(event: { ctrlKey: boolean; metaKey: boolean }): boolean {
  return event.ctrlKey || event.metaKey;
}
