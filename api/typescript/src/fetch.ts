// One attempt of a request: sending it, its timeout, and reading its response.
import { isBrowser } from './credentials.js';
import { NetworkError, ScaiDriveError } from './errors.js';
import { abortable, onAbort } from './signals.js';

export interface FetchInit extends Omit<RequestInit, 'headers' | 'method' | 'signal'> {
  method: string;
  headers: Headers;
  signal: AbortSignal;
  /** Receives the part of the body that was sent, from 0 to 1. `fetch` ignores it. */
  onUploadProgress?: (fraction: number) => void;
}

export type Fetch = (url: string, init: FetchInit) => Promise<Response>;

/** Where progress is not visible, a body gets as long as it takes at this rate. */
const SLOWEST_BYTES_PER_MS = 16;
const TIMER_MS_MAX = 2 ** 31 - 1;

/** The platform's `fetch`, or `XMLHttpRequest` for an upload whose progress is wanted. */
export function defaultFetch(url: string, init: FetchInit): Promise<Response> {
  const hasProgress = init.onUploadProgress && typeof XMLHttpRequest === 'function';
  return hasProgress ? sendWithProgress(url, init) : fetch(url, init);
}

function sendWithProgress(url: string, init: FetchInit): Promise<Response> {
  return new Promise<XMLHttpRequest>((resolve) => {
    init.signal.throwIfAborted();
    const xhr = new XMLHttpRequest();
    xhr.open(init.method, url);
    xhr.responseType = 'arraybuffer';
    init.headers.forEach((value, name) => xhr.setRequestHeader(name, value));
    xhr.upload.onprogress = ({ loaded, total }) => init.onUploadProgress?.(loaded / (total || 1));
    xhr.onloadend = () => resolve(xhr);
    onAbort(init.signal, () => xhr.abort());
    xhr.send(init.body as XMLHttpRequestBodyInit);
  }).then((xhr) => {
    if (xhr.status === 0) throw new TypeError('the request failed');
    const headers = new Headers();
    for (const [, name = '', value = ''] of xhr.getAllResponseHeaders().matchAll(/^(.+?): (.*)/gm))
      headers.append(name, value);
    const body = xhr.response as ArrayBuffer | null;
    return new Response(body?.byteLength ? body : null, { status: xhr.status, headers });
  });
}

function sizeOf(body: unknown): number {
  if (body instanceof FormData) {
    let size = 0;
    body.forEach((part) => (size += sizeOf(part)));
    return size;
  }
  return body instanceof Blob ? body.size : ((body as Partial<ArrayBuffer>)?.byteLength ?? 0);
}

function describeFailure(url: string, error: unknown): string {
  // The rest of a URL can hold a link's secret.
  const server = url.replace(/\/api\/v1.*/, '');
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const text = cause instanceof Error ? cause.message || (cause as { code?: string }).code : cause;
  const isForeign =
    isBrowser() && server.includes('//') && !url.startsWith(`${globalThis.origin}/`);
  const hint = isForeign ? " If the server is up, check that it allows this page's origin." : '';
  return `No complete response from ${server || 'the server'}: ${String(text)}.${hint}`;
}

export interface Attempt {
  fetch: Fetch;
  signal: AbortSignal | undefined;
  /** How long nothing may happen. */
  timeoutMs: number;
  /** How long the server may hold the request on purpose. */
  waitMs: number;
  /** Returns a successful response before its body has arrived. */
  stream: boolean;
}

/** Sends a request once. Every failure, also of a streamed body, becomes a `NetworkError`. */
export async function fetchOnce(
  url: string,
  init: Omit<FetchInit, 'signal'>,
  { fetch, signal: outer, timeoutMs, waitMs, stream }: Attempt,
): Promise<Response> {
  outer?.throwIfAborted();
  const controller = new AbortController();
  const { signal } = controller;
  const unlink = onAbort(outer, () => controller.abort(outer?.reason));
  let timer: ReturnType<typeof setTimeout> | undefined;
  const allow = (ms: number) => {
    clearTimeout(timer);
    const stall = () => controller.abort(new Error('the request timed out'));
    timer = setTimeout(stall, Math.min(ms, TIMER_MS_MAX));
  };
  const guard = async <T>(ms: number, work: () => Promise<T>): Promise<T> => {
    allow(ms);
    try {
      return await abortable(work(), signal);
    } catch (cause) {
      unlink();
      outer?.throwIfAborted();
      if (cause instanceof ScaiDriveError) throw cause;
      throw new NetworkError(describeFailure(url, cause), { cause });
    } finally {
      clearTimeout(timer);
    }
  };
  let isSending = true;
  const report = (fraction: number) => {
    if (!isSending || signal.aborted) return;
    allow(timeoutMs + waitMs);
    init.onUploadProgress?.(fraction);
  };
  const onUploadProgress = init.onUploadProgress && report;
  const response = await guard(timeoutMs + waitMs + sizeOf(init.body) / SLOWEST_BYTES_PER_MS, () =>
    fetch(url, { ...init, signal, onUploadProgress }).finally(() => (isSending = false)),
  );
  // A browser gives these statuses an empty stream, but no new response may have one.
  const reader = [204, 304].includes(response.status) ? undefined : response.body?.getReader();
  if (!reader) {
    unlink();
    return response;
  }
  const read = async () => {
    const { value } = await guard(timeoutMs, () => reader.read());
    if (!value) unlink();
    return value;
  };
  const cancel = () => {
    unlink();
    return reader.cancel().catch(() => {});
  };
  const body = stream && response.ok ? streamOf(read, cancel) : await readAll(read);
  return new Response(body, { status: response.status, headers: response.headers });
}

type Read = () => Promise<Uint8Array | undefined>;

function streamOf(read: Read, cancel: () => Promise<void>): ReadableStream<Uint8Array> {
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>) => {
    const part = await read();
    if (part) controller.enqueue(part);
    else controller.close();
  };
  return new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
}

async function readAll(read: Read): Promise<Uint8Array<ArrayBuffer> | null> {
  const parts: Uint8Array[] = [];
  for (let part; (part = await read());) parts.push(part);
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole.length > 0 ? whole : null;
}
