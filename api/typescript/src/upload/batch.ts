// One request with many small files.
import { type Connection, randomId, readJson, transportOf } from '../transport.js';
import type { Binary, Schemas } from '../types.js';
import { type CommitOptions, reporter } from './options.js';

/** A small file, in the fields of `POST /files/batch`. */
export type BatchFile = Omit<Schemas['BatchItem'], 'client_ref'> & { content: Binary };

/**
 * Like `sendBatch`, but also returns the response, whose request id belongs to each error. `join`
 * makes the body from its parts.
 */
export async function postBatch(
  connection: Connection,
  shareId: string,
  files: BatchFile[],
  options: CommitOptions,
  join = (parts: BlobPart[]): Binary => new Blob(parts),
): Promise<{ results: Schemas['BatchResult'][]; response: Response }> {
  const transport = transportOf(connection);
  const items = files.map((file, at) => ({ ...file, content: undefined, client_ref: String(at) }));
  // `FormData` would get another boundary at each attempt.
  const boundary = randomId();
  const part = (name: string, value: Binary | string) => [
    `--${boundary}\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n`,
    value as BlobPart,
    '\r\n',
  ];
  const contents = files.flatMap(({ content }) => part('content', content));
  const sizes = files.map(({ content }) => ('size' in content ? content.size : content.byteLength));
  const total = sizes.reduce((sum, size) => sum + size, 0);
  const report = reporter(total, options);
  const response = await transport.send('POST', '/files/batch', {
    query: { share_id: shareId },
    headers: { 'Content-Type': `multipart/form-data; boundary=${boundary}` },
    body: join([...part('items', JSON.stringify(items)), ...contents, `--${boundary}--\r\n`]),
    signal: options.signal,
    beforeAttempt: options.beforeCommit,
    onUploadProgress: (fraction) => report(Math.floor(total * fraction)),
  });
  const { results } = await readJson<Schemas['BatchResults']>(response, transport.url);
  results.sort((one, other) => Number(one.client_ref) - Number(other.client_ref));
  return { results, response };
}

/**
 * Sends up to 1,000 files and 64 MiB in one request, and returns their results in the same order.
 * This is for programs with a queue of their own. `uploadMany` takes any number and size.
 */
export async function sendBatch(
  connection: Connection,
  shareId: string,
  files: BatchFile[],
  options: CommitOptions = {},
): Promise<Schemas['BatchResult'][]> {
  return (await postBatch(connection, shareId, files, options)).results;
}
