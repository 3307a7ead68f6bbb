// The transport against scripted responses. No request leaves the process.
import { inspect } from 'node:util';

import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';

import * as sdk from '../src/index.js';
import { Client, type FetchInit, Transport, type TransportOptions } from '../src/index.js';
import { route } from '../src/places.js';
import { failure } from './support/all.js';

const URL_ = 'https://drive.test';
type Step = (init: FetchInit) => Response | Promise<Response>;

const ok: Step = () => Response.json({ ok: true });
const lost: Step = () => Promise.reject(new TypeError('fetch failed'));
const hang: Step = () => new Promise(() => {});
const broken: Step = () =>
  new Response(new ReadableStream({ pull: (body) => body.error(new TypeError('terminated')) }));

function refuse(status: number, code = 'UNAVAILABLE', headers = {}): Step {
  const body = { detail: 'No.', error: { code, request_id: 'req_1' } };
  return () => Response.json(body, { status, headers });
}

/** The last step repeats. Pauses are recorded instead of taken. */
function script(steps: Step[], options: TransportOptions = {}, token: sdk.TokenProvider = 'abc') {
  const requests: (FetchInit & { url: string })[] = [];
  const pauses: number[] = [];
  const fetch = async (url: string, init: FetchInit) =>
    steps[Math.min(requests.push({ ...init, url }), steps.length) - 1]!(init);
  const retry = { wait: (ms: number) => Promise.resolve(void pauses.push(ms)), ...options.retry };
  const transport = new Transport(URL_, token, { ...options, fetch, retry });
  const header = (name: string) => requests.map((request) => request.headers.get(name));
  return { transport, requests, pauses, header };
}

describe('retries', () => {
  test('all attempts of one POST share a key, and the next POST has another', async () => {
    const { transport, header } = script([lost, broken, refuse(503), refuse(429), ok]);
    expect(await transport.json('POST', '/folders', { body: {} })).toEqual({ ok: true });
    await transport.send('POST', '/folders');
    await transport.send('POST', '/search', { isRepeatable: true });
    await transport.send('POST', '/folders', { headers: { 'idempotency-key': 'mine' } });
    const [first, ...others] = header('Idempotency-Key');
    expect(first).toMatch(/^[0-9a-f]{32}$/);
    expect(others).toEqual([first, first, first, first, expect.any(String), null, 'mine']);
    expect(others[4]).not.toBe(first);
  });

  test('attempts are bounded, and pauses double up to the longest', async () => {
    const { transport, requests, pauses } = script([lost], { retry: { longestPauseMs: 1000 } });
    await expect(transport.send('GET', '/x')).rejects.toThrow(sdk.NetworkError);
    expect(requests).toHaveLength(8);
    [100, 200, 400, 800, 1000, 1000, 1000].forEach((most, at) => {
      expect(pauses[at]).toBeGreaterThanOrEqual(most / 2);
      expect(pauses[at]).toBeLessThanOrEqual(most);
    });
  });

  const dated = { Date: 'Mon, 04 Jan 2027 10:00:00 GMT' };
  test.each([
    [429, { 'Retry-After': '90' }, 8, [90_000]],
    [429, { 'Retry-After': '3600' }, 8, []],
    [503, { 'Retry-After': '7' }, 8, [7000]],
    [503, { 'Retry-After': 'Mon, 04 Jan 2027 10:00:05 GMT', ...dated }, 8, [5000]],
    [503, { 'Retry-After': '60' }, 8, []],
    [503, { 'Retry-After': '60' }, Infinity, [60_000]],
  ])('%i with %o and %d attempts pauses for %o', async (status, headers, attempts, expected) => {
    const steps = [refuse(status, 'UNAVAILABLE', headers), ok];
    const { transport, pauses } = script(steps, { retry: { attempts } });
    const [outcome] = await Promise.allSettled([transport.send('GET', '/x')]);
    expect(pauses).toEqual(expected);
    expect(outcome.status).toBe(expected.length > 0 ? 'fulfilled' : 'rejected');
  });

  test('a bad certificate is not retried', async () => {
    const cause = Object.assign(new Error('certificate has expired'), { code: 'CERT_HAS_EXPIRED' });
    const { transport, requests } = script([() => Promise.reject(new TypeError('no', { cause }))]);
    await expect(transport.send('GET', '/x')).rejects.toThrow('certificate has expired');
    expect(requests).toHaveLength(1);
  });

  test('a DELETE finds nothing only if no earlier attempt can have deleted it', async () => {
    const gone = refuse(404, 'NOT_FOUND');
    expect((await script([lost, gone]).transport.send('DELETE', '/x')).status).toBe(204);
    for (const steps of [[gone], [refuse(429), gone]])
      await expect(script(steps).transport.send('DELETE', '/x')).rejects.toThrow(sdk.NotFoundError);
  });

  test('a stalled request or body is repeated', async () => {
    const stalled: Step = () => new Response(new ReadableStream());
    const { transport, requests } = script([hang, stalled, ok], { timeoutMs: 20 });
    await transport.send('GET', '/x', { retry: { attempts: Infinity } });
    expect(requests.slice(0, 2).map((request) => request.signal.aborted)).toEqual([true, true]);
  });

  test('an upload that makes progress outlasts the timeout', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const slow: Step = (init) => {
      for (const fraction of [0.3, 0.6, 0.9]) {
        vi.advanceTimersByTime(100_000);
        init.onUploadProgress?.(fraction);
      }
      return ok(init);
    };
    const seen: number[] = [];
    await script([slow], { retry: { attempts: 1 } })
      .transport.send('POST', '/x', { onUploadProgress: (fraction) => seen.push(fraction) })
      .finally(() => vi.useRealTimers());
    expect(seen).toEqual([0, 0.3, 0.6, 0.9, 1]);
  });

  test('a streamed body that breaks throws NetworkError', async () => {
    const response = await script([broken]).transport.send('GET', '/x', { stream: true });
    await expect(response.body?.getReader().read()).rejects.toThrow(sdk.NetworkError);
  });

  test.each([hang, lost])('an abort ends a request or a pause with its reason', async (step) => {
    const controller = new AbortController();
    const retry = { wait: sdk.sleep, firstPauseMs: 1e9, longestPauseMs: 1e9 };
    const { transport, requests } = script([step], { retry, signal: controller.signal });
    const error = failure(transport.send('GET', '/x', { signal: new AbortController().signal }));
    await vi.waitUntil(() => requests.length > 0, { timeout: 60_000, interval: 5 });
    controller.abort('enough');
    expect([await error, requests.length]).toEqual(['enough', 1]);
    expect(transport.detached().options.signal).toBeUndefined();
  });
});

