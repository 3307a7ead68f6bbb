// Finds out whether a chosen file has the content of a stored one, without sending it.
import { CHUNK_MAX, hasContent, IntegrityError } from 'scaidrive';

import { api, unwrap } from '../api/client';
import { ApiError } from '../api/errors';
import type { FileItem } from '../files/items';

/** Returns a comparison for the files of one job. A file that cannot be compared differs. */
export function createComparison(signal: AbortSignal) {
  // An upload repairs lost content, and only a manifest says whether the tenant has any.
  let mayBeLost = true;
  const compare = async (file: File, item: FileItem) => {
    if (!mayBeLost && file.size <= CHUNK_MAX && item.checksum_status === 'verified')
      return hasContent(file, [{ offset: 0, size: file.size, sha256: item.checksum_sha256 ?? '' }]);
    const params = { path: { id: item.id } };
    const manifest = await unwrap(api.GET('/api/v1/files/{id}/manifest', { params }));
    mayBeLost = manifest.is_lost != null;
    return !manifest.is_lost && hasContent(file, manifest.chunks, signal);
  };
  return (file: File, item: FileItem): Promise<boolean> =>
    compare(file, item).catch((error) => {
      const isRefused = error instanceof ApiError && !error.isTransient && error.status !== 401;
      if (isRefused || error instanceof IntegrityError) return false;
      throw error;
    });
}
