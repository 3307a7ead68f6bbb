import { type ReactNode, useState } from 'react';

import { UserError } from '../api/errors';
import { Checkbox, formText } from '../components/Field';
import type { Crumb } from '../files/Breadcrumbs';
import { FolderBrowser } from '../files/FolderBrowser';
import { resourceOf } from '../files/queries';
import { credentialsText } from '../messages';

const text = credentialsText.folder;

/** Limits a new app password to a share or folder. Read it with `formFolder`. */
export function FolderField(): ReactNode {
  const [isLimited, setLimited] = useState(false);
  const [trail, setTrail] = useState<Crumb[]>([]);
  const here = trail.at(-1);
  return (
    <>
      <Checkbox
        label={text.limit}
        hint={here && isLimited ? text.only(here.name) : text.hint}
        checked={isLimited}
        onChange={(event) => setLimited(event.target.checked)}
      />
      {isLimited && (
        <div className="picker-inline">
          <input type="hidden" name="resource_id" value={here ? resourceOf(here).id : ''} />
          <FolderBrowser trail={trail} onChange={setTrail} />
        </div>
      )}
    </>
  );
}

/** Returns the id of the chosen share or folder, or nothing if no limit is wanted. */
export function formFolder(form: FormData): string | undefined {
  if (!form.has('resource_id')) return undefined;
  const id = formText(form, 'resource_id');
  if (!id) throw new UserError(text.choose);
  return id;
}
