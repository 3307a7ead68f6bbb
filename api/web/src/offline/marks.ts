// The list of offline files. Their content is handled by copies.ts, which loads on demand.
import { queryOptions } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { PREFIX, readLocal } from '../installed/local';
import { createStore } from '../store';

export interface OfflineFile {
  id: string;
  name: string;
  path: string;
  /** When the server last confirmed the access, and when the copy expires without another check. */
  checkedAt: number;
  expiresAt: number;
  /** Missing until the content has been stored. */
  stored?: { versionId: string; size: number; modifiedAt: string };
  /** Why the last download failed. */
  problem?: 'full' | 'failed';
}

export type OfflineFiles = Record<string, OfflineFile>;

export const readOfflineFiles = () => readLocal<OfflineFiles>('offline') ?? {};

/** By file id. */
export const offlineFiles = createStore<OfflineFiles>({});

export const policyQuery = queryOptions({
  queryKey: ['offline-policy'],
  queryFn: () => unwrap(api.GET('/api/v1/users/me/offline-policy')),
  staleTime: 60_000,
});

export const loadCopies = () => import('./copies');

/** Checks one marked file with the server, or all of them. */
export function refreshOfflineFiles(id?: string): void {
  const ids = Object.keys(offlineFiles.get()).filter((one) => !id || one === id);
  if (ids.length > 0)
    loadCopies()
      .then(({ refresh }) => refresh(ids))
      .catch(() => undefined);
}

export function watchOfflineFiles(): void {
  const read = () => {
    offlineFiles.set(readOfflineFiles());
    // That module enforces the expiry from the moment it loads.
    if (Object.keys(offlineFiles.get()).length > 0) loadCopies().catch(() => undefined);
  };
  addEventListener('storage', ({ key }) => (!key || key === `${PREFIX}offline`) && read());
  read();
}
