import { queryOptions, type UseQueryResult } from '@tanstack/react-query';

import { accountFolderText } from '../messages';
import { useShortPath } from './local';
import type { CopyCounts } from './model';
import { ErrorNotice } from './parts';
import { call } from './process';

const text = accountFolderText.copy;

/** A directory, or the account folder with the name of a directory in it. */
export interface CopyLocation {
  path: string;
  directory?: string;
  excluded?: string[];
}

export type CopyResult = UseQueryResult<CopyCounts | null>;

/** A comparison reads the files, so only one runs at a time. */
export function copyQuery(id: string, location: CopyLocation) {
  return queryOptions({
    queryKey: ['copy', id, location],
    staleTime: Infinity,
    gcTime: 0,
    retry: false,
    queryFn: async ({ signal }) =>
      await navigator.locks.request('copy', { signal }, () =>
        call<CopyCounts | null>('POST', `/shares/${id}/copy`, location, signal),
      ),
  });
}

/** Returns whether the files are used, or nothing if there are none. */
export const usesCopy = (copy: CopyResult | undefined, chosen: boolean | undefined) =>
  copy?.data ? (chosen ?? copy.data.is_copy) : undefined;

interface Props {
  copy: CopyResult;
  isShared: boolean;
  /** Absent if the files are used in any case. */
  choice?: { isUsed: boolean; onChange: (isUsed: boolean) => void };
}

/** Shows what the first sync does with the files that a directory already has. */
export function ExistingCopy({ copy, isShared, choice }: Props) {
  const path = useShortPath(copy.data?.path ?? '');
  if (!copy.data) return <ErrorNotice error={copy.error} />;
  const { identical, outdated, new: added } = copy.data;
  return (
    <div className="stack">
      {choice && (
        <label className="check-row">
          <input
            type="checkbox"
            checked={choice.isUsed}
            onChange={(event) => choice.onChange(event.target.checked)}
          />
          <span className="wrap-anywhere">{text.use(path)}</span>
        </label>
      )}
      {choice?.isUsed === false ? (
        <p className="muted">{text.unused}</p>
      ) : (
        <div className={outdated + added > 0 ? 'notice notice-warning' : 'notice'} role="status">
          <div>
            <p>{text.identical(identical)}</p>
            <p>{text.outdated(outdated)}</p>
            <p>{isShared ? text.addedShared(added) : text.added(added)}</p>
          </div>
        </div>
      )}
    </div>
  );
}
