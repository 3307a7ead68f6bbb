// Uploads a file in chunks. A worker reads, cuts and hashes groups of chunks while earlier groups
// are sent, and request bodies are slices of the file, so memory does not grow with its size.
import { BASE } from '../api/base';
import { api, randomId, type Schemas, unwrap } from '../api/client';
import { ApiError, describeError, UserError } from '../api/errors';
import { splitPath } from '../files/items';
import { commonText, uploadText } from '../messages';
import type { Chunk } from './chunker';
import { contentOf, type Entry, type Guard, versionFields } from './entry';
import { persist, read, send } from './transport';

const REQUEST_BYTES = 16 << 20;
/** Requests that are sent or ready to be sent while the next group is declared. */
const REQUESTS_AHEAD = 6;
/** Groups that the worker hashes while the upload waits for the server. Only hashes are kept. */
const GROUPS_AHEAD = 4;
const ATTEMPTS_MAX = 3;

/** The session was opened for other content. */
class StaleSession extends UserError {}

let worker: Worker | undefined;

/** Starts to hash a file until `signal` aborts, and returns a function that gets the next group. */
function startHashing(file: File, signal: AbortSignal): () => Promise<Chunk[]> {
  const current = (worker ??= new Worker(new URL('./chunker.worker.ts', import.meta.url), {
    type: 'module',
  }));
  const { port1, port2 } = new MessageChannel();
  const replies: (Chunk[] | null)[] = [];
  let wake = () => {};
  port1.onmessage = ({ data }: MessageEvent<Chunk[] | null>) => {
    replies.push(data);
    wake();
  };
  current.onerror ??= () => {
    // Its script could not be loaded. The next attempt starts a new worker.
    if (worker === current) worker = undefined;
  };
  current.addEventListener('error', () => wake(), { signal });
  signal.addEventListener('abort', () => {
    port1.postMessage('close');
    port1.close();
    wake();
  });
  current.postMessage(file, [port2]);
  for (let count = 0; count < GROUPS_AHEAD; count++) port1.postMessage('next');
  return async () => {
    while (replies.length === 0 && worker === current && !signal.aborted)
      await new Promise<void>((resume) => (wake = resume));
    signal.throwIfAborted();
    if (worker !== current) throw new ApiError(0);
    const chunks = replies.shift();
    if (!chunks) throw new UserError(uploadText.unreadable);
    port1.postMessage('next');
    return chunks;
  };
}

interface Session {
  id: string;
  declared: number;
  missing: Set<number>;
}

interface Frame {
  index: number;
  offset: number;
  size: number;
}

/** Repeats a write under one idempotency key, so that it takes effect once. */
function once<T>(signal: AbortSignal, write: (headers: HeadersInit) => Promise<{ data?: T }>) {
  const headers = { 'Idempotency-Key': randomId() };
  return persist(signal, () => unwrap(write(headers)));
}

async function openSession(entry: Entry, signal: AbortSignal): Promise<Session> {
  const { sessionId: id, target, job } = entry;
  if (id) {
    const state = await persist(signal, () =>
      unwrap(api.GET('/api/v1/uploads/{id}', { params: { path: { id } } })),
    );
    return { id, declared: state.total_chunks, missing: new Set(state.missing) };
  }
  const body = {
    share_id: job.place.shareId,
    folder_id: target?.folderId,
    file_name: splitPath(target?.path ?? entry.path)[1],
    file_size: entry.size,
    chunks: [],
    ...versionFields(entry),
  };
  const opened = await once(signal, (headers) => api.POST('/api/v1/uploads', { body, headers }));
  entry.sessionId = opened.session_id;
  return { id: opened.session_id, declared: 0, missing: new Set() };
}

async function declare(session: Session, chunks: Chunk[], signal: AbortSignal): Promise<void> {
  const params = { path: { id: session.id } };
  // The key names the position, so a request from before a reload cannot add the chunks twice.
  const headers = { 'Idempotency-Key': `${session.id}-${session.declared}` };
  const { missing } = await persist(signal, () =>
    unwrap(api.POST('/api/v1/uploads/{id}/chunks', { params, body: { chunks }, headers })),
  );
  session.declared += chunks.length;
  missing.forEach((index) => session.missing.add(index));
}

