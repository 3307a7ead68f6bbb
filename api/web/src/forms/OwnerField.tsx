import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { api, fetchAll } from '../api/client';
import { useMe } from '../api/queries';
import { Select } from '../components/Field';
import { shareOwnerText as text } from '../messages';

/** Chooses the owner of a new team folder as `owner_id`. Without a group, it shows nothing. */
export function OwnerField() {
  const me = useMe();
  const [owner, setOwner] = useState(me.id);
  const all = useQuery({
    queryKey: ['groups', 'all'],
    queryFn: () =>
      fetchAll(
        (query) => api.GET('/api/v1/admin/groups', { params: { query } }),
        (page) => page.groups,
      ),
    enabled: me.is_admin,
  });
  const groups = (all.data ?? me.groups).map(({ id, name }) => ({ value: id, label: name }));
  if (groups.length === 0) return null;
  return (
    <Select
      name="owner_id"
      label={text.owner}
      hint={owner === me.id ? text.ownHint : text.groupHint}
      options={[{ value: me.id, label: text.you }, ...groups]}
      value={owner}
      onChange={(event) => setOwner(event.target.value)}
    />
  );
}
