import { decisionsText } from '../messages';
import type { Folder, SkipCause } from './model';
import { ActionButton } from './parts';
import { actOn } from './process';

const text = decisionsText.skipped;

/** Whether items of this cause stay on this device until the user uploads them. */
export const isKept = (cause: SkipCause): boolean =>
  cause === 'formerly_ignored' || cause === 'kept_local';

interface KeptButtonsProps {
  folder: Folder;
  cause: SkipCause;
  /** Without it, the choice is for all items of the cause. */
  path?: string;
}

/** The choice between uploading kept items and keeping them local. */
export function KeptButtons({ folder, cause, path }: KeptButtonsProps) {
  // A path includes the items below it. The cause leaves out those of the other group.
  const choose = (upload: boolean) => actOn(folder, 'kept', { path, cause, upload });
  const isGroup = path === undefined;
  return (
    <>
      <ActionButton action={() => choose(true)}>
        {isGroup ? text.uploadAll : text.upload}
      </ActionButton>
      {cause === 'formerly_ignored' && (
        <ActionButton action={() => choose(false)}>
          {isGroup ? text.keepAllLocal : text.keepLocal}
        </ActionButton>
      )}
    </>
  );
}
