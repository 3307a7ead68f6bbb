import './forms.css';

import {
  Building2,
  Folder,
  Laptop,
  type LucideIcon,
  Mail,
  UserRoundPen,
  Users,
} from 'lucide-react';
import type { ReactNode } from 'react';

import { useName } from '../api/names';
import { Avatar } from '../components/Avatar';
import { formsText } from '../messages';

const ICONS: Record<string, LucideIcon | undefined> = {
  group: Users,
  everyone: Building2,
  tenant: Building2,
  partner: Building2,
  creator_owner: UserRoundPen,
  share: Folder,
  device: Laptop,
  invitation: Mail,
};

interface IdentityProps {
  /** `user`, or a key of `ICONS`. */
  type: string;
  name: string;
  detail?: ReactNode;
  /** A third line for a column that a phone hides. */
  onPhone?: [label: string, value: ReactNode];
}

/** A picture and a name, with a second line. */
export function Identity({ type, name, detail, onPhone }: IdentityProps) {
  const Icon = ICONS[type];
  return (
    <span className="identity">
      {Icon ? (
        <span className="avatar avatar-icon" aria-hidden>
          <Icon size={15} />
        </span>
      ) : (
        <Avatar name={name} />
      )}
      <span className="grow">
        <span className="identity-name">{name}</span>{' '}
        {detail && detail !== name && <span className="small muted">{detail}</span>}
        {onPhone && (
          <span className="small muted phone-only identity-line">
            {formsText.labelled(onPhone[0])} {onPhone[1]}
          </span>
        )}
      </span>
    </span>
  );
}

/** The name of a user, group, share, folder or file. */
export function Name({ id, fallback = formsText.unavailable }: { id: string; fallback?: string }) {
  const name = useName(id);
  return name === null ? <span className="muted">{fallback}</span> : name;
}
