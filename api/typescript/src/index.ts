// The client for ScaiDrive. Nothing here needs Node.js; files on disk are in `scaidrive/node`.
export type { KeyOptions } from './admin.js';
export { type Api, createApi, type ListPath, type PathsWith, type ResultOf } from './api.js';
export { Client } from './client.js';
export type { TokenProvider } from './credentials.js';
export * from './errors.js';
export type { TokenLimits } from './exchange.js';
export { ChangeFeed, type FeedOptions } from './feed.js';
export { defaultFetch, type Fetch, type FetchInit } from './fetch.js';
export { DEFAULT_RETRY, isTransient, type RetryPolicy, sleep, withRetries } from './retry.js';
export type { Condition, PassageOptions, QueryOptions, SearchOptions } from './search.js';
export type { ConflictOptions } from './bulk.js';
export type { ShareChanges, ShareOptions } from './shares.js';
export type { GrantOptions, LinkOptions } from './sharing.js';
export {
  type Connection,
  randomId,
  type SendOptions,
  Transport,
  type TransportOptions,
} from './transport.js';
export type * from './types.js';
export * from './upload.js';
export { verifyWebhook, type WebhookEvent } from './webhook.js';
