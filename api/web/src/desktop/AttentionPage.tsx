import {
  CircleCheck,
  FileX,
  FolderSearch,
  GitCompareArrows,
  Info,
  Pause,
  Trash2,
  TriangleAlert,
} from 'lucide-react';

import { Button } from '../components/Button';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import { type Dialogs, useDialogs } from '../forms/Forms';
import { commonText, desktopText } from '../messages';
import { AccountFolderIssues, countAccountIssues } from './AccountFolderIssues';
import { ConflictList } from './ConflictList';
import { confirmStop } from './FolderCard';
import { FolderChooser } from './FolderChooser';
import { Issue } from './Issue';
import { useShortPath } from './local';
import {
  countIssues,
  type Folder,
  type HeldDeletions,
  isSignedIn,
  isStopped,
  needsAttention,
  type Snapshot,
  unconfirmedFolders,
} from './model';
import { MoveQuestionCard } from './MoveQuestionCard';
import { ActionButton } from './parts';
import { actOn, change, describeProblem, sentence } from './process';
import { Retry, SkippedList } from './SkippedList';
import { StatusCard } from './StatusCard';

const text = desktopText.attention;
const DELETED_ROWS = 6;

interface FolderProps {
  folder: Folder;
  dialogs: Dialogs;
}

function Locate({ folder, dialogs }: FolderProps) {
  const locate = () =>
    dialogs.open((onClose) => (
      <FolderChooser
        title={text.locateTitle(folder.name)}
        onChoose={(path) => actOn(folder, 'locate', { path })}
        onClose={onClose}
      />
    ));
  return (
    <Button variant="primary" onClick={locate}>
      {text.locate}
    </Button>
  );
}

function Stopped({ folder, dialogs }: FolderProps) {
  const { name, error } = folder;
  const path = useShortPath(folder.path);
  const isMissing = folder.status === 'missing';
  const issue = isMissing
    ? { icon: FolderSearch, title: text.missing(name), hint: text.missingHint(path) }
    : { icon: TriangleAlert, title: text.failed(name), hint: error && describeProblem(error) };
  return (
    <Issue {...issue}>
      <div className="row wrap">
        {isMissing && <Locate folder={folder} dialogs={dialogs} />}
        <Retry folder={folder} />
        <Button onClick={() => confirmStop(dialogs, folder)}>{desktopText.folders.stop}</Button>
      </div>
    </Issue>
  );
}

function Unconfirmed({ folder, dialogs }: FolderProps) {
  const { name, error } = folder;
  return (
    <Issue icon={Pause} title={text.failed(name)} hint={error && describeProblem(error)}>
      <div className="row wrap">
        <ActionButton action={() => actOn(folder, 'resume')}>
          {desktopText.folders.resume}
        </ActionButton>
        <Button onClick={() => confirmStop(dialogs, folder)}>{desktopText.folders.stop}</Button>
      </div>
    </Issue>
  );
}

function Deletions({ folder, dialogs, held }: FolderProps & { held: HeldDeletions }) {
  const decide = (action: string) => actOn(folder, 'deletions', { id: held.id, action });
  const confirm = () =>
    dialogs.confirm({
      title: text.deleteTitle(held.files),
      message: text.deleteHint,
      submitLabel: text.delete,
      refreshes: [],
      onSubmit: () => decide('delete'),
    });
  return (
    <Issue icon={Trash2} title={text.deletions(held.files, folder.name)} hint={text.deletionsHint}>
      <div className="notice small">
        <ul className="plain-list">
          {held.paths.slice(0, DELETED_ROWS).map((path) => (
            <li key={path}>{path || folder.name}</li>
          ))}
          {held.paths.length > DELETED_ROWS && <li className="muted">{text.andMore}</li>}
        </ul>
      </div>
      {held.disk_missing && <p className="notice notice-warning">{text.diskMissing}</p>}
      <div className="row wrap">
        {held.disk_missing && <Locate folder={folder} dialogs={dialogs} />}
        <ActionButton
          variant={held.disk_missing ? 'secondary' : 'primary'}
          action={() => decide('restore')}
          done={text.restoring}
        >
          {text.restore}
        </ActionButton>
        {!held.disk_missing && <Button onClick={confirm}>{text.delete}</Button>}
      </div>
    </Issue>
  );
}

function Conflicts({ folder }: { folder: Folder }) {
  const title = text.conflicts(folder.conflicts.length, folder.name);
  return (
    <Issue icon={GitCompareArrows} title={title} hint={text.conflictsHint}>
      <ConflictList folder={folder} />
    </Issue>
  );
}

function Skipped(props: FolderProps) {
  const { name, skipped_groups: groups } = props.folder;
  const count = groups.reduce((sum, group) => sum + group.count, 0);
  return (
    <Issue
      icon={FileX}
      title={text.skipped(count, name)}
      hint={groups.some((group) => group.can_ignore) ? text.skippedHint : null}
      isNeutral={!groups.some(needsAttention)}
    >
      <SkippedList {...props} />
    </Issue>
  );
}

function Notices({ notices }: { notices: string[] }) {
  return (
    <Issue icon={Info} title={text.notices}>
      {notices.map((notice, at) => (
        <p key={at}>{sentence(notice)}</p>
      ))}
      <div>
        <ActionButton action={() => change('DELETE', '/notices')}>
          {commonText.dismiss}
        </ActionButton>
      </div>
    </Issue>
  );
}

function FolderIssues(props: FolderProps) {
  const { folder } = props;
  if (folder.status === 'missing') return <Stopped {...props} />;
  return (
    <>
      {isStopped(folder) && <Stopped {...props} />}
      {folder.questions.map((question) => (
        <MoveQuestionCard key={question.id} folder={folder} question={question} />
      ))}
      {folder.held_deletions && <Deletions {...props} held={folder.held_deletions} />}
      {folder.conflicts.length > 0 && <Conflicts folder={folder} />}
      {folder.skipped_groups.length > 0 && <Skipped {...props} />}
    </>
  );
}

export function AttentionPage({ state }: { state: Snapshot }) {
  // Held here, so that a dialog stays open while a retry hides its issue for a moment.
  const dialogs = useDialogs();
  const folders = state.folders.filter(
    (folder) => countIssues(folder) > 0 || folder.skipped_groups.length > 0,
  );
  const unconfirmed = unconfirmedFolders(state);
  const count = folders.length + unconfirmed.length + state.notices.length;
  if (!isSignedIn(state)) {
    return (
      <Page title={text.title}>
        <StatusCard state={state} />
      </Page>
    );
  }
  return (
    <Page title={text.title}>
      {unconfirmed.map((folder) => (
        <Unconfirmed key={folder.id} folder={folder} dialogs={dialogs} />
      ))}
      {folders.map((folder) => (
        <FolderIssues key={folder.id} folder={folder} dialogs={dialogs} />
      ))}
      <AccountFolderIssues state={state} dialogs={dialogs} />
      {state.notices.length > 0 && <Notices notices={state.notices} />}
      {count + countAccountIssues(state) === 0 && (
        <EmptyState icon={CircleCheck} title={text.empty} hint={text.emptyHint} />
      )}
      {dialogs.element}
    </Page>
  );
}
