import { Clock, ExternalLink, FolderSync, Settings, TriangleAlert } from 'lucide-react';
import { useHashLocation } from 'wouter/use-hash-location';

import { desktopText, shellText } from '../messages';
import { ErrorBoundary } from '../shell/ErrorBoundary';
import { countAccountIssues } from './AccountFolderIssues';
import { ActivityPage } from './ActivityPage';
import { AttentionPage } from './AttentionPage';
import { FoldersPage } from './FoldersPage';
import { countIssues, isSignedIn, type Snapshot, unconfirmedFolders } from './model';
import { Brand } from './parts';
import { PauseControl } from './PauseControl';
import { SettingsPage } from './SettingsPage';

const SCREENS = [
  { path: '/', Icon: FolderSync, text: desktopText.folders, View: FoldersPage },
  { path: '/attention', Icon: TriangleAlert, text: desktopText.attention, View: AttentionPage },
  { path: '/activity', Icon: Clock, text: desktopText.activity, View: ActivityPage },
  { path: '/settings', Icon: Settings, text: desktopText.settings, View: SettingsPage },
] as const;

export function Layout({ state }: { state: Snapshot }) {
  const [location] = useHashLocation();
  const screen = SCREENS.find(({ path }) => path === location) ?? SCREENS[0];
  const issues = isSignedIn(state)
    ? state.folders.reduce((sum, it) => sum + countIssues(it), state.notices.length) +
      countAccountIssues(state) +
      unconfirmedFolders(state).length
    : 1;
  return (
    <div className="shell">
      <header className="top-bar">
        <Brand />
        <PauseControl state={state} />
      </header>
      <nav className="navigation" aria-label={shellText.navigation}>
        {SCREENS.map(({ path, Icon, text }) => (
          <a
            key={path}
            href={`#${path}`}
            className="nav-link"
            aria-current={path === screen.path ? 'page' : undefined}
          >
            <Icon size={18} aria-hidden />
            <span className="grow nowrap">{text.title}</span>
            {path === '/attention' && issues > 0 && (
              <span className="badge badge-warning">{issues}</span>
            )}
          </a>
        ))}
        {state.account && (
          <a
            className="nav-link nav-end hide-on-phone"
            href={state.account.server}
            target="_blank"
            rel="noreferrer"
          >
            <ExternalLink size={18} aria-hidden />
            {desktopText.webApp}
          </a>
        )}
      </nav>
      <main key={screen.path} className="content">
        <ErrorBoundary resetKey={screen.path}>
          <screen.View state={state} />
        </ErrorBoundary>
      </main>
    </div>
  );
}
