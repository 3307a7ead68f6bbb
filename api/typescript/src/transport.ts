// Authenticated requests, repeated until they succeed or the retry policy gives up.
import { Credentials, type TokenProvider } from './credentials.js';
import { errorFromResponse, NotFoundError, RateLimitedError, ScaiDriveError } from './errors.js';
import { defaultFetch, type Fetch, fetchOnce } from './fetch.js';
import { DEFAULT_RETRY, mergePolicy, pauseAfter, type RetryPolicy } from './retry.js';
import { abortable, eitherSignal } from './signals.js';
import type { Abortable, Token } from './types.js';

const TIMEOUT_MS = 120_000;

export interface TransportOptions extends Abortable {
  /** Replaces the platform's `fetch`, for example to add a proxy or to log requests. */
  fetch?: Fetch;
  /** Headers for every request. */
  headers?: Record<string, string>;
  retry?: Partial<RetryPolicy>;
  /** How long an attempt may make no progress: 120,000. */
  timeoutMs?: number;
  /** Is awaited before each attempt. The retry policy decides about what it throws. */
  beforeAttempt?: (url: string) => unknown;
  /** Renews a sign-in with cookies after a 401. If it returns true, the request is repeated. */
  renew?: () => Promise<boolean>;
  /** Receives the server's warnings, such as an ignored field. The default is `console.warn`. */
  onWarning?: (text: string) => void;
  /** For a page that only the key's owner can open, such as that of a desktop app. */
  dangerouslyAllowSecretInBrowser?: boolean;
}

export interface SendOptions extends Abortable {
  /** Parameters that are `undefined` or `null` are left out. */
  query?: Record<string, unknown>;
  /** Bytes, a `Blob`, `FormData` and `URLSearchParams` are sent as they are, the rest as JSON. */
  body?: unknown;
  headers?: Record<string, string>;
  retry?: Partial<RetryPolicy>;
  /** Is awaited before each attempt, after the transport's own. */
  beforeAttempt?: () => unknown;
  /** The POST can be repeated by nature, and needs no idempotency key. */
  isRepeatable?: boolean;
  /** The path starts at the server's address instead of `/api/v1`. */
  isFromRoot?: boolean;
  /** Extends the timeout by the time for which the server may hold the request. */
  waitMs?: number;
  /** Returns before the body has arrived. If that breaks, reading it throws `NetworkError`. */
  stream?: boolean;
  cache?: 'no-store' | 'no-cache';
  /** Receives 0 at each attempt and 1 on success. Browsers also report the steps between. */
  onUploadProgress?: (fraction: number) => void;
}

/** A transport, or a client that has one. */
export type Connection = Transport | { transport: Transport };

export function transportOf(connection: Connection): Transport {
  const transport = (connection as { transport?: Transport } | undefined)?.transport ?? connection;
  if (transport instanceof Transport) return transport;
  throw new TypeError('the first argument must be a Client or a Transport');
}

/** Returns 128 random bits in hex. `crypto.randomUUID` is missing over plain HTTP. */
export function randomId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Sends requests to one server with one identity. */
export class Transport {
  /** The server's address, without `/api/v1`. */
  readonly url: string;
  readonly options: Readonly<TransportOptions & { retry: RetryPolicy }>;
  #credentials: Credentials | undefined;

