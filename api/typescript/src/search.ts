// Searching, and passages for a language model.
import { ChangeFeed } from './feed.js';
import { refuseUnknown } from './options.js';
import { idOf, split } from './places.js';
import type { Transport } from './transport.js';
import type { Abortable, Ref, Schemas } from './types.js';

/** A test of one attribute, such as `{ key: 'year', op: 'gte', value: 2025 }`. */
export type Condition = Schemas['AttributeCondition'];

export interface QueryOptions extends Abortable {
  /** The share or folder to search in. */
  within?: Ref;
  /** Values of attributes, or conditions. All must match. */
  where?: Record<string, string | number | boolean> | readonly Condition[];
  /**
   * A file, several files or a feed's cursor. The search waits until that is indexed, or throws
   * `IndexBehindError`. With several files, it waits for all changes so far.
   */
  waitFor?: Ref | Iterable<Ref> | ReadonlyMap<string, Ref>;
  /** The longest wait for `waitFor`: 10. */
  waitSeconds?: number;
  /** Whether quotes, `-` and `NOT` are operators. They are in `search`, but not in `passages`. */
  syntax?: Schemas['QuerySyntax'];
}

export interface SearchOptions extends QueryOptions {
  /** The most results: 50. */
  limit?: number;
  offset?: number;
}

export interface PassageOptions extends QueryOptions {
  /** The most tokens of all passages together: 4,000. */
  maxTokens?: number;
}

export async function search(transport: Transport, query: string, options: SearchOptions = {}) {
  const { limit = 50, offset, ...rest } = options;
  return ask<Schemas['SearchResults']>(transport, 'hybrid', { query, limit, offset }, rest);
}

export async function passages(transport: Transport, query: string, options: PassageOptions = {}) {
  const { maxTokens = 4000, ...rest } = options;
  const fields = { query, max_tokens: maxTokens };
  return ask<Schemas['SearchContext']>(transport, 'context', fields, rest);
}

function conditionsOf(where: QueryOptions['where']): readonly Condition[] | undefined {
  if (where === undefined || Array.isArray(where)) return where as Condition[] | undefined;
  if (Symbol.iterator in Object(where))
    throw new TypeError('`where` must be a plain object or an array of conditions');
  return Object.entries(where as Record<string, string>).map(([key, value]) => {
    if (value == null) throw new TypeError(`\`where\` has no value for \`${key}\``);
    return { key, op: 'eq', value };
  });
}

/** Returns the id of a file, or a cursor. */
async function awaited(transport: Transport, waitFor: QueryOptions['waitFor']) {
  if (waitFor === undefined) return undefined;
  if (typeof waitFor === 'string' || !(Symbol.iterator in waitFor)) return idOf(waitFor);
  if (waitFor[Symbol.iterator]().next().done) return undefined;
  // The server awaits one file or a cursor, and the latest cursor covers every file.
  return (await ChangeFeed.open(transport, undefined, { cursor: 'latest' })).cursor;
}

async function ask<T>(base: Transport, kind: string, fields: object, options: QueryOptions) {
  const { within, where, waitFor, waitSeconds = 10, syntax, signal, ...rest } = options;
  refuseUnknown(rest);
  const transport = base.with({ signal });
  const { shareId, folderId } = within === undefined ? {} : split(within);
  const attributes = conditionsOf(where);
  const target = await awaited(transport, waitFor);
  const waitMs = Math.round(waitSeconds * 1000);
  const field = target?.startsWith('fil_') ? 'wait_for_file' : 'wait_for_cursor';
  const wait = target === undefined ? {} : { [field]: target, wait_ms: waitMs };
  const body = { ...fields, share_id: shareId, folder_id: folderId, attributes, syntax, ...wait };
  return transport.json<T>('POST', `/search/${kind}`, { body, isRepeatable: true, waitMs });
}
