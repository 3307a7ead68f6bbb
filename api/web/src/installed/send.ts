// Downloads a file, and opens the system's share sheet with it.
import { request } from '../api/client';
import { toast } from '../components/Toast';
import type { FileItem } from '../files/items';
import { download } from '../files/download';
import { contentUrl } from '../files/paths';
import { commonText, filesText, installedText } from '../messages';

/** Returns nothing if the user cancels. */
async function fetchFile(url: string, name: string): Promise<File | undefined> {
  const abort = new AbortController();
  const action = { label: commonText.cancel, onSelect: () => abort.abort() };
  const dismiss = toast(installedText.preparing(name), { action, persistent: true });
  try {
    const content = await (await request(url, { signal: abort.signal })).blob();
    // Browsers compare the type with a list, which has no parameters such as the charset.
    return new File([content], name, { type: content.type.split(';')[0] });
  } catch (error) {
    if (abort.signal.aborted) return undefined;
    throw error;
  } finally {
    dismiss();
  }
}

/** `save` downloads the file, which is offered if the browser refuses to send it. */
export async function openSheet(file: File, save: () => void): Promise<void> {
  try {
    await navigator.share({ files: [file] });
  } catch (error) {
    if (error instanceof DOMException && error.name === 'AbortError') return;
    // Chromium's `canShare` accepts types and sizes that its `share` refuses.
    const action = { label: filesText.download, onSelect: save };
    toast(installedText.cannotSend(file.name), { action, isError: true });
  }
}

export async function send({ id, name }: FileItem, version?: number): Promise<void> {
  const url = contentUrl(id, version);
  const file = await fetchFile(url, name);
  if (!file) return;
  const open = () => openSheet(file, () => download(url));
  if (navigator.userActivation?.isActive) return open();
  // The sheet opens only within seconds of a tap, so a long download needs another.
  const action = { label: installedText.send, onSelect: () => void open() };
  toast(installedText.ready(name), { action, persistent: true });
}
