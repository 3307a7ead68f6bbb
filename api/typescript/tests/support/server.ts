// Clients of the shared node, and a `fetch` that records and disturbs their requests.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { inject } from 'vitest';

import { binary } from '../../../web/e2e/support/node.js';
import { Client, type FetchInit, randomId, type TransportOptions } from '../../src/index.js';

export { binary, freePort, ServerNode } from '../../../web/e2e/support/node.js';

export const { url, dataDir } = inject('server');

export async function scaidrived(...args: string[]): Promise<string> {
  const all = [...args, '--data-dir', dataDir];
  const env = { PATH: process.env.PATH };
  return (await promisify(execFile)(binary('scaidrived'), all, { env })).stdout.trim();
}

const tokens = new Map<string, Promise<string>>();

/** Returns a token of the user with this address, who is created if needed. */
export function tokenFor(email: string): Promise<string> {
  const token = tokens.get(email) ?? scaidrived('token', '--user', email, '--create');
  tokens.set(email, token);
  return token;
}

export async function admin(): Promise<Client> {
  return new Client(url, await tokenFor('admin@scaidrive.local'), { onWarning: fail });
}

export function unique(): string {
  return randomId().slice(0, 16);
}

export interface WireRequest {
  method: string;
  /** Below `/api/v1`, without the query. */
  path: string;
  url: string;
  init: FetchInit;
}

/** Records requests and counts the bytes of bodies. A test can replace `intercept`. */
export class Wire {
  paths: string[] = [];
  sent = 0;
  received = 0;

  intercept = (_: WireRequest, forward: () => Promise<Response>): Promise<Response> | Response =>
    forward();

  readonly fetch = async (url: string, init: FetchInit): Promise<Response> => {
    const path = new URL(url).pathname.replace('/api/v1', '');
    this.paths.push(path);
    const { body } = init;
    if (body instanceof Blob) this.sent += body.size;
    else if (ArrayBuffer.isView(body)) this.sent += body.byteLength;
    else if (body) this.sent += (await new Response(body).arrayBuffer()).byteLength;
    const request = { method: init.method, path, url, init };
    const response = await this.intercept(request, () => fetch(url, init));
    this.received += Number(response.headers.get('Content-Length'));
    return response;
  };

  clear(): void {
    this.paths = [];
    this.sent = this.received = 0;
  }
}

/** A warning means that the package sent a field that the server does not know. */
function fail(warning: string): never {
  throw new Error(warning);
}

/** Returns a client of the shared user, with a new share that has the folder `Project`. */
export async function setUp(options: TransportOptions = {}) {
  const token = await tokenFor('typescript@example.com');
  const wire = new Wire();
  const defaults = { fetch: wire.fetch, retry: { firstPauseMs: 10 }, onWarning: fail };
  const client = new Client(url, token, { ...defaults, ...options });
  const share = await client.createShare(unique());
  const folder = await client.createFolder('Project', share);
  wire.clear();
  return { client, wire, token, share, folder };
}
