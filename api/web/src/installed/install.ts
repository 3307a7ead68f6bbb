import { createStore } from '../store';

/** Chromium's `beforeinstallprompt` event. */
export interface InstallPrompt extends Event {
  prompt: () => Promise<unknown>;
}

/** Set while the browser can install the app. Safari and Firefox never set it. */
export const installPrompt = createStore<InstallPrompt | undefined>(undefined);

/** Shows the browser's install dialog. Each event can do so once. */
export function install(): void {
  const event = installPrompt.get();
  installPrompt.set(undefined);
  event?.prompt().catch(() => undefined);
}

/** A failure leaves the app working from the network, and the next start tries again. */
export function startWorker(): void {
  import('./shell').then(({ keepShell }) => keepShell()).catch(() => undefined);
}

/** Must run before the page has loaded, when the browser sends its event. */
export function watchInstallation(): void {
  addEventListener('beforeinstallprompt', (event) => {
    event.preventDefault();
    installPrompt.set(event as InstallPrompt);
  });
  addEventListener('appinstalled', () => {
    installPrompt.set(undefined);
    startWorker();
  });
  const isInstalled = matchMedia('(display-mode: standalone)').matches;
  if (isInstalled || navigator.serviceWorker?.controller) startWorker();
}
