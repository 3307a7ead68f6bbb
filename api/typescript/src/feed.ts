// The change feed.
import { isBrowser } from './credentials.js';
import { NotFoundError } from './errors.js';
import { collect } from './listings.js';
import { acceptOnly } from './options.js';
import { idOfKind, liveLimit, tokenLimit } from './places.js';
import { sleep } from './signals.js';
import { snapshot } from './snapshot.js';
import type { Transport } from './transport.js';
import type { Abortable, Change, Item, Ref, Schemas, Share } from './types.js';

const LONG_POLL_SECONDS = 60;
/** A browser opens six connections to a host. Further feeds poll, so that they hold none. */
const BROWSER_LONG_POLLS_MAX = 2;
const BROWSER_POLL_MS = 5000;

let longPolls = 0;

export interface FeedOptions extends Abortable {
  /** Where to continue. `'latest'` starts now. By default, the feed starts at the beginning. */
  cursor?: string | null;
  /** Waits for changes, so that the iteration never ends by itself. */
  follow?: boolean;
}

/** The changes, oldest first. After its end or an error, it can be iterated again. */
export class ChangeFeed implements AsyncIterable<Change> {
  readonly #transport: Transport;
  readonly #shareId: string | undefined;
  readonly #follow: boolean;
  #pending: Change[] = [];
  #cursor: string | undefined;
  #pageCursor: string | undefined;
  #isIterating = false;

  private constructor(transport: Transport, shareId: string | undefined, options: FeedOptions) {
    this.#transport = transport.with({ signal: options.signal });
    this.#shareId = shareId;
    this.#follow = options.follow ?? false;
    this.#cursor = options.cursor ?? undefined;
  }

  /** Use `Client.changes` to get a feed. */
  static async open(transport: Transport, share?: Ref, options: FeedOptions = {}) {
    acceptOnly(options, 'cursor', 'follow');
    let shareId = share === undefined ? undefined : idOfKind(share, 'share');
    if (shareId === undefined) {
      const limit = await tokenLimit(transport.with({ signal: options.signal }));
      // A token's folder or file can move to another share, so it uses the feed of all shares.
      if (limit.resource_type === 'share') shareId = limit.resource_id ?? undefined;
    }
    const feed = new ChangeFeed(transport, shareId, options);
    if (options.cursor === 'latest') await feed.#fetch(0);
    return feed;
  }

  /** Store this after handling a change. Resuming may repeat changes, but skips none. */
  get cursor(): string | undefined {
    return this.#cursor;
  }

  set cursor(cursor: string | undefined) {
    this.#cursor = cursor;
    this.#pending = [];
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Change, void> {
    if (this.#isIterating) throw new TypeError('another loop is already reading this feed');
    this.#isIterating = true;
    try {
      for (;;) {
        while (this.#pending.length === 0) {
          const hasMore = await (this.#follow ? this.#awaitChanges() : this.#fetch(0));
          if (this.#pending.length === 0 && !hasMore && !this.#follow) return;
        }
        this.#transport.options.signal?.throwIfAborted();
        const change = this.#pending.shift() as Change;
        if (this.#pending.length === 0) this.#cursor = this.#pageCursor;
        yield change;
      }
    } finally {
      this.#isIterating = false;
    }
  }

  /** Yields all current items, parents first. The feed then continues after that state. */
  async *reset(): AsyncGenerator<Item, void> {
    const transport = this.#transport;
    if (this.#shareId !== undefined) {
      this.cursor = yield* snapshot(transport, this.#shareId);
      return;
    }
    // A snapshot's cursor belongs to one share. This earlier one skips nothing.
    const latest = await latestCursor(transport);
    const only = (await liveLimit(transport)).share_id;
    for (const shareId of only ? [only] : await readableShares(transport)) {
      try {
        yield* snapshot(transport, shareId);
      } catch (error) {
        // Nothing in a listed share may be readable, or it may be gone by now.
        if (only || !(error instanceof NotFoundError)) throw error;
      }
    }
    this.cursor = latest;
  }

  async #awaitChanges(): Promise<boolean> {
    if (longPolls >= BROWSER_LONG_POLLS_MAX && isBrowser()) {
      const hasMore = await this.#fetch(0);
      if (!hasMore && this.#pending.length === 0)
        await sleep(BROWSER_POLL_MS, this.#transport.options.signal);
      return hasMore;
    }
    longPolls += 1;
    return this.#fetch(LONG_POLL_SECONDS).finally(() => (longPolls -= 1));
  }

  /** Reads the next page, and returns whether more changes are ready. */
  async #fetch(wait: number): Promise<boolean> {
    const cursor = this.#cursor;
    const page = await this.#transport.json<Schemas['Changes']>('GET', '/sync/changes', {
      query: { share_id: this.#shareId, cursor, wait: wait || undefined },
      waitMs: wait * 1000,
      // A browser's cache makes a request wait for an earlier one with the same URL.
      cache: 'no-store',
    });
    // The caller has set another cursor meanwhile.
    if (cursor !== this.#cursor) return true;
    this.#pending = page.changes;
    this.#pageCursor = page.cursor;
    if (page.changes.length === 0) this.#cursor = page.cursor;
    return page.has_more;
  }
}

/** Returns the cursor after everything that the caller can read. */
async function latestCursor(transport: Transport): Promise<string> {
  const query = { cursor: 'latest' };
  return (await transport.json<Schemas['Changes']>('GET', '/sync/changes', { query })).cursor;
}

async function readableShares(transport: Transport): Promise<string[]> {
  const shares = await collect<Share>(transport, '/shares', 'shares');
  const items = await collect<Item>(transport, '/users/me/shared-items', 'items');
  return [...new Set([...shares.map((it) => it.id), ...items.map((it) => it.share_id)])].sort();
}
