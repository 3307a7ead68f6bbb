// The entry point `scaidrive/upload`: all that a page needs to transfer files. These are free
// functions, so a bundle holds only those that it uses.
export { read, type ReadOptions, stream, type StreamOptions } from './download.js';
export * from './errors.js';
export { type Connection, Transport, type TransportOptions } from './transport.js';
export type { DriveFile, Ref, Token, Written } from './types.js';
export { type BatchFile, sendBatch } from './upload/batch.js';
export { CHUNK_MAX, type Chunker } from './upload/chunker.js';
export {
  type EmptyFolder,
  type Upload,
  uploadMany,
  type UploadManyOptions,
} from './upload/many.js';
export type {
  CommitOptions,
  Progress,
  SessionOptions,
  TransferOptions,
  UploadOptions,
} from './upload/options.js';
export { cancelUpload, type UploadTarget, uploadTo } from './upload/session.js';
export { sha256 } from './upload/sha256.js';
export { update, upload } from './upload/single.js';
export { type Content, hasContent, type Source } from './upload/source.js';
export { type ChunkWorker, serveChunker, workerChunker } from './upload/worker.js';
