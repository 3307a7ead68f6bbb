// Token exchange (RFC 8693).
import { TokenExchangeError } from './errors.js';
import { refuseUnknown, requireEntries } from './options.js';
import { idOfKind } from './places.js';
import { abortable } from './signals.js';
import { encodeQuery, Transport } from './transport.js';
import type { Ref, Schemas, Token } from './types.js';

const GRANT_TYPE = 'urn:ietf:params:oauth:grant-type:token-exchange';
const ACCESS_TOKEN_TYPE = 'urn:ietf:params:oauth:token-type:access_token';
const USER_TYPE = 'urn:scaidrive:token-type:user';
const LIFETIME_SECONDS_MAX = 3600;

export interface TokenLimits {
  /** By default, those of the source. */
  permissions?: readonly ('READ' | 'WRITE' | 'CREATE' | 'DELETE')[];
  /** The most seconds that each token lasts: 3,600. It never outlasts its source. */
  expiresIn?: number;
}

type Issued = Schemas['Tokens'] & { expires_in: number };

/** Exchanges the tokens of `source`, for `user` if there is one. */
class Exchange {
  readonly #anonymous: Transport;

  constructor(
    private readonly source: Transport,
    public user: string | undefined,
    private readonly limits: { resource?: string; permissions?: string },
    private readonly seconds: number | undefined,
  ) {
    // Calls share a renewal, so the signal of one must not end it.
    this.#anonymous = new Transport(source.url, undefined, source.detached().options);
  }

  async issue(): Promise<Token> {
    const requestedAt = Date.now();
    const issued = await this.#exchangeCurrent().catch((error) => this.#shorten(error));
    const expiresAt = new Date(requestedAt + issued.expires_in * 1000).toISOString();
    return { accessToken: issued.access_token, expiresAt };
  }

  /** The source may expire sooner than asked. Without `expires_in`, the token ends with it. */
  async #shorten(error: unknown): Promise<Issued> {
    const { seconds = 0 } = this;
    const isRefused = error instanceof TokenExchangeError && error.code === 'invalid_request';
    if (!isRefused || !(seconds > 0 && seconds < LIFETIME_SECONDS_MAX)) throw error;
    const issued = await this.#exchange(await this.#sourceToken(), undefined);
    if (issued.expires_in > seconds) throw error;
    return issued;
  }

  async #exchangeCurrent(): Promise<Issued> {
    const token = await this.#sourceToken();
    try {
      return await this.#exchange(token, this.seconds);
    } catch (error) {
      // The source may have ended early, and may be renewable itself.
      const code = error instanceof TokenExchangeError && error.code;
      const isAboutSource = code === 'invalid_grant' || code === 'invalid_request';
      const renewed = isAboutSource ? await this.#sourceToken(token) : token;
      if (renewed === token) throw error;
      return this.#exchange(renewed, this.seconds);
    }
  }

  async #sourceToken(rejected?: string): Promise<string> {
    const token = await this.source.token(rejected);
    if (!token) throw new TypeError('an exchange needs a client with a token');
    return token.accessToken;
  }

  #exchange(token: string, seconds: number | undefined): Promise<Issued> {
    const { user } = this;
    const subject =
      user === undefined
        ? { subject_token: token, subject_token_type: ACCESS_TOKEN_TYPE }
        : { subject_token: user, subject_token_type: USER_TYPE };
    const actor =
      user === undefined ? {} : { actor_token: token, actor_token_type: ACCESS_TOKEN_TYPE };
    const form = { grant_type: GRANT_TYPE, expires_in: seconds, ...this.limits };
    const body = encodeQuery({ ...form, ...subject, ...actor });
    return this.#anonymous.json('POST', '/auth/token', { body, isRepeatable: true });
  }
}

/** Returns a transport whose tokens are exchanged from those of `source`, and renewed as needed. */
export async function exchange(
  source: Transport,
  user: string | undefined,
  resource: Ref,
  { permissions, expiresIn, ...rest }: TokenLimits = {},
): Promise<Transport> {
  // An unset variable must not give a token for everything.
  if (resource === undefined)
    throw new TypeError("name a share, folder or file, or pass 'all' for no such limit");
  refuseUnknown(rest);
  requireEntries('permissions', permissions);
  const limits = {
    resource:
      resource === 'all'
        ? undefined
        : `urn:scaidrive:${idOfKind(resource, 'share', 'folder', 'file')}`,
    permissions: permissions?.join(' '),
  };
  // The default is the maximum, which the server shortens to fit the source.
  const seconds = expiresIn === LIFETIME_SECONDS_MAX ? undefined : expiresIn;
  const tokens = new Exchange(source, user, limits, seconds);
  const transport = new Transport(source.url, () => tokens.issue(), source.options);
  await abortable(transport.token(), source.options.signal);
  // By the next renewal, the address may belong to someone else.
  if (user?.includes('@'))
    tokens.user = (await transport.json<Schemas['Me']>('GET', '/users/me')).id;
  return transport;
}
