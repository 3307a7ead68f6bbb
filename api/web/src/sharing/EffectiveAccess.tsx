import { useQuery } from '@tanstack/react-query';
import { Check, X } from 'lucide-react';
import { useState } from 'react';

import type { Schemas } from '../api/client';
import { useName } from '../api/names';
import { useMe } from '../api/queries';
import { Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import { Section } from '../forms/Forms';
import { type Choice, Picker } from '../forms/Picker';
import { accessText, commonText, permissionsText as text } from '../messages';
import { PERMISSIONS } from './entries';
import { effectiveQuery, type Target } from './target';

type Explained = Schemas['Explained'];

function DecidedBy({ target, explained }: { target: Target; explained: Explained }) {
  const { reason, ace_id, ace_type, principal_type, principal_id, resource_id } = explained;
  const name = useName(principal_id);
  const placeName = useName(resource_id);
  if (explained.by_share_setting) return accessText.reasons.share_setting;
  if (reason !== 'entry') return text.reasons[reason];
  if ((principal_id && name === undefined) || (resource_id && placeName === undefined)) return null;
  const principal =
    principal_type === 'everyone' || principal_type === 'creator_owner'
      ? text.principals[principal_type]
      : (name ?? text.deletedPrincipal);
  if (!ace_id) return text.byMembership(principal);
  const above = placeName ? text.quoted(placeName) : text.aParent;
  const place = resource_id === target.id ? text.thisItem : above;
  return text.byEntry(text.types[ace_type ?? 'allow'], principal, place);
}

/** What a user may do with the item, and which entry decided each permission. */
export function EffectiveAccess({ target, canManage }: { target: Target; canManage: boolean }) {
  const me = useMe();
  const [user, setUser] = useState<Choice | null>(null);
  const effective = useQuery({ ...effectiveQuery(target, user?.id), staleTime: 0 });
  const title = text.effectiveOf(user?.name ?? me.display_name ?? commonText.you);
  const columns: Column<Explained>[] = [
    { header: text.permission, cell: ({ permission }) => text.names[permission] },
    {
      header: text.access,
      cell: ({ allowed }) => (
        <span className={allowed ? 'row verdict-allowed' : 'row danger'}>
          {allowed ? <Check size={16} aria-hidden /> : <X size={16} aria-hidden />}
          {allowed ? text.allowed : text.denied}
        </span>
      ),
    },
    { header: text.decidedBy, cell: (explained) => <DecidedBy {...{ target, explained }} /> },
  ];
  const rank = ({ permission }: Explained) => PERMISSIONS.indexOf(permission);
  return (
    <div className="stack">
      {canManage && (
        <Picker label={text.effectiveFor} only="user" value={user} onChange={setUser} />
      )}
      <Section title={title} level={3}>
        <Loaded query={effective}>
          {({ explain }) => (
            <Table
              label={title}
              columns={columns}
              rows={explain.toSorted((one, other) => rank(one) - rank(other))}
              rowKey={({ permission }) => permission}
            />
          )}
        </Loaded>
      </Section>
    </div>
  );
}