  /** In a page, `url` may be a path. Without a token, requests rely on the page's cookies. */
  constructor(url: string | URL, token?: TokenProvider, options: TransportOptions = {}) {
    const address = url instanceof URL ? url.href : url;
    if (typeof address !== 'string' || !/^(https?:\/\/[^/@?#\s]+)?(\/[^?#\s]*)?$/.test(address))
      throw new TypeError("the server's address must be like https://drive.example.com");
    if (!((options.timeoutMs ?? TIMEOUT_MS) > 0))
      throw new RangeError('`timeoutMs` must be positive');
    this.url = address.replace(/\/+$/, '').replace(/\/api\/v1$/, '');
    this.options = { ...options, retry: mergePolicy(DEFAULT_RETRY, options.retry) };
    if (token !== undefined)
      this.#credentials = new Credentials(token, options.dangerouslyAllowSecretInBrowser);
  }

  /** Returns a transport with the same token. Headers and retry rules merge, and signals add up. */
  with(options: TransportOptions): Transport {
    return this.#derive({
      ...options,
      headers: { ...this.options.headers, ...options.headers },
      retry: mergePolicy(this.options.retry, options.retry),
      signal: eitherSignal(this.options.signal, options.signal),
    });
  }

  /** Returns this transport without its signal, to clean up after an abort. */
  detached(): Transport {
    return this.#derive({ signal: undefined });
  }

  #derive(changes: TransportOptions): Transport {
    const derived = new Transport(this.url, undefined, { ...this.options, ...changes });
    derived.#credentials = this.#credentials;
    return derived;
  }

  /** Returns the current token. `rejected` is one that the server has just refused. */
  async token(rejected?: string): Promise<Token | undefined> {
    return this.#credentials?.current(rejected);
  }

  /** Pauses after the failed `attempt`, counted from 1, or throws its error to give up. */
  pause(attempt: number, error: unknown, signal?: AbortSignal): Promise<void> {
    const { retry, signal: own } = this.options;
    return pauseAfter(retry, attempt, error, eitherSignal(own, signal));
  }

  /** Like `send`, but returns the response's JSON, or `undefined` if it has no body. */
  async json<T>(method: string, path: string, options?: SendOptions): Promise<T> {
    return readJson<T>(await this.send(method, path, options), this.url);
  }

  /**
   * Sends a request to a path below `/api/v1`, and throws unless the status is 2xx or 304. All
   * attempts of a POST share an idempotency key.
   */
  async send(method: string, path: string, options: SendOptions = {}): Promise<Response> {
    const request = this.#prepare(method.toUpperCase(), path, options);
    const signal = eitherSignal(this.options.signal, options.signal);
    const policy = mergePolicy(this.options.retry, options.retry);
    const tokenAfter = async (rejected?: string) =>
      (await abortable(this.token(rejected), signal))?.accessToken;
    signal?.throwIfAborted();
    let token = await tokenAfter();
    let [mayRenew, mayHaveSucceeded] = [true, false];
    for (let attempt = 1; ;) {
      let failure: unknown;
      let isRefused = false;
      let isSent = false;
      try {
        await this.options.beforeAttempt?.(request.url);
        await options.beforeAttempt?.();
        isSent = true;
        const response = await this.#attempt(request, token, signal, options);
        if (response.ok || response.status === 304) return response;
        isRefused = response.status === 401;
        failure = await errorFromResponse(response, request.url);
        if (isRefused && mayRenew && (await this.options.renew?.())) {
          mayRenew = false;
          continue;
        }
      } catch (error) {
        failure = error;
      }
      // An exchange has retries of its own, so these must not repeat it.
      const renewed = isRefused && mayRenew ? await tokenAfter(token) : token;
      if (renewed !== token) {
        [token, mayRenew] = [renewed, false];
        continue;
      }
      if (request.method === 'DELETE' && mayHaveSucceeded && failure instanceof NotFoundError)
        return new Response(null, { status: 204 });
      mayHaveSucceeded ||= isSent && !isRefused && !(failure instanceof RateLimitedError);
      await pauseAfter(policy, attempt++, failure, signal);
      [token, mayRenew] = [await tokenAfter(), true];
    }
  }

