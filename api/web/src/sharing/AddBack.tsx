// A member who has restricted their own item can admit only those who can open the folder above.

import { useQuery } from '@tanstack/react-query';

import type { Schemas } from '../api/client';
import { queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { parentOf } from '../files/items';
import { canRead, fetchItem, resourceOf } from '../files/queries';
import { runAction, Section } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { peopleText } from '../messages';
import { type Grant, grantsOf, hasEnded, nameOf, sharingQuery } from './grants';
import { ACCESS_KEYS, type Target } from './target';

async function fetchMembersAbove({ type, id }: Target): Promise<Grant[]> {
  if (type === 'share') return [];
  const parent = resourceOf(parentOf(await fetchItem(type, id)));
  if (!(await canRead(parent))) return [];
  const { grants } = await queryClient.fetchQuery(sharingQuery(parent));
  const members = grants.filter((one) => one.principal_id && one.role && !hasEnded(one));
  return [...new Map(members.map((one) => [one.principal_id, one])).values()];
}

export function AddBack({ target, sharing }: { target: Target; sharing: Schemas['Sharing'] }) {
  const { data = [] } = useQuery({
    queryKey: ['members-above', target.id],
    queryFn: () => fetchMembersAbove(target),
    gcTime: 0,
  });
  const admitted = new Set(sharing.grants.map((one) => one.principal_id));
  const missing = data.filter((one) => !admitted.has(one.principal_id));
  if (missing.length === 0) return null;
  const row = (grant: Grant) => {
    const { principal_type, principal_id, expires_at } = grant;
    const canEdit = grant.role !== 'reader' && sharing.grantable_roles.includes('contributor');
    const role = canEdit ? 'contributor' : 'reader';
    const add = () =>
      void runAction(
        ACCESS_KEYS,
        grantsOf(target).create({ recipients: [{ principal_id }], role, expires_at }),
      );
    return (
      <li key={principal_id}>
        <Identity type={principal_type} name={nameOf(grant)} detail={grant.email} />
        <Button onClick={add}>{peopleText.giveAccess}</Button>
      </li>
    );
  };
  return (
    <Section title={peopleText.withoutAccess} level={3}>
      <ul className="plain-list rows">{missing.map(row)}</ul>
    </Section>
  );
}
