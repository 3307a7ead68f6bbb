import { queryOptions, useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { companyName } from './companyName';

export const tenantQuery = queryOptions({
  queryKey: ['tenant'],
  queryFn: () => unwrap(api.GET('/api/v1/admin/tenant')),
});

/** Returns a function that turns the short name of the user's own tenant into the company's. */
export function useTenantName(): (name: string) => string {
  const own = useQuery(tenantQuery).data;
  return (name) => companyName(name === own?.name ? (own.display_name ?? name) : name);
}

export function TenantName({ name }: { name: string }) {
  return useTenantName()(name);
}
