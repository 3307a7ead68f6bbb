// Finds the rare pages that the company uses. No request here leaves an audit event.

import { useQueries } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import type { PageName } from './pages';
import { fetchScanSummary, isScanningUsed } from './scanSummary';

type Probe = (me: Schemas['Me']) => Promise<boolean>;

const ONE = { params: { query: { limit: 1 } } };

async function exceeds(count: number, list: Promise<{ data?: { total: number } }>) {
  return (await unwrap(list)).total > count;
}

/** Each has the query key that its page refreshes after a change. */
const PROBES: Partial<Record<PageName, [key: string, probe: Probe]>> = {
  'single-sign-on': [
    'single-sign-on',
    async () => (await unwrap(api.GET('/api/v1/admin/account-links'))).issuers.length > 0,
  ],
  directory: [
    'directory',
    async () => (await unwrap(api.GET('/api/v1/admin/directory'))).status !== 'not_configured',
  ],
  'service-accounts': [
    'service-accounts',
    () => exceeds(0, api.GET('/api/v1/admin/service-accounts', ONE)),
  ],
  budgets: ['budgets', () => exceeds(0, api.GET('/api/v1/budgets', ONE))],
  connectors: [
    'connectors',
    async () =>
      (await exceeds(0, api.GET('/api/v1/smb-connectors', ONE))) ||
      exceeds(0, api.GET('/api/v1/sharepoint-connectors', ONE)),
  ],
  antivirus: ['antivirus', async () => isScanningUsed(await fetchScanSummary())],
  'content-rules': [
    'content-rules',
    () => exceeds(0, api.GET('/api/v1/enterprise/dlp/rules', ONE)),
  ],
  'legal-holds': ['legal-holds', () => exceeds(0, api.GET('/api/v1/enterprise/legal-holds', ONE))],
  retention: [
    'retention-policies',
    () => exceeds(0, api.GET('/api/v1/enterprise/retention-policies', ONE)),
  ],
  webhooks: ['webhooks', () => exceeds(0, api.GET('/api/v1/webhooks', ONE))],
  // A new cluster has one tenant and one partner.
  tenants: [
    'organizations',
    async ({ admin_role, partner_id: id }) => {
      const params = { ...ONE.params, path: { id } };
      return (
        admin_role === 'partner_admin' ||
        exceeds(1, api.GET('/api/v1/admin/partners/{id}/tenants', { params }))
      );
    },
  ],
  partners: ['organizations', () => exceeds(1, api.GET('/api/v1/admin/partners', ONE))],
};

let last: Promise<unknown> = Promise.resolve();

/** The probes take turns, so that they leave the browser's connections to the open page. */
function inTurn(probe: () => Promise<boolean>): Promise<boolean> {
  const result = last.then(probe);
  last = result.catch(() => undefined);
  return result;
}

/** Returns those of the pages that are in use. It asks once, and again after a change. */
export function useUsedPages(names: PageName[]): PageName[] {
  const me = useMe();
  const probed = names.flatMap((name) => {
    const [key, probe] = PROBES[name] ?? [];
    return probe ? [{ name, key, probe }] : [];
  });
  const results = useQueries({
    queries: probed.map(({ name, key, probe }) => ({
      queryKey: [key, 'is-used', name],
      queryFn: () => inTurn(() => probe(me)),
      staleTime: Infinity,
      gcTime: Infinity,
      retry: false,
    })),
  });
  return probed.filter((_, at) => results[at]?.data).map(({ name }) => name);
}
