import type { ReactNode } from 'react';

import { createStore, useStore } from '../store';

/** The dialog of `takenNames.tsx`, which loads on demand. */
export const nameQuestion = createStore<ReactNode>(null);

export const NameQuestion = () => useStore(nameQuestion);
