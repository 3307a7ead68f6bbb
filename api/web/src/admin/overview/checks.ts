// What the overview looks for. A check runs only for those who may open its page.

import { api, fetchAll, type Schemas, unwrap } from '../../api/client';
import { formatBytes } from '../../format';
import { listNames } from '../../forms/effects';
import {
  antivirusText,
  backupsText,
  connectorsText,
  leaversText,
  overviewText as text,
  waitingText,
} from '../../messages';
import { describeProblem, fetchClusterHealth } from '../Cluster';
import { withCompanyName } from '../companyName';
import { fetchConnectors, fetchFormerTargets } from '../connectors/model';
import type { PageName } from '../pages';
import { fetchScanSummary } from '../scanSummary';
import { fetchUndecided } from '../undecided';

export interface Finding {
  kind: 'danger' | 'warning' | 'setup';
  message: string;
  /** Names, or the server's explanation. */
  detail?: string | null;
  nextStep?: string;
}
type Check = (me: Schemas['Me']) => Promise<(Finding | false)[]>;

const FREE_SPACE_MIN = 0.1;
const DEFAULT_QUOTA_WARNING_PERCENT = 85;
const LARGEST_USERS = 100;

const finding =
  (kind: Finding['kind']) =>
  (message: string, detail?: string | null): Finding => ({ kind, message, detail });
const danger = finding('danger');
const warning = finding('warning');
const setup = finding('setup');

/** Returns one warning about several things, with the first of their names. */
function counted(message: (count: number) => string, names: (string | null | undefined)[]) {
  const shown = listNames(names.flatMap((name) => (name ? [name] : [])));
  return names.length > 0 && warning(message(names.length), shown);
}

/** A limit of zero that nothing uses is a ban, and needs no attention. */
const isNearLimit = (used: number, limit: number | null | undefined, percent: number) =>
  limit != null && used > 0 && used * 100 >= limit * percent;

/** Returns the addresses of the users who have almost filled the default quota. */
async function fetchNearDefaultQuota(): Promise<string[]> {
  const { user_limit_bytes: limit } = await unwrap(api.GET('/api/v1/quotas/defaults'));
  if (limit == null) return [];
  const params = { query: { sort: 'used', limit: LARGEST_USERS } } as const;
  const largest = await unwrap(api.GET('/api/v1/quotas/usage/users', { params }));
  const near = new Set(
    largest.users
      .filter((one) => isNearLimit(one.used_bytes, limit, DEFAULT_QUOTA_WARNING_PERCENT))
      .map((one) => one.target_id),
  );
  if (near.size === 0) return [];
  const users = await fetchAll(
    (query) => api.GET('/api/v1/admin/users', { params: { query } }),
    (page) => page.users,
  );
  return users
    .filter((user) => near.has(user.id) && user.quota_bytes == null)
    .filter((user) => !user.is_guest)
    .map((user) => user.email ?? user.id);
}

function problemTitle(kind: string) {
  if (['chunks_lost', 'content_unchecked'].includes(kind)) return text.problems.content;
  if (kind.startsWith('backup_')) return text.problems.backups;
  if (/^(key|vault)_/.test(kind)) return text.problems.key;
  if (kind === 'belongings_paused') return leaversText.pausedProblem;
  if (kind === 'scanner_down') return antivirusText.overview.down;
  if (kind === 'signatures_outdated') return antivirusText.overview.outdated;
  if (kind === 'clock') return text.problems.clock;
  if (/^(job|loop|search)_/.test(kind)) return text.problems.background;
  if (kind.endsWith('_failing') && kind !== 'drive_failing') return text.problems.integration;
  return text.clusterDegraded;
}

const problemFinding = (problem: Schemas['HealthProblem']): Finding => ({
  kind: problem.severity === 'critical' ? 'danger' : 'warning',
  message: problemTitle(problem.kind),
  detail: describeProblem(problem),
  nextStep: problem.next_step,
});

