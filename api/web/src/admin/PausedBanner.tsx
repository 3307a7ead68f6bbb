import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { toast } from '../components/Toast';
import { useDialogs } from '../forms/Forms';
import { clusterText } from '../messages';
import { useActsAs } from './roles';

const text = clusterText.paused;
const KEY = 'paused-integrations';

/** Names what a restore has paused, and lets a super administrator resume it. */
export function PausedBanner() {
  const canResume = useActsAs()('super_admin');
  const dialogs = useDialogs();
  const { data } = useQuery({
    queryKey: [KEY],
    queryFn: () => unwrap(api.GET('/api/v1/admin/paused-integrations')),
  });
  const paused = data?.paused ?? [];
  const label = (kind: string) => text.kinds[kind] ?? kind;
  const warning = (kind: string) => {
    if (kind === 'expiry') return text.expiryWarning;
    if (kind === 'links' || kind === 'purges') return text.accessIsBack;
    return kind === 'all' ? `${text.expiryWarning} ${text.warning}` : text.warning;
  };
  const resume = (kind: string) =>
    dialogs.confirm({
      title: text.resumeKind(label(kind)),
      message: warning(kind),
      submitLabel: text.resume,
      refreshes: [KEY, 'cluster', 'connectors'],
      onSubmit: async () => {
        const body = { integrations: [kind] };
        const left = await unwrap(api.POST('/api/v1/cluster/resume', { body }));
        if (left.backup_warning) toast(text.backupWarning, { isError: true, persistent: true });
      },
    });
  return (
    <>
      {paused.length > 0 && (
        <section className="banner notice notice-warning row wrap" aria-label={text.title}>
          <p>{text.summary(paused.map(label))}</p>
          <p>{text.accessIsBack}</p>
          {canResume ? (
            <div className="row wrap">
              {(paused.length > 1 ? ['all', ...paused] : paused).map((kind) => (
                <Button key={kind} onClick={() => resume(kind)}>
                  {text.resumeKind(label(kind))}
                </Button>
              ))}
            </div>
          ) : (
            <p>{text.askSuperAdmin}</p>
          )}
        </section>
      )}
      {dialogs.element}
    </>
  );
}
