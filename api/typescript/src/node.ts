// The entry point `scaidrive/node`: files and folders on disk.
export { downloadFolder, type DownloadFolderOptions } from './node/download-folder.js';
export type { FolderResult } from './node/outcome.js';
export { download, type DownloadOptions } from './node/save.js';
export { fileSource, type SpooledSource, streamSource } from './node/sources.js';
export { uploadFolder, type UploadFolderOptions } from './node/upload-folder.js';
