import './admin.css';

import { Lock } from 'lucide-react';
import type { ComponentType } from 'react';
import { useLocation } from 'wouter';

import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import { adminText as text } from '../messages';
import { NotFound } from '../shell/Routes';
import { Antivirus } from './Antivirus';
import { Audit } from './Audit';
import { Backups } from './backups/Backups';
import { Budgets } from './Budgets';
import { Cluster } from './Cluster';
import { Connectors } from './connectors/Connectors';
import { ContentRules } from './ContentRules';
import { Directory } from './Directory';
import { Encryption } from './Encryption';
import { Groups } from './Groups';
import { Guests } from './Guests';
import { Jobs } from './Jobs';
import { Leavers } from './Leavers';
import { LegalHolds } from './LegalHolds';
import { MailServer } from './mail/MailServer';
import { Overview } from './overview/Overview';
import { type PageName, usePages } from './pages';
import { PausedBanner } from './PausedBanner';
import { Quotas } from './Quotas';
import { Retention } from './Retention';
import { useActsAs } from './roles';
import { Search } from './Search';
import { ServiceAccounts } from './ServiceAccounts';
import { Settings } from './Settings';
import { Shares } from './Shares';
import { SingleSignOn } from './SingleSignOn';
import { Partners, Tenants } from './Tenants';
import { Users } from './Users';
import { Webhooks } from './Webhooks';

const VIEWS: Record<PageName, ComponentType> = {
  users: Users,
  groups: Groups,
  guests: Guests,
  'single-sign-on': SingleSignOn,
  directory: Directory,
  'service-accounts': ServiceAccounts,
  offboarding: Leavers,
  shares: Shares,
  quotas: Quotas,
  budgets: Budgets,
  search: Search,
  connectors: Connectors,
  settings: Settings,
  audit: Audit,
  webhooks: Webhooks,
  antivirus: Antivirus,
  'content-rules': ContentRules,
  'legal-holds': LegalHolds,
  retention: Retention,
  jobs: Jobs,
  tenants: Tenants,
  partners: Partners,
  mail: MailServer,
  backups: Backups,
  cluster: Cluster,
  encryption: Encryption,
};

export default function AdminPage() {
  const actsAs = useActsAs();
  const current = useLocation()[0].split('/')[2];
  const pages = usePages();
  if (current && !Object.hasOwn(VIEWS, current)) return <NotFound />;
  const page = pages.find(({ name }) => name === current);
  const View = current ? page && VIEWS[page.name] : pages.length > 0 && Overview;
  return (
    <>
      {(actsAs('tenant_admin') || actsAs('super_admin')) && <PausedBanner />}
      {View ? (
        <View />
      ) : (
        <Page title={text.navigation}>
          <EmptyState icon={Lock} title={text.forbidden} hint={text.forbiddenHint} />
        </Page>
      )}
    </>
  );
}
