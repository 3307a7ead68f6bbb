// The token of a client: its checks, and its renewal before it expires.
import { ScaiDriveError } from './errors.js';
import type { Token } from './types.js';

/**
 * A key or token, or a function that returns one. The function is called for every request, unless
 * it returns a `Token` with `expiresAt`. That is reused until shortly before then. `rejected` is a
 * token that the server has just refused.
 */
export type TokenProvider =
  string | Token | ((rejected?: string) => string | Token | Promise<string | Token>);

const RENEWAL_FRACTION = 0.8;
/** API keys and app passwords. */
const SECRET = /^sd[kp]_/;

/** Whether this is a page or one of its workers. Server runtimes imitate those only in part. */
export function isBrowser(): boolean {
  const scope = globalThis as { navigator?: { userAgent?: string } };
  const hasPage = 'document' in scope || 'importScripts' in scope;
  return hasPage && scope.navigator?.userAgent?.startsWith('Mozilla/') === true;
}

export class Credentials {
  readonly #provider: TokenProvider;
  readonly #allowsSecret: boolean;
  #latest: Token | undefined;
  #renewAt = 0;
  #renewal: Promise<Token> | undefined;

  constructor(provider: TokenProvider, allowsSecretInBrowser = false) {
    this.#allowsSecret = allowsSecretInBrowser;
    this.#provider = typeof provider === 'function' ? provider : this.#check(provider);
  }

  async current(rejected?: string): Promise<Token> {
    const provider = this.#provider;
    if (typeof provider !== 'function') return provider as Token;
    const latest = this.#latest;
    if (latest && latest.accessToken !== rejected && Date.now() < this.#renewAt) return latest;
    if (this.#renewal) {
      // A token without an expiry is never shared, since it may depend on the caller's context.
      const shared = await this.#renewal;
      if (shared.expiresAt) return shared;
    }
    const load = async () => this.#keep(this.#check(await provider(rejected)));
    if (this.#latest && !this.#latest.expiresAt) return load();
    return (this.#renewal = load().finally(() => (this.#renewal = undefined)));
  }

  #keep(token: Token): Token {
    const now = Date.now();
    this.#renewAt = now + RENEWAL_FRACTION * (Date.parse(token.expiresAt ?? '') - now) || 0;
    return (this.#latest = token);
  }

  #check(value: string | Token): Token {
    const token = typeof value === 'string' ? { accessToken: value } : value;
    if (typeof token?.accessToken !== 'string')
      throw new TypeError('the token must be a string or { accessToken }, or a function for one');
    const accessToken = token.accessToken.trim();
    // The platform's error for an invalid header would quote the secret.
    if (!/^[!-~]+$/.test(accessToken))
      throw new TypeError('the token is empty, or has spaces or invalid characters');
    if (SECRET.test(accessToken) && !this.#allowsSecret && isBrowser())
      throw new ScaiDriveError(
        'Every visitor could read an API key or app password in a browser. Keep it in your ' +
          'backend, and give the page a token from `actFor` or `narrow`.',
      );
    return token.expiresAt ? { accessToken, expiresAt: token.expiresAt } : { accessToken };
  }
}
