import { Download } from 'lucide-react';

import { Button } from '../../components/Button';
import { Checkbox } from '../../components/Field';
import { CopyField } from '../../forms/Fields';
import { backupsText as text } from '../../messages';

/** Shows a generated key. Its form cannot be submitted until the user confirms that it is saved. */
export function NewKey(props: { value: string; label: string; fileName: string; hint: string }) {
  const { fileName, ...field } = props;
  const download = () => {
    const link = document.createElement('a');
    // A data URL would leave the key in the browser's download history.
    link.href = URL.createObjectURL(new Blob([`${field.value}\n`]));
    link.download = fileName;
    link.click();
  };
  return (
    <>
      <CopyField {...field} />
      <div className="row">
        <Button icon={Download} onClick={download}>
          {text.downloadKey}
        </Button>
      </div>
      <Checkbox key={field.value} label={text.keySaved} required />
    </>
  );
}
