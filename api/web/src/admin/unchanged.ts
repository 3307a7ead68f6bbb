import { UserError } from '../api/errors';
import { errorsText } from '../messages';

/**
 * Refuses to save over what another administrator has saved since the dialog opened. The settings
 * of a connection belong together, so the two edits are not merged.
 */
export function requireUnchanged(shown: unknown, latest: unknown): void {
  if (JSON.stringify(shown ?? null) !== JSON.stringify(latest ?? null))
    throw new UserError(errorsText.codes.PRECONDITION_FAILED);
}
