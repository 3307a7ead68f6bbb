// Names for files that come from the camera or from another app.
import { splitExtension } from '../files/items';
import { installedText, newFileText } from '../messages';
import type { Received } from './received';

/** Leaves room for a number and an extension within 255 bytes, in any script. */
const TITLE_LENGTH_MAX = 60;
const PHOTO_EXTENSIONS: Record<string, string> = { 'image/jpeg': '.jpg', 'image/png': '.png' };

/** Returns the local time as `2027-01-04 15.30.12`, which sorts by name and suits Windows. */
function stamp(time: Date): string {
  const local = new Date(time.getTime() - time.getTimezoneOffset() * 60_000);
  return local.toISOString().slice(0, 19).replace('T', ' ').replaceAll(':', '.');
}

/** iOS calls every photo `image.jpg`, and Android gives it a long number. */
export function photoName({ name, type }: File, time = new Date()): string {
  const extension = splitExtension(name)[1].toLowerCase() || (PHOTO_EXTENSIONS[type] ?? '');
  return `${installedText.photo} ${stamp(time)}${extension}`;
}

/** The sender chooses the name, which must not act as a path or hide its extension. */
export function safeName(name: string): string {
  const plain = name.replace(/[\p{Cc}\p{Bidi_Control}/\\:*?"<>|\s]+/gu, ' ');
  return plain.replace(/^(\.* )+|[. ]+$/g, '') || newFileText.untitled;
}

/** Returns shared text and links as a Markdown file. A title alone only describes shared files. */
export function noteOf({ title, text, url }: Omit<Received, 'files'>, time = new Date()) {
  const body = [text, text.includes(url) ? '' : url].map((part) => part.trim()).filter(Boolean);
  if (body.length === 0) return undefined;
  const heading = title.replace(/\s+/g, ' ').trim();
  const stem = heading
    ? safeName([...heading].slice(0, TITLE_LENGTH_MAX).join(''))
    : `${installedText.note} ${stamp(time)}`;
  const content = [...(heading ? [`# ${heading}`] : []), ...body].join('\n\n');
  return new File([content, '\n'], `${stem}.md`, { type: 'text/markdown' });
}
