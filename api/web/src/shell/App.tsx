import './shell.css';

import { useQuery } from '@tanstack/react-query';
import { CircleCheck, LogOut } from 'lucide-react';
import { type ReactNode, useEffect } from 'react';
import { createPortal } from 'react-dom';
import { Route, Router, Switch } from 'wouter';

import { AccessQuestion } from '../access/confirm';
import { BASE } from '../api/base';
import { setTabUser, tabLocked } from '../api/client';
import { offline } from '../api/connection';
import { ApiError } from '../api/errors';
import { adoptLanguage } from '../api/language';
import { meQuery, queryClient } from '../api/queries';
import { finishSignOut, sessionQuery, signInUrl } from '../api/session';
import { reportTimeZone } from '../api/timeZone';
import { Button } from '../components/Button';
import { navigateOverGuard } from '../components/sheets';
import { EmptyState, ErrorState, Loading } from '../components/States';
import { Toaster } from '../components/Toast';
import { NameQuestion } from '../files/nameQuestion';
import { SourceWarningDialog } from '../files/SourceWarning';
import { readLocal } from '../installed/local';
import { commonText, shellText } from '../messages';
import {
  claimStorage,
  eraseAfterRefusal,
  hasProfile,
  restoreProfile,
  saveReceipt,
  wipeEarlierSignIns,
} from '../offline/account';
import { watchOfflineFiles } from '../offline/marks';
import { useStore } from '../store';
import { uploads } from '../upload/uploads';
import { brandQuery } from './brand';
import { startLiveUpdates } from './live';
import { Shell } from './Shell';
import { useSignOut } from './useSignOut';

function Standalone({ children }: { children: ReactNode }) {
  return (
    <main className="standalone">
      <h1 className="visually-hidden">{commonText.product}</h1>
      {children}
    </main>
  );
}

/** How long a start waits for the server before it shows the offline files. */
const SERVER_WAIT_MS = 8000;

function fetchFirstSession() {
  if (!hasProfile()) return queryClient.fetchQuery(sessionQuery);
  const late = new Promise<never>((_, fail) => {
    if (readLocal('offline')) setTimeout(() => fail(new ApiError(0)), SERVER_WAIT_MS);
  });
  return Promise.race([queryClient.fetchQuery({ ...sessionQuery, retry: false }), late]);
}

/** Returns the user's id, or nothing if the app leaves for the sign-in page or another language. */
async function loadUser(): Promise<string | undefined> {
  const session = await fetchFirstSession();
  if (!session.signed_in) {
    await eraseAfterRefusal();
    location.replace(signInUrl());
    return undefined;
  }
  const isReloading = adoptLanguage().catch(() => false);
  const brand = queryClient.prefetchQuery(brandQuery);
  const me = await queryClient.fetchQuery(meQuery);
  // Before anything that is stored here is shown or uploaded.
  await wipeEarlierSignIns(session);
  await Promise.all([brand, claimStorage(me.id)]);
  saveReceipt(session);
  if (await isReloading) return undefined;
  // The next start tries again.
  reportTimeZone().catch(() => undefined);
  return me.id;
}

/** Continues as the last user if the server is out of reach. */
function startOffline(error: unknown): string {
  const isOutage = error instanceof ApiError && (error.isTransient || error.status >= 500);
  const userId = isOutage && restoreProfile();
  if (!userId) throw error;
  offline.set(true);
  return userId;
}

async function start(): Promise<boolean> {
  const userId = await loadUser().catch(startOffline);
  if (!userId) return false;
  setTabUser(userId);
  uploads.start(userId);
  watchOfflineFiles();
  startLiveUpdates(userId);
  // Without this, a file that is dropped beside the list would replace the app.
  addEventListener('dragover', (event) => {
    if (event.defaultPrevented || !event.dataTransfer?.types.includes('Files')) return;
    event.preventDefault();
    event.dataTransfer.dropEffect = 'none';
  });
  return true;
}

/** Calls `action` whenever the device gets a connection. */
function useOnline(action: (() => void) | undefined): void {
  useEffect(() => {
    if (!action) return;
    addEventListener('online', action);
    return () => removeEventListener('online', action);
  }, [action]);
}

const reload = () => location.reload();
const retrySignOut = () => void finishSignOut().catch(() => undefined);

function SignedIn() {
  const started = useQuery({
    queryKey: ['start'],
    queryFn: start,
    staleTime: 'static',
    retry: false,
  });
  const signOut = useSignOut();
  useOnline(started.isError ? reload : undefined);
  if (started.data) return <Shell />;
  return (
    <Standalone>
      {started.isError ? (
        <div className="state">
          <ErrorState error={started.error} onRetry={reload} />
          <Button variant="ghost" onClick={signOut.start}>
            {shellText.signOut}
          </Button>
          {signOut.dialog}
        </div>
      ) : (
        <Loading />
      )}
    </Standalone>
  );
}

function SignedOut({ returnTo, target }: { returnTo: string; target?: string }) {
  useOnline(retrySignOut);
  useEffect(retrySignOut, []);
  // The app's start finishes a sign-out before it leads to the sign-in page.
  const href = readLocal('signOut') ? `${BASE}/` : signInUrl(BASE + returnTo);
  return (
    <Standalone>
      <EmptyState icon={LogOut} title={shellText.signedOut} hint={shellText.signedOutHint}>
        <a className="button button-primary" href={href} target={target}>
          {shellText.signIn}
        </a>
      </EmptyState>
    </Standalone>
  );
}

/** Hides the app without unmounting it, so that its user finds their unsaved work again. */
function LockScreen() {
  if (!useStore(tabLocked)) return null;
  return createPortal(
    <div className="lock-screen">
      <SignedOut returnTo="/signed-in" target="_blank" />
    </div>,
    document.body,
  );
}

export function App() {
  return (
    <Router base={BASE} aroundNav={navigateOverGuard}>
      <Switch>
        <Route path="/signed-out">
          <SignedOut returnTo="/" />
        </Route>
        <Route path="/signed-in">
          <Standalone>
            <EmptyState
              icon={CircleCheck}
              title={shellText.signedIn}
              hint={shellText.signedInHint}
            />
          </Standalone>
        </Route>
        <Route>
          <SignedIn />
        </Route>
      </Switch>
      <NameQuestion />
      <SourceWarningDialog />
      <AccessQuestion />
      <Toaster />
      <LockScreen />
    </Router>
  );
}