async function sendFrames(entry: Entry, session: Session, frames: Frame[], signal: AbortSignal) {
  const file = contentOf(entry);
  const body = new Blob(
    frames.flatMap(({ index, offset, size }) => {
      const header = new DataView(new ArrayBuffer(8));
      header.setUint32(0, index, true);
      header.setUint32(4, size, true);
      return [header, file.slice(offset, offset + size)];
    }),
  );
  const bytes = frames.reduce((sum, frame) => sum + frame.size, 0);
  let counted = 0;
  const onProgress = (fraction: number) => {
    if (!signal.aborted) entry.sent += bytes * fraction - counted;
    counted = bytes * fraction;
  };
  const options = { signal, onProgress, headers: { 'Content-Type': 'application/octet-stream' } };
  const { results } = await persist(signal, async () => {
    try {
      return await send<Schemas['ChunkResults']>(
        `${BASE}/api/v1/uploads/${session.id}/chunks/batch`,
        body,
        options,
      );
    } catch (error) {
      // A file that changed on disk looks like a network error.
      await read(file.slice(0, 1));
      throw error;
    }
  });
  const error = results.find((result) => result.status === 'rejected')?.error;
  if (error?.code === 'UNAVAILABLE') throw new ApiError(503);
  if (error?.code === 'CHECKSUM_MISMATCH') throw new StaleSession(uploadText.unreadable);
  if (error) throw new UserError(describeError(error, error.detail));
}

async function transfer(entry: Entry, outer: AbortSignal, guard: Guard): Promise<void> {
  await guard();
  const file = contentOf(entry);
  const failure = new AbortController();
  const signal = AbortSignal.any([outer, failure.signal]);
  const sending = new Set<Promise<void>>();
  try {
    const nextGroup = startHashing(file, signal);
    const session = await openSession(entry, signal);
    entry.sent = 0;
    for (let offset = 0, index = 0; offset < file.size;) {
      const chunks = await nextGroup();
      const undeclared = chunks.slice(Math.max(0, session.declared - index));
      if (undeclared.length > 0) await declare(session, undeclared, signal);
      const requests: Frame[][] = [];
      let room = 0;
      for (const { size } of chunks) {
        if (session.missing.delete(index)) {
          if (size > room) {
            requests.push([]);
            room = REQUEST_BYTES;
          }
          requests.at(-1)?.push({ index, offset, size });
          room -= size;
        } else entry.sent += size;
        offset += size;
        index += 1;
      }
      for (const frames of requests) {
        while (sending.size >= REQUESTS_AHEAD) await Promise.race(sending);
        const request: Promise<void> = sendFrames(entry, session, frames, signal)
          .catch((error) => failure.abort(error))
          .finally(() => sending.delete(request));
        sending.add(request);
      }
    }
    await Promise.all(sending);
    const params = { path: { id: session.id } };
    await once(signal, (headers) =>
      guard().then(() => api.POST('/api/v1/uploads/{id}/complete', { params, body: {}, headers })),
    );
  } finally {
    failure.abort();
  }
}

/** Ends the entry's session, which counts toward the quota while it is open. */
export function abandonSession(entry: Entry): void {
  const id = entry.sessionId;
  entry.sessionId = undefined;
  // If this fails, the session expires within a day.
  if (id) api.DELETE('/api/v1/uploads/{id}', { params: { path: { id } } }).catch(() => {});
}

export async function sendLargeFile(
  entry: Entry,
  signal: AbortSignal,
  guard: Guard,
): Promise<void> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const isResumed = entry.sessionId !== undefined;
    try {
      await persist(signal, () => transfer(entry, signal, guard));
      entry.status = 'done';
      return;
    } catch (error) {
      const info = error instanceof ApiError ? error.body?.error : undefined;
      if (info?.conflict) {
        Object.assign(entry, { status: 'done', message: uploadText.conflicted });
        return;
      }
      if (info?.missing) continue;
      const isStale =
        error instanceof StaleSession ||
        ['EXPIRED', 'NOT_FOUND', 'VALIDATION'].includes(info?.code ?? '');
      if (!isResumed || !isStale) throw error;
      abandonSession(entry);
    }
  }
  throw new UserError(commonText.errors.unavailable);
}
