import { Compass } from 'lucide-react';
import { lazy } from 'react';
import { Link, Route, Switch } from 'wouter';

import { useMe } from '../api/queries';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import { FolderPage, MyFilesPage } from '../files/FolderPage';
import { OpenPage } from '../files/OpenPage';
import { shellText } from '../messages';
import { activateConsoleMessages } from '../messages/active';

const HomePage = lazy(() => import('../files/HomePage'));
const lists = () => import('../files/ListPages');
const SharedPage = lazy(async () => ({ default: (await lists()).SharedPage }));
const RecentPage = lazy(async () => ({ default: (await lists()).RecentPage }));
const FavoritesPage = lazy(async () => ({ default: (await lists()).FavoritesPage }));
const SharesPage = lazy(() => import('../files/SharesPage'));
const TrashPage = lazy(() => import('../files/TrashPage'));
const SearchPage = lazy(() => import('../search/SearchPage'));
const ConflictsPage = lazy(() => import('../conflicts/ConflictsPage'));
const LinksPage = lazy(() => import('../sharing/LinksPage'));
const NoticesPage = lazy(() => import('../notices/NoticesPage'));
const ReceivePage = lazy(() => import('../installed/ReceivePage'));
const AccountPage = lazy(() =>
  activateConsoleMessages().then(() => import('../account/AccountPage')),
);
const ConnectPage = lazy(() =>
  activateConsoleMessages().then(() => import('../account/ConnectPage')),
);
const StartPage = lazy(async () => ({
  default: (await import('../checklist/Checklist')).StartPage,
}));
const AdminPage = lazy(() => activateConsoleMessages().then(() => import('../admin/AdminPage')));

export function NotFound() {
  const home = useMe().is_guest ? shellText.sharedWithMe : shellText.home;
  return (
    <Page title={shellText.notFound}>
      <EmptyState icon={Compass} title={shellText.notFoundHint}>
        <Link className="button button-primary" href="/">
          {home}
        </Link>
      </EmptyState>
    </Page>
  );
}

export function Routes() {
  const isGuest = useMe().is_guest;
  return (
    <Switch>
      <Route path="/" component={isGuest ? MyFilesPage : HomePage} />
      <Route path="/files" component={MyFilesPage} />
      <Route path="/files/:shareId/:folderId?" component={FolderPage} />
      <Route path="/open/:type/:id" component={OpenPage} />
      <Route path="/shares" component={SharesPage} />
      <Route path="/shared" component={SharedPage} />
      <Route path="/recent" component={RecentPage} />
      <Route path="/favorites" component={FavoritesPage} />
      <Route path="/trash" component={TrashPage} />
      <Route path="/search" component={SearchPage} />
      <Route path="/conflicts/:id?" component={ConflictsPage} />
      {!isGuest && <Route path="/links" component={LinksPage} />}
      <Route path="/notifications/:tab?" component={NoticesPage} />
      <Route path="/account/*?" component={AccountPage} />
      {!isGuest && <Route path="/start" component={StartPage} />}
      <Route path="/receive" component={ReceivePage} />
      <Route path="/connect" component={ConnectPage} />
      <Route path="/admin/*?" component={AdminPage} />
      <Route component={NotFound} />
    </Switch>
  );
}
