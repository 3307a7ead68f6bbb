// The first steps of an administrator and of a user. The server's state decides which are done.

import { useQueries } from '@tanstack/react-query';

import { useActsAs } from '../admin/roles';
import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';

const PAGE_ROWS = 100;
/** The generated addresses of service accounts and connectors. */
const PROGRAM_ADDRESS = /@(service|connector)\.invalid$/;

/** What a new cluster gives its first administrator. */
export const FIRST_PROFILE = { name: 'Administrator', email: 'admin@scaidrive.local' };

/** Each returns whether its step is done, or null if the user cannot take it. */
const CHECKS = {
  async profile() {
    // The cached profile may be older than the change that this follows.
    const { display_name, name, email } = await unwrap(api.GET('/api/v1/users/me'));
    return email !== FIRST_PROFILE.email && (display_name ?? name) !== FIRST_PROFILE.name;
  },

  company: async () => (await unwrap(api.GET('/api/v1/brand'))).is_named,

  // The console saves a mail server only after it has accepted a test message.
  mail: async () => (await unwrap(api.GET('/api/v1/admin/mail'))).configured,

  async people(me: Schemas['Me']) {
    const isColleague = ({ id, is_guest, email }: Schemas['User']) =>
      id !== me.id && !is_guest && !PROGRAM_ADDRESS.test(email ?? '');
    for (let offset = 0; ; offset += PAGE_ROWS) {
      const query = { offset, limit: PAGE_ROWS };
      const { users, total } = await unwrap(api.GET('/api/v1/admin/users', { params: { query } }));
      if (users.some(isColleague)) return true;
      if (offset + PAGE_ROWS >= total) return false;
    }
  },

  async teamFolder() {
    for (let offset = 0; ; offset += PAGE_ROWS) {
      const query = { offset, limit: PAGE_ROWS, order: 'desc' } as const;
      const { shares, total } = await unwrap(api.GET('/api/v1/shares', { params: { query } }));
      if (shares.some((share) => share.share_type !== 'personal')) return true;
      if (offset + PAGE_ROWS >= total) return false;
    }
  },

  backup: async () => !!(await unwrap(api.GET('/api/v1/cluster/backups'))).schedule,

  async app() {
    const { devices } = await unwrap(api.GET('/api/v1/users/me/devices'));
    // A browser has no platform, and an app password counts once it has been used.
    return devices.some(
      ({ status, kind, platform, last_seen_at }) =>
        status === 'active' && !!(kind === 'app_password' ? last_seen_at : platform),
    );
  },

  async file() {
    const params = { query: { limit: 1 } };
    return (await unwrap(api.GET('/api/v1/users/me/recent', { params }))).items.length > 0;
  },

  async secondFactor() {
    const { available, enabled_at } = await unwrap(api.GET('/api/v1/users/me/second-factor'));
    return available ? !!enabled_at : null;
  },
};

export type StepName = keyof typeof CHECKS;

export interface Step {
  name: StepName;
  status: 'done' | 'open' | 'unchecked';
}

function useStepNames(): StepName[] {
  const actsAs = useActsAs();
  if (!actsAs('tenant_admin')) return ['file', 'app', 'secondFactor'];
  if (!actsAs('super_admin')) return ['company', 'people', 'teamFolder', 'app'];
  return ['profile', 'company', 'mail', 'people', 'teamFolder', 'backup', 'app'];
}

/** Returns the steps that the user's role allows, or undefined while they load. */
export function useSteps(): Step[] | undefined {
  const me = useMe();
  const names = useStepNames();
  const results = useQueries({
    queries: names.map((name) => ({
      queryKey: name === 'file' ? ['files', 'checklist'] : ['checklist', name],
      queryFn: (): Promise<boolean | null> => CHECKS[name](me),
      // Steps are taken on other pages and in other programs.
      staleTime: 0,
      gcTime: 0,
    })),
  });
  if (results.some((result) => !result.isFetched)) return undefined;
  return names.flatMap((name, at): Step[] => {
    const isDone = results[at]?.data;
    if (isDone === null) return [];
    return [{ name, status: isDone === undefined ? 'unchecked' : isDone ? 'done' : 'open' }];
  });
}
