import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { DestinationNotice } from '../access/DestinationNotice';
import { offline } from '../api/connection';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import type { Crumb } from '../files/Breadcrumbs';
import { FolderBrowser } from '../files/FolderBrowser';
import { ROOT } from '../files/items';
import { NewSubfolder } from '../files/NewSubfolder';
import { permissionsQuery, resourceOf } from '../files/queries';
import { uploadReceived } from '../installed/uploadReceived';
import { commonText, filesText } from '../messages';
import { useStore } from '../store';
import type { Picked } from './pick';

interface DestinationDialogProps {
  title: string;
  picked: Picked[];
  /** Called once the queue has its own copy of the files, or has uploaded them. */
  onStored?: () => void;
  onClose: () => void;
}

/** Uploads files to a folder that the user chooses. */
export default function DestinationDialog(props: DestinationDialogProps) {
  const { title, picked, onStored, onClose } = props;
  const isOffline = useStore(offline);
  const [trail, setTrail] = useState<Crumb[]>([]);
  const here = trail.at(-1);
  const resource = resourceOf(here ?? { shareId: '', folderId: ROOT });
  const canCreate = useQuery({ ...permissionsQuery(resource), enabled: !!here }).data?.can_create;
  const upload = (place: Crumb) => {
    void uploadReceived(place, picked, () => Promise.resolve(onStored?.()));
    onClose();
  };
  return (
    <Dialog
      title={title}
      onClose={onClose}
      footer={
        <>
          <Button onClick={onClose}>{commonText.cancel}</Button>
          <Button
            variant="primary"
            disabled={!(canCreate ?? (isOffline && here))}
            onClick={() => here && upload(here)}
          >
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
            subject={filesText.subject(picked.length, picked[0]?.path ?? '')}
          />
        </div>
      )}
    </Dialog>
  );
}
