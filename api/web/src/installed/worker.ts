// The service worker, built as `sw.js`. It stores the app's own files and stages shares. It stores
// no response to a request of a page, and its own requests carry no credentials.
import { eraseExpired, stage } from './received';
import { isView } from './views';

/** Set by plugin.ts. `entry` is the script that this build's page loads. */
declare const BUILD: { version: string; entry: string; files: string[] };

// TypeScript cannot load its declarations for workers together with those for pages.
interface WorkerEvent {
  waitUntil: (work: Promise<unknown>) => void;
}
interface WorkerEvents {
  install: WorkerEvent;
  activate: WorkerEvent;
  message: WorkerEvent & MessageEvent<string>;
  fetch: WorkerEvent & { request: Request; respondWith: (response: Promise<Response>) => void };
}
declare const self: {
  skipWaiting: () => Promise<void>;
  clients: { claim: () => Promise<void>; matchAll: () => Promise<unknown[]> };
  addEventListener: <Type extends keyof WorkerEvents>(
    type: Type,
    listener: (event: WorkerEvents[Type]) => void,
  ) => void;
};

const BASE = location.pathname.replace(/\/sw\.js$/, '');
const SHELLS = `scaidrive:${BASE}:shell:`;
const SHELL = SHELLS + BUILD.version;
const PAGE = `${BASE}/`;
/** How long a page waits for the server before the stored one is used. */
const NETWORK_WAIT_MS = 4000;
const PARALLEL_DOWNLOADS = 4;

const storedPage = (cacheName = SHELL) => caches.match(PAGE, { cacheName, ignoreVary: true });
const storedAsset = (url: string) => caches.match(url, { ignoreVary: true });

/** Returns the caches of other builds, oldest first. */
async function otherShells(): Promise<string[]> {
  return (await caches.keys()).filter((name) => name.startsWith(SHELLS) && name !== SHELL);
}

async function download(url: string): Promise<Response> {
  const isPage = url === PAGE;
  const cache = isPage ? 'no-store' : 'default';
  const response = await fetch(url, { credentials: 'omit', redirect: 'error', cache });
  // A proxy may send a page of its own with any status, and another node may run another build.
  const isExpected = isPage
    ? (await response.clone().text()).includes(BUILD.entry)
    : !response.headers.get('Content-Type')?.includes('text/html');
  if (response.status !== 200 || !isExpected) throw new Error(`unexpected response for ${url}`);
  return response;
}

/** Stores the page last, so a cache that has it is complete. */
async function storeShell(): Promise<void> {
  if (await storedPage()) return;
  const page = await download(PAGE);
  const cache = await caches.open(SHELL);
  const missing = BUILD.files.map((file) => `${BASE}/${file}`);
  const storeMissing = async () => {
    for (let url; (url = missing.pop());) {
      // The name of an asset changes with its content, so an older build's copy is the same.
      await cache.put(url, (await storedAsset(url)) ?? (await download(url)));
    }
  };
  await Promise.all(Array.from({ length: PARALLEL_DOWNLOADS }, storeMissing));
  await cache.put(PAGE, page);
}

/** If this fails, the previous worker stays with its complete shell until the next attempt. */
async function install(): Promise<void> {
  for (const name of await otherShells()) if (await storedPage(name)) await storeShell();
  await self.skipWaiting();
}

/** Keeps the last complete shell, because an open page of that build still loads its viewers. */
async function activate(): Promise<void> {
  let isKept = false;
  for (const name of (await otherShells()).reverse()) {
    if (!isKept && (await storedPage(name))) isKept = true;
    else await caches.delete(name);
  }
  await self.clients.claim();
}

/** `script` is a file of the build that the calling page runs. */
async function keep(script: string): Promise<void> {
  await storeShell();
  const isCurrent = BUILD.files.some((file) => script.endsWith(file));
  if (!isCurrent || (await self.clients.matchAll()).length > 1) return;
  for (const name of await otherShells()) await caches.delete(name);
}

async function loadPage(request: Request): Promise<Response> {
  const fresh = fetch(request);
  const wait = new Promise<undefined>((resolve) => setTimeout(resolve, NETWORK_WAIT_MS));
  const response = await Promise.race([fresh.catch(() => undefined), wait]);
  if (response && response.status < 500) return response;
  return (await storedPage().catch(() => undefined)) ?? fresh;
}

async function loadAsset(request: Request): Promise<Response> {
  return (await storedAsset(request.url).catch(() => undefined)) ?? fetch(request);
}

async function receive(request: Request): Promise<Response> {
  const query = new URLSearchParams(await stage(BASE, request));
  return Response.redirect(`${BASE}/receive?${query}`, 303);
}

self.addEventListener('install', (event) => event.waitUntil(install()));
self.addEventListener('activate', (event) => event.waitUntil(activate()));

self.addEventListener('message', (event) => {
  const reply = (isStored: boolean) => () => event.ports[0]?.postMessage(isStored);
  event.waitUntil(keep(event.data).then(reply(true), reply(false)));
});

self.addEventListener('fetch', (event) => {
  const { request } = event;
  const { origin, pathname } = new URL(request.url);
  if (origin !== location.origin || !pathname.startsWith(PAGE)) return;
  const path = pathname.slice(BASE.length);
  // A frame is left out, so that a page cannot stage files without the user seeing it.
  const isWindow = request.destination === 'document';
  if (request.method === 'POST' && isWindow && path === '/receive') {
    event.respondWith(receive(request));
  } else if (request.method === 'GET' && isWindow && isView(path)) {
    event.respondWith(loadPage(request));
    event.waitUntil(eraseExpired(BASE));
  } else if (request.method === 'GET' && path.startsWith('/assets/')) {
    event.respondWith(loadAsset(request));
  }
});
