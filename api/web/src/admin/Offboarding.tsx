import { useMutation, useQuery } from '@tanstack/react-query';
import { UserMinus } from 'lucide-react';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { ApiError, errorMessage, UserError } from '../api/errors';
import { useName } from '../api/names';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox } from '../components/Field';
import { Meter } from '../components/Meter';
import { Loading } from '../components/States';
import { Table } from '../components/Table';
import { formatBytes, formatNumber } from '../format';
import { type Dialogs, Facts, refresh } from '../forms/Forms';
import { Name } from '../forms/Identity';
import { type Choice, Picker } from '../forms/Picker';
import { commonText, formsText, offboardingText as text } from '../messages';
import { Belongings, keyOf } from './Belongings';
import { toBatches } from './undecided';

type Offboarding = Schemas['Offboarding'];
type User = Pick<Schemas['User'], 'id' | 'display_name' | 'email'>;
type Options = { revokes: boolean; wipes: boolean; kept: string[] };

const PATH = '/api/v1/admin/users/{id}/offboarding';
const TRANSFER = '/api/v1/admin/users/{id}/belongings/transfer';
const DEVICES = '/api/v1/admin/users/{id}/devices';
const POLL_MS = 500;

const isRunning = (latest?: Offboarding | null) => !!latest?.job && !latest.job.finished_at;

async function fetchLatest(id: string): Promise<Offboarding | null> {
  try {
    return await unwrap(api.GET(PATH, { params: { path: { id } } }));
  } catch (error) {
    if (error instanceof ApiError && error.code === 'NOT_FOUND') return null;
    throw error;
  }
}

/** Orders a wipe of each of the user's sync clients and browsers, and returns their number. */
async function orderWipes(id: string): Promise<number> {
  const { devices } = await unwrap(api.GET(DEVICES, { params: { path: { id } } }));
  const clients = devices.filter(
    ({ kind, wipe_support: support, status }) =>
      status !== 'wiped' &&
      (support === 'keeps_unsent' || (support === 'deletes_all' && kind === 'session')),
  );
  const orders = clients
    .filter((one) => one.status !== 'wipe_pending')
    .map(({ id: device_id, wipe_support }) =>
      api.POST(`${DEVICES}/{device_id}/revoke`, {
        params: { path: { id, device_id } },
        body: { wipe: true, accept_data_loss: wipe_support === 'deletes_all' },
      }),
    );
  await Promise.all(orders);
  return clients.length;
}

/** The preview does not know whether links will be revoked. */
const withRevokedLinks = (belongings: Schemas['Belonging'][], revokes: boolean) =>
  belongings.map((one) =>
    revokes && one.kind === 'link' ? { ...one, action: 'end' as const } : one,
  );

/** Returns the counts that are not zero, with their labels. */
function factsOf<K extends string>(labels: Record<K, string>, counts: Record<NoInfer<K>, number>) {
  return (Object.keys(labels) as K[])
    .filter((key) => counts[key] > 0)
    .map((key): [string, string] => [labels[key], formatNumber(counts[key])]);
}

function Preview({ preview }: { preview: Schemas['OffboardingPreview'] }) {
  const { shares, other_shares: others, excess_bytes: excess } = preview;
  const names = (list: typeof shares) => list.map((share) => share.name).join(', ');
  const size: [string, string] = [text.size, formatBytes(preview.used_bytes)];
  return (
    <>
      <Facts facts={[...factsOf(text.preview, preview), size]} />
      {shares.length > 0 && <p>{text.shares(names(shares))}</p>}
      {others.length > 0 && (
        <p className="notice notice-warning">{text.otherShares(names(others))}</p>
      )}
      {excess > 0 && <p className="notice notice-warning">{text.overQuota(formatBytes(excess))}</p>}
      {!preview.is_complete && <p className="muted">{text.incomplete}</p>}
    </>
  );
}

/** `kept` was transferred beforehand, so the off-boarding does not list it. */
function Result({ latest, kept }: { latest: Offboarding; kept: Schemas['Belonging'][] }) {
  const { job, counts, skipped, is_complete: isComplete } = latest;
  const successor = useName(latest.successor_id) ?? commonText.unknownPerson;
  if (job && isRunning(latest)) {
    const { done, total } = job.progress;
    return (
      <div className="stack" role="status">
        <p>{text.running}</p>
        <Meter kind="progress" label={text.action} value={done} max={Math.max(total ?? 1, 1)} />
      </div>
    );
  }
  const tone = isComplete && counts.skipped === 0 ? 'success' : 'warning';
  return (
    <>
      <p className={`notice notice-${tone}`} role="status">
        {isComplete ? text.done(successor) : text.stopped} {job?.error?.message}
      </p>
      <Facts facts={factsOf(text.counts, counts)} />
      <Belongings belongings={[...(latest.belongings ?? []), ...kept]} />
      {skipped.length > 0 && (
        <Table
          label={text.counts.skipped}
          rows={skipped}
          rowKey={(one) => one.resource_id}
          columns={[
            {
              header: text.counts.skipped,
              cell: ({ resource_id: id }) => <Name id={id} />,
            },
            { header: text.reason, cell: ({ reason }) => text.reasons[reason] ?? reason },
          ]}
        />
      )}
    </>
  );
}

