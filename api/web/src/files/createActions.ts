import { useEffect } from 'react';

import type { MenuEntry } from '../components/Menu';
import { createStore } from '../store';

/** What the user can upload or create in the open folder. `undefined` if there is nothing. */
export const createActions = createStore<MenuEntry[] | undefined>(undefined);

/** Offers these actions to the shell while the calling component is shown. */
export function usePublishCreateActions(entries: MenuEntry[] | undefined): void {
  useEffect(() => {
    createActions.set(entries);
    return () => createActions.set(undefined);
  }, [entries]);
}
