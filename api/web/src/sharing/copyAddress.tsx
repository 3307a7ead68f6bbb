import type { ReactNode } from 'react';

import type { Schemas } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { toast } from '../components/Toast';
import { CopyField, writeClipboard } from '../forms/Fields';
import { formsText, linkActionsText as text, linksText } from '../messages';
import { addressInApp, describeAudience } from './itemLink';
import type { Target } from './target';

interface Options {
  open: (render: (onClose: () => void) => ReactNode) => void;
  /** Shows the address in a dialog with this title, even if it was copied. */
  title?: string;
  /** Opens the share dialog. */
  onChange?: () => void;
}

/** An earlier message must not seem to describe the link that was copied last. */
let dismissMessage: (() => void) | undefined;

export function dismissCopied(): void {
  dismissMessage?.();
}

/** Copies a link, or without one the item's address. A dialog shows it if that fails. */
export async function copyAddress(
  target: Target,
  link: Schemas['Link'] | undefined,
  { open, title, onChange }: Options,
): Promise<void> {
  const [url, audience] = [link?.url ?? addressInApp(target), describeAudience(link)];
  const isCopied = await writeClipboard(url);
  dismissCopied();
  if (isCopied && !title) {
    const action = onChange && { label: text.change, onSelect: onChange };
    dismissMessage = toast(`${text.copied} ${audience}`, { action });
    return;
  }
  open((onClose) => (
    <Dialog
      title={title ?? text.linkTo(target.name)}
      onClose={onClose}
      footer={
        <>
          {onChange && <Button onClick={onChange}>{text.change}</Button>}
          <Button variant="primary" onClick={onClose}>
            {formsText.done}
          </Button>
        </>
      }
    >
      <div className="stack">
        <p>{audience}</p>
        <CopyField
          label={linksText.link}
          value={url}
          hint={isCopied ? text.copied : text.notCopied}
        />
      </div>
    </Dialog>
  ));
}
