import { useQuery } from '@tanstack/react-query';
import { Hourglass, ShieldQuestionMark, ShieldX } from 'lucide-react';
import type { ReactNode } from 'react';

import { EmptyState } from '../components/States';
import { withheldText as text } from '../messages';
import { findRefusal, isAwaitingScan } from './refusal';
import { useHasScanStates } from './states';

const POLL_MS = 3000;

interface UnlessWithheldProps {
  fileId: string;
  /** The content of a version of that file, or of its conflict. */
  url: string;
  children: ReactNode;
}

/** Replaces a viewer with the reason why the server withholds its content. */
export function UnlessWithheld({ fileId, url, children }: UnlessWithheldProps) {
  const { data: refusal } = useQuery({
    queryKey: ['withheld', url],
    queryFn: () => findRefusal(url),
    enabled: useHasScanStates(fileId),
    refetchInterval: ({ state }) => isAwaitingScan(state.data) && POLL_MS,
    gcTime: 0,
  });
  if (!refusal) return children;
  if (isAwaitingScan(refusal))
    return <EmptyState icon={Hourglass} title={text.waiting} hint={text.opensLater} />;
  const icon = refusal.body?.error.reason === 'infected' ? ShieldX : ShieldQuestionMark;
  return (
    <div className="state-error" role="alert">
      <EmptyState icon={icon} title={text.blocked} hint={refusal.message} />
    </div>
  );
}
