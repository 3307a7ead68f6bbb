import { useQuery } from '@tanstack/react-query';
import { createContext, useContext } from 'react';

import { api, fetchAll, type Schemas } from '../api/client';
import { invalidate } from '../api/queries';
import type { Item, Place } from './items';

export type Lock = Schemas['Lock'];

/** Locks are not in the change feed, so an open folder asks for them at this interval. */
export const REFETCH_MS = 30_000;
const NONE: Lock[] = [];

/** The locks that concern the items of the open folder. */
export const FolderLocks = createContext(NONE);

export function useFolderLocks(folder: Place | undefined): Lock[] {
  const { shareId: id = '', folderId: folder_id } = folder ?? {};
  const queryFn = () =>
    fetchAll(
      (page) =>
        api.GET('/api/v1/shares/{id}/locks', {
          params: { path: { id }, query: { ...page, folder_id } },
        }),
      (page) => page.locks,
    );
  const queryKey = ['locks', id, folder_id];
  return (
    useQuery({ queryKey, queryFn, enabled: !!folder, refetchInterval: REFETCH_MS }).data ?? NONE
  );
}

/** Returns an item's own locks first, then the recursive locks of the folders above it. */
export function locksOf(item: Item, locks: Lock[]): Lock[] {
  const isAbove = ({ is_recursive, path }: Lock) =>
    is_recursive && (path === '/' || item.path.startsWith(`${path}/`));
  return [...locks.filter((lock) => lock.resource_id === item.id), ...locks.filter(isAbove)];
}

export function useLocksOf(item: Item): Lock[] {
  return locksOf(item, useContext(FolderLocks));
}

async function change(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } finally {
    await invalidate(['locks']);
  }
}

export function lockItem({ type, id }: Item, body: Schemas['CreateLock']): Promise<void> {
  const route = type === 'file' ? '/api/v1/files/{id}/locks' : '/api/v1/folders/{id}/locks';
  return change(api.POST(route, { params: { path: { id } }, body }));
}

export function removeLocks(locks: Lock[], force: boolean): Promise<void> {
  const remove = ({ share_id: id, id: lock_id }: Lock) =>
    api.DELETE('/api/v1/shares/{id}/locks/{lock_id}', {
      params: { path: { id, lock_id }, query: { force } },
    });
  return change(Promise.all(locks.map(remove)));
}
