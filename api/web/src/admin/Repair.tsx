import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Meter } from '../components/Meter';
import { Loaded } from '../components/States';
import { formatBytes, formatDuration, formatNumber } from '../format';
import { BytesField } from '../forms/Fields';
import { type Dialogs, EditDialog, Facts, Section } from '../forms/Forms';
import { formBytes } from '../forms/values';
import { clusterText as text, formsText } from '../messages';
import { nextBaseline, progressSince, type RepairSample } from './progress';

const POLL_MS = 3000;

/** The options of a query that keeps a part of the cluster page current. */
export function polled<T>(name: string, queryFn: () => Promise<T>) {
  return { queryKey: ['cluster', name], queryFn, refetchInterval: POLL_MS, retry: false };
}

function Unreachable({ ids }: { ids: number[] }) {
  return ids.length > 0 && <p className="small muted">{text.unreachable(ids)}</p>;
}

const alarming = (count: number) => (
  <span className={count > 0 ? 'danger' : undefined}>{formatNumber(count)}</span>
);

interface ProgressProps {
  repair: Schemas['RepairStatus'];
  atMs: number;
  /** The verdict then has the server's estimate, which a second one could contradict. */
  lacksRedundancy: boolean;
}

function RepairProgress({ repair, atMs, lacksRedundancy }: ProgressProps) {
  const remaining = repair.shards_to_repair + repair.misplaced_shards + repair.chunks_to_recode;
  const sample = { atMs, remaining, completed: repair.mended_shards + repair.recoded_chunks };
  const [previous, setPrevious] = useState<RepairSample>();
  const baseline = nextBaseline(previous, sample);
  if (baseline.atMs !== previous?.atMs) setPrevious(baseline);
  const { fraction, secondsLeft } = progressSince(baseline, sample);
  const estimate =
    !lacksRedundancy && secondsLeft !== undefined && text.timeLeft(formatDuration(secondsLeft));
  const isScanning = repair.nodes.some((node) => node.is_survey_wanted);
  const idle = isScanning ? text.scanPending : text.repairIdle;
  return (
    <div className="usage-meter">
      <Meter kind="progress" label={text.repair} value={remaining > 0 ? fraction : 1} max={1} />
      <span className="small muted">
        {remaining > 0 ? [text.remaining(remaining), estimate].filter(Boolean).join(', ') : idle}
      </span>
    </div>
  );
}

export function Repair({
  dialogs,
  lacksRedundancy,
}: {
  dialogs: Dialogs;
  lacksRedundancy: boolean;
}) {
  const path = '/api/v1/cluster/repair';
  const query = useQuery(polled('repair', () => unwrap(api.GET(path))));
  const rate = query.data?.bytes_per_second_max;
  const name = 'bytes_per_second_max';
  const setRate = () =>
    dialogs.open((onClose) => (
      <EditDialog
        title={text.setRate}
        refreshes={['cluster']}
        onSubmit={(form) => api.PATCH(path, { body: { [name]: formBytes(form, name) } })}
        onClose={onClose}
      >
        <BytesField name={name} label={text.rateLabel} hint={text.rateHint} defaultValue={rate} />
      </EditDialog>
    ));
  return (
    <Section
      card
      title={text.repair}
      description={text.repairHint}
      actions={query.data && <Button onClick={setRate}>{text.setRate}</Button>}
    >
      <Loaded query={query}>
        {(repair) => (
          <>
            <RepairProgress
              repair={repair}
              atMs={query.dataUpdatedAt}
              lacksRedundancy={lacksRedundancy}
            />
            <Facts
              facts={[
                [text.toRebuild, formatNumber(repair.shards_to_repair)],
                [text.toMove, formatNumber(repair.misplaced_shards)],
                [text.toEncode, formatNumber(repair.chunks_to_recode)],
                [text.lost, alarming(repair.lost_chunks)],
                [
                  text.rateLimit,
                  rate == null ? formsText.noLimit : text.perSecond(formatBytes(rate)),
                ],
              ]}
            />
            <Unreachable ids={repair.silent_node_ids} />
          </>
        )}
      </Loaded>
    </Section>
  );
}

/** The cycle ends when the slowest node finishes. */
function scrubSecondsLeft({ nodes }: Schemas['ScrubStatus']): number {
  const running = nodes.filter((node) => node.scrubbed_bytes > 0);
  const left = running.map(
    (node) => node.scrub_seconds * (node.pack_bytes / node.scrubbed_bytes - 1),
  );
  return Math.max(0, ...left);
}

export function Scrub() {
  const query = useQuery(polled('scrub', () => unwrap(api.GET('/api/v1/cluster/scrub'))));
  return (
    <Section card title={text.scrub} description={text.scrubHint}>
      <Loaded query={query}>
        {(scrub) => {
          const { scrubbed_bytes: done, pack_bytes: total } = scrub;
          const seconds = scrubSecondsLeft(scrub);
          const notes = [
            text.scrubbed(formatBytes(done), formatBytes(total)),
            seconds > 0 && text.timeLeft(formatDuration(seconds)),
          ];
          return (
            <>
              <div className="usage-meter">
                <Meter kind="progress" label={text.scrub} value={done} max={total} />
                <span className="small muted">{notes.filter(Boolean).join(', ')}</span>
              </div>
              <Facts
                facts={[
                  [text.cycles, formatNumber(scrub.scrub_cycles)],
                  [text.corrupt, alarming(scrub.rotten_shards)],
                ]}
              />
              <Unreachable ids={scrub.silent_node_ids} />
            </>
          );
        }}
      </Loaded>
    </Section>
  );
}
