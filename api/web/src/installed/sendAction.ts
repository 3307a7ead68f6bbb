import { Share } from 'lucide-react';

import { toastError } from '../components/Toast';
import type { FileItem } from '../files/items';
import { filesText } from '../messages';

/** The whole file is downloaded before the other app gets it. */
const BYTES_MAX = 200_000_000;

/** Returns the action that hands a file to another app, if the browser can do that. */
export function sendAction(file: FileItem, version?: number) {
  const files = [new File([], file.name, { type: file.mime_type })];
  if (file.size > BYTES_MAX || !navigator.canShare?.({ files })) return undefined;
  return {
    label: filesText.sendCopy,
    icon: Share,
    onSelect: () => void import('./send').then(({ send }) => send(file, version)).catch(toastError),
  };
}