function useOffboarding(id: string, successorId: string, onStarted: () => void) {
  const [path, query] = [{ id }, { successor_id: successorId }];
  const latest = useQuery({
    queryKey: ['offboarding', id],
    queryFn: () => fetchLatest(id),
    gcTime: 0,
    refetchInterval: ({ state }) => isRunning(state.data) && POLL_MS,
  });
  const preview = useQuery({
    queryKey: ['offboarding', id, successorId],
    queryFn: () => unwrap(api.GET(`${PATH}/preview`, { params: { path, query } })),
    enabled: successorId !== '',
    gcTime: 0,
  });
  const [wipeCount, setWipeCount] = useState<number>();
  const [transferred, setTransferred] = useState<Schemas['Belonging'][]>([]);
  const start = useMutation({
    mutationFn: async ({ revokes, wipes, kept }: Options) => {
      const chosen = (preview.data?.belongings ?? []).filter((one) => kept.includes(keyOf(one)));
      for (const belongings of toBatches(chosen)) {
        await api.POST(TRANSFER, { params: { path }, body: { ...query, belongings } });
        // If the next request fails, another attempt must not transfer them again.
        await preview.refetch();
      }
      const handed = chosen.map((one) => ({ ...one, action: 'hand_over' as const }));
      setTransferred((earlier) => [...earlier, ...handed]);
      // A running client looks for a wipe order when its access ends, so the orders go first. If
      // one fails, the access must still end.
      const wiped = wipes ? await orderWipes(id).catch(() => null) : undefined;
      if (typeof wiped === 'number') setWipeCount(wiped);
      await api.POST(PATH, { params: { path }, body: { ...query, revoke_links: revokes } });
      await Promise.all([latest.refetch(), refresh(['users', 'belongings'])]);
      onStarted();
      if (wiped === null) throw new UserError(text.wipeFailed);
    },
  });
  const error = start.error ?? preview.error ?? latest.error;
  return { latest, preview, start, wipeCount, transferred, error };
}

/** Previews, starts and follows the off-boarding of a user. */
function OffboardingDialog({ user, onClose }: { user: User; onClose: () => void }) {
  const [successor, setSuccessor] = useState<Choice | null>(null);
  // The leaver may have kept the URLs.
  const [revokes, setRevokes] = useState(true);
  const [wipes, setWipes] = useState(false);
  const [kept, setKept] = useState<string[]>([]);
  const [repeats, setRepeats] = useState(false);
  const { latest, preview, start, wipeCount, transferred, error } = useOffboarding(
    user.id,
    successor?.id ?? '',
    () => {
      setSuccessor(null);
      setRepeats(false);
    },
  );
  const result = repeats ? null : latest.data;
  const repeat = () => {
    setRevokes(result?.revoke_links ?? true);
    setRepeats(true);
  };
  const footer = (
    <>
      {result && !isRunning(result) && (!result.is_complete || result.counts.skipped > 0) && (
        <Button onClick={repeat}>{text.again}</Button>
      )}
      <Button onClick={onClose}>{result ? formsText.done : commonText.cancel}</Button>
      {!result && (
        <Button
          variant="danger"
          busy={start.isPending}
          disabled={!preview.data}
          onClick={() => start.mutate({ revokes, wipes, kept })}
        >
          {text.action}
        </Button>
      )}
    </>
  );
  const name = user.display_name ?? user.email ?? commonText.unknownPerson;
  return (
    <Dialog title={text.title(name)} size="wide" {...{ footer, onClose }}>
      <div className="stack">
        {result && <Result latest={result} kept={transferred} />}
        {wipeCount !== undefined && <p>{text.wipesOrdered(formatNumber(wipeCount))}</p>}
        {result === null && (
          <>
            <p className="muted">{text.hint}</p>
            <Picker
              label={text.successor}
              only="user"
              offers={({ id, isGuest }) => id !== user.id && !isGuest}
              value={successor}
              onChange={setSuccessor}
            />
            <Checkbox
              label={text.revokeLinks}
              hint={text.revokeLinksHint}
              checked={revokes}
              onChange={(event) => setRevokes(event.target.checked)}
            />
            <Checkbox
              label={text.wipe}
              hint={text.wipeHint}
              checked={wipes}
              onChange={(event) => setWipes(event.target.checked)}
            />
            {preview.data && <Preview preview={preview.data} />}
            <Belongings
              belongings={withRevokedLinks(preview.data?.belongings ?? [], revokes)}
              choice={{ kept, onChange: setKept }}
            />
          </>
        )}
        {(latest.isLoading || preview.isLoading) && <Loading />}
        {error && (
          <p className="notice notice-danger" role="alert">
            {errorMessage(error)}
          </p>
        )}
      </div>
    </Dialog>
  );
}

/** Returns the entry of a user's menu that opens the dialog. */
export function offboardingItem(user: User, dialogs: Dialogs) {
  const onSelect = () => dialogs.open((onClose) => <OffboardingDialog {...{ user, onClose }} />);
  return { label: text.action, icon: UserMinus, danger: true, onSelect };
}
