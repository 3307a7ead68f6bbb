import './folderPeople.css';

import { useQuery } from '@tanstack/react-query';
import { LockKeyhole, Users } from 'lucide-react';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Avatar } from '../components/Avatar';
import { Button } from '../components/Button';
import { permissionsQuery, type Resource } from '../files/queries';
import { outsideText as text } from '../messages';
import { useMarks } from './SharingMarks';
import { shareQuery } from './target';

const AVATARS_MAX = 4;
const STALE_MS = 60_000;

function fetchOwnSharing({ type, id }: Resource) {
  const params = {
    path: { resource_type: type, resource_id: id },
    query: { admin_override: false },
  };
  return unwrap(api.GET('/api/v1/sharing/{resource_type}/{resource_id}', { params }));
}

/** Returns each user and group with current access once. */
function peopleOf({ grants, effective_grants = [] }: Schemas['Sharing'], isPublic = false) {
  const denied = effective_grants.filter((one) => one.permissions.length === 0);
  const people = new Map<string, { id: string; name: string; isUser: boolean }>();
  if (isPublic) people.set('everyone', { id: 'everyone', name: text.everyone, isUser: false });
  for (const { principal_type: type, principal_id, name: ownName, expires_at } of grants) {
    const [id, name] = [principal_id ?? type, type === 'everyone' ? text.everyone : ownName];
    const hasEnded = expires_at != null && Date.parse(expires_at) <= Date.now();
    if (name && !hasEnded) people.set(id, { id, name, isUser: type === 'user' });
  }
  for (const { principal_id } of denied) people.delete(principal_id);
  return [...people.values()].sort((one, other) => one.name.localeCompare(other.name));
}

/** A restriction, and the people that the share dialog lists. A guest sees no people. */
export function FolderPeople({ resource, onOpen }: { resource: Resource; onOpen: () => void }) {
  const me = useMe();
  // With the override, drawing the header would add to an administrator's audit trail.
  const hasOwnAccess = useQuery(permissionsQuery(resource)).data?.explain.some(
    ({ allowed, reason }) => allowed && reason !== 'administrator',
  );
  const sharing = useQuery({
    queryKey: ['shares', 'people', resource.id],
    queryFn: () => fetchOwnSharing(resource),
    staleTime: STALE_MS,
    enabled: !me.is_guest && !!hasOwnAccess,
  }).data;
  // Only the folders below a public share list a grant to everyone.
  const share = useQuery({
    ...shareQuery(resource.id),
    enabled: !!sharing && resource.type === 'share',
  }).data;
  const people = sharing ? peopleOf(sharing, share?.is_public) : [];
  const padlock = useMarks(resource.id)?.isRestricted && (
    <span
      className="badge folder-restricted"
      role="img"
      aria-label={text.restricted}
      title={text.restricted}
    >
      <LockKeyhole size={14} aria-hidden />
      <span className="hide-on-phone">{text.restrictedBadge}</span>
    </span>
  );
  if (people.every(({ id }) => id === me.id)) return padlock;
  const shown = people.slice(0, AVATARS_MAX);
  const rest = (count: number) => people.length > count && `+${people.length - count}`;
  const guests = sharing?.outside_access?.has_guests && text.guestBadge;
  const names = [...shown.map(({ name }) => name), rest(AVATARS_MAX), guests];
  const label = text.people(names.filter(Boolean).join(', '));
  return (
    <>
      {padlock}
      <Button
        variant="ghost"
        className="folder-people"
        aria-label={label}
        title={label}
        onClick={onOpen}
      >
        {shown.map(({ id, name, isUser }) =>
          isUser ? (
            <Avatar key={id} name={name} />
          ) : (
            <span key={id} className="avatar avatar-icon" aria-hidden>
              <Users size={15} />
            </span>
          ),
        )}
        <span className="small muted hide-on-phone">{rest(AVATARS_MAX)}</span>
        <span className="small muted folder-people-rest">{rest(1)}</span>
        {guests && <span className="badge badge-warning hide-on-phone">{guests}</span>}
      </Button>
    </>
  );
}
