import { useEffect, useState } from 'react';
import { useLocation } from 'wouter';

import { signOut } from '../api/session';
import { FormDialog } from '../components/Dialog';
import { toastError } from '../components/Toast';
import { hasSavedUploads } from '../installed/erase';
import { shellText } from '../messages';
import { uploads } from '../upload/uploads';

async function leave(): Promise<void> {
  uploads.remove();
  await signOut();
}

/** Signing out erases waiting uploads, so `start` asks first if this tab or another has any. */
export function useSignOut() {
  const [path] = useLocation();
  const [isAsking, setAsking] = useState(false);
  useEffect(() => setAsking(false), [path]);
  const askOrLeave = async () =>
    uploads.isUnfinished() || (await hasSavedUploads()) ? setAsking(true) : leave();
  const dialog = isAsking && (
    <FormDialog
      title={shellText.signOut}
      submitLabel={shellText.signOutAnyway}
      danger
      onSubmit={leave}
      onClose={() => setAsking(false)}
    >
      <p>{shellText.signOutWithUploads}</p>
    </FormDialog>
  );
  return { start: () => void askOrLeave().catch(toastError), dialog };
}
