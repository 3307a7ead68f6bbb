import { ApiError as PackageError, NetworkError, type Schemas } from 'scaidrive';

import { formatBytes } from '../format';
import { commonText, errorsText, locale, scanningText } from '../messages';
import { knownOr } from './enums';

type ErrorBody = Schemas['ErrorBody'];
type Reason = Pick<ErrorBody['error'], 'reason' | 'params'>;
export type ErrorCode = Schemas['ErrorCode'];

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

function describeQuota(params: Reason['params'] = {}): string {
  if (params.open_uploads) return errors.quotaReserved;
  const { owner, level, free_bytes, limit_bytes, needed_bytes, needs_more } = params;
  const name = errors.quotaNames[knownOr(errors.quotaNames, String(level), 'other')];
  const figures =
    typeof free_bytes === 'number' && typeof limit_bytes === 'number'
      ? errors.quotaFree(formatBytes(free_bytes), formatBytes(limit_bytes))
      : '';
  const needed =
    typeof needed_bytes === 'number' &&
    errors.spaceNeeded((needs_more ? '≥ ' : '') + formatBytes(needed_bytes));
  const sentences = owner
    ? [owner === 'sponsor' ? errors.quotaOfSponsor : errors.quotaOfOwner, needed]
    : [name, figures, needed, level === 'user' ? errors.quota : errors.quotaTooSmall];
  return sentences.filter(Boolean).join(' ');
}

function describeUnscanned(params: Reason['params'] = {}): string {
  const { causes, errors } = scanningText;
  if (params.cause === 'pending') return errors.pending;
  return `${causes[knownOr(causes, String(params.cause), 'failed')]}. ${errors.unscanned}`;
}

/** Returns the message for an error and the server's description of it. */
export function describeError(
  error: Reason & { code: ErrorCode },
  detail: ErrorBody['detail'],
): string {
  const { code, reason, params } = error;
  const text = typeof detail === 'string' ? detail : detail.map((field) => field.msg).join(' ');
  // An item of a batch names its invalid field first, as in "name: a name cannot…".
  const sentence = text.replace(/^\w+: /, '').replace(/^./, (first) => first.toUpperCase());
  const english = /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
  if (code === 'QUOTA_EXCEEDED') return describeQuota(params);
  // The errors of a batch's items have no code of their own for a lock.
  if (reason === 'file_locked') return errors.locked;
  if (reason === 'access_denied') return errorsText.codes.PERMISSION_DENIED;
  if (reason === 'file_too_large' && typeof params?.limit_bytes === 'number')
    return errorsText.fileTooLarge(formatBytes(params.limit_bytes));
  if (reason === 'infected') return scanningText.errors.infected;
  if (reason === 'not_scanned') return describeUnscanned(params);
  if (reason === 'content_unchecked') return errorsText.contentUnchecked;
  if (reason === 'content_not_confirmed') return errorsText.contentNotConfirmed;
  if (reason === 'content_check_pending') return errorsText.contentCheckPending;
  if (reason === 'delete_at_source') return errorsText.deleteAtSource;
  if (reason === 'source_inactive') return errorsText.sourceInactive;
  return (
    MESSAGES[code] ?? (locale === 'en' ? english : translateError(code, reason, detail, english))
  );
}

/** Describes an error by its code, reason or field. If they say too little, the English follows. */
function translateError(
  code: ErrorCode,
  reason: string | undefined,
  detail: ErrorBody['detail'],
  english: string,
): string {
  const byCode: Partial<Record<ErrorCode, string>> = errorsText.codes;
  if (code !== 'VALIDATION')
    return byCode[code] ?? errorsText.withCause(errorsText.failed, english);
  const field = typeof detail === 'string' ? '' : String(detail[0]?.loc.at(-1));
  if (reason === 'invalid_name') return errorsText.invalidName;
  if (reason === 'invalid_email') return errorsText.invalidEmail;
  if (field === 'code') return errorsText.wrongCode;
  if (reason === 'wrong_password') return errorsText.wrongPassword;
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
    super(body ? describeError(body.error, body.detail) : fallback);
    this.code = body?.error.code;
  }

  /** Whether the same request may succeed later. */
  get isTransient(): boolean {
    return [0, 408, 429, 502, 503, 504].includes(this.status);
  }
}

/** Whether the server refuses content because it is infected or not scanned. */
export function isWithheld(error: unknown): error is ApiError {
  const reason = error instanceof ApiError && error.body?.error.reason;
  return reason === 'infected' || reason === 'not_scanned';
}

/** An error whose message comes from the catalogue. */
export class UserError extends Error {}

/** Converts an error of the package to one with a message from the catalogue. */
export function toAppError(error: unknown): unknown {
  if (error instanceof NetworkError) return new ApiError(0);
  if (!(error instanceof PackageError)) return error;
  if (error.body || !('detail' in error.details)) return new ApiError(error.status, error.body);
  // The server has rejected one chunk of a request.
  const item = error.details as Schemas['ItemError'];
  return item.code === 'UNAVAILABLE'
    ? new ApiError(503)
    : new UserError(describeError(item, item.detail));
}

/** Returns a sentence for the user about any thrown value. */
export function errorMessage(error: unknown): string {
  return error instanceof ApiError || error instanceof UserError
    ? error.message
    : errors.unexpected;
}
