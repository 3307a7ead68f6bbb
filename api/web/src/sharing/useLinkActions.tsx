import { Inbox, Link2 } from 'lucide-react';
import { type ReactNode, useRef, useState } from 'react';

import type { Schemas } from '../api/client';
import { useMe } from '../api/queries';
import type { MenuAction, MenuEntry } from '../components/Menu';
import { toastError } from '../components/Toast';
import { linkActionsText as text } from '../messages';
import type { Target } from './target';

/** Returns "Copy link" and "Request files" for one item, and the dialog that they may open. */
export function useLinkActions(target: Target | undefined, may?: Schemas['Effective']) {
  const me = useMe();
  const [dialog, show] = useState<ReactNode>();
  // A double click must not open two dialogs.
  const isBusy = useRef(false);
  const run = (action: 'copyLink' | 'requestFiles', target: Target) => {
    if (isBusy.current) return;
    isBusy.current = true;
    import('./quickLink')
      .then((module) => module[action]({ target, me, show }))
      .catch(toastError)
      .finally(() => (isBusy.current = false));
  };
  const copy: MenuAction | undefined = target && {
    label: text.copy,
    icon: Link2,
    isMinor: true,
    onSelect: () => run('copyLink', target),
  };
  const request: MenuEntry = target?.type === 'folder' &&
    may?.can_share &&
    may.can_create && {
      label: text.request,
      icon: Inbox,
      isMinor: true,
      onSelect: () => run('requestFiles', target),
    };
  return { copy, request, dialog };
}
