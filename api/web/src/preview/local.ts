// Content that the viewers show from this device. The Content-Security-Policy lets images and media
// load a blob URL but forbids fetching one, so the other viewers look the content up here.

export interface LocalContent {
  file: File;
  /** The encoding, if the content is text. */
  encoding: string | null;
}

const shown = new Map<string, LocalContent>();

export const localContent = (url: string) => shown.get(url);

/** Returns a URL for the viewers, which works until `release` is called. */
export function showLocally(content: LocalContent) {
  const url = URL.createObjectURL(content.file);
  shown.set(url, content);
  const release = () => {
    shown.delete(url);
    URL.revokeObjectURL(url);
  };
  return { url, release };
}
