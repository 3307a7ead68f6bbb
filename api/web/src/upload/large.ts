// Uploads a file in chunks, and a new version as a delta. This module loads on demand.
import { IntegrityError, uploadTo, workerChunker } from 'scaidrive';

import { ApiError, toAppError, UserError } from '../api/errors';
import { splitPath } from '../files/items';
import { commonText, uploadText } from '../messages';
import { contentOf, type Entry, type Guard, versionFields } from './entry';
import { uploadTransport } from './transport';

const chunker = workerChunker(
  () => new Worker(new URL('./chunker.worker.ts', import.meta.url), { type: 'module' }),
);

export async function sendLargeFile(
  entry: Entry,
  signal: AbortSignal,
  guard: Guard,
): Promise<void> {
  const target = {
    share_id: entry.job.place.shareId,
    folder_id: entry.target?.folderId,
    file_name: splitPath(entry.target?.path ?? entry.path)[1],
    ...versionFields(entry),
  };
  await guard();
  try {
    await uploadTo(uploadTransport(), contentOf(entry), target, {
      signal,
      chunker,
      resume: entry.sessionId,
      onSession: (id) => (entry.sessionId = id),
      onProgress: ({ done }) => (entry.sent = done),
      beforeCommit: guard,
    });
  } catch (failure) {
    if (failure instanceof IntegrityError) throw new UserError(uploadText.unreadable);
    const error = toAppError(failure);
    const info = error instanceof ApiError ? error.body?.error : undefined;
    if (info?.missing) throw new UserError(commonText.errors.unavailable);
    if (!info?.conflict) throw error;
    entry.message = uploadText.conflicted;
  }
  entry.status = 'done';
}
