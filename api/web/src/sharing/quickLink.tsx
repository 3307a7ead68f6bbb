// "Copy link" and "Request files" in an item's menu.

import type { ReactNode } from 'react';

import type { Schemas } from '../api/client';
import { invalidate, queryClient } from '../api/queries';
import { toast } from '../components/Toast';
import { linkActionsText as text, linksText } from '../messages';
import { copyAddress } from './copyAddress';
import { sharingQuery } from './grants';
import { itemLinksQuery, linkPolicyQuery, mainLink } from './itemLink';
import { CreateLinkDialog } from './LinkDialog';
import ShareDialog from './ShareDialog';
import { MARKS_KEY } from './SharingMarks';
import type { Target } from './target';

interface Request {
  target: Target;
  me: Schemas['Me'];
  /** Replaces the dialog. */
  show: (dialog: ReactNode | ((current: ReactNode) => ReactNode)) => void;
}

function dialogsOf({ target, me, show }: Request) {
  const open = (render: (onClose: () => void) => ReactNode) => {
    // A dialog that has opened its successor must not close that.
    const dialog = render(() => show((current) => (current === dialog ? undefined : current)));
    show(dialog);
  };
  const onChange = () => open((onClose) => <ShareDialog {...{ target, onClose }} />);
  return { open, onChange: me.is_guest ? undefined : onChange };
}

/** Only reads. A link is created in the share dialog. */
export async function copyLink(request: Request): Promise<void> {
  const { target, me } = request;
  const links = me.is_guest ? [] : await queryClient.fetchQuery(itemLinksQuery(target));
  await copyAddress(target, mainLink(links, me.id), dialogsOf(request));
}

export async function requestFiles(request: Request): Promise<void> {
  const { target } = request;
  const [policy, sharing] = await Promise.all([
    queryClient.fetchQuery({ ...linkPolicyQuery, staleTime: 0 }),
    queryClient.fetchQuery(sharingQuery(target)),
  ]);
  if (!policy.enabled || !sharing.can_link) {
    toast(policy.enabled ? linksText.notAllowed : linksText.turnedOff, { isError: true });
    return;
  }
  const dialogs = dialogsOf(request);
  const onCreated = (link: Schemas['Link']) => {
    void invalidate(MARKS_KEY);
    void copyAddress(target, link, { ...dialogs, title: text.requestIn(target.name) });
  };
  dialogs.open((onClose) => (
    <CreateLinkDialog types={['UPLOAD']} isRequest {...{ target, policy, onCreated, onClose }} />
  ));
}
