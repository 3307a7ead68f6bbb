import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { DestinationNotice } from '../access/DestinationNotice';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import type { Crumb } from '../files/Breadcrumbs';
import { FolderBrowser } from '../files/FolderBrowser';
import { ROOT } from '../files/items';
import { NewSubfolder } from '../files/NewSubfolder';
import { permissionsQuery, resourceOf } from '../files/queries';
import { uploadReceived } from '../installed/uploadReceived';
import { commonText, filesText, uploadText } from '../messages';
import type { Entry } from './entry';
import { uploads } from './uploads';

interface RedirectDialogProps {
  entries: Entry[];
  onClose: () => void;
}

/** Uploads the files of failed entries to a folder that the user chooses. */
export default function RedirectDialog({ entries, onClose }: RedirectDialogProps) {
  const [trail, setTrail] = useState<Crumb[]>([]);
  const here = trail.at(-1);
  const resource = resourceOf(here ?? { shareId: '', folderId: ROOT });
  const canCreate = useQuery({ ...permissionsQuery(resource), enabled: !!here }).data?.can_create;
  const upload = (place: Crumb) => {
    const picked = entries.map(({ path, file, job }) => ({ path, file, isOnlyCopy: job.isStored }));
    void uploadReceived(place, picked, () => Promise.resolve(uploads.remove(entries)));
    onClose();
  };
  return (
    <Dialog
      title={uploadText.redirect}
      onClose={onClose}
      footer={
        <>
          <Button onClick={onClose}>{commonText.cancel}</Button>
          <Button variant="primary" disabled={!canCreate} onClick={() => here && upload(here)}>
            {filesText.upload}
          </Button>
        </>
      }
    >
      <FolderBrowser
        trail={trail}
        onChange={setTrail}
        action={canCreate && <NewSubfolder trail={trail} onChange={setTrail} />}
      >
        {canCreate === false && <p className="notice notice-warning">{filesText.cannotAddHere}</p>}
      </FolderBrowser>
      {here && canCreate && (
        <div className="choices picker-notices">
          <DestinationNotice
            place={here}
            subject={filesText.subject(entries.length, entries[0]?.path ?? '')}
          />
        </div>
      )}
    </Dialog>
  );
}
