// Finds out whether a chosen file has the content of a stored one, without sending it.
import { api, unwrap } from '../api/client';
import { ApiError, UserError } from '../api/errors';
import type { FileItem } from '../files/items';
import { CHUNK_MAX, hashChunk } from './chunker';
import { read } from './transport';

async function hashOf(part: Blob): Promise<string> {
  return (await hashChunk(new Uint8Array(await read(part)))).sha256;
}

/** Returns a comparison for the files of one job. A file that cannot be compared differs. */
export function createComparison(signal: AbortSignal) {
  // An upload repairs lost content, and only a manifest says whether the tenant has any.
  let mayBeLost = true;
  const compare = async (file: File, item: FileItem) => {
    if (!mayBeLost && file.size <= CHUNK_MAX && item.checksum_status === 'verified')
      return (await hashOf(file)) === item.checksum_sha256;
    const params = { path: { id: item.id } };
    const manifest = await unwrap(api.GET('/api/v1/files/{id}/manifest', { params }));
    mayBeLost = manifest.is_lost != null;
    if (manifest.is_lost || manifest.size !== file.size) return false;
    for (const { offset, size, sha256 } of manifest.chunks) {
      signal.throwIfAborted();
      if ((await hashOf(file.slice(offset, offset + size))) !== sha256) return false;
    }
    return true;
  };
  return (file: File, item: FileItem): Promise<boolean> =>
    compare(file, item).catch((error) => {
      const isRefused = error instanceof ApiError && !error.isTransient && error.status !== 401;
      if (isRefused || error instanceof UserError) return false;
      throw error;
    });
}
