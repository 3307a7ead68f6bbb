// One request for many small files.
import { BodyReader } from './body.js';
import type { Hasher } from './download.js';
import { NetworkError, ScaiDriveError } from './errors.js';
import type { Transport } from './transport.js';
import type { DriveFile, Schemas } from './types.js';

/** The largest file of a batch. */
export const BATCH_FILE_BYTES = 1 << 20;
const LINE_BYTES_MAX = 64 << 10;

type Entry = Schemas['BatchDownloadEntry'];

function parseEntry(line: string): Entry {
  let entry: Entry | undefined;
  let cause: unknown;
  try {
    entry = JSON.parse(line) as Entry;
  } catch (error) {
    cause = error;
  }
  if (entry && Number.isInteger(entry.size) && entry.size >= 0 && entry.size <= BATCH_FILE_BYTES)
    return entry;
  throw new ScaiDriveError('The response to a batch download is malformed.', { cause });
}

/** Returns the content that follows an entry, if it is intact and of the file's version. */
async function contentOf(body: BodyReader, file: DriveFile, hash: Hasher) {
  const entry = parseEntry(await body.line(LINE_BYTES_MAX));
  const isWanted = !entry.error && entry.version_id === file.version_id && entry.size === file.size;
  const whole = file.checksum_sha256 && [{ size: entry.size, sha256: file.checksum_sha256 }];
  const chunks = whole || entry.chunks;
  if (!isWanted || chunks.reduce((sum, { size }) => sum + size, 0) !== entry.size) {
    await body.skip(entry.size);
    return undefined;
  }
  const content: Uint8Array[] = [];
  let isIntact = true;
  for (const { size, sha256 } of chunks) {
    const pieces = await body.take(size);
    isIntact &&= (await hash(pieces)) === sha256;
    content.push(...pieces);
  }
  return isIntact ? content : undefined;
}

/**
 * Returns the verified contents of up to 1,000 files, in their order. A file that was refused, has
 * changed or arrived corrupt gets `undefined`. A response that breaks off is continued.
 */
export async function fetchBatch(
  transport: Transport,
  files: DriveFile[],
  hash: Hasher,
): Promise<(Uint8Array[] | undefined)[]> {
  const contents: (Uint8Array[] | undefined)[] = [];
  for (let failures = 0; contents.length < files.length;) {
    const rest = files.slice(contents.length);
    const response = await transport.send('POST', '/files/batch/download', {
      body: { file_ids: rest.map(({ id }) => id) },
      headers: rest.every((file) => file.checksum_sha256) ? { Prefer: 'return=minimal' } : {},
      isRepeatable: true,
      stream: true,
    });
    const body = new BodyReader(response);
    try {
      for (const file of rest) {
        contents.push(await contentOf(body, file, hash));
        failures = 0;
      }
      await body.end();
    } catch (error) {
      await transport.pause(++failures, error).catch((reason) => {
        if (!(reason instanceof NetworkError)) throw reason;
        // The fault may be that of this file alone, so the others get a request without it.
        contents.push(undefined);
        failures = 0;
      });
    } finally {
      await body.close();
    }
  }
  return contents;
}
