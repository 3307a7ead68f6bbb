import { useMutation, useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../../api/client';
import { errorMessage } from '../../api/errors';
import { Button } from '../../components/Button';
import { toast, toastError } from '../../components/Toast';
import { formatNumber } from '../../format';
import { refresh } from '../../forms/Forms';
import { backupRestoreText as text } from '../../messages';

const PATH = '/api/v1/cluster/backups';
const COMMAND = 'scaidrived backup repair --from DIR';
const POLL_MS = 1000;

/** Repairs all lost files. `refreshes` are the keys of the queries that list them. */
export function RepairButton({ refreshes }: { refreshes: string[] }) {
  const backups = useQuery({ queryKey: ['backups'], queryFn: () => unwrap(api.GET(PATH)) });
  const start = useMutation({
    mutationFn: () => unwrap(api.POST(`${PATH}/repairs`)),
    onError: (error) => toastError(error),
  });
  const id = start.data?.id ?? '';
  const { data: job, error } = useQuery<Schemas['Job']>({
    queryKey: ['backup-repair', id],
    enabled: ({ state }) => !!id && !state.data?.finished_at,
    refetchInterval: POLL_MS,
    queryFn: async () => {
      const now = await unwrap(api.GET('/api/v1/jobs/{id}', { params: { path: { id } } }));
      // A toast, because the button disappears with the last lost file.
      if (now.status === 'succeeded') toast(text.repaired(formatNumber(now.progress.done)));
      if (now.finished_at) void refresh(refreshes);
      return now;
    },
  });
  if (backups.data && !backups.data.schedule) {
    return (
      <p className="small muted">
        {text.repairUnscheduled} <code>{COMMAND}</code>
      </p>
    );
  }
  const isBusy = start.isPending || (!!id && !job?.finished_at);
  const failure = error ? errorMessage(error) : job?.error?.message;
  return (
    <>
      <Button variant="primary" busy={isBusy} onClick={() => start.mutate()}>
        {text.repair}
      </Button>
      {failure && (
        <p className="small danger wrap-anywhere" role="alert" lang={error ? undefined : 'en'}>
          {failure}
        </p>
      )}
    </>
  );
}
