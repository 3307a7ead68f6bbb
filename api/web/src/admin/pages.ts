import {
  adminText as text,
  antivirusText,
  backupsText,
  clusterText,
  connectorsText,
  contentRulesText,
  credentialsText,
  directoryText,
  encryptionText,
  guestsText,
  holdsText,
  leaversText,
  mailServerText,
  overviewText,
  providersText,
  retentionText,
  singleSignOnText,
  webhooksText,
} from '../messages';
import { useActsAs } from './roles';

/** The console's pages, in the order of the navigation. Each is at /admin/NAME. */
const PAGES = [
  ['people', 'users', text.users.title, 'tenant_admin'],
  ['people', 'groups', text.groups.title, 'tenant_admin'],
  ['people', 'guests', guestsText.title, 'tenant_admin'],
  ['people', 'single-sign-on', singleSignOnText.title, 'tenant_admin'],
  ['people', 'directory', directoryText.title, 'tenant_admin'],
  ['people', 'service-accounts', credentialsText.accounts.title, 'tenant_admin'],
  ['people', 'offboarding', leaversText.title, 'tenant_admin'],
  ['content', 'shares', text.shares.title, 'tenant_admin'],
  ['content', 'quotas', text.quotas.title, 'tenant_admin'],
  ['content', 'budgets', text.budgets.title, 'tenant_admin'],
  ['content', 'search', providersText.title, 'tenant_admin'],
  ['content', 'connectors', connectorsText.title, 'tenant_admin'],
  ['compliance', 'audit', text.audit.title, 'tenant_admin'],
  ['compliance', 'antivirus', antivirusText.title, 'tenant_admin'],
  ['compliance', 'content-rules', contentRulesText.title, 'tenant_admin'],
  ['compliance', 'legal-holds', holdsText.title, 'tenant_admin'],
  ['compliance', 'retention', retentionText.title, 'tenant_admin'],
  ['system', 'settings', text.settings.title, 'tenant_admin'],
  ['system', 'webhooks', webhooksText.title, 'tenant_admin'],
  ['system', 'jobs', text.jobs.title, 'tenant_admin'],
  ['platform', 'tenants', text.tenants.title, 'partner_admin'],
  ['platform', 'partners', text.partners.title, 'super_admin'],
  ['platform', 'mail', mailServerText.title, 'super_admin'],
  ['platform', 'backups', backupsText.title, 'super_admin'],
  ['platform', 'encryption', encryptionText.title, 'super_admin'],
  ['platform', 'cluster', clusterText.title, 'super_admin'],
] as const;

export type PageName = (typeof PAGES)[number][1];

/** What every company needs. The navigation folds the others away until they are used. */
export const COMMON_PAGES: PageName[] = [
  'users',
  'groups',
  'guests',
  'shares',
  'quotas',
  'audit',
  'settings',
  'backups',
  'cluster',
];

/** Returns the pages that the user may open. */
export function usePages() {
  const actsAs = useActsAs();
  return PAGES.filter(([, , , role]) => actsAs(role)).map(([group, name, title]) => ({
    group: overviewText.groups[group],
    name,
    title,
  }));
}
