import {
  createApi,
  type Schemas,
  type SendOptions,
  Transport,
  type TransportOptions,
} from 'scaidrive';

import { eraseUnasked } from '../installed/erase';
import { localOwner, readLocal } from '../installed/local';
import { createStore } from '../store';
import { BASE } from './base';
import { offline } from './connection';
import { ApiError, toAppError } from './errors';

export { randomId, type Schemas } from 'scaidrive';

/** Counts the requests that may have changed something, also failed ones. */
export const ownChanges = createStore(0);

/** The requests that use POST only for their body, and those of the sign-in. */
const READS = /^\/auth\/|\/(names|check\/batch|preview|scan-states|search|sharing-marks)$/;

/** Throws the app's errors. A transport that `with` derives from it throws the package's. */
class AppTransport extends Transport {
  override send(method: string, path: string, options?: SendOptions): Promise<Response> {
    // Nothing is repeated here, so an idempotency key would only cost the server a second write.
    const sent = super.send(method, path, { isRepeatable: true, ...options }).catch((error) => {
      throw toAppError(error);
    });
    const route = path.replace(/^\/api\/v1|\?.*/g, '');
    if (['GET', 'HEAD'].includes(method) || READS.test(route)) return sent;
    return sent.finally(() => ownChanges.set(ownChanges.get() + 1));
  }
}

const OPTIONS: TransportOptions = {
  // The server refuses cookie-authenticated writes without this header. Other sites cannot set it.
  headers: { 'X-Requested-With': 'ScaiDrive' },
  // Queries and uploads have their own rules for repeating.
  retry: { attempts: 1 },
  // A copy or a deletion responds when its job has ended.
  timeoutMs: Infinity,
};

/** Neither checks nor renews the sign-in, because it is the means of doing so. */
const unchecked = new AppTransport(BASE, undefined, OPTIONS);

/** Sends requests as the tab's user, and renews an expired sign-in. */
export const transport: Transport = new AppTransport(BASE, undefined, {
  ...OPTIONS,
  beforeAttempt: (url) => /\/auth\/(session|wipe\/\w+)$/.test(url) || requireTabUser(),
  renew: renewSession,
});

function unlessSignedOut(error: unknown): undefined {
  if (!(error instanceof ApiError && error.status === 401)) throw error;
}

/** True from a failed renewal of the sign-in until the user has signed in again. */
export const sessionExpired = createStore(false);

/** True after signing out, or while another user is signed in. The tab shows and sends nothing. */
export const tabLocked = createStore(false);

let renewal: Promise<boolean> | undefined;
/** The user whose data this tab holds. Tabs share their cookies, so those may be someone else's. */
let tabUser: string | undefined;

export function setTabUser(id: string): void {
  tabUser = id;
}

/** Hides the tab's content, and leaves the page unless that would drop unsaved work. */
export function lockTab(): void {
  if (tabLocked.get()) return;
  tabLocked.set(true);
  sessionExpired.set(true);
  if (dispatchEvent(new Event('beforeunload', { cancelable: true })))
    location.replace(`${BASE}/signed-out`);
}

/** Returns whether the tab's user is signed in. Locks the tab if another user is. */
export async function confirmTabUser(): Promise<boolean> {
  if (!tabUser) return true;
  if (readLocal('signOut')) return false;
  const wasLocked = tabLocked.get();
  const me = await unchecked.json<Schemas['Me']>('GET', '/users/me').catch(unlessSignedOut);
  if (!me) return false;
  const isSame = me.id === tabUser;
  if (!isSame && localOwner() === tabUser) await eraseUnasked();
  if (!isSame) lockTab();
  // The response to a request from before the sign-out unlocks nothing.
  else if (wasLocked) tabLocked.set(false);
  return !tabLocked.get();
}

/** Keeps a request from being sent under the sign-in of the browser's next user. */
export async function requireTabUser(): Promise<void> {
  // A tab that started offline has not seen whose cookies the browser has.
  if (sessionExpired.get() || offline.get()) await confirmTabUser();
  if (tabLocked.get()) throw new ApiError(401);
}

/** Resolves when an expired sign-in has been renewed. */
export function sessionRenewed(): Promise<void> {
  return new Promise((resolve) => {
    const stop = sessionExpired.subscribe(() => {
      stop();
      resolve();
    });
  });
}

/** Runs a request that may use the refresh token. Those are single-use, so tabs take turns. */
export async function inTurn<T>(action: () => Promise<T>): Promise<T> {
  // Browsers offer locks only over HTTPS and on localhost.
  return navigator.locks ? navigator.locks.request('session', action) : action();
}

/** Renews the session cookies, and returns false if the user has to sign in again. */
export function renewSession(): Promise<boolean> {
  const renew = async () => {
    const response = await unchecked.send('POST', '/auth/session/refresh').catch(unlessSignedOut);
    const isRenewed = !!response && (await confirmTabUser());
    sessionExpired.set(!isRenewed);
    return isRenewed;
  };
  renewal ??= inTurn(renew).finally(() => (renewal = undefined));
  return renewal;
}

/** Like `fetch` for a URL that starts with `BASE`, but throws `ApiError` for every failure. */
export function request(
  url: string,
  { method = 'GET', ...options }: SendOptions & { method?: string } = {},
): Promise<Response> {
  const stream = method === 'GET';
  return transport.send(method, url.slice(BASE.length), { ...options, stream, isFromRoot: true });
}

/**
 * Throws the error that a download would get. The response to HEAD has no body, so its refusal has
 * no reason and could be a proxy's. GET then confirms it.
 */
export async function probe(url: string): Promise<void> {
  const ask = (method: string) => request(url, { method, cache: 'no-store' });
  await (await ask('HEAD').catch(() => ask('GET'))).body?.cancel();
}

/** The typed client. Wrap calls in `unwrap`: `await unwrap(api.GET('/api/v1/users/me'))`. */
export const api = createApi(transport);

/** Returns the body of a response. Failures have already been thrown by the transport. */
export async function unwrap<T>(pending: Promise<{ data?: T }>): Promise<T> {
  return (await pending).data as T;
}

/** Collects every page of a list that takes `limit` and `offset`. */
export async function fetchAll<Page extends { total: number }, Row>(
  fetchPage: (query: { limit: number; offset: number }) => Promise<{ data?: Page }>,
  rowsOf: (page: Page) => Row[],
): Promise<Row[]> {
  const rows: Row[] = [];
  for (;;) {
    const page = await unwrap(fetchPage({ limit: 100, offset: rows.length }));
    rows.push(...rowsOf(page));
    if (rowsOf(page).length === 0 || rows.length >= page.total) return rows;
  }
}
