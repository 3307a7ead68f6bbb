/** A file that the user chose, or an empty folder if it has neither `file` nor `handle`. */
export interface Picked {
  path: string;
  file?: File;
  /** A dropped file that is not opened yet. */
  handle?: FileSystemFileEntry;
  /** It came from the camera or another app, so the user cannot choose it again. */
  isOnlyCopy?: boolean;
}

/** Opening a file or reading its size waits for the disk, so only this many are read at a time. */
export const READ_AT_ONCE = 200;

/** Gives each of these its `file`, unless that cannot be opened. */
export async function openFiles(picked: Picked[]): Promise<void> {
  const open = async (one: Picked) => {
    const { handle } = one;
    if (!handle || one.file) return;
    one.file = await new Promise<File | undefined>((ok) => handle.file(ok, () => ok(undefined)));
  };
  await Promise.all(picked.map(open));
}

/** A browser may collect an input that nothing refers to, and the user's choice with it. */
let lastInput: HTMLInputElement | undefined;

/** Opens the dialog of a file input with these attributes. */
export function openDialog(attributes: Record<string, string>, onChosen: (files: File[]) => void) {
  const input = (lastInput = document.createElement('input'));
  input.type = 'file';
  for (const [name, value] of Object.entries(attributes)) input.setAttribute(name, value);
  input.onchange = () => onChosen([...(input.files ?? [])]);
  lastInput.click();
}

const DIALOGS = {
  file: {},
  files: { multiple: '' },
  folder: { multiple: '', webkitdirectory: '' },
};

/** Opens the system's file dialog. */
export function chooseFiles(
  kind: keyof typeof DIALOGS,
  onPicked: (picked: Picked[]) => void,
): void {
  openDialog(DIALOGS[kind], (files) =>
    onPicked(files.map((file) => ({ path: file.webkitRelativePath || file.name, file }))),
  );
}

async function readEntry(entry: FileSystemEntry, path: string): Promise<Picked[]> {
  if (entry.isFile) return [{ path, handle: entry as FileSystemFileEntry }];
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const found: Picked[][] = [];
  for (;;) {
    // Each call returns only some of the entries.
    const page = await new Promise<FileSystemEntry[]>((ok, fail) => reader.readEntries(ok, fail));
    if (page.length === 0) return found.length > 0 ? found.flat() : [{ path }];
    found.push(
      ...(await Promise.all(page.map((child) => readEntry(child, `${path}/${child.name}`)))),
    );
  }
}

/** Lists what was dropped, with the contents of folders. Call it before the drop event ends. */
export async function readDrop({ items }: DataTransfer): Promise<Picked[]> {
  const pending = [...items].map(async (item) => {
    const entry = item.webkitGetAsEntry();
    const file = item.getAsFile();
    if (entry?.isDirectory) return readEntry(entry, entry.name);
    return file ? [{ path: file.name, file }] : [];
  });
  const picked = (await Promise.all(pending)).flat();
  await openFiles(picked.slice(0, READ_AT_ONCE));
  return picked;
}
