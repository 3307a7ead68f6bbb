import type { Page } from '@playwright/test';
import type { Schemas } from 'scaidrive';

import { PASSWORD, type ServerNode } from './node';
import { IS_QUICK_TIER } from './tier';

export type { Schemas };

export interface UserOptions {
  name?: string;
  role?: Schemas['AdminRole'];
}

let created = 0;

/** An account on a node, with API access for setting up and checking a test. */
export class User {
  id = '';
  /** The id of the personal share. */
  shareId = '';
  readonly password = PASSWORD;

  private constructor(
    readonly node: ServerNode,
    readonly name: string,
    readonly email: string,
    readonly token: string,
  ) {}

  static async create(node: ServerNode, options: UserOptions = {}): Promise<User> {
    const { name = 'Test User', role } = options;
    const email = `user${++created}@example.com`;
    const flags = ['--name', name, '--password-stdin', ...(role ? ['--role', role] : [])];
    await node.command(['user', 'add', email, ...flags], PASSWORD);
    const user = new User(node, name, email, await node.command(['token', '--user', email]));
    user.id = (await user.api<Schemas['Me']>('GET', '/users/me')).id;
    const { shares } = await user.api<Schemas['MyShares']>('GET', '/users/me/shares');
    user.shareId = shares.find((share) => share.type === 'personal')?.id ?? '';
    return user;
  }

  /** Sends a request to a path below /api/v1, and throws unless it succeeds. */
  async fetch(method: string, path: string, body?: unknown): Promise<Response> {
    const isJson = body !== undefined && !(body instanceof FormData);
    const response = await fetch(`${this.node.url}/api/v1${path}`, {
      method,
      headers: {
        Authorization: `Bearer ${this.token}`,
        ...(isJson && { 'Content-Type': 'application/json' }),
      },
      body: isJson ? JSON.stringify(body) : body,
    });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return response;
  }

  async api<T = { id: string }>(method: string, path: string, body?: unknown): Promise<T> {
    const response = await this.fetch(method, path, body);
    return (response.status === 204 ? undefined : await response.json()) as T;
  }

  /** Creates files by path, with their folders, and returns them in the same order. */
  async putFiles(
    files: Record<string, string | Uint8Array>,
    shareId = this.shareId,
  ): Promise<Schemas['File'][]> {
    const form = new FormData();
    const items = Object.keys(files).map((path, at) => ({ client_ref: String(at), path }));
    form.append('items', JSON.stringify(items));
    for (const content of Object.values(files)) {
      form.append('content', new Blob([Buffer.from(content)]));
    }
    const path = `/files/batch?share_id=${shareId}`;
    const { results } = await this.api<Schemas['BatchResults']>('POST', path, form);
    return results.map((result) => {
      if (!result.file) throw new Error(`A file was not created: ${JSON.stringify(result)}`);
      return result.file;
    });
  }

  item<T = Schemas['File']>(path: string, shareId = this.shareId): Promise<T> {
    return this.api<T>('GET', `/shares/${shareId}/items?path=${encodeURIComponent(path)}`);
  }

  async read(path: string, shareId = this.shareId): Promise<Buffer> {
    const { id } = await this.item(path, shareId);
    return Buffer.from(await (await this.fetch('GET', `/files/${id}/content`)).arrayBuffer());
  }

  createShare(name: string, settings?: Schemas['PatchShareSettings']): Promise<Schemas['Share']> {
    return this.api('POST', '/shares', {
      name,
      share_type: 'project',
      owner_id: this.id,
      settings,
    });
  }

  /**
   * Opens a page of the app, by default My files, and signs in through the form. With `isDirect`,
   * the app does not run before the sign-in.
   */
  async signIn(
    page: Page,
    path = '/files',
    origin = this.node.url,
    isDirect = IS_QUICK_TIER,
  ): Promise<void> {
    // The app redirects there, so starting there saves loading it once.
    const start = `/api/v1/auth/session/start?return_to=${encodeURIComponent(path)}`;
    await page.goto(origin + (isDirect && origin === this.node.url ? start : path));
    await page.locator('input[name=email]').fill(this.email);
    await page.locator('input[name=password]').fill(this.password);
    await page.locator('form button').first().click();
    await page.locator('.account-button').waitFor();
  }
}
