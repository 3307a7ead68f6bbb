import { api } from '../api/client';
import { useMe } from '../api/queries';
import { formText, TextField } from '../components/Field';
import { EditDialog } from '../forms/Forms';
import { checklistText as text, formsText } from '../messages';
import { FIRST_PROFILE } from './steps';

/** Replaces the name and address that the first administrator starts with. */
export function ProfileDialog({ onClose }: { onClose: () => void }) {
  const { id, display_name: name, email } = useMe();
  const save = (form: FormData) =>
    api.PATCH('/api/v1/admin/users/{id}', {
      params: { path: { id } },
      body: { display_name: formText(form, 'display_name').trim(), email: formText(form, 'email') },
    });
  return (
    <EditDialog
      title={text.steps.profile.title}
      refreshes={['me', 'checklist', 'users', 'name']}
      onSubmit={save}
      onClose={onClose}
    >
      <TextField
        name="display_name"
        label={formsText.name}
        autoComplete="name"
        defaultValue={name === FIRST_PROFILE.name ? '' : (name ?? '')}
        pattern=".*\S.*"
        required
      />
      <TextField
        type="email"
        name="email"
        label={formsText.email}
        hint={text.signInHint}
        autoComplete="email"
        defaultValue={email === FIRST_PROFILE.email ? '' : (email ?? '')}
        required
      />
    </EditDialog>
  );
}
