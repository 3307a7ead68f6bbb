import { createStore } from '../store';

/** True while the server cannot be reached. `shell/live.ts` keeps it current. */
export const offline = createStore(false);
