import { useMutation } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';

import { useName } from '../../api/names';
import { useMe } from '../../api/queries';
import { Button } from '../../components/Button';
import { toastError } from '../../components/Toast';
import { MergeDialog } from '../../conflicts/MergeDialog';
import type { FileItem } from '../../files/items';
import { contentUrl } from '../../files/paths';
import { fetchItem } from '../../files/queries';
import { conflictsText, editorText, viewerText } from '../../messages';
import { fetchEditableText } from './editableText';
import type { DraftState } from './useDraft';
import type { FileState } from './useFileState';

function Notice({ role = 'status', children }: { role?: 'status' | 'alert'; children: ReactNode }) {
  return (
    <div className="editor-notice notice notice-warning row wrap" role={role}>
      {children}
    </div>
  );
}

function CompareLink({ id }: { id: string }) {
  return (
    <Link className="button button-secondary" href={`/conflicts/${id}`}>
      {editorText.compare}
    </Link>
  );
}

/** Returns nothing for the user's own id, or if the name is withheld. */
function useColleagueName(id: string | undefined) {
  const isMe = useMe().id === id;
  return useName(isMe ? null : id);
}

async function fetchNewest({ base, format }: DraftState) {
  const file = (await fetchItem('file', base.file.id)) as FileItem;
  const decoded = await fetchEditableText(contentUrl(file.id, file.version), format.encoding);
  return { file, decoded };
}

/** Says what others did to the file, and offers the way to continue. */
export function FileNotices({ draft, state }: { draft: DraftState; state: FileState }) {
  const { gone, newer, ownConflictId, rival } = state;
  const [isMerging, setMerging] = useState(false);
  const name = useColleagueName(newer?.modified_by ?? rival?.user_id);
  const hasEdits = draft.isUnsaved || !!ownConflictId;
  const loading = useMutation({ mutationFn: () => fetchNewest(draft), onError: toastError });
  const loadNewest = () =>
    loading.mutate(undefined, {
      onSuccess: ({ file, decoded }) => draft.load(file, decoded, draft.text),
    });
  const mergeButton = (
    <Button variant="primary" disabled={draft.isUnsettled} onClick={() => setMerging(true)}>
      {conflictsText.merge}
    </Button>
  );
  return (
    <>
      {gone && !draft.failure && (
        <Notice>
          <span>{viewerText.gone[gone]}</span>
          {gone === 'trashed' && (
            <Button onClick={() => draft.save('restore')}>{editorText.restoreAndSave}</Button>
          )}
        </Notice>
      )}
      {ownConflictId && (
        <Notice role="alert">
          <span>{editorText.conflict}</span>
          {!gone && mergeButton}
          <CompareLink id={ownConflictId} />
        </Notice>
      )}
      {newer && !ownConflictId && (
        <Notice>
          <span>{name ? editorText.newerBy(name) : editorText.newer}</span>
          {hasEdits ? (
            mergeButton
          ) : (
            <Button busy={loading.isPending} onClick={loadNewest}>
              {editorText.loadNewer}
            </Button>
          )}
        </Notice>
      )}
      {rival && !newer && (
        <Notice>
          <span>{name ? editorText.rivalBy(name) : editorText.rival}</span>
          <CompareLink id={rival.id} />
        </Notice>
      )}
      {isMerging && (
        <MergeDialog
          load={async () => {
            const newest = await fetchNewest(draft);
            const texts = {
              base: draft.base.text,
              current: newest.decoded.text,
              other: draft.text,
            };
            return { ...newest, ...texts };
          }}
          otherLabel={editorText.yourText}
          onConfirm={(merged, { file, decoded }) => draft.saveMerged(file, decoded, merged)}
          onClose={() => setMerging(false)}
        />
      )}
    </>
  );
}
