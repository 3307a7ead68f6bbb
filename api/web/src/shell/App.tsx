import './shell.css';

import { useQuery } from '@tanstack/react-query';
import { CircleCheck, LogOut } from 'lucide-react';
import type { ReactNode } from 'react';
import { createPortal } from 'react-dom';
import { Route, Router, Switch } from 'wouter';

import { AccessQuestion } from '../access/confirm';
import { BASE } from '../api/base';
import { setTabUser, tabLocked } from '../api/client';
import { adoptLanguage } from '../api/language';
import { meQuery, queryClient } from '../api/queries';
import { sessionQuery, signInUrl, signOut } from '../api/session';
import { reportTimeZone } from '../api/timeZone';
import { Button } from '../components/Button';
import { navigateOverGuard } from '../components/sheets';
import { EmptyState, ErrorState, Loading } from '../components/States';
import { Toaster, toastError } from '../components/Toast';
import { SourceWarningDialog } from '../files/SourceWarning';
import { commonText, shellText } from '../messages';
import { useStore } from '../store';
import { uploads } from '../upload/uploads';
import { brandQuery } from './brand';
import { startLiveUpdates } from './live';
import { Shell } from './Shell';

function Standalone({ children }: { children: ReactNode }) {
  return (
    <main className="standalone">
      <h1 className="visually-hidden">{commonText.product}</h1>
      {children}
    </main>
  );
}

/** Loads the user. Returns false if it leaves for the sign-in page or another language. */
async function start(): Promise<boolean> {
  if (!(await queryClient.fetchQuery(sessionQuery)).signed_in) {
    location.replace(signInUrl());
    return false;
  }
  const isReloading = adoptLanguage().catch(() => false);
  const brand = queryClient.prefetchQuery(brandQuery);
  const me = await queryClient.fetchQuery(meQuery);
  await brand;
  if (await isReloading) return false;
  // The next start tries again.
  reportTimeZone().catch(() => undefined);
  setTabUser(me.id);
  uploads.start(me.id);
  startLiveUpdates();
  // Without this, a file that is dropped beside the list would replace the app.
  addEventListener('dragover', (event) => {
    if (event.defaultPrevented || !event.dataTransfer?.types.includes('Files')) return;
    event.preventDefault();
    event.dataTransfer.dropEffect = 'none';
  });
  return true;
}

function SignedIn() {
  const started = useQuery({
    queryKey: ['start'],
    queryFn: start,
    staleTime: 'static',
    retry: false,
  });
  if (started.data) return <Shell />;
  return (
    <Standalone>
      {started.isError ? (
        <div className="state">
          <ErrorState error={started.error} onRetry={() => location.reload()} />
          <Button variant="ghost" onClick={() => void signOut().catch(toastError)}>
            {shellText.signOut}
          </Button>
        </div>
      ) : (
        <Loading />
      )}
    </Standalone>
  );
}

function SignedOut({ returnTo, target }: { returnTo: string; target?: string }) {
  return (
    <Standalone>
      <EmptyState icon={LogOut} title={shellText.signedOut} hint={shellText.signedOutHint}>
        <a className="button button-primary" href={signInUrl(BASE + returnTo)} target={target}>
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
      <SourceWarningDialog />
      <AccessQuestion />
      <Toaster />
      <LockScreen />
    </Router>
  );
}
