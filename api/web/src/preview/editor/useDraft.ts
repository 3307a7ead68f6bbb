import { useEffect, useRef, useState } from 'react';

import { api } from '../../api/client';
import type { FileItem } from '../../files/items';
import { refreshFiles } from '../../files/queries';
import { Saver, type StoredText } from './saver';
import { type DecodedText, encodeText, type TextFormat } from './textFormat';

/** What can make a failed save succeed. */
export type Remedy = 'restore' | 'utf-8';

/** The text in the editor, and how much of it the server has. */
export function useDraft(file: FileItem, opened: DecodedText) {
  const [text, setText] = useState(opened.text);
  const [format, setFormat] = useState(opened.format);
  const [stored, setStored] = useState<StoredText>();
  const [saver] = useState(() => new Saver({ file, text: opened.text }, setStored));
  const [failure, setFailure] = useState<unknown>();
  const [isSaving, setSaving] = useState(false);
  const running = useRef(Promise.resolve());
  const isUnsaved = text !== (stored ?? opened).text || isSaving || saver.isUnconfirmed;

  const typed = useRef(text);
  useEffect(() => {
    typed.current = text;
  }, [text]);

  useEffect(() => {
    if (!isUnsaved) return;
    const warn = (event: BeforeUnloadEvent) => event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [isUnsaved]);

  /** Runs after the save that is under way. */
  const enqueue = (work: () => Promise<void>) => {
    running.current = running.current.then(async () => {
      setFailure(undefined);
      setSaving(true);
      await work().catch(setFailure);
      setSaving(false);
    });
  };
  const save = (remedy?: Remedy) =>
    enqueue(async () => {
      const used: TextFormat = remedy === 'utf-8' ? { ...format, encoding: 'utf-8' } : format;
      setFormat(used);
      if (remedy === 'restore') {
        const params = {
          path: { type: file.type, id: file.id },
          query: { with_folders: true, for_edit: true },
        };
        await api.POST('/api/v1/trash/{type}/{id}/restore', { params });
        await refreshFiles();
      }
      await saver.save(text, encodeText(text, used));
    });
  /** Replaces the text with that of a newer version, unless the user has typed since `seen`. */
  const load = (newer: FileItem, decoded: DecodedText, seen: string) => {
    if (typed.current !== seen) return;
    setText(decoded.text);
    setFormat(decoded.format);
    setFailure(undefined);
    saver.rebase({ file: newer, text: decoded.text });
  };
  /** Saves `merged`, which has the user's edits and those of a newer version. */
  const saveMerged = (newer: FileItem, decoded: DecodedText, merged: string) => {
    setText(merged);
    setFormat(decoded.format);
    const bytes = () => encodeText(merged, decoded.format);
    enqueue(() => saver.saveMerged({ file: newer, text: decoded.text }, merged, bytes));
  };
  const base = stored?.base ?? { file, text: opened.text };
  /** The server may have a save of which the editor does not know the result. */
  const isUnsettled = isSaving || saver.isUnconfirmed;
  const state = { text, format, base, stored, failure, isSaving, isUnsaved, isUnsettled };
  return { ...state, setText, save, load, saveMerged };
}

export type DraftState = ReturnType<typeof useDraft>;
