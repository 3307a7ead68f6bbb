import { FolderPlus } from 'lucide-react';
import { useState } from 'react';

import { IconButton } from '../components/Button';
import { commonText, filesText } from '../messages';
import type { Crumb } from './Breadcrumbs';
import { placeOf } from './items';
import { NameDialog } from './NameDialog';
import { createFolder } from './operations';
import { refreshFiles } from './queries';

interface NewSubfolderProps {
  trail: Crumb[];
  onChange: (trail: Crumb[]) => void;
}

/** A button for `FolderBrowser` that creates a folder in the open one, and enters it. */
export function NewSubfolder({ trail, onChange }: NewSubfolderProps) {
  const [isNaming, setNaming] = useState(false);
  const here = trail.at(-1);
  return (
    <>
      <IconButton icon={FolderPlus} label={filesText.newFolder} onClick={() => setNaming(true)} />
      {isNaming && here && (
        <NameDialog
          place={here}
          title={filesText.newFolder}
          submitLabel={commonText.create}
          onClose={() => setNaming(false)}
          onSubmit={async (name) => {
            const folder = await createFolder(here, name);
            onChange([...trail, { ...placeOf(folder), name: folder.name }]);
            void refreshFiles();
          }}
        />
      )}
    </>
  );
}
