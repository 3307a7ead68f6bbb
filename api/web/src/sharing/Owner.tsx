import { useQuery } from '@tanstack/react-query';

import { useName } from '../api/names';
import { itemQuery } from '../files/queries';
import { Identity } from '../forms/Identity';
import { sharingText } from '../messages';
import type { Grant } from './grants';
import { shareQuery, type Target } from './target';

function OwnerRow({ id }: { id: string | undefined }) {
  const name = useName(id);
  if (!id || !name) return null;
  return (
    <ul className="plain-list rows">
      <li>
        <Identity type={id.startsWith('grp_') ? 'group' : 'user'} name={name} />
        <span className="muted fixed-role">{sharingText.roles.owner}</span>
      </li>
    </ul>
  );
}

function ShareOwner({ id }: { id: string }) {
  return <OwnerRow id={useQuery(shareQuery(id)).data?.owner_id} />;
}

function ItemOwner({ type, id }: { type: 'file' | 'folder'; id: string }) {
  return <OwnerRow id={useQuery(itemQuery(type, id)).data?.owner_id} />;
}

/** Names the owner to a recipient, whose list of grants does not. */
export function Owner({ target, grants = [] }: { target: Target; grants?: Grant[] }) {
  const { type, id } = target;
  if (grants.some(({ role }) => role === 'owner')) return null;
  return type === 'share' ? <ShareOwner id={id} /> : <ItemOwner {...{ type, id }} />;
}
