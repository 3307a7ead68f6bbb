import type { Page } from '@playwright/test';

/**
 * Returns the stores of the page's origin in which `text` occurs, in a key, a name or content. It
 * searches Cache Storage, IndexedDB, OPFS, and local and session storage.
 */
export function storesWith(page: Page, text: string): Promise<string[]> {
  return page.evaluate(async (wanted) => {
    const found = new Set<string>();
    const has = async (value: unknown): Promise<boolean> => {
      if (value instanceof Blob) return has([await value.text(), (value as File).name]);
      if (value instanceof ArrayBuffer || ArrayBuffer.isView(value))
        return has(new TextDecoder().decode(value));
      if (typeof value !== 'object' || value === null) return String(value).includes(wanted);
      const parts: unknown[] = value instanceof Map ? [...value] : Object.entries(value).flat();
      return (await Promise.all(parts.map(has))).includes(true);
    };
    const search = async (store: string, value: unknown) => (await has(value)) && found.add(store);
    const result = <T>(request: IDBRequest<T>) =>
      new Promise<T>((succeed, fail) => {
        request.onsuccess = () => succeed(request.result);
        request.onerror = () => fail(new Error(request.error?.message));
      });

    await search('local', { ...localStorage });
    await search('session', { ...sessionStorage });
    for (const name of await caches.keys()) {
      const cache = await caches.open(name);
      for (const key of await cache.keys()) {
        const response = await cache.match(key);
        await search('cache', [key.url, [...(response?.headers ?? [])], await response?.blob()]);
      }
    }
    for (const { name = '' } of await indexedDB.databases()) {
      const request = indexedDB.open(name);
      // The app has deleted it since the listing.
      request.onupgradeneeded = () => request.transaction?.abort();
      const database = await result(request).catch(() => undefined);
      for (const store of database?.objectStoreNames ?? []) {
        const rows = database?.transaction(store).objectStore(store);
        const all = rows && (await Promise.all([result(rows.getAllKeys()), result(rows.getAll())]));
        await search('indexedDB', all).catch(() => found.add('unreadable'));
      }
      database?.close();
    }
    const walk = async (folder: FileSystemDirectoryHandle) => {
      for await (const [name, entry] of folder as unknown as AsyncIterable<
        [string, FileSystemDirectoryHandle | FileSystemFileHandle]
      >) {
        await search('opfs', [name, entry.kind === 'file' ? await entry.getFile() : '']);
        if (entry.kind === 'directory') await walk(entry);
      }
    };
    await walk(await navigator.storage.getDirectory());
    return [...found].sort();
  }, text);
}
