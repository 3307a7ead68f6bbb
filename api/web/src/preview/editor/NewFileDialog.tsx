import { BASE } from '../../api/base';
import { request, type Schemas } from '../../api/client';
import type { Place } from '../../files/items';
import { kindOf } from '../../files/kinds';
import { NameDialog } from '../../files/NameDialog';
import { refreshFiles } from '../../files/queries';
import { commonText, newFileText } from '../../messages';
import { useSetParams } from '../../shell/params';
import { viewerFor } from '../viewers';

const EXTENSIONS = { text: '.txt', markdown: '.md' };

interface NewFileDialogProps {
  kind: keyof typeof EXTENSIONS;
  place: Place;
  onClose: () => void;
}

/** Creates an empty file and opens it in the editor. */
export default function NewFileDialog({ kind, place, onClose }: NewFileDialogProps) {
  const setParams = useSetParams();
  const create = async (typed: string) => {
    const isKnownText =
      kindOf(typed) !== 'other' && ['text', 'markdown'].includes(viewerFor(typed));
    const isComplete = isKnownText || typed === '' || typed.startsWith('.');
    const body = new FormData();
    body.append('share_id', place.shareId);
    body.append('folder_id', place.folderId);
    body.append('name', isComplete ? typed : typed + EXTENSIONS[kind]);
    body.append('file', new Blob([]));
    const response = await request(`${BASE}/api/v1/files`, { method: 'POST', body });
    const { id } = (await response.json()) as Schemas['File'];
    void refreshFiles();
    setParams({ edit: id, select: id });
  };
  return (
    <NameDialog
      place={place}
      title={newFileText[kind]}
      submitLabel={commonText.create}
      item={{ type: 'file', name: newFileText.untitled + EXTENSIONS[kind] }}
      onSubmit={create}
      onClose={onClose}
    />
  );
}
