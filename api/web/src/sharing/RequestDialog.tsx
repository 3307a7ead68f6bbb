import { api, type Schemas } from '../api/client';
import { formText, Select, TextArea } from '../components/Field';
import { toast } from '../components/Toast';
import type { Resource } from '../files/queries';
import { EditDialog } from '../forms/Forms';
import { formOptional } from '../forms/values';
import { grantsText as text, sharingText } from '../messages';

const WANTED = ['reader', 'contributor'] as const;

interface Props {
  resource: Resource;
  /** The user can already read it, and asks to edit. */
  hasAccess?: boolean;
  onClose: () => void;
}

export default function RequestDialog({ resource, hasAccess, onClose }: Props) {
  const send = async (form: FormData) => {
    const role = hasAccess ? 'contributor' : (formText(form, 'role') as Schemas['RoleName']);
    await api.POST('/api/v1/sharing/{resource_type}/{resource_id}/requests', {
      params: { path: { resource_type: resource.type, resource_id: resource.id } },
      body: { role, message: formOptional(form, 'message') },
    });
    toast(text.requestSent);
  };
  return (
    <EditDialog
      title={hasAccess ? text.askToEdit : text.askForAccess}
      submitLabel={text.sendRequest}
      refreshes={[]}
      onSubmit={send}
      onClose={onClose}
    >
      {!hasAccess && (
        <Select
          name="role"
          label={text.wantedAccess}
          options={WANTED.map((value) => ({ value, label: sharingText.roles[value] }))}
        />
      )}
      <TextArea
        name="message"
        label={sharingText.message}
        hint={text.requestHint}
        maxLength={1000}
      />
    </EditDialog>
  );
}
