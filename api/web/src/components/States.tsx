import type { UseQueryResult } from '@tanstack/react-query';
import { CircleAlert, CloudOff, LoaderCircle, type LucideIcon } from 'lucide-react';
import type { ReactNode } from 'react';

import { offline } from '../api/connection';
import { ApiError, errorMessage } from '../api/errors';
import { commonText, offlineText } from '../messages';
import { useStore } from '../store';
import { Button } from './Button';

export function Loading() {
  return (
    <div className="state state-loading" role="status">
      <LoaderCircle size={24} className="spin" aria-hidden />
      <span className="visually-hidden">{commonText.loading}</span>
    </div>
  );
}

interface EmptyStateProps {
  icon: LucideIcon;
  title: string;
  /** What to do next. */
  hint?: string;
  children?: ReactNode;
}

export function EmptyState({ icon: Icon, title, hint, children }: EmptyStateProps) {
  return (
    <div className="state">
      <span className="state-icon">
        <Icon size={28} strokeWidth={1.5} aria-hidden />
      </span>
      <p className="state-title">{title}</p>
      {hint && <p className="muted">{hint}</p>}
      {children && <div className="state-actions">{children}</div>}
    </div>
  );
}

export function OfflineState() {
  return <EmptyState icon={CloudOff} title={offlineText.youAreOffline} hint={offlineText.hint} />;
}

export function ErrorState({ error, onRetry }: { error: unknown; onRetry?: () => unknown }) {
  // A screen whose code cannot be loaded fails with a `TypeError`.
  const isUnreachable = error instanceof ApiError ? error.status === 0 : error instanceof TypeError;
  if (useStore(offline) && isUnreachable) return <OfflineState />;
  const info = error instanceof ApiError ? error.body?.error : undefined;
  return (
    <div className="state-error" role="alert">
      <EmptyState icon={CircleAlert} title={commonText.loadFailed} hint={errorMessage(error)}>
        {onRetry && <Button onClick={() => void onRetry()}>{commonText.retry}</Button>}
        {info && (
          <details className="small muted">
            <summary>{commonText.details}</summary>
            {info.code} · {commonText.requestId(info.request_id)}
          </details>
        )}
      </EmptyState>
    </div>
  );
}

interface LoadedProps<T> {
  query: UseQueryResult<T>;
  children: (data: T) => ReactNode;
}

/** Renders a query's loading state, its error or its data. */
export function Loaded<T>({ query, children }: LoadedProps<T>) {
  if (query.data !== undefined) return children(query.data);
  return query.isError ? <ErrorState error={query.error} onRetry={query.refetch} /> : <Loading />;
}
