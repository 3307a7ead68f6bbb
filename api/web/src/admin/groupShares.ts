import { queryOptions } from '@tanstack/react-query';

import { api, fetchAll } from '../api/client';

/** The names of the team folders that a group owns. Only those count against its quota. */
export const groupSharesQuery = (id: string, name: string) =>
  queryOptions({
    queryKey: ['shares', 'owned', id],
    staleTime: 0,
    queryFn: async () => {
      // The search also matches the owner's name.
      const filter = { search: name, include_trashed: true, sort: 'name' } as const;
      const shares = await fetchAll(
        (range) => api.GET('/api/v1/shares', { params: { query: { ...filter, ...range } } }),
        (page) => page.shares,
      );
      return shares.filter((share) => share.owner_id === id).map((share) => share.name);
    },
  });
