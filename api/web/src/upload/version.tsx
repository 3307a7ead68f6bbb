// Uploads a file as the next version of a chosen one, whatever its own name is.
import { FileUp } from 'lucide-react';
import { type DragEvent, useState } from 'react';

import { queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import type { MenuAction } from '../components/Menu';
import { toast, toastError } from '../components/Toast';
import { type FileItem, isFile, type Item, parentOf } from '../files/items';
import { canRead, permissionsQuery, resourceOf } from '../files/queries';
import { commonText, filesText, sharedItemsText } from '../messages';
import { createStore, useStore } from '../store';
import { uploaderTo } from './checked';
import { chooseFiles, type Picked, readDrop } from './pick';

interface Question {
  item: FileItem;
  picked: Picked;
  /** Whether the user may create files in the item's folder. */
  mayAdd: boolean;
}

const question = createStore<Question | undefined>(undefined);

const asVersionOf = (item: FileItem) =>
  uploaderTo(parentOf(item), item.name, { showsReaders: true, versionOf: item.id });
const addVersion = (item: FileItem, picked: Picked) => asVersionOf(item)([picked]);
const addBeside = (item: FileItem, picked: Picked[]) =>
  uploaderTo(parentOf(item), filesText.folder)(picked);

export function newVersionAction(item: FileItem): MenuAction {
  return {
    label: sharedItemsText.uploadVersion,
    icon: FileUp,
    onSelect: () => chooseFiles('file', asVersionOf(item)),
  };
}

async function dropOn(item: FileItem, dropped: Picked[]): Promise<void> {
  const folder = resourceOf(parentOf(item));
  const may = await queryClient.fetchQuery(permissionsQuery(item));
  const mayAdd =
    (await canRead(folder)) && (await queryClient.fetchQuery(permissionsQuery(folder))).can_create;
  const [picked] = dropped;
  const isOneFile = dropped.length === 1 && picked?.file && !picked.path.includes('/');
  if (isOneFile && may.can_write) {
    if (picked.path === item.name) addVersion(item, picked);
    else question.set({ item, picked, mayAdd });
  } else if (mayAdd) addBeside(item, dropped);
  else {
    const message = isOneFile ? sharedItemsText.readOnly(item.name) : sharedItemsText.oneFileOnly;
    toast(message, { isError: true });
  }
}

/** Returns the props of a file's row, which takes one file from the computer. */
export function useVersionDrop(item: Item | undefined) {
  const [isOver, setOver] = useState(false);
  if (!isFile(item)) return {};
  // Several files go to the folder around the row.
  const accepts = ({ dataTransfer: { types, items } }: DragEvent) =>
    types.includes('Files') && [...items].filter(({ kind }) => kind === 'file').length === 1;
  return {
    'data-drop': isOver || undefined,
    onDragOver(event: DragEvent) {
      if (!accepts(event)) return;
      setOver(true);
      event.preventDefault();
      event.dataTransfer.dropEffect = 'copy';
    },
    onDragLeave(event: DragEvent) {
      if (!event.currentTarget.contains(event.relatedTarget as Node | null)) setOver(false);
    },
    onDrop(event: DragEvent) {
      setOver(false);
      if (!accepts(event)) return;
      event.preventDefault();
      readDrop(event.dataTransfer)
        .then((dropped) => dropOn(item, dropped))
        .catch(toastError);
    },
  };
}

/** Asks what a file is for that was dropped on the row of a file with another name. */
export function VersionQuestion() {
  const current = useStore(question);
  if (!current) return null;
  const { item, picked, mayAdd } = current;
  const close = (then?: () => void) => () => {
    question.set(undefined);
    then?.();
  };
  const footer = (
    <>
      <Button onClick={close()}>{commonText.cancel}</Button>
      {mayAdd && (
        <Button onClick={close(() => addBeside(item, [picked]))}>
          {sharedItemsText.addSeparately}
        </Button>
      )}
      <Button variant="primary" onClick={close(() => addVersion(item, picked))}>
        {sharedItemsText.uploadVersion}
      </Button>
    </>
  );
  return (
    <Dialog title={sharedItemsText.uploadVersion} footer={footer} onClose={close()}>
      <p className="wrap-anywhere">{sharedItemsText.versionQuestion(picked.path, item.name)}</p>
    </Dialog>
  );
}
