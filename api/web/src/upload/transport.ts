import { CSRF_HEADER, renewSession, requireTabUser, sessionExpired } from '../api/client';
import { offline } from '../api/connection';
import { ApiError, UserError } from '../api/errors';
import { uploadText } from '../messages';
import { createStore } from '../store';

/** Browsers open six connections to a host. This leaves one for live changes and one for clicks. */
const REQUESTS_MAX = 4;
const STALL_MS = 120_000;
const BACKOFF_MAX_MS = 10_000;

/** How many requests wait to be repeated. */
export const waiting = createStore(0);
/** How many such waits have ended. */
export const interruptions = createStore(0);

function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resume) => {
    const end = () => {
      clearTimeout(timer);
      unsubscribe();
      signal.removeEventListener('abort', end);
      resume();
    };
    const timer = setTimeout(end, ms);
    const unsubscribe = offline.subscribe(end);
    signal.addEventListener('abort', end);
  });
}

/** Repeats a request until the connection, the cluster or the sign-in is back. */
export async function persist<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  for (let delay = 250; ; delay = Math.min(2 * delay, BACKOFF_MAX_MS)) {
    signal.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof ApiError && (error.isTransient || error.status === 401))) throw error;
    }
    waiting.set(waiting.get() + 1);
    do await pause(sessionExpired.get() ? 250 : delay, signal);
    while (sessionExpired.get() && !signal.aborted);
    waiting.set(waiting.get() - 1);
    interruptions.set(interruptions.get() + 1);
  }
}

/** Reads a file, which fails if it was changed or removed after the user chose it. */
export async function read(file: Blob): Promise<ArrayBuffer> {
  try {
    return await file.arrayBuffer();
  } catch {
    throw new UserError(uploadText.unreadable);
  }
}

interface SendOptions {
  signal: AbortSignal;
  headers: Record<string, string>;
  /** Receives the part of the body that was sent, from 0 to 1. */
  onProgress: (fraction: number) => void;
}

/** Uses XMLHttpRequest because `fetch` reports no upload progress. */
function post(
  url: string,
  body: Blob | FormData,
  { signal, headers, onProgress }: SendOptions,
): Promise<Response> {
  signal.throwIfAborted();
  return new Promise((succeed, fail) => {
    const xhr = new XMLHttpRequest();
    const abort = () => xhr.abort();
    let stall = setTimeout(abort, STALL_MS);
    xhr.open('POST', url);
    for (const [name, value] of Object.entries({ ...headers, ...CSRF_HEADER }))
      xhr.setRequestHeader(name, value);
    xhr.upload.onprogress = ({ loaded, total }) => {
      clearTimeout(stall);
      stall = setTimeout(abort, STALL_MS);
      onProgress(total > 0 ? loaded / total : 0);
    };
    xhr.onloadend = () => {
      clearTimeout(stall);
      signal.removeEventListener('abort', abort);
      if (xhr.status === 0) fail(new ApiError(0));
      else succeed(new Response(xhr.responseText || null, { status: xhr.status }));
    };
    signal.addEventListener('abort', abort);
    xhr.send(body);
  });
}

let active = 0;
const queued: (() => void)[] = [];

/** Sends file content, and returns the JSON response. */
export async function send<T>(
  url: string,
  body: Blob | FormData,
  options: SendOptions,
): Promise<T> {
  if (active < REQUESTS_MAX) active += 1;
  else await new Promise<void>((resume) => queued.push(resume));
  try {
    await requireTabUser();
    let response = await post(url, body, options);
    if (response.status === 401 && (await renewSession()))
      response = await post(url, body, options);
    if (!response.ok) throw await ApiError.from(response);
    return (await response.json()) as T;
  } finally {
    const next = queued.shift();
    if (next) next();
    else active -= 1;
  }
}