export const CHECKS: Partial<Record<PageName, Check>> = {
  async users() {
    const { users } = await unwrap(api.GET('/api/v1/admin/waiting-users'));
    const failed = users.filter((one) => one.status === 'undelivered').map((one) => one.email);
    return [counted(() => waitingText.undelivered, failed)];
  },

  async 'single-sign-on'() {
    const { issuers } = await unwrap(api.GET('/api/v1/admin/account-links'));
    return [issuers.length === 0 && setup(text.addSignOn)];
  },

  async directory() {
    const { status, last_run: run } = await unwrap(api.GET('/api/v1/admin/directory'));
    const params = { query: { list: 'relinks', limit: 1 } } as const;
    const relinks = run && (await unwrap(api.GET('/api/v1/admin/directory/changes', { params })));
    return [
      ['failed', 'password_rejected'].includes(status) && danger(text.directoryFailed, run?.error),
      !!run?.held_removals && warning(text.removalsHeld),
      !!relinks?.total && warning(text.relinksHeld),
    ];
  },

  async offboarding() {
    const { items, awaiting_offboarding } = await fetchUndecided();
    const names = (isPaused: boolean) =>
      items.filter((one) => one.is_paused === isPaused).map((one) => one.name);
    const users = awaiting_offboarding.map((user) => user.email);
    return [
      counted(() => leaversText.pausedProblem, names(true)),
      counted(() => leaversText.workingProblem, names(false)),
      counted(() => leaversText.awaitingProblem, users),
    ];
  },

  async quotas() {
    const all = await fetchAll(
      (query) => api.GET('/api/v1/quotas', { params: { query } }),
      (page) => page.quotas.map(withCompanyName),
    );
    const names = all
      .filter((one) => !one.exempt)
      .filter((one) => isNearLimit(one.used_bytes, one.limit_bytes, one.warning_threshold_2))
      .map((one) => one.target_name);
    return [counted(text.quotas, [...names, ...(await fetchNearDefaultQuota())])];
  },

  async budgets() {
    const all = await fetchAll(
      (query) => api.GET('/api/v1/budgets', { params: { query } }),
      (page) => page.budgets.map(withCompanyName),
    );
    const names = all
      .filter((one) => isNearLimit(one.used, one.limit, one.warning_threshold_2))
      .map((one) => one.target_name);
    return [counted(text.budgets, names)];
  },

  async search() {
    const health = await unwrap(api.GET('/api/v1/search/health'));
    const error = health.error ?? health.provider?.error;
    if (error) return [danger(text.searchStalled, error)];
    const { ocr } = await unwrap(
      api.GET('/api/v1/search/unreadable', { params: { query: { limit: 0 } } }),
    );
    return [
      health.failed > 0 && warning(text.unreadable(health.failed)),
      !health.provider && setup(text.addProvider),
      ocr.status === 'not_installed' && setup(text.installOcr),
    ];
  },

  async connectors() {
    const [connectors, former] = await Promise.all([fetchConnectors(), fetchFormerTargets()]);
    const findings = connectors.map(({ name, status, ...one }) => {
      if (status === 'paused' && one.sync_permissions && one.last_sync_at)
        return warning(text.connectorStale(name));
      if (one.held_deletions > 0) return warning(text.deletionsHeld(name));
      if (status === 'error') return danger(text.connectorFailed(name), one.status_message);
      return status !== 'paused' && one.error_count > 0 && warning(text.connectorPartial(name));
    });
    return [
      ...findings,
      ...former.map((one) => danger(connectorsText.formerTarget(one.connector_name, one.location))),
    ];
  },

  async antivirus(me) {
    const summary = await fetchScanSummary();
    const { overview } = antivirusText;
    // The operator finds the scanner's problems among those of the cluster, with their next steps.
    const isOperator = me.admin_role === 'super_admin';
    return [
      summary.infected_versions > 0 && danger(overview.infected(summary.infected_versions)),
      !isOperator && summary.is_scanner_down && warning(overview.down),
      !isOperator && summary.signatures_outdated && warning(overview.outdated),
      isOperator && !summary.is_enabled && setup(overview.setup),
    ];
  },

  async settings() {
    const { required } = await unwrap(api.GET('/api/v1/admin/tenant/second-factor'));
    return [!required && setup(text.requireSecondFactor)];
  },

  async webhooks() {
    const all = await fetchAll(
      (query) => api.GET('/api/v1/webhooks', { params: { query } }),
      (page) => page.webhooks,
    );
    // A webhook that keeps failing is disabled, and keeps its last error.
    return all.map(
      ({ name, status, last_error }) =>
        status !== 'active' && !!last_error && danger(text.webhookFailing(name), last_error),
    );
  },

  async jobs() {
    const query = { status: 'failed', limit: 1 } as const;
    const { total } = await unwrap(api.GET('/api/v1/jobs', { params: { query } }));
    return [total > 0 && warning(text.jobsFailed(total))];
  },

  async tenants(me) {
    const path = { id: me.partner_id };
    const all = await fetchAll(
      (query) => api.GET('/api/v1/admin/partners/{id}/tenants', { params: { path, query } }),
      (page) => page.tenants,
    );
    const { deletions } = await unwrap(api.GET('/api/v1/admin/tenant-deletions'));
    const pending = deletions.filter((one) => !one.blocked_reason).map((one) => one.tenant_name);
    const blocked = deletions.filter((one) => one.blocked_reason);
    const kept = all.filter(({ id }) => !deletions.some((one) => one.tenant_id === id));
    const suspended = kept.filter(({ status }) => status === 'suspended').map(({ name }) => name);
    return [
      ...blocked.map((one) => danger(text.deletionBlocked(one.tenant_name), one.blocked_reason)),
      counted(text.tenantsDeleted, pending),
      counted(text.tenantsSuspended, suspended),
      me.admin_role === 'partner_admin' && all.length <= 1 && setup(text.addTenants),
    ];
  },

  async backups() {
    const { schedule, next_run_at } = await unwrap(api.GET('/api/v1/cluster/backups'));
    // Failures are among the cluster's problems.
    return [!!schedule && !next_run_at && warning(backupsText.pausedWarning)];
  },

  async cluster() {
    const { verdict, summary, problems } = await fetchClusterHealth();
    if (verdict === 'unavailable') return [danger(text.clusterUnavailable, summary)];
    const { nodes, free_bytes, total_bytes } = await unwrap(api.GET('/api/v1/cluster/status'));
    return [
      ...problems.filter(({ severity }) => severity !== 'info').map(problemFinding),
      free_bytes < total_bytes * FREE_SPACE_MIN && warning(text.lowSpace(formatBytes(free_bytes))),
      nodes < 3 && setup(text.addNodes),
    ];
  },
};
