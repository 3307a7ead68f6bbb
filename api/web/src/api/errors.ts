import { commonText, errorsText, locale } from '../messages';
import type { components } from '../../generated/schema';

type ErrorBody = components['schemas']['ErrorBody'];
export type ErrorCode = components['schemas']['ErrorCode'];

const { errors } = commonText;

/** Messages that are more helpful than the server's, which are written for API clients. */
const MESSAGES: Partial<Record<ErrorCode, string>> = {
  AUTH_TOKEN_INVALID: errors.signedOut,
  NAME_CONFLICT: errorsText.codes.NAME_CONFLICT,
  NOT_FOUND: errors.notFound,
  TRASHED: errors.trashed,
  LOCKED: errors.locked,
  UNAVAILABLE: errors.unavailable,
};

/** An error says only in its text whose quota it is, and whether emptying the trash can help. */
function quotaAdvice(text: string): string {
  if (text.includes('Ask them to free space'))
    return text.includes('your sponsor') ? errors.quotaOfSponsor : errors.quotaOfOwner;
  return text.includes('Ask an administrator for more space') ? errors.quotaTooSmall : errors.quota;
}

/** Returns the message for an error code and the server's description of it. */
export function describeError(code: ErrorCode, detail: ErrorBody['detail']): string {
  const text = typeof detail === 'string' ? detail : detail.map((field) => field.msg).join(' ');
  // An item of a batch names its invalid field first, as in "name: a name cannot…".
  const sentence = text.replace(/^\w+: /, '').replace(/^./, (first) => first.toUpperCase());
  const english = /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
  if (code === 'QUOTA_EXCEEDED') {
    const [, bound, size] = /(at least )?([\d.]+ \w+) is needed/.exec(text) ?? [];
    if (size === undefined) return quotaAdvice(text);
    return `${quotaAdvice(text)} ${errors.spaceNeeded(bound === undefined ? size : `≥ ${size}`)}`;
  }
  // The errors of a batch's items have no code of their own for a lock.
  if (code === 'ALREADY_RUNNING' && text.includes('is locked by')) return errors.locked;
  return MESSAGES[code] ?? (locale === 'en' ? english : translateError(code, detail, english));
}

/** Describes an error by its code or field. If they say too little, the English cause follows. */
function translateError(code: ErrorCode, detail: ErrorBody['detail'], english: string): string {
  const byCode: Partial<Record<ErrorCode, string>> = errorsText.codes;
  if (code !== 'VALIDATION')
    return byCode[code] ?? errorsText.withCause(errorsText.failed, english);
  const field = typeof detail === 'string' ? '' : String(detail[0]?.loc.at(-1));
  if (/^A name |device name on Windows/.test(english)) return errorsText.invalidName;
  if (english.includes('not a valid e-mail address')) return errorsText.invalidEmail;
  if (field === 'code') return errorsText.wrongCode;
  if (field.endsWith('password') && english.includes('not correct'))
    return errorsText.wrongPassword;
  return errorsText.withCause(errorsText.invalid, english);
}

/** A failed request. `message` is fit to show; `status` is 0 if there was no response. */
export class ApiError extends Error {
  readonly code: ErrorCode | undefined;

  constructor(
    readonly status: number,
    readonly body?: ErrorBody,
  ) {
    const fallback =
      status === 0 ? errors.offline : status >= 502 ? errors.unavailable : errors.unexpected;
    super(body ? describeError(body.error.code, body.detail) : fallback);
    this.code = body?.error.code;
  }

  /** Reads an error response, which may also be a proxy's HTML page. */
  static async from(response: Response): Promise<ApiError> {
    const body = (await response.json().catch(() => null)) as Partial<ErrorBody> | null;
    const isOurs = body?.error?.code !== undefined && body.detail !== undefined;
    return new ApiError(response.status, isOurs ? (body as ErrorBody) : undefined);
  }

  /** Whether the same request may succeed later. */
  get isTransient(): boolean {
    return [0, 408, 429, 502, 503, 504].includes(this.status);
  }
}

/** An error whose message comes from the catalogue. */
export class UserError extends Error {}

/** Returns a sentence for the user about any thrown value. */
export function errorMessage(error: unknown): string {
  return error instanceof ApiError || error instanceof UserError
    ? error.message
    : errors.unexpected;
}
