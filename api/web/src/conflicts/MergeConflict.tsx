import { api, fetchAll } from '../api/client';
import { UserError } from '../api/errors';
import type { FileItem } from '../files/items';
import { contentUrl } from '../files/paths';
import { conflictsText } from '../messages';
import { fetchEditableText } from '../preview/editor/editableText';
import { Saver } from '../preview/editor/saver';
import { encodeText, type TextFormat, UnencodableCharacter } from '../preview/editor/textFormat';
import { type Conflict, resolve } from './conflicts';
import { MergeDialog } from './MergeDialog';

async function loadTexts({ base_version_id }: Conflict, file: FileItem, otherUrl: string) {
  const versions = await fetchAll(
    (query) => api.GET('/api/v1/files/{id}/versions', { params: { path: { id: file.id }, query } }),
    (page) => page.versions,
  );
  const common = versions.find(({ id }) => id === base_version_id);
  if (!common) throw new UserError(conflictsText.noBase);
  const { text: current, format } = await fetchEditableText(contentUrl(file.id, file.version));
  const [base, other] = await Promise.all([
    fetchEditableText(contentUrl(file.id, common.version_number), format.encoding),
    fetchEditableText(otherUrl, format.encoding),
  ]);
  return { file, format, base: base.text, current, other: other.text, otherFormat: other.format };
}

/** The other side may have moved to an encoding that has the characters which it added. */
function encode(text: string, format: TextFormat, otherFormat: TextFormat) {
  try {
    return encodeText(text, format);
  } catch (error) {
    if (error instanceof UnencodableCharacter) return encodeText(text, otherFormat);
    throw error;
  }
}

interface MergeConflictProps {
  conflict: Conflict;
  file: FileItem;
  otherUrl: string;
  /** If the file changed again meanwhile, the merged text is in the conflict `nextId`. */
  onMerged: (nextId: string | undefined) => void;
  onClose: () => void;
}

/** Saves both sides' edits as the file's next version, and ends the conflict. */
export function MergeConflict({ conflict, file, otherUrl, onMerged, onClose }: MergeConflictProps) {
  return (
    <MergeDialog
      load={() => loadTexts(conflict, file, otherUrl)}
      otherLabel={conflictsText.other}
      onConfirm={async (merged, loaded) => {
        let nextId: string | undefined;
        const saver = new Saver({ file: loaded.file, text: loaded.current }, (stored) => {
          nextId = stored.conflictId;
        });
        await saver.save(merged, encode(merged, loaded.format, loaded.otherFormat));
        await resolve(conflict, 'SERVER_WINS');
        onMerged(nextId);
      }}
      onClose={onClose}
    />
  );
}
