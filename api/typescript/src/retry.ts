// The rules for repeating a request.
import { ApiError, NetworkError, RateLimitedError, UnavailableError } from './errors.js';
import { sleep } from './signals.js';

export { sleep };

/** A policy with a bounded number of attempts throws instead of waiting longer than this. */
const RETRY_AFTER_MS_MAX = 120_000;

export interface RetryPolicy {
  /** How often a request is sent at most: 8. With `Infinity`, no `Retry-After` is too long. */
  attempts: number;
  /** The first pause, which doubles with each attempt: 100. */
  firstPauseMs: number;
  /** The longest pause, unless the server asks for more: 20,000. */
  longestPauseMs: number;
  /** Whether the same request may succeed later. */
  isTransient: (error: unknown) => boolean;
  /** Pauses between two attempts. */
  wait: (ms: number, signal: AbortSignal | undefined, error: unknown) => Promise<void>;
}

export const DEFAULT_RETRY: Readonly<RetryPolicy> = {
  attempts: 8,
  firstPauseMs: 100,
  longestPauseMs: 20_000,
  isTransient,
  wait: sleep,
};

export function isTransient(error: unknown): boolean {
  if (error instanceof NetworkError) return !isCertificateError(error);
  return error instanceof RateLimitedError || error instanceof UnavailableError;
}

function isCertificateError(error: NetworkError): boolean {
  const failure = error.cause as { cause?: { code?: unknown } } | undefined;
  return /CERT|UNABLE_TO_VERIFY/.test(String(failure?.cause?.code));
}

/** Fills the gaps of `changes` from `base`. */
export function mergePolicy(base: RetryPolicy, changes: Partial<RetryPolicy> = {}): RetryPolicy {
  const policy = {
    attempts: changes.attempts ?? base.attempts,
    firstPauseMs: changes.firstPauseMs ?? base.firstPauseMs,
    longestPauseMs: changes.longestPauseMs ?? base.longestPauseMs,
    isTransient: changes.isTransient ?? base.isTransient,
    wait: changes.wait ?? base.wait,
  };
  if (policy.attempts >= 1 && policy.firstPauseMs >= 0 && policy.longestPauseMs >= 0) return policy;
  throw new RangeError('`retry` needs at least 1 attempt, and pauses that are not negative');
}

/** Pauses after the failed `attempt`, counted from 1, or throws its error to give up. */
export async function pauseAfter(
  policy: RetryPolicy,
  attempt: number,
  error: unknown,
  signal: AbortSignal | undefined,
): Promise<void> {
  signal?.throwIfAborted();
  if (attempt >= policy.attempts || !policy.isTransient(error)) throw error;
  const requested = error instanceof ApiError ? (error.retryAfter ?? 0) * 1000 : 0;
  // A lasting outage, such as full drives, is reported at once.
  const longest = error instanceof UnavailableError ? policy.longestPauseMs : RETRY_AFTER_MS_MAX;
  if (requested > longest && policy.attempts !== Infinity) throw error;
  const doubled = policy.firstPauseMs * 2 ** Math.min(attempt - 1, 16);
  const pause = (Math.min(doubled, policy.longestPauseMs) * (1 + Math.random())) / 2;
  // A timer with a longer delay would fire at once.
  await policy.wait(Math.min(Math.max(pause, requested), 2 ** 31 - 1), signal, error);
  signal?.throwIfAborted();
}

/** Repeats `attempt` until it succeeds or the policy gives up. */
export async function withRetries<T>(
  changes: Partial<RetryPolicy> | undefined,
  signal: AbortSignal | undefined,
  attempt: () => Promise<T>,
): Promise<T> {
  const policy = mergePolicy(DEFAULT_RETRY, changes);
  signal?.throwIfAborted();
  for (let count = 1; ; count++) {
    try {
      return await attempt();
    } catch (error) {
      await pauseAfter(policy, count, error, signal);
    }
  }
}
