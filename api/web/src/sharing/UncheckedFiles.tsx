import { useQuery } from '@tanstack/react-query';

import { Button } from '../components/Button';
import { runAction } from '../forms/Forms';
import { accessText, linksText } from '../messages';
import { useLinkReaders } from './itemLink';
import type { Target } from './target';
import { confirmUnchecked, fetchUnchecked } from './unchecked';

const NAMES_MAX = 100;
const POLL_MS = 3000;

/** Lists the unchecked files of an item that outsiders can open, and offers to confirm them. */
export function UncheckedFiles({ target, hasGuests }: { target: Target; hasGuests: boolean }) {
  const text = linksText.unchecked;
  const isShared = !!useLinkReaders(target) || hasGuests;
  // Not under `links`: every change to a link would wait for this slow request.
  const { data } = useQuery({
    queryKey: ['unchecked', target.id],
    queryFn: () => fetchUnchecked(target),
    enabled: isShared,
    gcTime: 0,
    refetchInterval: ({ state }) =>
      !!state.data?.files.some(({ cause }) => cause === 'pending') && POLL_MS,
  });
  if (!isShared || !data || (data.files.length === 0 && data.is_complete)) return null;
  const shown = data.files.slice(0, NAMES_MAX);
  const waiting = shown.filter(({ cause }) => cause !== 'pending');
  const confirm = () => void runAction(['unchecked'], confirmUnchecked(target, waiting));
  return (
    <div className="notice notice-warning small choices" role="status">
      {shown.length > 0 && <p>{text.listHint}</p>}
      <ul className="plain-list">
        {shown.map(({ file_id, path, cause }) => (
          <li key={file_id}>{cause === 'pending' ? text.pending(path) : path}</li>
        ))}
        {data.files.length > NAMES_MAX && (
          <li>{accessText.notShown(data.files.length - NAMES_MAX)}</li>
        )}
      </ul>
      {!data.is_complete && <p>{text.incomplete}</p>}
      {waiting.length > 0 && (
        <div className="row">
          <Button onClick={confirm}>{text.share}</Button>
        </div>
      )}
    </div>
  );
}
