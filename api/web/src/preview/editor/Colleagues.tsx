import { queryOptions, useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';

import { BASE } from '../../api/base';
import { api, sessionExpired, unwrap } from '../../api/client';
import { knownOr } from '../../api/enums';
import { useMe } from '../../api/queries';
import { type Lock, REFETCH_MS } from '../../files/locks';
import { formatDateTime } from '../../format';
import { editorText, locksText } from '../../messages';

/** Each renewal also returns the marks of other users. */
const RENEW_MS = 60_000;

/** The locks on a file, and on the folders above it. */
export function locksQuery(id: string) {
  return queryOptions({
    queryKey: ['locks', 'file', id],
    queryFn: () => unwrap(api.GET('/api/v1/files/{id}/locks', { params: { path: { id } } })),
    gcTime: 0,
  });
}

/** The typed client cannot send a request that outlives the page. */
function removeMark(id: string): void {
  if (sessionExpired.get()) return;
  const headers = { 'X-Requested-With': 'ScaiDrive' };
  const options = { method: 'DELETE', headers, keepalive: true };
  fetch(`${BASE}/api/v1/files/${id}/open`, options).catch(() => {});
}

/** Marks the file as open for as long as the editor is, and returns the marks of other users. */
function useOpenMarks(id: string): Lock[] {
  const [marks, setMarks] = useState<Lock[]>([]);
  useEffect(() => {
    const params = { path: { id } };
    // A mark blocks nothing and expires, so editing goes on without one.
    const mark = () =>
      unwrap(api.PUT('/api/v1/files/{id}/open', { params })).then(
        ({ locks }) => setMarks(locks),
        () => setMarks([]),
      );
    let marking = mark();
    const renew = () => {
      marking = mark();
    };
    const unmark = () => removeMark(id);
    const timer = setInterval(renew, RENEW_MS);
    addEventListener('pagehide', unmark);
    return () => {
      clearInterval(timer);
      removeEventListener('pagehide', unmark);
      void marking.then(unmark);
    };
  }, [id]);
  return marks;
}

function describe({ source, holder_name, expires_at }: Lock): string {
  const heldBy = locksText.heldBy[knownOr(locksText.heldBy, source, 'manual')];
  return heldBy(holder_name, formatDateTime(expires_at));
}

/** Warns of the colleagues who have locked the file, or have it open. */
export function Colleagues({ id }: { id: string }) {
  const me = useMe().id;
  const locks = useQuery({ ...locksQuery(id), refetchInterval: REFETCH_MS }).data?.locks;
  const lock = locks?.find(({ holder_id }) => holder_id !== me);
  const names = useOpenMarks(id).map((mark) => locksText.hasOpen(mark.holder_name));
  if (!lock && names.length === 0) return null;
  return (
    <div className="editor-notice notice notice-warning row wrap" role="status">
      <strong>{lock ? describe(lock) : names.join(' · ')}</strong>
      {lock?.note && <span>{locksText.quoted(lock.note)}</span>}
      <span>{lock ? editorText.lockedHint : editorText.openHint}</span>
    </div>
  );
}
