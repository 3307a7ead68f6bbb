import './upload.css';

import {
  ChevronDown,
  ChevronUp,
  CircleCheck,
  CircleMinus,
  Pause,
  Pencil,
  Play,
  RotateCcw,
  X,
} from 'lucide-react';
import { lazy, Suspense, useEffect, useReducer, useRef, useState } from 'react';

import { Button, IconButton } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Meter } from '../components/Meter';
import { usePhone } from '../components/phone';
import { publishHeight, toast } from '../components/Toast';
import { FileIcon } from '../files/FileIcon';
import { splitPath } from '../files/items';
import { formatBytes, formatDuration, formatNumber } from '../format';
import { commonText, uploadText } from '../messages';
import { useStore } from '../store';
import { DropQuestion } from './DropQuestion';
import type { Entry, Status } from './entry';
import { findRefusedName } from './names';
import { chooseFiles } from './pick';
import { waiting } from './transport';
import { questions, revision, uploads } from './uploads';

const ClashDialog = lazy(() => import('./ClashDialog'));
const DestinationDialog = lazy(() => import('./DestinationDialog'));
const RenameDialog = lazy(() => import('./RenameDialog'));

const trackHeight = publishHeight('--uploads-height');

const ROWS_MAX = 50;
const ORDER: Status[] = ['failed', 'missing', 'uploading', 'paused', 'queued', 'done'];
const TICK_MS = 500;
const SPEED_SAMPLES = 20;

function Row({ entry, onRename }: { entry: Entry; onRename: (entry: Entry) => void }) {
  const { status, path, size, sent, message, skipped } = entry;
  const name = splitPath(entry.target?.path ?? path)[1];
  const note =
    status === 'uploading'
      ? uploadText.progress(formatBytes(sent), formatBytes(size))
      : uploadText.status[skipped ?? status];
  return (
    <li className="row">
      <FileIcon item={{ type: entry.isFolder ? 'folder' : 'file', name }} />
      <div className="grow">
        <p className="truncate" title={path}>
          {name}
        </p>
        <p className={status === 'failed' ? 'small danger' : 'small muted'}>{message ?? note}</p>
      </div>
      {(status === 'uploading' || status === 'queued') && (
        <IconButton
          icon={Pause}
          label={uploadText.pause(name)}
          onClick={() => uploads.pause([entry])}
        />
      )}
      {status === 'paused' && (
        <IconButton
          icon={Play}
          label={uploadText.resume(name)}
          onClick={() => uploads.resume([entry])}
        />
      )}
      {status === 'failed' && entry.hasBadName && (
        <IconButton
          icon={Pencil}
          label={uploadText.rename(findRefusedName(entry).name)}
          onClick={() => onRename(entry)}
        />
      )}
      {status === 'failed' && !entry.hasBadName && (
        <IconButton
          icon={RotateCcw}
          label={uploadText.retry(name)}
          onClick={() => uploads.resume([entry])}
        />
      )}
      {skipped ? (
        <CircleMinus size={18} className="upload-skipped" aria-hidden />
      ) : status === 'done' ? (
        <CircleCheck size={18} className="upload-done" aria-hidden />
      ) : (
        <IconButton
          icon={X}
          label={uploadText.cancel(name)}
          onClick={() => uploads.remove([entry])}
        />
      )}
    </li>
  );
}

function Question() {
  const [question] = useStore(questions);
  return <Suspense>{question && <ClashDialog key={question.id} {...question} />}</Suspense>;
}

/** Offers another destination for failed uploads, whose files may exist only in the browser. */
function Redirect({ failed }: { failed: Entry[] }) {
  const [isOpen, setOpen] = useState(false);
  const entries = failed.filter(({ file, handle }) => file ?? handle);
  if (entries.length === 0) return null;
  const pick = ({ path, file, handle, job }: Entry) => ({
    path,
    file,
    handle,
    isOnlyCopy: job.isStored,
  });
  return (
    <div>
      <Button onClick={() => setOpen(true)}>{uploadText.redirect}</Button>
      <Suspense>
        {isOpen && (
          <DestinationDialog
            title={uploadText.redirect}
            picked={entries.map(pick)}
            onStored={() => uploads.remove(entries)}
            onClose={() => setOpen(false)}
          />
        )}
      </Suspense>
    </div>
  );
}

/** Renders twice a second while uploads run, and returns their recent speed in bytes a second. */
function useSpeed(isBusy: boolean, sent: number): number {
  const [ticks, tick] = useReducer((count: number) => count + 1, 0);
  const samples = useRef<number[]>([]);
  useEffect(() => {
    samples.current = [];
    const timer = isBusy ? setInterval(tick, TICK_MS) : undefined;
    return () => clearInterval(timer);
  }, [isBusy]);
  const sampled = useRef(0);
  useEffect(() => {
    if (sampled.current !== ticks)
      samples.current = [...samples.current, sent].slice(-SPEED_SAMPLES);
    sampled.current = ticks;
  });
  const [oldest = sent] = samples.current;
  return samples.current.length < 3
    ? 0
    : ((sent - oldest) * 1000) / (samples.current.length * TICK_MS);
}

function supply(kind: 'files' | 'folder'): void {
  chooseFiles(
    kind,
    (picked) => uploads.supply(picked) || toast(uploadText.noMatch, { isError: true }),
  );
}

