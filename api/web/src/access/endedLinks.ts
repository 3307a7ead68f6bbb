import { api } from '../api/client';
import { errorMessage } from '../api/errors';
import { toast } from '../components/Toast';
import { filesText } from '../messages';

/** The links that a restriction disables and the user could keep, by id: true for those kept. */
export type LinkChoice = Map<string, boolean>;

/** The change before it has succeeded, so a failure is only shown, and stops no other step. */
export async function enableLinks(ids: Iterable<string>): Promise<void> {
  for (const id of ids)
    await api
      .PATCH('/api/v1/external/links/{id}', { params: { path: { id } }, body: { disabled: false } })
      .catch((error) => toast(filesText.linkNotKept(errorMessage(error)), { isError: true }));
}

/** Call it after the change, which has disabled all of them. */
export function keepChosenLinks(choice: LinkChoice): Promise<void> {
  return enableLinks([...choice.keys()].filter((id) => choice.get(id)));
}
