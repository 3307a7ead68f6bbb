import { queryOptions, useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { ApiError } from '../api/errors';
import { invalidate } from '../api/queries';

export type Comment = Schemas['Comment'];

const WAIT_SECONDS = 25;
const PAUSE_MS = 500;
const RETRY_MS = 5000;

function fetchPage(id: string, query: Record<string, number>, signal?: AbortSignal) {
  return api.GET('/api/v1/files/{id}/comments', { params: { path: { id }, query }, signal });
}

export function commentsQuery(file: string) {
  return queryOptions({
    queryKey: ['comments', file],
    queryFn: async () => {
      const pages: Schemas['CommentList'][] = [];
      const rows = await fetchAll(
        (query) => fetchPage(file, query),
        (page) => {
          pages.push(page);
          return page.comments;
        },
      );
      return {
        // A change between two pages can repeat a comment. The first revision then ends the poll.
        comments: [...new Map(rows.map((comment) => [comment.id, comment])).values()],
        revision: pages[0]?.revision,
        canComment: pages[0]?.can_comment ?? false,
      };
    },
  });
}

export function refreshComments(file: string): Promise<void> {
  return invalidate(['comments', file]);
}

/** Refetches the comments when they no longer have this revision, or access to them has ended. */
async function watch(file: string, revision: number, signal: AbortSignal): Promise<void> {
  const query = { revision, wait: WAIT_SECONDS, limit: 1 };
  while (!signal.aborted) {
    let pause = PAUSE_MS;
    try {
      // Browsers allow few connections to a host, so hidden tabs give theirs up.
      if (!document.hidden && (await unwrap(fetchPage(file, query, signal))).revision !== revision)
        await refreshComments(file);
    } catch (error) {
      if (!(error instanceof ApiError)) return;
      if (!error.isTransient && error.status !== 401) return refreshComments(file);
      pause = RETRY_MS;
    }
    await new Promise((resume) => setTimeout(resume, pause));
  }
}

/** Returns a file's comments, and keeps them current. */
export function useLiveComments(file: string) {
  const query = useQuery(commentsQuery(file));
  const isDenied = query.error instanceof ApiError && !query.error.isTransient;
  const revision = isDenied ? undefined : query.data?.revision;
  useEffect(() => {
    if (revision === undefined) return;
    const controller = new AbortController();
    void watch(file, revision, controller.signal);
    return () => controller.abort();
  }, [file, revision]);
  return { query, isDenied };
}
