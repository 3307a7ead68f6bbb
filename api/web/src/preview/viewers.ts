import { BASE } from '../api/base';
import { extensionOf, kindOf } from '../files/kinds';

export type ViewerKind = 'image' | 'pdf' | 'audio' | 'video' | 'markdown' | 'text' | 'none';

/** Where a search matched in a file. */
export interface SearchHit {
  page?: number | null;
  words: string[];
}

/** The query parameters that belong to an open preview. */
export const PREVIEW_PARAMS = ['preview', 'version', 'comment', 'side', 'edit'];

const NOT_IN_BROWSERS = ['tif', 'tiff', 'heic', 'heif', 'hif', 'psd'];

/** Files of unknown types are tried as text. */
export function viewerFor(name: string): ViewerKind {
  const extension = extensionOf(name);
  const kind = kindOf(name);
  if (NOT_IN_BROWSERS.includes(extension)) return 'none';
  if (kind === 'image' || kind === 'pdf' || kind === 'audio' || kind === 'video') return kind;
  if (extension === 'md' || extension === 'markdown') return 'markdown';
  const isPlain = ['txt', 'rst', 'log', 'tex', 'csv', 'tsv'].includes(extension);
  return isPlain || kind === 'code' || kind === 'other' ? 'text' : 'none';
}

/** The same extensions as the server's `PreviewKind`. */
const RENDERED = (
  'docx docm dotx dotm doc dot rtf odt ott fodt pptx pptm potx potm ppsx ppsm ppt pps odp otp ' +
  'fodp odg vsdx xlsx xlsm xltx xltm xlsb xls xlt ods ots fods csv tsv eml msg tif tiff ' +
  'heic heif hif epub xps pages numbers one'
).split(' ');

/** Whether the server renders the content at `url`. It does for versions and for conflicts. */
export function hasRendition(name: string, url: string): boolean {
  const isOnServer = ['files', 'sync/conflicts'].some((route) =>
    url.startsWith(`${BASE}/api/v1/${route}/`),
  );
  return isOnServer && RENDERED.includes(extensionOf(name));
}
