// Only the latest action can be undone, and only while its message is on the screen.
import { toast } from '../components/Toast';
import { commonText, filesText } from '../messages';

let offer: { reverse: () => Promise<unknown>; dismiss: () => void } | undefined;

export function withdrawUndo(): void {
  offer?.dismiss();
  offer = undefined;
}

/** Reports a finished action, and lets the toast's button or Ctrl+Z reverse it once. */
export function offerUndo(message: string, reverse: () => Promise<unknown>): void {
  withdrawUndo();
  const action = { label: commonText.undo, onSelect: () => void reverse() };
  offer = { reverse, dismiss: toast(message, { action, onClose: () => (offer = undefined) }) };
}

export function undoLast(): void {
  const reverse = offer?.reverse;
  withdrawUndo();
  if (reverse) void reverse();
  else toast(filesText.nothingToUndo);
}
