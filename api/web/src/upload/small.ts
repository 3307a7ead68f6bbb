import { sendBatch } from 'scaidrive';

import { describeError, toAppError } from '../api/errors';
import type { Place } from '../files/items';
import { uploadText } from '../messages';
import { contentOf, type Entry, type Guard, refuse, versionFields } from './entry';
import { uploadTransport } from './transport';
import { tryNextName } from './unseen';

/** Uploads small files in one request, and sets the status of each. */
export async function sendSmallFiles(
  place: Place,
  entries: Entry[],
  signal: AbortSignal,
  guard: Guard,
): Promise<void> {
  // The browser reports an unreadable file in a request as a network error, so read them first.
  const contents = await Promise.allSettled(entries.map((entry) => contentOf(entry).arrayBuffer()));
  const readable = entries.flatMap((entry, at) => {
    const content = contents[at];
    if (content?.status === 'fulfilled') return [{ entry, content: content.value }];
    Object.assign(entry, { status: 'failed', message: uploadText.unreadable });
    return [];
  });
  if (readable.length === 0) return;
  const files = readable.map(({ entry, content }) => ({
    content,
    folder_id: entry.target?.folderId ?? place.folderId,
    path: entry.target?.path ?? entry.path,
    ...versionFields(entry),
  }));
  const results = await sendBatch(uploadTransport(), place.shareId, files, {
    signal,
    beforeCommit: guard,
    onProgress: ({ done, total }) =>
      readable.forEach(({ entry }) => (entry.sent = (entry.size * done) / (total || 1))),
  }).catch((error) => {
    throw toAppError(error);
  });
  for (const [at, { status, error }] of results.entries()) {
    const entry = readable[at]?.entry;
    if (!entry || (error?.code === 'NAME_CONFLICT' && tryNextName(entry))) continue;
    if (status === 'rejected') {
      refuse(entry, error ?? undefined, error ? describeError(error, error.detail) : '');
      continue;
    }
    entry.status = 'done';
    if (status === 'conflict') entry.message = uploadText.conflicted;
  }
}