describe('errors', () => {
  test.each([
    [401, 'AUTH_TOKEN_INVALID', sdk.AuthenticationError],
    [403, 'SCOPE_MISSING', sdk.PermissionDeniedError],
    [409, 'NAME_CONFLICT', sdk.NameConflictError],
    [409, 'A_LATER_CODE', sdk.ConflictError],
    [410, 'TRASHED', sdk.NotFoundError],
    [410, 'CURSOR_EXPIRED', sdk.CursorExpiredError],
    [423, 'LOCKED', sdk.LockedError],
    [503, 'INDEX_BEHIND', sdk.IndexBehindError],
    [507, 'QUOTA_EXCEEDED', sdk.QuotaExceededError],
  ])('%i %s has its class and is not retried', async (status, code, kind) => {
    const { transport, requests } = script([refuse(status, code)]);
    const error = await failure(transport.send('GET', '/x'));
    expect(error).toBeInstanceOf(kind);
    expect(error).toMatchObject({ name: kind.name, status, code, requestId: 'req_1' });
    expect(requests).toHaveLength(1);
  });

  test('any body of a failure gives an ApiError', async () => {
    const error = fc.oneof(fc.jsonValue(), fc.record({ code: fc.constantFrom('constructor', 7) }));
    const body = fc.oneof(fc.jsonValue(), fc.record({ error, detail: fc.jsonValue() }));
    const property = fc.asyncProperty(body, async (json) => {
      const response = Response.json(json, { status: 502 });
      const converted = await sdk.errorFromResponse(response, `${URL_}/api/v1/auth/token`);
      expect(converted).toBeInstanceOf(sdk.UnavailableError);
    });
    await fc.assert(property, { seed: 116 });
  });

  test.each([
    [() => Response.redirect('https://new.test/', 301), 'redirects to https://new.test/'],
    [() => new Response('<html>'), 'did not return JSON'],
  ])('a wrong address is explained', async (step, text) => {
    await expect(script([step]).transport.json('GET', '/x')).rejects.toThrow(text);
  });

  test.each([NaN, new Date('never'), new Map(), new Set()])('JSON does not lose %o', async (it) => {
    const { transport, requests } = script([ok]);
    await expect(transport.send('PATCH', '/x', { body: { size: it } })).rejects.toThrow('`size`');
    expect(requests).toEqual([]);
  });

  test('an id never selects another route', () => {
    const id = fc.string({ unit: fc.constantFrom(...'./\\%2e?#a ') });
    const property = fc.property(id, (text) => {
      if (/^\.*$/.test(text)) return void expect(() => route`/${text}`).toThrow('not an id');
      const parts = new URL(route`/jobs/${text}/text`, URL_).pathname.split('/');
      expect(parts.map(decodeURIComponent)).toEqual(['', 'jobs', text, 'text']);
    });
    fc.assert(property, { seed: 116 });
  });

  test('addresses are checked', () => {
    for (const url of ['', 'drive.test', '/drive', 'https://ann:pw@drive.test', `${URL_}?a`])
      expect(() => new Client(url, 'abc')).toThrow("the server's address");
    expect(new Client(`${URL_}/drive/api/v1/`, 'abc').transport.url).toBe(`${URL_}/drive`);
  });
});

