import { useMutation, useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { errorMessage } from '../api/errors';
import { invalidate } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog, FormDialog } from '../components/Dialog';
import { TextField } from '../components/Field';
import { Meter } from '../components/Meter';
import { Loaded, Loading } from '../components/States';
import { Table } from '../components/Table';
import { formatDateTime, formatNumber } from '../format';
import { Facts } from '../forms/Forms';
import { useDebounced } from '../useDebounced';
import { changesText, commonText, filesText, formsText, restoreText as text } from '../messages';
import { LostAccess } from './LostAccess';
import { refreshFiles } from './queries';
import { SourceNotice } from './SourceWarning';

type Restore = Schemas['Restore'];
type Counts = Schemas['RestoreCounts'];

const POLL_MS = 500;

function Outcome({ restore, onUndo }: { restore: Restore; onUndo: () => void }) {
  const { job, counts, at } = restore;
  if (!job.finished_at) {
    const { done, total } = job.progress;
    return (
      <div className="stack" role="status">
        <p>{text.running}</p>
        <Meter kind="progress" label={text.submit} value={done} max={Math.max(total ?? 1, 1)} />
      </div>
    );
  }
  const left = counts.unavailable + counts.skipped;
  const hasSucceeded = job.status === 'succeeded';
  const success = at ? text.restored(formatDateTime(at)) : text.undone;
  const tone = hasSucceeded && left === 0 ? 'success' : 'warning';
  return (
    <div className={`notice notice-${tone} row`} role="status">
      <p className="grow">
        {hasSucceeded ? success : (job.error?.message ?? text.stopped)}{' '}
        {left > 0 && (at ? text.incompleteResult(left) : changesText.kept(filesText.items(left)))}{' '}
        {at && counts.skipped > 0 && text.skippedHint}
      </p>
      {at && <Button onClick={onUndo}>{commonText.undo}</Button>}
    </div>
  );
}

function Preview({ preview }: { preview: Schemas['RestorePreview'] }) {
  const facts = (Object.keys(text.counts) as (keyof Counts)[])
    .filter((key) => preview.counts[key] > 0)
    .map((key): [string, string] => [text.counts[key], formatNumber(preview.counts[key])]);
  if (facts.length === 0) return <p className="muted">{text.unchanged}</p>;
  return (
    <>
      <Facts facts={facts} />
      {preview.counts.skipped > 0 && <p className="notice notice-warning">{text.skippedHint}</p>}
      {!preview.is_complete && <p className="notice notice-warning">{text.incomplete}</p>}
      {preview.sample.length > 0 && (
        <Table
          label={text.changes}
          rows={preview.sample}
          rowKey={(change) => change.resource_id}
          columns={[
            {
              header: text.item,
              cell: ({ path }) => <span className="wrap-anywhere">{path}</span>,
            },
            {
              header: text.change,
              cell: ({ actions }) => actions.map((action) => text.actions[action]).join(', '),
            },
          ]}
        />
      )}
    </>
  );
}

/** Says what an undo takes back and what it keeps, before it starts. */
function UndoDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const params = { path: { id } };
  const preview = useQuery({
    queryKey: ['restores', 'undo', id],
    queryFn: () => unwrap(api.GET('/api/v1/restores/{id}/undo', { params })),
    gcTime: 0,
  });
  const undo = async () => {
    await api.POST('/api/v1/restores/{id}/undo', { params });
    await invalidate(['restores', 'of']);
  };
  return (
    <FormDialog
      title={changesText.undoRestore}
      submitLabel={commonText.undo}
      disabled={!preview.data?.undone}
      onSubmit={undo}
      onClose={onClose}
    >
      <Loaded query={preview}>
        {({ undone, kept, sample }) => (
          <>
            <p>{changesText.undoCount(filesText.items(undone))}</p>
            {kept > 0 && <p>{changesText.kept(filesText.items(kept))}</p>}
            <ul className="plain-list small wrap-anywhere">
              {sample.map((item) => (
                <li key={item.id}>{item.path}</li>
              ))}
            </ul>
          </>
        )}
      </Loaded>
    </FormDialog>
  );
}

/** Previews, starts, follows and undoes the restore of a folder or share. */
export default function RestoreDialog(props: { id: string; name: string; onClose: () => void }) {
  const { id, name, onClose } = props;
  const [typed, setTyped] = useState('');
  const settled = useDebounced(typed);
  const at = Number.isNaN(Date.parse(settled)) ? '' : new Date(settled).toISOString();
  const point = { resource_id: id, at };
  const [undoing, setUndoing] = useState<string>();
  const list = useQuery({
    queryKey: ['restores', 'of', id],
    queryFn: () => unwrap(api.GET('/api/v1/restores', { params: { query: { resource_id: id } } })),
    staleTime: 0,
    refetchInterval: ({ state }) =>
      !!state.data?.restores.some(({ job }) => !job.finished_at) && POLL_MS,
  });
  const { restores = [], earliest } = list.data ?? {};
  const isTooEarly = !!earliest && Date.parse(at) < Date.parse(earliest);
  const preview = useQuery({
    queryKey: ['restores', id, at],
    queryFn: () => unwrap(api.GET('/api/v1/restores/preview', { params: { query: point } })),
    enabled: at !== '' && !isTooEarly,
    gcTime: 0,
  });
  const start = useMutation({
    mutationFn: async () => {
      await api.POST('/api/v1/restores', { body: point });
      setTyped('');
      await list.refetch();
    },
  });
  const restore = restores[0];
  const shown = restores.filter((one) => one === restore || (one.at && !one.undone_by));
  const finishedAt = restore?.job.finished_at;
  useEffect(() => void refreshFiles(), [finishedAt]);
  const { reverted, moved, undeleted, trashed } = preview.data?.counts ?? {};
  const hasWork = [reverted, moved, undeleted, trashed].some(Boolean);
  const isRunning = !!restore && !finishedAt;
  const error = start.error ?? preview.error;
  const footer = (
    <>
      <Button onClick={onClose}>{restore ? formsText.done : commonText.cancel}</Button>
      <Button
        variant="primary"
        busy={start.isPending}
        disabled={!hasWork || typed !== settled || isRunning}
        onClick={() => start.mutate()}
      >
        {text.submit}
      </Button>
    </>
  );
  return (
    <Dialog title={text.title(name)} size="wide" {...{ footer, onClose }}>
      <div className="stack">
        {shown.map((one) => (
          <Outcome key={one.id} restore={one} onUndo={() => setUndoing(one.id)} />
        ))}
        {undoing && <UndoDialog id={undoing} onClose={() => setUndoing(undefined)} />}
        {restore && !isRunning && <LostAccess ids={[restore.id]} />}
        <p className="muted">{text.hint}</p>
        <SourceNotice id={id} />
        <TextField
          type="datetime-local"
          step={1}
          label={text.time}
          hint={text.timeHint}
          error={isTooEarly ? changesText.earliest(formatDateTime(earliest)) : undefined}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
        />
        {error && (
          <p className="notice notice-danger" role="alert">
            {errorMessage(error)}
          </p>
        )}
        {preview.isLoading && <Loading />}
        {preview.data && <Preview preview={preview.data} />}
      </div>
    </Dialog>
  );
}
