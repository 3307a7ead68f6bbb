import {
  EyeOff,
  FolderInput,
  FolderOpen,
  FolderX,
  Link2,
  ListChecks,
  Pause,
  Play,
} from 'lucide-react';

import { Meter } from '../components/Meter';
import { toastError } from '../components/Toast';
import { formatBytes, formatDuration } from '../format';
import { type Dialogs, RowMenu, useDialogs } from '../forms/Forms';
import { accountFolderText, decisionsText, desktopText, formsText } from '../messages';
import { chooseDestination } from './AccountFolder';
import { LinkBrowser } from './LinkDialog';
import { useShortPath } from './local';
import { countIssues, type Folder, type HeldDeletions, type Progress } from './model';
import { ActionButton, FolderIcon } from './parts';
import { PatternsDialog } from './PatternsDialog';
import { describePauseEnd } from './PauseControl';
import { actOn, change, describeProblem, folderRoute } from './process';
import { SelectionDialog } from './SelectionDialog';

const text = desktopText.folders;
const DELAYED_PATHS = 3;

const TONES: Partial<Record<Folder['status'], string>> = {
  up_to_date: 'badge-success',
  syncing: 'badge-accent',
  missing: 'badge-danger',
  failed: 'badge-danger',
};

export function confirmStop(dialogs: Dialogs, folder: Folder): void {
  dialogs.confirm({
    title: text.stopTitle(folder.name),
    message: text.stopHint,
    submitLabel: text.stop,
    refreshes: [],
    onSubmit: () => change('DELETE', folderRoute(folder)),
  });
}

function Transfer({ name, progress }: { name: string; progress: Progress }) {
  const { bytes_done: done, bytes_total: total, bytes_per_second: speed } = progress;
  const filesLeft = progress.files_total - progress.files_done;
  const facts = [
    filesLeft > 0 && text.filesLeft(filesLeft),
    total && formsText.usedOf(formatBytes(done), formatBytes(total)),
    speed && text.speed(formatBytes(speed)),
  ];
  return (
    <div className="usage-meter">
      <Meter
        kind="progress"
        label={text.progressOf(name)}
        value={total ? done : progress.files_done}
        max={total || progress.files_total}
      />
      <div className="transfer-facts small">
        <span className="muted">{facts.filter(Boolean).join(' · ')}</span>
        {progress.seconds_left !== null && text.timeLeft(formatDuration(progress.seconds_left))}
      </div>
    </div>
  );
}

function DelayedDeletions({ folder, delayed }: { folder: Folder; delayed: HeldDeletions }) {
  const shown = delayed.paths.slice(0, DELAYED_PATHS);
  if (delayed.paths.length > DELAYED_PATHS) shown.push('…');
  return (
    <div className="notice small row wrap">
      <span className="grow wrap-anywhere">
        {text.delayed(delayed.files)} <span className="muted">{shown.join(', ')}</span>
      </span>
      <ActionButton action={() => actOn(folder, 'deletions', { id: delayed.id, action: 'delete' })}>
        {text.deleteNow}
      </ActionButton>
    </div>
  );
}

function FolderMenu({ folder }: { folder: Folder }) {
  const dialogs = useDialogs();
  const route = folderRoute(folder);
  const isPaused = folder.status === 'paused';
  const isReachable = !['signed_out', 'missing', 'other_process'].includes(folder.status);
  const chooseFolders = () =>
    dialogs.open((onClose) => (
      <SelectionDialog
        name={folder.name}
        route={route}
        saved={folder}
        isSynced
        onSave={(selection) => change('PUT', `${route}/selection`, selection)}
        onClose={onClose}
      />
    ));
  const copyLink = () =>
    dialogs.open((onClose) => <LinkBrowser folder={folder} onClose={onClose} />);
  return (
    <>
      <RowMenu
        name={folder.name}
        items={[
          isReachable &&
            !folder.is_single_file && {
              label: desktopText.selection.open,
              icon: ListChecks,
              onSelect: chooseFolders,
            },
          isReachable && {
            label: decisionsText.patterns.open,
            icon: EyeOff,
            disabledReason: isPaused ? decisionsText.patterns.paused : undefined,
            onSelect: () => dialogs.open((onClose) => <PatternsDialog {...{ folder, onClose }} />),
          },
          isReachable && { label: desktopText.link.title, icon: Link2, onSelect: copyLink },
          isReachable && {
            label: accountFolderText.move,
            icon: FolderInput,
            onSelect: () => chooseDestination(dialogs, route, folder.path),
          },
          {
            label: isPaused ? text.resume : text.pause,
            icon: isPaused ? Play : Pause,
            onSelect: () => void actOn(folder, isPaused ? 'resume' : 'pause').catch(toastError),
          },
          'separator',
          {
            label: text.stop,
            icon: FolderX,
            danger: true,
            onSelect: () => confirmStop(dialogs, folder),
          },
        ]}
      />
      {dialogs.element}
    </>
  );
}

export function FolderCard({ folder }: { folder: Folder }) {
  const { name, status, progress, error } = folder;
  const isWaiting = status === 'up_to_date' && countIssues(folder) > 0;
  const isPartial = folder.excluded.length + folder.select.length > 0;
  return (
    <li className="card folder-card" aria-label={name}>
      <div className="row">
        <div className="identity grow">
          <FolderIcon size={32} />
          <div className="grow">
            <div className="row wrap">
              <h2>{name}</h2>
              {isWaiting ? (
                <a className="badge badge-warning" href="#/attention">
                  {desktopText.attention.title}
                </a>
              ) : (
                <span className={`badge ${TONES[status] ?? ''}`}>{text.status[status]}</span>
              )}
              {isPartial && <span className="badge hide-on-phone">{text.partial}</span>}
            </div>
            <span className="small muted">{useShortPath(folder.path)}</span>
          </div>
        </div>
        {status !== 'missing' && (
          <ActionButton
            icon={FolderOpen}
            aria-label={text.open}
            action={() => actOn(folder, 'open', {})}
          >
            <span className="hide-on-phone">{text.open}</span>
          </ActionButton>
        )}
        <FolderMenu folder={folder} />
      </div>
      {status === 'syncing' && !!progress?.files_total && (
        <Transfer name={name} progress={progress} />
      )}
      {folder.delayed_deletions && (
        <DelayedDeletions folder={folder} delayed={folder.delayed_deletions} />
      )}
      {folder.paused_until_ms !== null && (
        <p className="small muted">{describePauseEnd(folder.paused_until_ms)}</p>
      )}
      {status === 'other_process' && <p className="notice small">{text.otherProcess}</p>}
      {error && status !== 'missing' && (
        <p className="notice small wrap-anywhere">{describeProblem(error)}</p>
      )}
    </li>
  );
}
