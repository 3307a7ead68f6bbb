// Cuts and hashes blobs in a web worker. Each blob has its own port. The reply to `next` is a group
// of chunks, or null if there is none or the blob cannot be read.
import { onAbort } from '../signals.js';
import { type Chunk, type Chunker, readGroups } from './chunker.js';
import { changedError, type Source, toSource } from './source.js';

/** Groups that the worker hashes while the upload waits for the server. Only hashes are kept. */
const GROUPS_AHEAD = 4;

/** A browser's `Worker`. Programs for Node.js have no such type. */
export interface ChunkWorker extends EventTarget {
  postMessage(message: unknown, transfer: never[]): void;
}

/** Answers `workerChunker`. A worker's whole script is `serveChunker(self)`. */
export function serveChunker(scope: EventTarget): void {
  scope.addEventListener('message', (event) => {
    const { data: blob, ports } = event as MessageEvent<Blob>;
    const [port] = ports;
    if (!port) return;
    const closed = new AbortController();
    const groups = readGroups(toSource(blob), { signal: closed.signal });
    port.onmessage = async ({ data }: MessageEvent<'next' | 'close'>) => {
      if (data === 'close') {
        closed.abort();
        return port.close();
      }
      const group = await groups.next().catch(() => null);
      port.postMessage(group?.value ?? null);
    };
  });
}

/** Ends early if the worker fails. */
async function* askWorker(worker: ChunkWorker, source: Source, signal: AbortSignal) {
  const { port1, port2 } = new MessageChannel();
  const replies: (Chunk[] | null)[] = [];
  let hasFailed = false;
  let wake = () => {};
  const fail = () => {
    hasFailed = true;
    wake();
  };
  port1.onmessage = ({ data }: MessageEvent<Chunk[] | null>) => {
    replies.push(data);
    wake();
  };
  worker.addEventListener('error', fail);
  const unlink = onAbort(signal, fail);
  try {
    worker.postMessage(source.blob, [port2 as never]);
    for (let count = 0; count < GROUPS_AHEAD; count++) port1.postMessage('next');
    for (let offset = 0; offset < source.size;) {
      while (replies.length === 0 && !hasFailed) await new Promise<void>((go) => (wake = go));
      signal.throwIfAborted();
      if (hasFailed) return;
      const chunks = replies.shift();
      if (!chunks) throw changedError();
      port1.postMessage('next');
      for (const { size } of chunks) offset += size;
      yield chunks;
    }
  } finally {
    unlink();
    worker.removeEventListener('error', fail);
    port1.postMessage('close');
    port1.close();
  }
}

/**
 * Returns a chunker that keeps a page's thread free. It starts one worker for all uploads, when the
 * first needs it. If that worker's script cannot be loaded, the page's thread does the work.
 */
export function workerChunker(create: () => ChunkWorker): Chunker {
  let worker: ChunkWorker | undefined;
  const start = () => {
    const started = create();
    started.addEventListener('error', () => {
      if (worker === started) worker = undefined;
    });
    return started;
  };
  return async function* (source, signal) {
    let [groups, bytes] = [0, 0];
    if (source.blob) {
      for await (const chunks of askWorker((worker ??= start()), source, signal)) {
        groups += 1;
        for (const { size } of chunks) bytes += size;
        yield chunks;
      }
    }
    if (bytes >= source.size) return;
    for await (const chunks of readGroups(source, { signal })) if (groups-- <= 0) yield chunks;
  };
}