describe('credentials', () => {
  const expired = refuse(401, 'AUTH_TOKEN_INVALID');

  test('a token with an expiry is shared until it is old or rejected', async () => {
    let issued = 0;
    const expiresAt = () => new Date(Date.now() + 1_000_000).toISOString();
    const provider = () => Promise.resolve({ accessToken: `t${++issued}`, expiresAt: expiresAt() });
    const { transport, header } = script([ok, ok, expired, ok], {}, provider);
    await Promise.all([transport.send('GET', '/x'), transport.send('GET', '/x')]);
    await transport.send('GET', '/x');
    const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 900_000);
    await transport.send('GET', '/x').finally(() => clock.mockRestore());
    expect(header('Authorization').join().replaceAll('Bearer ', '')).toBe('t1,t1,t1,t2,t3');
  });

  test('a token without an expiry is never shared', async () => {
    let issued = 0;
    const { transport, header } = script([ok], {}, () => Promise.resolve(`t${++issued}`));
    await Promise.all([1, 2, 3].map(() => transport.send('GET', '/x')));
    expect(new Set(header('Authorization')).size).toBe(3);
  });

  test('a refusal is renewed once', async () => {
    let issued = 0;
    const renew = () => Promise.resolve(true);
    for (const it of [script([expired], { renew }), script([expired], {}, () => `t${++issued}`)]) {
      await expect(it.transport.send('GET', '/x')).rejects.toThrow(sdk.AuthenticationError);
      expect(it.requests).toHaveLength(2);
    }
  });

  test('no log or error shows the token', () => {
    expect(inspect(new Client(URL_, 'sdk_hush'), { depth: 9 })).not.toContain('hush');
    expect(() => new Client(URL_, 'sdk_hush\nmore')).toThrow(
      /^the token is empty, or has [a-z ]+$/,
    );
  });

  test.each(['document', 'importScripts'])('a browser with %s refuses secrets', async (name) => {
    vi.stubGlobal(name, {});
    vi.stubGlobal('navigator', { userAgent: 'Cloudflare-Workers' });
    await script([ok], {}, 'sdk_key').transport.send('GET', '/x');
    vi.stubGlobal('navigator', { userAgent: 'Mozilla/5.0' });
    for (const secret of ['sdk_key', ' sdp_password'])
      expect(() => new Client(URL_, secret)).toThrow('in a browser');
    const { transport, requests } = script([ok], {}, () => 'sdk_key');
    await expect(transport.send('GET', '/x')).rejects.toThrow('in a browser');
    expect(requests).toEqual([]);
    await script([ok], {}, 'sdx.narrowed').transport.send('GET', '/x');
    const allowed = script([ok], { dangerouslyAllowSecretInBrowser: true }, 'sdp_password');
    await allowed.transport.send('GET', '/x');
    vi.unstubAllGlobals();
  });
});
