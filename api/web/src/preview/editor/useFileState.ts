import { skipToken, useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../../api/client';
import { isFile } from '../../files/items';
import { itemQuery } from '../../files/queries';
import { whyGone } from '../gone';
import type { DraftState } from './useDraft';

/** What has happened to the file on the server since the editor read or saved it. */
export function useFileState({ base: { file }, stored, isUnsettled }: DraftState) {
  const item = useQuery(itemQuery('file', file.id));
  const latest = isFile(item.data) ? item.data : undefined;
  const gone = whyGone(item.error);
  const ownId = stored?.conflictId;
  const own = useQuery({
    queryKey: ['files', 'conflict-status', ownId],
    queryFn: ownId
      ? () => unwrap(api.GET('/api/v1/sync/conflicts/{id}', { params: { path: { id: ownId } } }))
      : skipToken,
  }).data;
  const query = { share_id: latest?.share_id ?? file.share_id, limit: 100 };
  const open = useQuery({
    queryKey: ['files', 'open-conflicts', query],
    queryFn: () => unwrap(api.GET('/api/v1/sync/conflicts', { params: { query } })),
  }).data?.conflicts;
  const isQuiet = !gone && !isUnsettled;
  return {
    gone,
    /** A version that the text does not include. */
    newer: isQuiet && latest && latest.version > file.version ? latest : undefined,
    /** The open conflict that holds the editor's text. */
    ownConflictId: own?.status === 'resolved' ? undefined : ownId,
    /** An open conflict between another edit and the version that the editor has. */
    rival: open?.find((it) => isQuiet && !ownId && it.server_version_id === file.version_id),
  };
}

export type FileState = ReturnType<typeof useFileState>;
