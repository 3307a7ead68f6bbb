import { useRef } from 'react';

import { FormDialog } from '../components/Dialog';
import { formText, TextField } from '../components/Field';
import { filesText } from '../messages';
import { type Item, type Place, splitExtension } from './items';
import { rethrowClash } from './operations';

interface NameDialogProps {
  title: string;
  submitLabel: string;
  /** The folder that gets the name. */
  place: Place;
  /** The item to rename, or the name to propose. */
  item?: Pick<Item, 'type' | 'name'>;
  onSubmit: (name: string) => Promise<unknown>;
  onClose: () => void;
}

export function NameDialog({ place, item, onSubmit, ...dialog }: NameDialogProps) {
  const hadFocus = useRef(false);
  const submit = (name: string) =>
    onSubmit(name).catch((error) => rethrowClash(error, place, name));
  return (
    <FormDialog {...dialog} onSubmit={(form) => submit(formText(form, 'name').trim())}>
      <TextField
        label={filesText.name}
        name="name"
        required
        defaultValue={item?.name}
        onFocus={({ target }) => {
          if (!item || hadFocus.current) return;
          hadFocus.current = true;
          const stem = item.type === 'file' ? splitExtension(item.name)[0] : item.name;
          target.setSelectionRange(0, stem.length);
        }}
      />
    </FormDialog>
  );
}
