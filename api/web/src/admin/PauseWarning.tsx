// Lists the integrations that a suspension, deletion or demotion would pause, and offers to take
// them over.

import { api, type Schemas, unwrap } from '../api/client';
import { Checkbox } from '../components/Field';
import { labelOf } from '../forms/Fields';
import { type Dialogs, EditDialog } from '../forms/Forms';
import { belongingsText, leaversText as text } from '../messages';
import { keyOf } from './Belongings';
import { toBatches } from './undecided';

type Belonging = Schemas['Belonging'];

/** These kinds run unattended, so no user would notice that they have stopped. */
const UNATTENDED = ['connector', 'webhook', 'sink', 'api_key', 'embedding_provider'];

interface Change {
  userId: string;
  /** The administrator who makes the change. */
  successorId: string;
  title: string;
  submitLabel: string;
  refreshes: string[];
  apply: () => Promise<unknown>;
}

async function fetchUnattended({ userId, successorId }: Change): Promise<Belonging[]> {
  const params = { path: { id: userId }, query: { successor_id: successorId } };
  const preview = await unwrap(api.GET('/api/v1/admin/users/{id}/offboarding/preview', { params }));
  return (preview.belongings ?? []).filter(
    (one) => UNATTENDED.includes(one.kind) && one.action !== 'review',
  );
}

function PauseDialog(props: { change: Change; belongings: Belonging[]; onClose: () => void }) {
  const { change, belongings, onClose } = props;
  const { title, submitLabel, refreshes } = change;
  const transferable = belongings.filter((one) => one.is_transferable);
  const save = async (form: FormData) => {
    for (const batch of form.has('adopt') ? toBatches(transferable) : []) {
      await api.POST('/api/v1/admin/users/{id}/belongings/transfer', {
        params: { path: { id: change.userId } },
        body: { successor_id: change.successorId, belongings: batch },
      });
    }
    await change.apply();
  };
  return (
    <EditDialog {...{ title, submitLabel, refreshes, onClose }} onSubmit={save}>
      <p>{text.willPause}</p>
      <ul>
        {belongings.map((one) => (
          <li key={keyOf(one)} className="wrap-anywhere">
            {one.name} <span className="muted">({labelOf(belongingsText.kinds, one.kind)})</span>
          </li>
        ))}
      </ul>
      {transferable.length > 0 && (
        <Checkbox name="adopt" label={text.adoptFirst} hint={text.adoptWarning} />
      )}
    </EditDialog>
  );
}

/** Applies the change at once if it pauses no integration, and otherwise asks first. */
export async function applyOrWarn(dialogs: Dialogs, change: Change): Promise<void> {
  // A suspension may be urgent, so it does not depend on the preview.
  const belongings = await fetchUnattended(change).catch(() => []);
  if (belongings.length === 0) await change.apply();
  else dialogs.open((onClose) => <PauseDialog {...{ change, belongings, onClose }} />);
}
