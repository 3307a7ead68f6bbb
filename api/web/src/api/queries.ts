import {
  type Query,
  QueryClient,
  type QueryKey,
  queryOptions,
  useQuery,
  type UseQueryResult,
  useSuspenseQuery,
} from '@tanstack/react-query';
import { useState } from 'react';

import { api, fetchAll, type Schemas, unwrap } from './client';
import { ApiError } from './errors';

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      staleTime: 5000,
      networkMode: 'always',
      refetchOnReconnect: true,
      retry: (failures, error) => failures < 2 && error instanceof ApiError && error.isTransient,
    },
    mutations: { networkMode: 'always' },
  },
});

/** A query with `staleTime: Infinity` shows one moment, such as a preview before a change. */
const isLive = ({ options }: Query) => (options as { staleTime?: unknown }).staleTime !== Infinity;

/** A query's error. It stays during a refetch, so that a dialog on the error's page stays open. */
export function useLastError({ error, isPending, errorUpdateCount }: UseQueryResult): Error | null {
  const [last, setLast] = useState(error);
  if (error && error !== last) setLast(error);
  return isPending && errorUpdateCount > 0 ? last : error;
}

/** Refetches the queries under a key. A first load cannot be restarted, so it is repeated. */
export async function invalidate(
  queryKey: QueryKey,
  { keepsSnapshots = false } = {},
): Promise<void> {
  const filters = { queryKey, predicate: keepsSnapshots ? isLive : undefined };
  const isLoading = queryClient.isFetching({
    queryKey,
    predicate: ({ state }) => state.data === undefined,
  });
  await queryClient.invalidateQueries(filters);
  if (isLoading) await queryClient.invalidateQueries(filters);
}

export const meQuery = queryOptions({
  queryKey: ['me'],
  queryFn: () => unwrap(api.GET('/api/v1/users/me')),
  staleTime: 60_000,
});

/** Returns the signed-in user, who is loaded before anything renders. */
export function useMe(): Schemas['Me'] {
  return useSuspenseQuery(meQuery).data;
}

export const mySharesQuery = queryOptions({
  queryKey: ['shares', 'mine'],
  queryFn: () =>
    fetchAll(
      (query) => api.GET('/api/v1/users/me/shares', { params: { query } }),
      (page) => page.shares,
    ),
});

export const myQuotaQuery = queryOptions({
  queryKey: ['quota', 'mine'],
  queryFn: () => unwrap(api.GET('/api/v1/users/me/quota')),
});

export function useServerConfig(): Schemas['ServiceConfig'] | undefined {
  const queryFn = () => unwrap(api.GET('/api/v1/config'));
  return useQuery({ queryKey: ['config'], queryFn, staleTime: 60_000 }).data;
}
