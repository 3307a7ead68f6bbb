// What the share dialog offers to a user who may not share the item.

import { useQuery } from '@tanstack/react-query';
import { Mail } from 'lucide-react';

import type { Schemas } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { useMyShares } from '../files/queries';
import { useDialogs } from '../forms/Forms';
import { grantsText, peopleText, sharingText } from '../messages';
import { type Grant, hasEnded, nameOf, sharingQuery } from './grants';
import { addressInApp } from './itemLink';
import RequestDialog from './RequestDialog';
import type { Target } from './target';

const MANAGERS_MAX = 3;

/** Returns the users who manage the team folder, the owner first. Only members may know them. */
function useManagers(shareId: string): Grant[] {
  const me = useMe();
  const isMember = useMyShares(me.id).data?.some(({ id }) => id === shareId);
  const { data } = useQuery({
    ...sharingQuery({ type: 'share', id: shareId }),
    enabled: !me.is_guest && !!isMember,
    refetchOnMount: false,
  });
  const others = data?.grants.filter((one) => one.principal_id !== me.id && !hasEnded(one)) ?? [];
  return (['owner', 'admin'] as const)
    .flatMap((role) => others.filter((one) => one.role === role && one.email))
    .slice(0, MANAGERS_MAX);
}

function mailUrl(email: string, target: Target): string {
  const [to, subject, body] = [
    email,
    peopleText.askSubject(target.name),
    peopleText.askBody(target.name) + `\r\n\r\n${addressInApp(target)}?share=1`,
  ].map(encodeURIComponent);
  return `mailto:${to?.replace('%40', '@')}?subject=${subject}&body=${body}`;
}

export function AskToShare({ target, mine }: { target: Target; mine: Schemas['Effective'] }) {
  const dialogs = useDialogs();
  const managers = useManagers(target.shareId);
  const ask = () =>
    dialogs.open((onClose) => <RequestDialog resource={target} hasAccess onClose={onClose} />);
  return (
    <div className="notice choices">
      <p>{sharingText.cannotManage}</p>
      <div className="row wrap ask-to-share">
        {managers.map((one) => (
          <a
            key={one.principal_id}
            className="button button-secondary"
            href={mailUrl(one.email ?? '', target)}
          >
            <Mail size={16} aria-hidden />
            {peopleText.askToShare(nameOf(one))}
          </a>
        ))}
        {!mine.can_write && <Button onClick={ask}>{grantsText.askToEdit}</Button>}
      </div>
      {dialogs.element}
    </div>
  );
}
