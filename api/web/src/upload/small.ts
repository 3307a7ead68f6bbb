import { BASE } from '../api/base';
import { randomId, type Schemas } from '../api/client';
import { describeError, errorMessage } from '../api/errors';
import type { Place } from '../files/items';
import { uploadText } from '../messages';
import { contentOf, describeLoss, type Entry, type Guard, versionFields } from './entry';
import { persist, read, send } from './transport';
import { tryNextName } from './unseen';

/** Uploads small files in one request, and sets the status of each. */
export async function sendSmallFiles(
  place: Place,
  entries: Entry[],
  signal: AbortSignal,
  guard: Guard,
): Promise<void> {
  // The browser reports an unreadable file in a request as a network error, so read them first.
  const contents = await Promise.allSettled(entries.map((entry) => read(contentOf(entry))));
  const readable = entries.flatMap((entry, at) => {
    const content = contents[at];
    if (content?.status === 'fulfilled') return [{ entry, content: content.value }];
    Object.assign(entry, { status: 'failed', message: errorMessage(content?.reason) });
    return [];
  });
  if (readable.length === 0) return;
  const items = readable.map(({ entry }, at): Schemas['BatchItem'] => ({
    client_ref: String(at),
    folder_id: entry.target?.folderId ?? place.folderId,
    path: entry.target?.path ?? entry.path,
    ...versionFields(entry),
  }));
  const form = new FormData();
  form.append('items', JSON.stringify(items));
  readable.forEach(({ content }) => form.append('content', new Blob([content])));
  const options = {
    signal,
    headers: { 'Idempotency-Key': randomId() },
    onProgress: (fraction: number) =>
      readable.forEach(({ entry }) => (entry.sent = entry.size * fraction)),
  };
  const url = `${BASE}/api/v1/files/batch?share_id=${place.shareId}`;
  const { results } = await persist(signal, () =>
    guard().then(() => send<Schemas['BatchResults']>(url, form, options)),
  );
  for (const { client_ref: at, status, error } of results) {
    const entry = readable[Number(at)]?.entry;
    if (!entry || (error?.code === 'NAME_CONFLICT' && tryNextName(entry))) continue;
    entry.status = status === 'rejected' ? 'failed' : 'done';
    if (status === 'conflict') entry.message = uploadText.conflicted;
    else if (error)
      entry.message = describeLoss(entry, error.code) ?? describeError(error, error.detail);
  }
}
