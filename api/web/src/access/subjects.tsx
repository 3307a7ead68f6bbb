// Users, links and places, as reports and previews show them.

import './access.css';

import { Link2 } from 'lucide-react';

import type { Schemas } from '../api/client';
import { Identity } from '../forms/Identity';
import { accessText as text, linksText } from '../messages';

export function describePlace({ share_name, path }: Schemas['AccessPlace']): string {
  return (share_name ?? '…') + (path === '/' ? '' : path);
}

export function UserMarks({ user }: { user: Schemas['AccessUser'] }) {
  const blocked = user.status === 'suspended' ? text.suspended : text.blocked;
  return (
    <>
      {user.is_guest && <span className="badge badge-warning">{text.guest}</span>}
      {user.is_service_account && <span className="badge">{text.serviceAccount}</span>}
      {user.is_blocked && <span className="badge badge-danger">{blocked}</span>}
    </>
  );
}

type SubjectProps = Pick<Schemas['ItemAccessEntry'], 'user' | 'link'>;

export const subjectKey = ({ user, link }: SubjectProps): string => user?.id ?? link?.id ?? '';

export function Subject({ user, link }: SubjectProps) {
  if (user) {
    const detail = (
      <span className="access-marks">
        {user.email} <UserMarks user={user} />
      </span>
    );
    return <Identity type="user" name={user.name} detail={detail} />;
  }
  if (!link) return null;
  return (
    <span className="identity">
      <span className="avatar avatar-icon" aria-hidden>
        <Link2 size={15} />
      </span>
      <span className="grow">
        <span className="identity-name">{text.link(linksText.types[link.link_type])}</span>{' '}
        <span className="small muted access-marks">
          {text.linkOrigin(describePlace(link.place), link.created_by_name)}{' '}
          {link.has_password && <span className="badge">{text.password}</span>}
          {link.has_allow_list && <span className="badge">{text.allowList}</span>}
        </span>
      </span>
    </span>
  );
}
