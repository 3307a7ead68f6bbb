import { Eye } from 'lucide-react';
import { lazy, type ReactNode, Suspense, useEffect, useEffectEvent, useRef, useState } from 'react';

import { BASE } from '../../api/base';
import { sessionExpired } from '../../api/client';
import { ApiError, errorMessage } from '../../api/errors';
import { signInUrl } from '../../api/session';
import { Button } from '../../components/Button';
import { Dialog } from '../../components/Dialog';
import { Loading } from '../../components/States';
import { toast } from '../../components/Toast';
import type { FileItem } from '../../files/items';
import { kindOf } from '../../files/kinds';
import { commonText, editorText, filesText, shellText } from '../../messages';
import { hasModifier } from '../../shell/keys';
import { useSetParams } from '../../shell/params';
import { useStore } from '../../store';
import { viewerFor } from '../viewers';
import { Colleagues } from './Colleagues';
import { FileNotices } from './FileNotices';
import { MarkdownToolbar, onFormatKey } from './MarkdownToolbar';
import { SaveRejected } from './saver';
import { type DecodedText, encodeText, UnencodableCharacter } from './textFormat';
import { type DraftState, useDraft } from './useDraft';
import { type FileState, useFileState } from './useFileState';

const Markdown = lazy(() => import('../Markdown'));

