import { Lock, Pencil } from 'lucide-react';
import { lazy, Suspense, useState } from 'react';

import { ApiError } from '../api/errors';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { EmptyState, ErrorState } from '../components/States';
import type { Resource } from '../files/queries';
import { commonText, grantsText as text } from '../messages';

export const RequestDialog = lazy(() => import('./RequestDialog'));

function AskButton({ resource, hasAccess }: { resource: Resource; hasAccess?: boolean }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      {hasAccess ? (
        <Button className="toolbar-button" icon={Pencil} onClick={() => setOpen(true)}>
          <span>{text.askToEdit}</span>
        </Button>
      ) : (
        <Button variant="primary" onClick={() => setOpen(true)}>
          {text.askForAccess}
        </Button>
      )}
      <Suspense>
        {isOpen && <RequestDialog {...{ resource, hasAccess }} onClose={() => setOpen(false)} />}
      </Suspense>
    </>
  );
}

export function AskToEdit({ resource }: { resource: Resource }) {
  return <AskButton resource={resource} hasAccess />;
}

/** The error of an item's page. A missing item looks like one that is closed to the user. */
export function ItemError(props: { resource: Resource; error: unknown; onRetry: () => unknown }) {
  const { resource, error, onRetry } = props;
  const isGuest = useMe().is_guest;
  const code = error instanceof ApiError ? error.code : undefined;
  if (isGuest || (code !== 'NOT_FOUND' && code !== 'PERMISSION_DENIED'))
    return <ErrorState {...{ error, onRetry }} />;
  return (
    <div role="alert">
      <EmptyState icon={Lock} title={text.cannotOpen} hint={commonText.errors.notFound}>
        <AskButton resource={resource} />
        <Button onClick={() => void onRetry()}>{commonText.retry}</Button>
      </EmptyState>
    </div>
  );
}