  #prepare(method: string, path: string, options: SendOptions): Prepared {
    if (!path.startsWith('/')) throw new TypeError(`the path must start with a slash: ${path}`);
    const headers = new Headers(this.options.headers);
    new Headers(options.headers).forEach((value, name) => headers.set(name, value));
    if (method === 'POST' && !options.isRepeatable && !headers.has('Idempotency-Key'))
      headers.set('Idempotency-Key', randomId());
    const [body, type] = encodeBody(options.body);
    if (body !== undefined && (method === 'GET' || method === 'HEAD'))
      throw new TypeError(`${method} takes no body; pass query parameters instead`);
    if (type && !headers.has('Content-Type')) headers.set('Content-Type', type);
    const query = encodeQuery(options.query).toString();
    const base = options.isFromRoot ? this.url : `${this.url}/api/v1`;
    const url = base + path + (query && (path.includes('?') ? '&' : '?') + query);
    return { method, url, headers, body };
  }

  async #attempt(
    { method, url, body, ...request }: Prepared,
    token: string | undefined,
    signal: AbortSignal | undefined,
    { cache, onUploadProgress, waitMs = 0, stream = false }: SendOptions,
  ): Promise<Response> {
    const { fetch = defaultFetch, timeoutMs = TIMEOUT_MS, onWarning = warn } = this.options;
    const headers = new Headers(request.headers);
    if (token) headers.set('Authorization', `Bearer ${token}`);
    onUploadProgress?.(0);
    // Following a redirect would turn a POST into a GET.
    const init = { method, headers, body, cache, onUploadProgress, redirect: 'manual' as const };
    const response = await fetchOnce(url, init, { fetch, signal, timeoutMs, waitMs, stream });
    if (!response.ok) return response;
    onUploadProgress?.(1);
    const warning = response.headers.get('Warning');
    if (warning?.startsWith('299 - '))
      onWarning(`${method} ${url.slice(this.url.length).split('?')[0]}: ${warning.slice(6)}`);
    return response;
  }
}

interface Prepared {
  method: string;
  url: string;
  headers: Headers;
  body: BodyInit | undefined;
}

function warn(text: string): void {
  // eslint-disable-next-line no-console -- The request has taken effect, so it must not throw.
  console.warn(`ScaiDrive: ${text}`);
}

export async function readJson<T>(response: Response, server: string): Promise<T> {
  const text = await response.text();
  try {
    return (text ? JSON.parse(text) : undefined) as T;
  } catch (cause) {
    const advice = /^\s*</.test(text)
      ? "Check the server's address."
      : `For ${response.headers.get('Content-Type')}, use \`requestRaw\` or \`parseAs\`.`;
    throw new ScaiDriveError(`${server || 'The server'} did not return JSON. ${advice}`, { cause });
  }
}

export function encodeQuery(values: object = {}): URLSearchParams {
  const query = new URLSearchParams();
  for (const [name, all] of Object.entries(values)) {
    for (const value of [all as unknown].flat()) {
      if (value == null) continue;
      if (value instanceof Date) query.append(name, value.toISOString());
      else if (typeof value === 'object') throw new TypeError(`\`${name}\` must not be an object`);
      else query.append(name, `${value as string}`);
    }
  }
  return query;
}

/** Returns the body, and its media type unless `fetch` sets one. */
function encodeBody(body: unknown): [BodyInit | undefined, string?] {
  if (body === undefined || body instanceof FormData || body instanceof URLSearchParams)
    return [body];
  if (body instanceof Blob || body instanceof ArrayBuffer || ArrayBuffer.isView(body))
    return [body as BodyInit, 'application/octet-stream'];
  if (body instanceof ReadableStream || Symbol.asyncIterator in Object(body))
    throw new TypeError('a stream cannot be sent again after a failure; use `upload`');
  if (typeof body === 'string') throw new TypeError('pass text as a Blob, and JSON as an object');
  return [JSON.stringify(body, refuseLossyValues), 'application/json'];
}

/** JSON would turn these values into `null`, which clears a field, or into `{}`. */
function refuseLossyValues(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key];
  const isLost =
    typeof value === 'function' ||
    (typeof value === 'number' && !Number.isFinite(value)) ||
    (original instanceof Date && value === null) ||
    [Map, Set, Promise, Blob].some((kind) => value instanceof kind);
  if (isLost) throw new TypeError(`\`${key || 'body'}\` has a value that JSON cannot hold`);
  return value;
}
