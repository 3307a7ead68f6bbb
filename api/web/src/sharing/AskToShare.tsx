// What the share dialog offers to a user who may not share the item.

import { Mail } from 'lucide-react';

import type { Schemas } from '../api/client';
import { Button } from '../components/Button';
import { useDialogs } from '../forms/Forms';
import { grantsText, peopleText, sharingText } from '../messages';
import { addressInApp } from './itemLink';
import RequestDialog from './RequestDialog';
import type { Target } from './target';

function mailUrl(email: string, target: Target): string {
  const [to, subject, body] = [
    email,
    peopleText.askSubject(target.name),
    peopleText.askBody(target.name) + `\r\n\r\n${addressInApp(target)}?share=1`,
  ].map(encodeURIComponent);
  return `mailto:${to?.replace('%40', '@')}?subject=${subject}&body=${body}`;
}

interface Props {
  target: Target;
  mine: Schemas['Effective'];
  managers?: Schemas['SharingManager'][];
}

export function AskToShare({ target, mine, managers = [] }: Props) {
  const dialogs = useDialogs();
  const ask = () =>
    dialogs.open((onClose) => <RequestDialog resource={target} hasAccess onClose={onClose} />);
  return (
    <div className="notice choices">
      <p>{managers.length > 0 ? sharingText.cannotManage : sharingText.askOwner}</p>
      <div className="row wrap ask-to-share">
        {managers.map((one) => (
          <a
            key={one.user_id}
            className="button button-secondary"
            href={mailUrl(one.email, target)}
          >
            <Mail size={16} aria-hidden />
            {peopleText.askToShare(one.name)}
          </a>
        ))}
        {!mine.can_write && <Button onClick={ask}>{grantsText.askToEdit}</Button>}
      </div>
      {dialogs.element}
    </div>
  );
}
