import { createHash } from 'node:crypto';

import type { Schemas, User } from './user';

/** Uploads content that was edited from the version in `file`. Returns any conflict's id. */
export async function edit(user: User, file: Schemas['File'], content: string | Uint8Array) {
  const form = new FormData();
  const item = {
    client_ref: '0',
    path: file.name,
    replace_file_id: file.id,
    base_version_id: file.version_id,
  };
  form.append('items', JSON.stringify([item]));
  form.append('content', new Blob([Buffer.from(content)]));
  const path = `/files/batch?share_id=${file.share_id}`;
  return (await user.api<Schemas['BatchResults']>('POST', path, form)).results[0]?.conflict?.id;
}

/** The same as a sync client does it, so that a conflict leaves a copy. */
export async function syncEdit(user: User, file: Schemas['File'], text: string) {
  const size = Buffer.byteLength(text);
  const { share_id, id, version_id: base_version_id } = file;
  await user.api('POST', '/sync/devices', { device_id: 'laptop', device_name: 'Laptop' });
  const { session_id } = await user.api<{ session_id: string }>('POST', '/uploads', {
    share_id,
    file_name: file.name,
    file_size: size,
    replace_file_id: id,
    base_version_id,
    chunks: [{ sha256: createHash('sha256').update(text).digest('hex'), size }],
  });
  const sent = await fetch(`${user.node.url}/api/v1/uploads/${session_id}/chunks/0`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${user.token}` },
    body: Buffer.from(text),
  });
  if (!sent.ok) throw new Error(await sent.text());
  const change = {
    client_ref: '0',
    change_type: 'updated',
    resource_type: 'file',
    resource_id: id,
    base_version_id,
    upload_session_id: session_id,
  };
  const body = {
    device_id: 'laptop',
    share_id,
    conflict_resolution: 'KEEP_BOTH',
    changes: [change],
  };
  const { results } = await user.api<{ results: Schemas['ApplyResult'][] }>(
    'POST',
    '/sync/apply',
    body,
  );
  return results[0]?.conflict?.id;
}
