// A browser's downloads, pictures and players do not report why they fail, so the app asks first.
import { probe } from '../api/client';
import { type ApiError, isWithheld } from '../api/errors';
import { invalidate } from '../api/queries';
import { toast, toastError } from '../components/Toast';
import { withheldText } from '../messages';
import { SCAN_KEY } from './states';

const SLOW_MS = 1000;

/**
 * Returns the error with which the server withholds the content at `url`. The request moves content
 * without a verdict to the front of the scanner's queue, and may wait for that verdict.
 */
export async function findRefusal(url: string): Promise<ApiError | null> {
  try {
    await probe(url);
    return null;
  } catch (error) {
    if (!isWithheld(error)) return null;
    void invalidate(SCAN_KEY);
    return error;
  }
}

export function isAwaitingScan(refusal: ApiError | null | undefined): boolean {
  return refusal?.body?.error.params?.cause === 'pending';
}

/** Returns whether the content at `url` can be downloaded. If not, it shows the reason. */
export async function confirmDelivery(url: string): Promise<boolean> {
  let dismiss = () => {};
  const slow = setTimeout(() => {
    dismiss = toast(withheldText.waiting, { persistent: true });
  }, SLOW_MS);
  const refusal = await findRefusal(url);
  clearTimeout(slow);
  dismiss();
  if (refusal) toastError(refusal);
  return !refusal;
}
