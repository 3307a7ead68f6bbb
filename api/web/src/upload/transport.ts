// How uploads reach the server: a few requests at a time, repeated for as long as it takes.
import {
  defaultFetch,
  type FetchInit,
  type RetryPolicy,
  type Transport,
  withRetries,
} from 'scaidrive';

import { requireTabUser, sessionExpired, transport } from '../api/client';
import { offline } from '../api/connection';
import { ApiError, toAppError } from '../api/errors';
import { createStore } from '../store';

/** Browsers open six connections to a host. This leaves one for live changes and one for clicks. */
const REQUESTS_MAX = 4;
const STALL_MS = 120_000;

/** How many requests wait to be repeated. */
export const waiting = createStore(0);
/** How many such waits have ended. */
export const interruptions = createStore(0);

function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resume) => {
    const end = () => {
      clearTimeout(timer);
      unsubscribe();
      signal?.removeEventListener('abort', end);
      resume();
    };
    const timer = setTimeout(end, ms);
    const unsubscribe = offline.subscribe(end);
    signal?.addEventListener('abort', end);
  });
}

const ENDLESS: RetryPolicy = {
  attempts: Infinity,
  firstPauseMs: 250,
  longestPauseMs: 10_000,
  isTransient(failure) {
    const error = toAppError(failure);
    return error instanceof ApiError && (error.isTransient || error.status === 401);
  },
  async wait(ms, signal) {
    waiting.set(waiting.get() + 1);
    do await pause(sessionExpired.get() ? 250 : ms, signal);
    while (sessionExpired.get() && !signal?.aborted);
    waiting.set(waiting.get() - 1);
    interruptions.set(interruptions.get() + 1);
  },
};

/** Repeats a request until the connection, the cluster or the sign-in is back. */
export function persist<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  return withRetries(ENDLESS, signal, attempt);
}

let active = 0;
const queued: (() => void)[] = [];

/** Makes requests with file content take turns. Only those report their progress. */
async function fetchInTurn(url: string, init: FetchInit): Promise<Response> {
  const { onUploadProgress } = init;
  if (!onUploadProgress) return defaultFetch(url, init);
  if (active < REQUESTS_MAX) active += 1;
  else {
    // The transport would take a long wait for a stalled request.
    const reports = setInterval(onUploadProgress, STALL_MS / 4, 0);
    await new Promise<void>((resume) => queued.push(resume));
    clearInterval(reports);
  }
  try {
    // The user may have signed out since the request was queued.
    await requireTabUser();
    return await defaultFetch(url, init);
  } finally {
    const next = queued.shift();
    if (next) next();
    else active -= 1;
  }
}

/** Returns the transport for the package's upload functions. It throws the package's errors. */
export function uploadTransport(): Transport {
  return transport.with({ retry: ENDLESS, timeoutMs: STALL_MS, fetch: fetchInTurn });
}
