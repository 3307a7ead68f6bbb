// The package's errors, and their construction from error responses.
import type { DriveFile, Schemas, Written } from './types.js';

/** The base class of this package's errors. */
export class ScaiDriveError extends Error {
  override name = 'ScaiDriveError';
}

/** No complete response arrived. A write may or may not have taken effect. */
export class NetworkError extends ScaiDriveError {
  override name = 'NetworkError';
}

/** Content does not match its hash, or a local file changed during its transfer. */
export class IntegrityError extends ScaiDriveError {
  override name = 'IntegrityError';
}

/** A webhook's request was not signed with the secret. */
export class SignatureError extends ScaiDriveError {
  override name = 'SignatureError';
}

/** A transfer of many items stored `files`, but not those in `errors`. The keys are paths. */
export class BatchError extends ScaiDriveError {
  override name = 'BatchError';

  constructor(
    readonly files: Map<string, Written<DriveFile>>,
    readonly errors: Map<string, Error>,
  ) {
    const [path, error] = [...errors][0] ?? [];
    super(`${errors.size} failed and ${files.size} stored. "${path}": ${error?.message}`);
  }
}

/** One of the API's codes, or OAuth's, or one that a later server adds. */
export type ErrorCode = Schemas['ErrorCode'] | (string & Record<never, never>);
export type ErrorDetails = Partial<Omit<Schemas['ErrorInfo'], 'code'>> & { code?: ErrorCode };

/** The server rejected a request. Branch on the subclass, `code` or `reason`, not the text. */
export class ApiError extends ScaiDriveError {
  override name = 'ApiError';
  readonly status: number;
  /** Absent if the response came from a proxy. */
  readonly code: ErrorCode | undefined;
  /** The cause, such as `file_locked`. Absent from the errors of OAuth and proxies. */
  readonly reason: string | undefined;
  /** The values that belong to `reason`. Any of them may be absent. */
  readonly params: Record<string, unknown>;
  /** Identifies the request in the server's log. */
  readonly requestId: string | undefined;
  /** The seconds that the server asked the client to wait. */
  readonly retryAfter: number | undefined;
  /** The response's `error` object, with fields such as `conflict` and `history_replaced`. */
  declare readonly details: ErrorDetails;
  /** The whole response, if it has the API's format. */
  declare readonly body: Schemas['ErrorBody'] | undefined;

  constructor(
    message: string,
    status: number,
    details: ErrorDetails = {},
    response?: { headers?: Headers; body?: Schemas['ErrorBody'] },
  ) {
    super(message);
    this.status = status;
    this.code = details.code;
    this.reason = details.reason;
    this.params = details.params ?? {};
    this.requestId = response?.headers?.get('X-Request-Id') ?? details.request_id;
    this.retryAfter = parseRetryAfter(response?.headers) ?? details.retry_after ?? undefined;
    // These repeat the fields above, so logs leave them out.
    Object.defineProperties(this, { details: { value: details }, body: { value: response?.body } });
  }
}

/** The token is invalid, expired or revoked. */
export class AuthenticationError extends ApiError {
  override name = 'AuthenticationError';
}

/** The server refused to issue a token. `code` is OAuth's, such as `invalid_target`. */
export class TokenExchangeError extends ApiError {
  override name = 'TokenExchangeError';
}

/** A permission or scope is missing, or a hold forbids the change. */
export class PermissionDeniedError extends ApiError {
  override name = 'PermissionDeniedError';
}

/** The item does not exist, is in the trash, or is not visible with this token. */
export class NotFoundError extends ApiError {
  override name = 'NotFoundError';
}

/** The request contradicts the current state. */
export class ConflictError extends ApiError {
  override name = 'ConflictError';
}

/** The folder already has an item with this name. */
export class NameConflictError extends ConflictError {
  override name = 'NameConflictError';
}

/** The file has a newer version. The upload is kept in the conflict `details.conflict`. */
export class VersionConflictError extends ConflictError {
  override name = 'VersionConflictError';
}

/** The change feed cannot continue from this cursor. Call `ChangeFeed.reset`. */
export class CursorExpiredError extends ApiError {
  override name = 'CursorExpiredError';
}

/** The request is malformed or exceeds a limit. */
export class ValidationError extends ApiError {
  override name = 'ValidationError';
}

/** Another user has locked the item. */
export class LockedError extends ApiError {
  override name = 'LockedError';
}

/** A rate limit still applied after all retries. */
export class RateLimitedError extends ApiError {
  override name = 'RateLimitedError';
}

/** A quota or budget is used up. */
export class QuotaExceededError extends ApiError {
  override name = 'QuotaExceededError';
}

/** The search index did not reach the awaited write in time. */
export class IndexBehindError extends ApiError {
  override name = 'IndexBehindError';
}

/** The server, or a system behind it, still failed after all retries. */
export class UnavailableError extends ApiError {
  override name = 'UnavailableError';
}

