import '../preview.css';
import './editor.css';

import { Dialog } from '@base-ui/react/dialog';
import { useQuery } from '@tanstack/react-query';
import { PencilOff, X } from 'lucide-react';
import { type ReactNode, useEffect, useMemo, useState } from 'react';

import { queryClient } from '../../api/queries';
import { IconButton } from '../../components/Button';
import { Select } from '../../components/Field';
import { EmptyState, Loaded } from '../../components/States';
import { FileIcon } from '../../files/FileIcon';
import type { FileItem } from '../../files/items';
import { contentUrl } from '../../files/paths';
import { fetchItem, permissionsQuery } from '../../files/queries';
import { commonText, editorText, previewText } from '../../messages';
import { useSetParams } from '../../shell/params';
import { ENCODINGS, textQuery } from '../text';
import { locksQuery } from './Colleagues';
import { Draft } from './Draft';
import { decodeForEditing } from './editableText';
import { isUnicode } from './textFormat';

/** Loads the current version, which the first save is based on. */
async function load(id: string) {
  const file = (await fetchItem('file', id)) as FileItem;
  const [may, content] = await Promise.all([
    queryClient.fetchQuery(permissionsQuery(file)),
    queryClient.fetchQuery(textQuery(contentUrl(id, file.version))),
    // A lock is shown before the user can type.
    queryClient.prefetchQuery(locksQuery(id)),
  ]);
  return { file, mayWrite: may.can_write, ...content };
}

function decode(loaded: Awaited<ReturnType<typeof load>>, encoding: string | null | undefined) {
  return loaded.mayWrite ? decodeForEditing(loaded, encoding) : editorText.problems.readOnly;
}

interface EditorProps {
  id: string;
  /** The address no longer names this file. The editor closes as soon as that loses no text. */
  isLeaving: boolean;
  onClosed: () => void;
}

export default function Editor({ id, isLeaving, onClosed }: EditorProps) {
  const setParams = useSetParams();
  const query = useQuery({
    queryKey: ['editor', id],
    queryFn: () => load(id),
    staleTime: 'static',
    gcTime: 0,
  });
  const loaded = query.data;
  const [chosen, choose] = useState<string>();
  const encoding = chosen ?? loaded?.encoding;
  const decoded = useMemo(() => loaded && decode(loaded, encoding), [loaded, encoding]);
  const hasDraft = typeof decoded === 'object';
  useEffect(() => {
    if (isLeaving && !hasDraft) onClosed();
  });

  const leave = () => setParams({ edit: '' }, { replace: true });
  const name = loaded?.file.name ?? editorText.edit;
  const bar = (actions?: ReactNode) => (
    <div className="preview-bar row">
      <FileIcon item={{ type: 'file', name }} />
      <Dialog.Title className="truncate">{name}</Dialog.Title>
      <span className="grow" />
      {actions}
      <IconButton icon={X} label={commonText.close} onClick={leave} />
    </div>
  );
  // A legacy encoding is only a guess, and so is UTF-8 if the server looked at too little.
  const isGuess =
    loaded?.encoding &&
    encoding &&
    (chosen || !isUnicode(encoding) || decoded === editorText.problems.invalid(encoding));
  const encodingField = (isFixed = false) =>
    isGuess && (
      <Select
        label={previewText.encoding}
        hint={hasDraft && !isFixed && editorText.checkEncoding}
        options={[...new Set([encoding, ...ENCODINGS])].map((value) => ({ value, label: value }))}
        value={encoding}
        disabled={isFixed}
        onChange={(event) => choose(event.target.value)}
      />
    );
  return (
    <Dialog.Root open disablePointerDismissal onOpenChange={(open) => open || leave()}>
      <Dialog.Portal>
        <Dialog.Popup
          className="preview editor"
          aria-modal
          initialFocus={() => document.querySelector<HTMLElement>('.editor-text') ?? true}
        >
          {loaded && hasDraft ? (
            <Draft
              key={encoding}
              file={loaded.file}
              opened={decoded}
              {...{ bar, encodingField, isLeaving, onClosed }}
            />
          ) : (
            <>
              {bar()}
              <div className="viewer">
                <Loaded query={query}>
                  {() => (
                    <EmptyState
                      icon={PencilOff}
                      title={editorText.cannotEdit}
                      hint={typeof decoded === 'string' ? decoded : undefined}
                    >
                      {encodingField()}
                    </EmptyState>
                  )}
                </Loaded>
              </div>
            </>
          )}
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}
