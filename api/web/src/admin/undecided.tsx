// What waits for a decision after users have left.

import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { Link } from 'wouter';

import { api, type Schemas, unwrap } from '../api/client';
import { leaversText as text } from '../messages';

const BELONGINGS_MAX = 1000;

export const fetchUndecided = () => unwrap(api.GET('/api/v1/admin/belongings'));

export const useUndecided = () =>
  useQuery({ queryKey: ['belongings'], queryFn: fetchUndecided, staleTime: 0 });

/** Splits belongings into the lists that one request can name. */
export function toBatches(belongings: Schemas['BelongingRef'][], size = BELONGINGS_MAX) {
  return Array.from({ length: Math.ceil(belongings.length / size) }, (_, at) =>
    belongings.slice(at * size, (at + 1) * size).map(({ kind, id }) => ({ kind, id })),
  );
}

export function groupByKind<T extends { kind: string }>(belongings: T[]): [string, T[]][] {
  const kinds = new Set(belongings.map(({ kind }) => kind));
  return [...kinds].map((kind) => [kind, belongings.filter((one) => one.kind === kind)]);
}

/** Marks a paused credential or integration, and otherwise shows `children`. */
export function PausedBadge({ id, children }: { id: string; children?: ReactNode }) {
  const { data } = useUndecided();
  if (!data?.items.some((one) => one.id === id && one.is_paused)) return children;
  return (
    <Link href="/admin/offboarding" className="badge badge-warning">
      {text.pausedBadge}
    </Link>
  );
}