function downloadText(name: string, { text, format }: DraftState): void {
  let bytes;
  try {
    bytes = encodeText(text, format);
  } catch {
    bytes = encodeText(text, { ...format, encoding: 'utf-8' });
  }
  const href = URL.createObjectURL(new Blob([bytes], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  // Some browsers read the address only after the user has confirmed the download.
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** Says why a save failed, and offers the ways to keep the text. */
function SaveFailure({ name, draft }: { name: string; draft: DraftState }) {
  const { failure, format, save } = draft;
  const isExpired = useStore(sessionExpired);
  const isUnencodable = failure instanceof UnencodableCharacter;
  const isTrashed =
    (failure instanceof SaveRejected || failure instanceof ApiError) && failure.code === 'TRASHED';
  const reason = isUnencodable
    ? editorText.unencodable(failure.character, format.encoding)
    : errorMessage(failure);
  return (
    <div className="editor-notice notice notice-danger row wrap" role="alert">
      <span>{editorText.notSaved(reason)}</span>
      {isUnencodable && <Button onClick={() => save('utf-8')}>{editorText.saveAsUtf8}</Button>}
      {isTrashed && <Button onClick={() => save('restore')}>{editorText.restoreAndSave}</Button>}
      {isExpired && (
        <a
          className="button button-primary"
          href={signInUrl(`${BASE}/signed-in`)}
          target="_blank"
          rel="noreferrer"
        >
          {shellText.signIn}
        </a>
      )}
      <Button onClick={() => downloadText(name, draft)}>{editorText.downloadText}</Button>
    </div>
  );
}

interface LeaveQuestionProps {
  file: FileItem;
  draft: DraftState;
  onClosed: () => void;
}

/** Closes the editor once the text is saved or discarded. */
function LeaveQuestion({ file, draft, onClosed }: LeaveQuestionProps) {
  const setParams = useSetParams();
  const stay = () => setParams({ edit: file.id });
  const { isUnsaved, isSaving, failure, stored } = draft;
  const [earlier] = useState({ failure, conflictId: stored?.conflictId });
  const settle = useEffectEvent(() => {
    // The editor shows the reason of a new failure.
    if (failure && failure !== earlier.failure) stay();
    else if (!isUnsaved) {
      if (stored?.conflictId && stored.conflictId !== earlier.conflictId)
        toast(editorText.conflict, { persistent: true });
      onClosed();
    }
  });
  useEffect(() => settle(), [isUnsaved, failure]);
  if (!isUnsaved) return null;
  const footer = (
    <>
      <Button data-autofocus onClick={stay}>
        {editorText.keepEditing}
      </Button>
      <Button variant="danger" onClick={onClosed}>
        {editorText.discard}
      </Button>
      <Button variant="primary" busy={isSaving} onClick={() => draft.save()}>
        {commonText.save}
      </Button>
    </>
  );
  return (
    <Dialog title={editorText.leaveTitle} footer={footer} onClose={stay}>
      <p className="wrap-anywhere">{editorText.leaveWarning(file.name)}</p>
    </Dialog>
  );
}

function statusOf({ isSaving, isUnsaved, stored }: DraftState, state: FileState): string {
  if (isSaving) return editorText.saving;
  if (isUnsaved) return editorText.unsaved;
  if (state.gone) return '';
  if (state.ownConflictId || state.rival) return editorText.inConflict;
  if (state.newer) return editorText.outdated;
  return stored && !stored.conflictId ? editorText.saved : '';
}

interface DraftProps {
  file: FileItem;
  opened: DecodedText;
  bar: (actions: ReactNode) => ReactNode;
  encodingField: (isFixed: boolean) => ReactNode;
  isLeaving: boolean;
  onClosed: () => void;
}

/** The text of a file while it is edited. */
export function Draft({ file, opened, bar, encodingField, isLeaving, onClosed }: DraftProps) {
  const draft = useDraft(file, opened);
  const { text, stored, isUnsaved } = draft;
  const state = useFileState(draft);
  const field = useRef<HTMLTextAreaElement>(null);
  const isMarkdown = viewerFor(file.name) === 'markdown';
  const [showsPreview, setShowsPreview] = useState(false);
  useEffect(() => {
    if (!showsPreview) field.current?.focus();
  }, [showsPreview]);
  const onKey = useEffectEvent((event: KeyboardEvent) => {
    if (!hasModifier(event) || event.altKey || event.key.toLowerCase() !== 's') return;
    event.preventDefault();
    if (!event.repeat) draft.save();
  });
  useEffect(() => {
    const listener = (event: KeyboardEvent) => onKey(event);
    addEventListener('keydown', listener, true);
    return () => removeEventListener('keydown', listener, true);
  }, []);
  return (
    <>
      {bar(
        <>
          <span className="small muted editor-status" role="status">
            {statusOf(draft, state)}
          </span>
          {isMarkdown && (
            <Button
              className="toolbar-button"
              icon={Eye}
              aria-pressed={showsPreview}
              onClick={() => setShowsPreview(!showsPreview)}
            >
              <span>{filesText.preview}</span>
            </Button>
          )}
          <Button variant="primary" busy={draft.isSaving} onClick={() => draft.save()}>
            {commonText.save}
          </Button>
        </>,
      )}
      {!!draft.failure && <SaveFailure name={file.name} draft={draft} />}
      <FileNotices draft={draft} state={state} />
      <Colleagues id={file.id} />
      <div className="viewer">
        {draft.format.encoding === opened.format.encoding && encodingField(isUnsaved || !!stored)}
        {isMarkdown && !showsPreview && <MarkdownToolbar field={field} />}
        {/* It stays in the document during the preview, to keep its undo history. */}
        <textarea
          ref={field}
          className="editor-text"
          aria-label={editorText.text}
          hidden={showsPreview}
          dir="auto"
          spellCheck={kindOf(file.name) === 'document'}
          // The next step is to merge or compare both versions.
          readOnly={!!state.ownConflictId && !isUnsaved}
          value={text}
          onKeyDown={isMarkdown ? onFormatKey : undefined}
          onChange={({ target }) => draft.setText(target.value)}
        />
        {showsPreview && (
          <div className="viewer-sheet" role="region" aria-label={filesText.preview} tabIndex={0}>
            <Suspense fallback={<Loading />}>
              <Markdown text={text} file={file} opensNewTabs />
            </Suspense>
          </div>
        )}
      </div>
      {isLeaving && <LeaveQuestion file={file} draft={draft} onClosed={onClosed} />}
    </>
  );
}
