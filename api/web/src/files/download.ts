import { hasScanStates } from '../antivirus/states';
import { BASE } from '../api/base';
import { toast } from '../components/Toast';
import { filesText } from '../messages';
import type { Item } from './items';
import { contentUrl, zipUrl } from './paths';

/** Keeps the address of an archive within the 8 KiB that proxies accept. */
const IDS_IN_URL_MAX = 200;
const ARCHIVE = `${BASE}/api/v1/archive`;

export function download(url: string, name = ''): void {
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
}

/** Downloads the content of a file, or says why the virus scan withholds it. */
export function downloadContent(fileId: string, url: string): void {
  const mayDownload = async () =>
    !(await hasScanStates(fileId)) || (await import('../antivirus/refusal')).confirmDelivery(url);
  // The server decides in any case, so a failed check does not stop the download.
  void mayDownload()
    .catch(() => true)
    .then((isAllowed) => isAllowed && download(url));
}

/** Downloads the response to a form. The frame loads a page only if the server refuses. */
function postForDownload(action: string, ids: string): void {
  const frame = Object.assign(document.createElement('iframe'), { hidden: true });
  frame.name = `download-${Date.now()}`;
  const form = Object.assign(document.createElement('form'), { action, method: 'post' });
  form.target = frame.name;
  form.append(
    Object.assign(document.createElement('input'), { type: 'hidden', name: 'ids', value: ids }),
  );
  document.body.append(frame, form);
  frame.onload = () => {
    if (frame.contentDocument?.URL === 'about:blank') return;
    toast(filesText.downloadFailed, { isError: true });
    frame.remove();
  };
  form.submit();
  form.remove();
}

/** Downloads a file as it is, and anything else as one ZIP archive. */
export function downloadItems(items: Item[]): void {
  const [first] = items;
  const ids = items.map(({ id }) => id).join();
  if (items.length > IDS_IN_URL_MAX) postForDownload(ARCHIVE, ids);
  else if (items.length > 1) download(`${ARCHIVE}?ids=${ids}`);
  else if (first?.type === 'file') downloadContent(first.id, contentUrl(first.id));
  else if (first) download(zipUrl({ shareId: first.share_id, folderId: first.id }));
}
