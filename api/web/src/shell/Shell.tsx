import { CloudOff } from 'lucide-react';
import { lazy, Suspense, useRef } from 'react';
import { useLocation } from 'wouter';

import { BASE } from '../api/base';
import { sessionExpired } from '../api/client';
import { offline } from '../api/connection';
import { signInUrl } from '../api/session';
import { usePhone } from '../components/phone';
import { Loading } from '../components/States';
import { offlineText, shellText } from '../messages';
import { undoLast } from '../files/undo';
import { OfflineView, useIsPageUnavailable } from '../offline/OfflineView';
import { EditorHost } from '../preview/editor/EditorHost';
import { useStore } from '../store';
import { UploadPanel } from '../upload/UploadPanel';
import { ErrorBoundary } from './ErrorBoundary';
import { useScrollMemory } from './history';
import { hasModifier, useGlobalKeys } from './keys';
import { Navigation } from './Navigation';
import { Routes } from './Routes';
import { TopBar } from './TopBar';

const BottomBar = lazy(() => import('./BottomBar'));

function Banner() {
  const isExpired = useStore(sessionExpired);
  const isOffline = useStore(offline);
  if (isOffline)
    return (
      <div className="banner notice row wrap" role="status">
        <CloudOff size={16} aria-hidden />
        {offlineText.youAreOffline}
      </div>
    );
  if (!isExpired) return null;
  return (
    <div className="banner notice notice-warning row wrap" role="alert">
      {shellText.sessionExpired}
      {/* A new tab, because leaving this page would drop the files of queued uploads. */}
      <a
        className="button button-primary"
        href={signInUrl(`${BASE}/signed-in`)}
        target="_blank"
        rel="noreferrer"
      >
        {shellText.signIn}
      </a>
    </div>
  );
}

export function Shell() {
  useGlobalKeys((event) => hasModifier(event) && event.key === 'z' && undoLast());
  const [path] = useLocation();
  const isPhone = usePhone();
  const isUnavailable = useIsPageUnavailable();
  const content = useRef<HTMLElement>(null);
  useScrollMemory(content, 'page');
  return (
    <div className="shell">
      <a className="skip-link button button-primary" href="#content">
        {shellText.skipToContent}
      </a>
      <TopBar />
      {!isPhone && <Navigation />}
      <main ref={content} id="content" className="content" tabIndex={-1}>
        <Banner />
        <ErrorBoundary resetKey={path}>
          <Suspense fallback={<Loading />}>
            {isUnavailable || path === '/offline' ? <OfflineView /> : <Routes />}
          </Suspense>
        </ErrorBoundary>
        <EditorHost />
      </main>
      <UploadPanel />
      <ErrorBoundary resetKey={path}>
        <Suspense>{isPhone && <BottomBar />}</Suspense>
      </ErrorBoundary>
    </div>
  );
}
