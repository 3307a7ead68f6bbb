// The one rule that keeps open pages true: after a change, everything on the screen is read again.
import { createStore } from '../store';
import { invalidate, queryClient } from './queries';

/** A dialog that has made a change closes first, so that it does not ask for what is gone. */
const SETTLE_MS = 250;
const PAUSE_MS = 450;
const UPLOAD_PAUSE_MS = 3000;

/** Counts the large operations that run. Their many changes cause one refresh at the end. */
export const bulkJobs = createStore(0);

/** Set while a large tree is uploaded. It can take hours, so refreshes are only slowed down. */
export const isUploadingMany = createStore(false);

const stale = new Set<string>();
let isRefreshing = false;

const sleep = (ms: number) => new Promise((resume) => setTimeout(resume, ms));

/** Refetches the queries under these keys. Bursts of changes cause one refetch at a time. */
export async function refresh(keys: string[]): Promise<void> {
  keys.forEach((key) => stale.add(key));
  if (isRefreshing) return;
  isRefreshing = true;
  while (stale.size > 0) {
    await sleep(SETTLE_MS);
    const due = [...stale];
    stale.clear();
    await Promise.all(due.map((key) => invalidate([key], { keepsSnapshots: true })));
    await sleep(isUploadingMany.get() ? UPLOAD_PAUSE_MS : PAUSE_MS);
  }
  isRefreshing = false;
}

/** Refetches every query except searches, which can cost money, and snapshots. */
export function refreshAll(): void {
  const queries = queryClient.getQueryCache().getAll();
  const roots = queries.map(({ queryKey }) => String(queryKey[0]));
  void refresh(roots.filter((root) => root !== 'search'));
}
