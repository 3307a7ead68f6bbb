// The entry point `scaidrive/node`: files on disk.
export { download } from './node/save.js';
export { fileSource, type SpooledSource, streamSource } from './node/sources.js';
