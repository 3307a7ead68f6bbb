import { useMutation, useQuery } from '@tanstack/react-query';
import { FolderCheck } from 'lucide-react';
import { type ReactNode, useState } from 'react';

import { errorMessage, UserError } from '../api/errors';
import { Button } from '../components/Button';
import { EmptyState, Loaded } from '../components/States';
import { FileIcon } from '../files/FileIcon';
import { formatBytes } from '../format';
import { useDialogs } from '../forms/Forms';
import { desktopText, formsText, shellText } from '../messages';
import { FolderChooser } from './FolderChooser';
import { useShortPath } from './local';
import type { LocalCheck, Selection, Share, Snapshot } from './model';
import { ErrorNotice, LongList } from './parts';
import { call, change } from './process';
import { SelectionDialog } from './SelectionDialog';
import { knownSize, useSize } from './sizes';

const text = desktopText.add;

interface Choice extends Selection {
  isChecked: boolean;
  path: string;
}

const nameOf = (share: Share) => (share.personal ? shellText.myFiles : share.name);

const checkLocation = (path: string) =>
  call<LocalCheck>('GET', `/local/check?path=${encodeURIComponent(path)}`);

function Location({ path, share }: { path: string; share: Share }) {
  const { data, error } = useQuery({
    queryKey: ['location', path],
    queryFn: () => checkLocation(path),
    gcTime: 0,
  });
  return (
    <>
      <p className="muted wrap-anywhere">
        {useShortPath(path)}
        {data?.free_bytes != null && (
          <>
            {' '}
            · <span className="nowrap">{text.free(formatBytes(data.free_bytes))}</span>
          </>
        )}
      </p>
      {share.kind === 'file' && <p className="muted">{text.singleFile}</p>}
      {share.kind !== 'file' && data?.exists && !data.is_empty && (
        <p className="notice notice-warning" role="status">
          {share.personal ? text.merge : text.mergeShared}
        </p>
      )}
      <ErrorNotice error={error} />
    </>
  );
}

interface ShareRowProps {
  share: Share;
  choice: Choice;
  onChange: (choice: Choice) => void;
}

function ShareRow({ share, choice, onChange }: ShareRowProps) {
  const dialogs = useDialogs();
  const name = nameOf(share);
  const route = `/shares/${share.id}`;
  const size = useSize(route, choice.excluded);
  const set = (changed: Partial<Choice>) => onChange({ ...choice, ...changed });
  const chooseLocation = () =>
    dialogs.open((onClose) => (
      <FolderChooser
        title={text.locationOf(name)}
        newName={choice.path.split(/[\\/]/).at(-1)}
        onChoose={(path) => checkLocation(path).then(() => set({ path }))}
        onClose={onClose}
      />
    ));
  const chooseFolders = () =>
    dialogs.open((onClose) => (
      <SelectionDialog name={name} route={route} saved={choice} onSave={set} onClose={onClose} />
    ));
  return (
    <li className="share-choice">
      <label className="check-row">
        <input
          type="checkbox"
          checked={choice.isChecked}
          onChange={(event) => set({ isChecked: event.target.checked })}
        />
        <FileIcon item={{ type: share.personal ? 'folder' : share.kind, name }} size={24} />
        <span className="grow share-name">
          <strong className="truncate">{name}</strong>
          {share.kind !== 'share' && (
            <span className="small muted truncate">
              {share.shared_by ? text.sharedBy(share.shared_by) : text.shared}
            </span>
          )}
        </span>
        <span className="small muted">
          {size &&
            (size.selected < size.total
              ? formsText.usedOf(formatBytes(size.selected), formatBytes(size.total))
              : formatBytes(size.total))}
        </span>
      </label>
      {choice.isChecked && (
        <div className="share-details small">
          <Location path={choice.path} share={share} />
          <Button variant="ghost" className="accent" onClick={chooseLocation}>
            {text.location}
          </Button>
          {share.kind !== 'file' && (
            <Button variant="ghost" className="accent" onClick={chooseFolders}>
              {desktopText.selection.open}
            </Button>
          )}
        </div>
      )}
      {dialogs.element}
    </li>
  );
}

interface AddFoldersProps {
  state: Snapshot;
  onStart?: () => void;
  onDone: () => unknown;
  /** Further fields. */
  children?: ReactNode;
}

function ShareList(props: AddFoldersProps & { shares: Share[] }) {
  const { state, onStart, onDone, children } = props;
  const [isFirst] = useState(state.folders.length === 0);
  const [choices, setChoices] = useState<Record<string, Choice>>({});
  const choiceOf = (share: Share): Choice =>
    choices[share.id] ?? {
      isChecked: isFirst && (share.personal || props.shares.length === 1),
      path: share.suggested_path,
      select: [],
      excluded: [],
    };
  const add = useMutation({
    async mutationFn(shares: Share[]) {
      onStart?.();
      for (const share of shares) {
        const { path, excluded, isChecked } = choiceOf(share);
        if (!isChecked) continue;
        const bytes = knownSize(`/shares/${share.id}`, excluded)?.selected;
        const folder = { share_id: share.id, path, excluded, bytes };
        await change('POST', '/folders', folder).catch((error) => {
          throw new UserError(formsText.fieldError(nameOf(share), errorMessage(error)));
        });
      }
      await onDone();
    },
  });
  const synced = state.folders.flatMap((it) => it.item_id ?? (it.remote_path ? [] : it.share_id));
  const shares = add.isPending
    ? add.variables
    : props.shares.filter(({ id }) => !synced.includes(id));
  if (shares.length === 0)
    return <EmptyState icon={FolderCheck} title={text.empty} hint={text.emptyHint} />;
  const canFinish = shares.some((it) => choiceOf(it).isChecked) || (isFirst && synced.length > 0);
  return (
    <div className="stack">
      <LongList className="share-choices" items={shares}>
        {(share) => (
          <ShareRow
            key={share.id}
            share={share}
            choice={choiceOf(share)}
            onChange={(choice) => setChoices({ ...choices, [share.id]: choice })}
          />
        )}
      </LongList>
      {children}
      <ErrorNotice error={add.error} />
      <Button
        variant="primary"
        busy={add.isPending}
        disabled={!canFinish}
        onClick={() => add.mutate(shares)}
      >
        {text.submit}
      </Button>
    </div>
  );
}

/** Offers the shares and shared items that are not synced yet. */
export function AddFolders(props: AddFoldersProps) {
  const query = useQuery({
    queryKey: ['shares'],
    queryFn: () => call<Share[]>('GET', '/shares'),
    // The next list may be another account's.
    gcTime: 0,
  });
  return <Loaded query={query}>{(shares) => <ShareList {...props} shares={shares} />}</Loaded>;
}
