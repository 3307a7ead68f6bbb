// Registers the service worker. Only installing the app or marking a file leads here, so other
// visitors have no worker and download nothing for it.
import { BASE } from '../api/base';

/** Browsers offer workers only over HTTPS and on localhost. */
export const canKeepShell = 'serviceWorker' in navigator;

/** Resolves when `worker` is active or has failed to install. */
function settled(worker: ServiceWorker): Promise<void> {
  return new Promise((resolve) => {
    const check = () => ['activated', 'redundant'].includes(worker.state) && resolve();
    worker.addEventListener('statechange', check);
    check();
  });
}

async function newestWorker(): Promise<ServiceWorker | null> {
  const registration = await navigator.serviceWorker.register(`${BASE}/sw.js`);
  // Without a network, the worker that is there is the newest.
  if (registration.active && navigator.onLine) await registration.update().catch(() => undefined);
  const worker = registration.installing ?? registration.waiting ?? registration.active;
  if (worker) await settled(worker);
  return registration.active;
}

/**
 * Stores all that the app needs to start and to preview files without a network, in every language.
 * From then on, the stored copy follows the server's upgrades. Does nothing unless `canKeepShell`,
 * and rejects if the files could not be stored.
 */
export async function keepShell(): Promise<void> {
  if (!canKeepShell) return;
  const worker = await newestWorker();
  const isStored = await new Promise((resolve) => {
    if (!worker) return resolve(false);
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = ({ data }) => resolve(data);
    worker.addEventListener('statechange', () => resolve(false));
    worker.postMessage(import.meta.url, [port2]);
  });
  if (!isStored) throw new Error('the app could not be stored');
}
