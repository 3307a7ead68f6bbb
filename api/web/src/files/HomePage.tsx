import './home.css';

import { Clock } from 'lucide-react';
import { lazy, Suspense } from 'react';
import { Link } from 'wouter';

import { useMe } from '../api/queries';
import { useChecklistState } from '../checklist/preference';
import { Page } from '../components/Page';
import { usePhone } from '../components/phone';
import { EmptyState, Loading } from '../components/States';
import { browsingText, filesText, shellText } from '../messages';
import { Browser } from './Browser';
import { activityColumn, locationColumn, modifiedByColumn } from './columns';
import { FileIcon } from './FileIcon';
import { itemUrl } from './paths';
import { useTeamFolders } from './queries';
import { useRecentSource } from './recent';

const Greeting = lazy(async () => ({ default: (await import('../checklist/Checklist')).Greeting }));

const COLUMNS = [locationColumn, activityColumn, modifiedByColumn];
/** More team folders would push the recent files off the screen. */
const FOLDERS_MAX = { phone: 4, desktop: 8 };

function TeamFolders() {
  const folders = useTeamFolders(useMe().id);
  const max = FOLDERS_MAX[usePhone() ? 'phone' : 'desktop'];
  if (!folders?.length) return null;
  return (
    <section className="home-folders" aria-label={shellText.shares}>
      <div className="row">
        <h2 className="grow">{shellText.shares}</h2>
        {folders.length > max && <Link href="/shares">{browsingText.showAll(folders.length)}</Link>}
      </div>
      <ul className="plain-list">
        {folders.slice(0, max).map(({ id, name }) => (
          <li key={id}>
            <Link className="home-folder" href={itemUrl('share', id)} title={name}>
              <FileIcon item={{ type: 'share', name }} />
              <span className="truncate">{name}</span>
            </Link>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Where a member starts: the team folders, and what the user and colleagues worked on last. */
export default function HomePage() {
  const source = useRecentSource('anyone');
  const [checklist] = useChecklistState();
  const empty = (
    <EmptyState icon={Clock} title={filesText.emptyRecent} hint={browsingText.emptyRecentHint}>
      <Link className="button button-secondary" href="/files">
        {browsingText.goToMyFiles}
      </Link>
    </EmptyState>
  );
  return (
    <Page title={shellText.home} fill>
      <TeamFolders />
      <Browser
        label={shellText.recent}
        source={source}
        columns={COLUMNS}
        empty={
          <Suspense fallback={<Loading />}>
            {checklist === 'hidden' ? empty : <Greeting>{empty}</Greeting>}
          </Suspense>
        }
      >
        {!!source.total && <h2>{shellText.recent}</h2>}
      </Browser>
    </Page>
  );
}
