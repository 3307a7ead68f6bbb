import createClient from 'openapi-fetch';

import { toHex } from '../hex';
import { eraseUnasked } from '../installed/erase';
import { localOwner, readLocal } from '../installed/local';
import { createStore } from '../store';
import { BASE } from './base';
import { offline } from './connection';
import { ApiError } from './errors';
import type { components, paths } from '../../generated/schema';

export type Schemas = components['schemas'];

const SESSION = `${BASE}/api/v1/auth/session`;
/** The server refuses cookie-authenticated writes without this header. Other sites cannot set it. */
export const CSRF_HEADER = { 'X-Requested-With': 'ScaiDrive' };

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
  const response = await reach(`${BASE}/api/v1/users/me`, {});
  if (response.status === 401) return false;
  if (!response.ok) throw await ApiError.from(response);
  const isSame = ((await response.json()) as Schemas['Me']).id === tabUser;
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
    const response = await reach(`${SESSION}/refresh`, { method: 'POST', headers: CSRF_HEADER });
    if (!response.ok && response.status !== 401) throw await ApiError.from(response);
    const isRenewed = response.ok && (await confirmTabUser());
    sessionExpired.set(!isRenewed);
    return isRenewed;
  };
  renewal ??= inTurn(renew).finally(() => (renewal = undefined));
  return renewal;
}

async function reach(input: Request | string, init: RequestInit): Promise<Response> {
  try {
    return await fetch(input, init);
  } catch (error) {
    if (error instanceof DOMException && error.name === 'AbortError') throw error;
    throw new ApiError(0);
  }
}

/** Like `fetch`, but renews an expired sign-in and throws `ApiError` for every failure. */
export async function request(input: Request | string, init: RequestInit = {}): Promise<Response> {
  const isUrl = typeof input === 'string';
  const headers = { ...Object.fromEntries(new Headers(isUrl ? init.headers : input.headers)) };
  const attempt = () =>
    reach(isUrl ? input : input.clone(), { ...init, headers: { ...headers, ...CSRF_HEADER } });
  if (!/\/auth\/(session|wipe\/\w+)$/.test(isUrl ? input : input.url)) await requireTabUser();
  let response = await attempt();
  if (response.status === 401 && (await renewSession())) response = await attempt();
  if (!response.ok) throw await ApiError.from(response);
  return response;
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
export const api = createClient<paths>({ baseUrl: BASE, fetch: (input) => request(input) });

/** Returns the body of a response. Failures have already been thrown by `request`. */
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

/** Returns 128 random bits in hex. `crypto.randomUUID` is missing over plain HTTP. */
export function randomId(): string {
  return toHex(crypto.getRandomValues(new Uint8Array(16)));
}
