// What other apps shared, from the worker's staging until the user confirms or cancels. Any web
// page can post to the share target, so nothing here is trusted and nothing here uploads.
import { toHex } from '../hex';

export const FILES_MAX = 100;
/** Of one share, and of all staged shares together. */
export const BYTES_MAX = 1_000_000_000;
const SHARES_MAX = 10;
const TEXT_LENGTH_MAX = 1_000_000;
const EXPIRY_MS = 86_400_000;

export interface Received {
  title: string;
  text: string;
  url: string;
  files: File[];
}

export type Refusal = 'tooMany' | 'tooLarge' | 'notStored';

/** Stored after the content of its files, so a share that has one is complete. */
interface Summary extends Omit<Received, 'files'> {
  files: { name: string; type: string; size: number; lastModified: number }[];
}

const cacheName = (base: string) => `scaidrive:${base}:received`;
const keyOf = (base: string, id: string, part: number | 'summary') =>
  `${base}/receive/${id}/${part}`;
const idOf = (key: Request) => key.url.split('/').at(-2) ?? '';
/** An id starts with its time. A clock that was set back must not keep a share for longer. */
const isCurrent = (id: string) => Math.abs(Date.now() - parseInt(id)) < EXPIRY_MS;

async function eraseWhere(base: string, isErased: (id: string) => boolean): Promise<void> {
  if (!(await caches.has(cacheName(base)))) return;
  const cache = await caches.open(cacheName(base));
  for (const key of await cache.keys()) if (isErased(idOf(key))) await cache.delete(key);
}

export const eraseReceived = (base: string, id: string) => eraseWhere(base, (one) => one === id);
export const eraseExpired = (base: string) => eraseWhere(base, (id) => !isCurrent(id));

async function readSummary(base: string, id: string): Promise<Summary | undefined> {
  const response = await caches.match(keyOf(base, id, 'summary'), { cacheName: cacheName(base) });
  return (await response?.json()) as Summary | undefined;
}

/** Erases the oldest shares until one of `bytes` fits within the limits. */
async function makeRoom(base: string, cache: Cache, bytes: number): Promise<void> {
  const newestFirst = [...new Set((await cache.keys()).map(idOf))].sort().reverse();
  for (const [at, id] of newestFirst.entries()) {
    for (const { size } of (await readSummary(base, id))?.files ?? []) bytes += size;
    if (bytes > BYTES_MAX || at + 1 >= SHARES_MAX) await eraseReceived(base, id);
  }
}

/** Stores the form that was posted to the share target. */
export async function stage(
  base: string,
  request: Request,
): Promise<{ id: string } | { refused: Refusal }> {
  const id = `${Date.now()}-${toHex(crypto.getRandomValues(new Uint8Array(8)))}`;
  try {
    // Parsing copies the files, so the size is checked first.
    const body = await request.blob();
    if (body.size > BYTES_MAX) return { refused: 'tooLarge' };
    const form = await new Response(body, { headers: request.headers }).formData();
    // A file field without a choice is sent as an empty file without a name.
    const files = form
      .getAll('files')
      .filter((one): one is File => one instanceof File && (one.name !== '' || one.size > 0));
    if (files.length > FILES_MAX) return { refused: 'tooMany' };
    const [title = '', text = '', url = ''] = ['title', 'text', 'url']
      .map((field) => form.get(field))
      .map((value) => (typeof value === 'string' ? value : ''));
    if ((title + text + url).length > TEXT_LENGTH_MAX) return { refused: 'tooLarge' };

    const cache = await caches.open(cacheName(base));
    await makeRoom(base, cache, body.size);
    for (const [at, file] of files.entries()) {
      await cache.put(keyOf(base, id, at), new Response(file));
    }
    const listed = files.map(({ name, type, size, lastModified }) => {
      return { name, type, size, lastModified };
    });
    const summary: Summary = { title, text, url, files: listed };
    await cache.put(keyOf(base, id, 'summary'), new Response(JSON.stringify(summary)));
    return { id };
  } catch {
    await eraseReceived(base, id).catch(() => undefined);
    return { refused: 'notStored' };
  }
}

/** Returns a staged share, or null if it has expired or was erased. */
export async function readReceived(base: string, id: string): Promise<Received | null> {
  await eraseExpired(base);
  const summary = await readSummary(base, id);
  if (!summary) return null;
  const files: File[] = [];
  for (const [at, { name, type, lastModified }] of summary.files.entries()) {
    const content = await caches.match(keyOf(base, id, at), { cacheName: cacheName(base) });
    if (!content) return null;
    files.push(new File([await content.blob()], name, { type, lastModified }));
  }
  return { ...summary, files };
}