const BY_CODE: Record<string, typeof ApiError> = {
  CURSOR_EXPIRED: CursorExpiredError,
  INDEX_BEHIND: IndexBehindError,
  NAME_CONFLICT: NameConflictError,
  TRASHED: NotFoundError,
  VERSION_CONFLICT: VersionConflictError,
};
const BY_STATUS: Record<number, typeof ApiError> = {
  400: ValidationError,
  401: AuthenticationError,
  403: PermissionDeniedError,
  404: NotFoundError,
  408: UnavailableError,
  409: ConflictError,
  412: ConflictError,
  413: ValidationError,
  422: ValidationError,
  423: LockedError,
  429: RateLimitedError,
  507: QuotaExceededError,
};
/** A file in a batch has an error code, but no status of its own. */
const STATUS_BY_CODE: Record<string, number> = {
  PERMISSION_DENIED: 403,
  LEGAL_HOLD_BLOCKED_DELETION: 403,
  RETENTION_BLOCKED_DELETION: 403,
  NOT_FOUND: 404,
  NAME_CONFLICT: 409,
  VERSION_CONFLICT: 409,
  TRASHED: 410,
  PAYLOAD_TOO_LARGE: 413,
  VALIDATION: 422,
  LOCKED: 423,
  UNAVAILABLE: 503,
  BUDGET_EXCEEDED: 507,
  QUOTA_EXCEEDED: 507,
};
/** Advice for common mistakes: the error's code, a pattern for the request's path, and the text. */
const HINTS: [string, RegExp, string][] = [
  ['NOT_FOUND', /\/(files?|folders?)\/[^/]*(%2F|\.)/, 'Pass an id; `find` looks up a path.'],
  ['NOT_FOUND', /\/users\/[^/]*%40/, 'Pass an id; `users({ search })` looks up an address.'],
  ['NOT_FOUND', /\/folders?\/shr_/, 'A share has its own methods, such as `deleteShare`.'],
  ['NOT_FOUND', /\/trash\/(file|folder)\//, 'It must be in the trash, where `delete` puts it.'],
  ['NAME_CONFLICT', /\/(files|folders|uploads)/, 'By default, names in a share ignore case.'],
];

function classOf(status: number, code = ''): typeof ApiError {
  const byCode = Object.hasOwn(BY_CODE, code) ? BY_CODE[code] : undefined;
  return byCode ?? BY_STATUS[status] ?? (status >= 500 ? UnavailableError : ApiError);
}

function parseRetryAfter(headers: Headers | undefined): number | undefined {
  const value = headers?.get('Retry-After') ?? '';
  if (/^\d+$/.test(value)) return Number(value);
  if (!value.endsWith('GMT')) return undefined;
  const now = Date.parse(headers?.get('Date') ?? '') || Date.now();
  const seconds = Math.ceil((Date.parse(value) - now) / 1000);
  return Number.isNaN(seconds) ? undefined : Math.max(seconds, 0);
}

function describe(detail: Schemas['Detail']): string {
  if (!Array.isArray(detail)) return detail;
  const fields = detail.map(({ loc, msg }) => [loc.slice(1).join('.'), msg].filter(Boolean));
  return fields.map((field) => field.join(': ')).join('; ');
}

function isErrorBody(body: unknown): body is Schemas['ErrorBody'] {
  const { error, detail } = (body ?? {}) as Partial<Schemas['ErrorBody']>;
  const isFields = Array.isArray(detail) && detail.every((field) => Array.isArray(field?.loc));
  return typeof error?.code === 'string' && (typeof detail === 'string' || isFields);
}

/** Converts an error response of the API, the OAuth endpoint or a proxy. */
export async function errorFromResponse(response: Response, url: string): Promise<ApiError> {
  const { status, headers } = response;
  const body: unknown = await response.json().catch(() => undefined);
  const [server = '', path = ''] = url.replace(/\?.*/, '').split('/api/v1');
  if (isErrorBody(body)) {
    const { code } = body.error;
    const hint = HINTS.find(([hinted, pattern]) => code === hinted && pattern.test(path))?.[2];
    const message = [describe(body.detail), hint, `(${code})`].filter(Boolean).join(' ');
    return new (classOf(status, code))(message, status, body.error, { headers, body });
  }
  const { error: code, error_description: text } = (body ?? {}) as Record<string, unknown>;
  if (typeof code === 'string' && path.startsWith('/auth/')) {
    const kind = status === 429 || status >= 500 ? classOf(status) : TokenExchangeError;
    const message = typeof text === 'string' ? `${text} (${code})` : code;
    return new kind(message, status, { code }, { headers });
  }
  let outcome = `responded with status ${status}`;
  // A browser hides the status and target of a redirect.
  if (status < 400)
    outcome = `redirects to ${headers.get('Location') ?? 'another address'}; use that address`;
  return new (classOf(status))(`${server || 'The server'} ${outcome}.`, status, {}, { headers });
}

/** Converts the error of one item of a batch. */
export function errorFromResult(
  error: Schemas['ItemError'],
  response?: { headers: Headers },
): ApiError {
  const status = STATUS_BY_CODE[error.code] ?? 0;
  const message = `${error.detail} (${error.code})`;
  return new (classOf(status, error.code))(message, status, error, { headers: response?.headers });
}

/** Returns an error that the client found itself, in the form that the server would give it. */
export function localError(code: Schemas['ErrorCode'], detail: string): ApiError {
  return errorFromResult({ code, detail });
}
