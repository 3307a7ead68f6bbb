// An item that the user manages but cannot read.

import { confirmChanges } from '../access/confirm';
import { changeOf } from '../access/preview';
import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { runAction } from '../forms/Forms';
import { restrictionText as text } from '../messages';
import { type Entry, PERMISSIONS } from './entries';
import { ACCESS_KEYS, ACL_PATH, resourceParams, type Target } from './target';

function blocks(entry: Entry, me: Schemas['Me']): boolean {
  const applies =
    !entry.principal_id || [me, ...me.groups].some(({ id }) => id === entry.principal_id);
  // A new allow entry overrides inherited and copied entries, but not the item's own.
  const isOwn = !entry.inherited_from && !entry.layer;
  return applies && isOwn && entry.ace_type === 'deny' && entry.permissions.includes('READ');
}

async function takeAccess(target: Target, me: Schemas['Me']): Promise<void> {
  const params = resourceParams(target);
  const { entries } = await unwrap(api.GET(ACL_PATH, { params }));
  const denials = entries.filter((entry) => blocks(entry, me)).map(({ id }) => ({ id }));
  const changes = denials.map((remove_entries) => changeOf(target, { remove_entries }));
  const action = {
    title: text.takeAccess,
    submitLabel: text.takeAccess,
    description: text.removesDenials,
  };
  if (!(await confirmChanges(target, changes, action, { alwaysAsks: true }))) return;
  await api.POST(ACL_PATH, {
    params,
    body: {
      principal_type: 'user',
      principal_id: me.id,
      ace_type: 'allow',
      permissions: PERMISSIONS,
    },
  });
  for (const body of denials) await api.DELETE(ACL_PATH, { params, body });
}

export function RestrictedRow({
  inner,
  shareId,
}: {
  inner: Schemas['InnerGrant'];
  shareId: string;
}) {
  const me = useMe();
  const { resource_type: type, resource_id: id, path } = inner;
  const name = type === 'file' ? text.restrictedFile : text.restrictedFolder;
  const take = () => void runAction(ACCESS_KEYS, takeAccess({ type, id, shareId, name }, me));
  return (
    <li>
      <span className="grow wrap-anywhere">
        {name} <span className="muted">{path}</span>
      </span>
      <Button onClick={take}>{text.takeAccess}</Button>
    </li>
  );
}