function Queue() {
  useStore(revision);
  const isWaiting = useStore(waiting) > 0;
  const isPhone = usePhone();
  const [chosenOpen, setOpen] = useState<boolean>();
  const [isAsking, setAsking] = useState(false);
  const [renamed, setRenamed] = useState<Entry>();
  const entries = uploads.entries();
  const having = (status: Status) =>
    entries.filter((entry) => entry.status === status && !entry.skipped);
  const [declined = [], identical = []] = ['declined', 'identical'].map((reason) =>
    entries.filter(({ skipped }) => skipped === reason),
  );
  const [failed = 0, missing = 0, uploading = 0, paused = 0, queued = 0, done = 0] = ORDER.map(
    (status) => having(status).length,
  );
  const counted = entries.filter(({ status, skipped }) => status !== 'failed' && !skipped);
  const total = counted.reduce((sum, { size }) => sum + size, 0);
  const sent = counted.reduce(
    (sum, entry) => sum + (entry.status === 'done' ? entry.size : entry.sent),
    0,
  );
  const isBusy = uploading + queued > 0;
  const speed = useSpeed(isBusy, sent);
  if (entries.length === 0) return null;

  const hasNews = entries.some(({ status, message }) => status !== 'done' || message);
  const isOpen = chosenOpen ?? (hasNews || !isPhone);
  const title = isBusy
    ? uploadText.uploading(uploading + queued)
    : paused + missing > 0
      ? uploadText.paused(paused + missing)
      : failed > 0
        ? uploadText.failed(failed)
        : done > 0
          ? uploadText.finished(done)
          : uploadText.nothingUploaded;
  const summary = [
    !isBusy && paused + missing + failed > 0 && done > 0 && `${uploadText.finished(done)}.`,
    identical.length > 0 && uploadText.identical(identical.length),
    declined.length > 0 && uploadText.declined(declined.length),
  ]
    .filter(Boolean)
    .join(' ');
  // Until all sizes are known, files are counted instead of bytes.
  const hasSizes = !counted.some(({ isUnread }) => isUnread);
  const [value, max] = hasSizes ? [sent, total] : [done, counted.length];
  const format = hasSizes ? formatBytes : formatNumber;
  const progress = uploadText.progress(format(value), format(max));
  const timeLeft =
    hasSizes && speed > 0 ? uploadText.timeLeft(formatDuration((total - sent) / speed)) : '';
  return (
    <section ref={trackHeight} className="uploads" aria-label={uploadText.uploads}>
      <div className="uploads-header">
        <div className="row">
          <h2 className="grow truncate">{title}</h2>
          <span className="visually-hidden" role="status">
            {isBusy ? '' : [title, summary].filter(Boolean).join('. ')}
          </span>
          {isBusy && (
            <IconButton icon={Pause} label={uploadText.pauseAll} onClick={() => uploads.pause()} />
          )}
          {!isBusy && paused > 0 && (
            <IconButton
              icon={Play}
              label={uploadText.resumeAll}
              onClick={() => uploads.resume(having('paused'))}
            />
          )}
          {failed > 0 && (
            <IconButton
              icon={RotateCcw}
              label={uploadText.retryAll}
              onClick={() => uploads.resume(having('failed'))}
            />
          )}
          <IconButton
            icon={isOpen ? ChevronDown : ChevronUp}
            label={isOpen ? uploadText.collapse : uploadText.expand}
            onClick={() => setOpen(!isOpen)}
          />
          <IconButton
            icon={X}
            label={commonText.close}
            onClick={() => (uploads.isUnfinished() ? setAsking(true) : uploads.remove())}
          />
        </div>
        {isBusy && (
          <Meter
            kind="progress"
            label={uploadText.uploads}
            value={value}
            max={max}
            valueText={progress}
          />
        )}
        {isBusy && (
          <p className="small muted">{isWaiting ? uploadText.waiting : progress + timeLeft}</p>
        )}
        {summary && <p className="small muted uploads-summary">{summary}</p>}
        {failed > 0 && <Redirect failed={having('failed')} />}
        {missing > 0 && (
          <div className="row wrap">
            <p className="small">{uploadText.missingHint}</p>
            <Button onClick={() => supply('files')}>{uploadText.chooseFiles}</Button>
            {having('missing').some(({ path }) => path.includes('/')) && (
              <Button onClick={() => supply('folder')}>{uploadText.chooseFolder}</Button>
            )}
          </div>
        )}
      </div>
      {isOpen && (
        <div className="uploads-list" role="region" aria-label={uploadText.queue} tabIndex={0}>
          <ul className="plain-list">
            {[...ORDER.flatMap(having), ...declined, ...identical]
              .slice(0, ROWS_MAX)
              .map((entry) => (
                <Row key={entry.job.id + entry.index} entry={entry} onRename={setRenamed} />
              ))}
            {entries.length > ROWS_MAX && (
              <li className="small muted">{uploadText.more(entries.length - ROWS_MAX)}</li>
            )}
          </ul>
        </div>
      )}
      <Question />
      <Suspense>
        {renamed && <RenameDialog entry={renamed} onClose={() => setRenamed(undefined)} />}
      </Suspense>
      {isAsking && (
        <FormDialog
          title={uploadText.cancelTitle}
          submitLabel={uploadText.cancelAll}
          danger
          onSubmit={() => {
            setAsking(false);
            return Promise.resolve(uploads.remove());
          }}
          onClose={() => setAsking(false)}
        >
          <p>{uploadText.cancelHint}</p>
        </FormDialog>
      )}
    </section>
  );
}

export function UploadPanel() {
  return (
    <>
      <Queue />
      <DropQuestion />
    </>
  );
}
