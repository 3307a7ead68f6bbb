// What the app keeps in this browser. All of it belongs to one user, the owner.
import { promisifyRequest, type UseStore } from 'idb-keyval';

import { BASE } from '../api/base';

/** Other applications may share the origin, so names start with this. */
export const PREFIX = `scaidrive:${BASE}:`;

/** `signOut` is set until the server has confirmed one. `cancelled` holds only a user's id. */
type Key = 'owner' | 'profile' | 'offline' | 'signOut' | 'receipts' | `cancelled:${string}`;

export function readLocal<T>(key: Key): T | undefined {
  try {
    return (JSON.parse(localStorage.getItem(PREFIX + key) ?? 'null') as T) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Stores a value, or removes it. Returns false if the storage is blocked or full. */
export function writeLocal(key: Key, value?: unknown): boolean {
  try {
    if (value === undefined) localStorage.removeItem(PREFIX + key);
    else localStorage.setItem(PREFIX + key, JSON.stringify(value));
    // The browser sends this event only to the other tabs.
    dispatchEvent(new StorageEvent('storage', { key: PREFIX + key }));
    return true;
  } catch {
    return false;
  }
}

export const localOwner = () => readLocal<string>('owner');

export const OFFLINE_DATABASE = `${PREFIX}offline`;
export const RECEIVED_CACHE = `${PREFIX}received`;
export const uploadsDatabase = (userId: string) => `uploads-${userId}`;

/**
 * Opens a store that works only while the user is the owner, so that work which is still under way
 * in some tab cannot write content again after an erasure.
 */
export function openUserStore(userId: string, database: string, store: string): UseStore {
  let connection: Promise<IDBDatabase> | undefined;
  const connect = async () => {
    const request = indexedDB.open(database);
    request.onupgradeneeded = () => request.result.createObjectStore(store);
    const opened = await promisifyRequest(request);
    opened.onversionchange = opened.onclose = () => {
      opened.close();
      connection = undefined;
    };
    return opened;
  };
  return async (mode, action) => {
    if (localOwner() !== userId) throw new Error('The user’s storage was erased');
    const opened = await (connection ??= connect());
    return action(opened.transaction(store, mode).objectStore(store));
  };
}
