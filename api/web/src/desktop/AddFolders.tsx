import { useMutation, useQueries, useQuery } from '@tanstack/react-query';
import { FolderCheck } from 'lucide-react';
import { type ReactNode, useState } from 'react';

import { errorMessage, UserError } from '../api/errors';
import { Button } from '../components/Button';
import { EmptyState, Loaded } from '../components/States';
import { FileIcon } from '../files/FileIcon';
import { formatBytes } from '../format';
import { useDialogs } from '../forms/Forms';
import { accountFolderText, desktopText, formsText, shellText } from '../messages';
import { copyQuery, type CopyResult, ExistingCopy, usesCopy } from './ExistingCopy';
import { FolderChooser } from './FolderChooser';
import { lastName, useShortPath } from './local';
import type { LocalCheck, Selection, Share, Snapshot } from './model';
import { ErrorNotice, LongList } from './parts';
import { call, change } from './process';
import { SelectionDialog } from './SelectionDialog';
import { knownSize, useSize, useTotalSize } from './sizes';

const text = desktopText.add;

interface Choice extends Selection {
  isChecked: boolean;
  /** A place that the user has chosen for this share alone. */
  path?: string;
  /** Whether to sync the files that the account folder already has under the share's name. */
  useExisting?: boolean;
}

/** Creates the account folder, adds to it, or gives each share a place of its own. */
type Mode = 'setup' | 'inside' | 'separate';

const nameOf = (share: Share) => (share.personal ? shellText.myFiles : share.name);

const checkLocation = (path: string) =>
  call<LocalCheck>('GET', `/local/check?path=${encodeURIComponent(path)}`);

const checkAccountFolder = (path: string) =>
  call<LocalCheck>('GET', `/account-folder/check?path=${encodeURIComponent(path)}`);

function Location({ path, share, copy }: { path: string; share: Share; copy?: CopyResult }) {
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
      {share.kind !== 'file' && data?.exists && !data.is_empty && !copy?.data && (
        <p className="notice notice-warning" role="status">
          {share.personal ? text.merge : text.mergeShared}
        </p>
      )}
      <ErrorNotice error={error} />
    </>
  );
}

interface ShareRowProps {
  mode: Mode;
  share: Share;
  choice: Choice;
  copy?: CopyResult;
  onChange: (choice: Choice) => void;
}

function ShareRow({ mode, share, choice, copy, onChange }: ShareRowProps) {
  const dialogs = useDialogs();
  const name = nameOf(share);
  const route = `/shares/${share.id}`;
  const size = useSize(route, choice.excluded);
  const path = choice.path ?? (mode === 'separate' ? share.suggested_path : undefined);
  const set = (changed: Partial<Choice>) => onChange({ ...choice, ...changed });
  const copyChoice = {
    isUsed: !!usesCopy(copy, choice.useExisting),
    onChange: (useExisting: boolean) => set({ useExisting }),
  };
  const chooseLocation = () =>
    dialogs.open((onClose) => (
      <FolderChooser
        title={text.locationOf(name)}
        newName={lastName(path ?? share.suggested_path)}
        onChoose={(chosen) => checkLocation(chosen).then(() => set({ path: chosen }))}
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
          {mode !== 'setup' && path && <Location path={path} share={share} copy={copy} />}
          {copy && (
            <ExistingCopy
              copy={copy}
              isShared={!share.personal}
              choice={mode !== 'setup' && path ? undefined : copyChoice}
            />
          )}
          {share.kind === 'file' && <p className="muted">{text.singleFile}</p>}
          {mode !== 'setup' && (
            <Button variant="ghost" className="accent" onClick={chooseLocation}>
              {text.location}
            </Button>
          )}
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

interface AccountLocationProps {
  path: string;
  hasFiles: boolean;
  onChange: (path: string) => void;
}

function AccountLocation({ path, hasFiles, onChange }: AccountLocationProps) {
  const dialogs = useDialogs();
  const choose = () =>
    dialogs.open((onClose) => (
      <FolderChooser
        title={accountFolderText.location}
        newName={lastName(path)}
        onChoose={(chosen) => checkAccountFolder(chosen).then(() => onChange(chosen))}
        onClose={onClose}
      />
    ));
  return (
    <div>
      <div className="row wrap">
        <strong className="grow wrap-anywhere">{useShortPath(path)}</strong>
        <Button variant="ghost" className="accent" onClick={choose}>
          {text.location}
        </Button>
      </div>
      {hasFiles && <p className="small muted">{accountFolderText.existing}</p>}
      {dialogs.element}
    </div>
  );
}

interface AddFoldersProps {
  state: Snapshot;
  mode: Mode;
  onStart?: () => void;
  onDone: () => unknown;
  /** Further fields. */
  children?: ReactNode;
}

async function addSeparately(share: Share, choice: Choice, presentBytes: number) {
  const { path = share.suggested_path, excluded } = choice;
  const selected = knownSize(`/shares/${share.id}`, excluded)?.selected;
  const bytes = selected && Math.max(0, selected - presentBytes);
  await change('POST', '/folders', { share_id: share.id, path, excluded, bytes }).catch((error) => {
    throw new UserError(formsText.fieldError(nameOf(share), errorMessage(error)));
  });
}

function ShareList(props: AddFoldersProps & { shares: Share[] }) {
  const { state, mode, onStart, onDone, children } = props;
  const [isFirst] = useState(state.folders.length === 0);
  const [choices, setChoices] = useState<Record<string, Choice>>({});
  const [root, setRoot] = useState(state.account_folder?.path ?? state.default_folder);
  const disk = useQuery({
    queryKey: ['account-location', root],
    queryFn: () => checkAccountFolder(root),
    gcTime: 0,
    enabled: mode !== 'separate',
  });
  const choiceOf = (share: Share): Choice =>
    choices[share.id] ?? {
      isChecked: isFirst,
      select: [],
      excluded: [],
    };
  const isInside = (share: Share) =>
    mode === 'setup' || (mode === 'inside' && !choiceOf(share).path);
  const synced = state.folders.flatMap((it) => it.item_id ?? (it.remote_path ? [] : it.share_id));
  const compared = props.shares.filter(
    (it) => it.kind !== 'file' && choiceOf(it).isChecked && !synced.includes(it.id),
  );
  const copies = useQueries({
    queries: compared.map((share) => {
      const { path = share.suggested_path, excluded } = choiceOf(share);
      const location = isInside(share) ? { path: root, directory: share.directory } : { path };
      return copyQuery(share.id, { ...location, excluded });
    }),
  });
  const copyOf = (share: Share): CopyResult | undefined =>
    copies[compared.findIndex(({ id }) => id === share.id)];
  const usesExisting = (share: Share) => usesCopy(copyOf(share), choiceOf(share).useExisting);
  const presentBytes = (share: Share) =>
    isInside(share) && !usesExisting(share) ? 0 : (copyOf(share)?.data?.identical_bytes ?? 0);
  const add = useMutation({
    async mutationFn(shares: Share[]) {
      onStart?.();
      const checked = shares.filter((it) => choiceOf(it).isChecked);
      const accept = checked.filter(isInside).map((it) => ({
        id: it.id,
        excluded: choiceOf(it).excluded,
        use_existing: usesExisting(it),
      }));
      const decline = shares.filter((it) => !checked.includes(it)).map(({ id }) => id);
      if (mode === 'setup') await change('PUT', '/account-folder', { path: root, accept, decline });
      else if (accept.length > 0) await change('POST', '/account-folder/shares', { accept });
      else if (mode === 'separate' && state.account_folder)
        await change('DELETE', '/account-folder');
      for (const share of checked)
        if (!isInside(share)) await addSeparately(share, choiceOf(share), presentBytes(share));
      await onDone();
    },
  });
  const shares = add.isPending
    ? add.variables
    : props.shares.filter(({ id }) => !synced.includes(id));
  const checked = shares.filter((it) => choiceOf(it).isChecked);
  const total = useTotalSize(
    checked.map((it) => ({ route: `/shares/${it.id}`, excluded: choiceOf(it).excluded })),
  );
  if (shares.length === 0 && (mode !== 'setup' || isFirst))
    return <EmptyState icon={FolderCheck} title={text.empty} hint={text.emptyHint} />;
  const free = mode !== 'separate' && checked.every(isInside) ? disk.data?.free_bytes : null;
  const isComparing = copies.some((it) => it.isPending);
  const present = checked.reduce((sum, it) => sum + presentBytes(it), 0);
  const isTooLarge = !isComparing && free != null && total !== undefined && total - present > free;
  const canFinish =
    checked.length > 0 || (state.folders.length > 0 && (isFirst || mode === 'setup'));
  const checkAll = (isChecked: boolean) =>
    setChoices(Object.fromEntries(shares.map((it) => [it.id, { ...choiceOf(it), isChecked }])));
  return (
    <div className="stack">
      {mode === 'setup' && (
        <AccountLocation path={root} hasFiles={disk.data?.is_empty === false} onChange={setRoot} />
      )}
      {shares.length > 0 && (
        <>
          <div className="row wrap share-total">
            <label className="check-row grow nowrap">
              <input
                type="checkbox"
                checked={checked.length === shares.length}
                onChange={(event) => checkAll(event.target.checked)}
              />
              {accountFolderText.all}
            </label>
            <span className="small muted" role="status">
              {total === undefined || isComparing
                ? accountFolderText.counting
                : accountFolderText.total(formatBytes(total))}
              {free != null && ` · ${text.free(formatBytes(free))}`}
            </span>
          </div>
          <LongList className="share-choices" items={shares}>
            {(share) => (
              <ShareRow
                key={share.id}
                mode={mode}
                share={share}
                choice={choiceOf(share)}
                copy={copyOf(share)}
                onChange={(choice) => setChoices({ ...choices, [share.id]: choice })}
              />
            )}
          </LongList>
        </>
      )}
      {isTooLarge && (
        <p className="notice notice-warning" role="alert">
          {accountFolderText.tooLarge}
        </p>
      )}
      {children}
      <ErrorNotice error={add.error ?? (mode === 'setup' && disk.error)} />
      <Button
        variant="primary"
        busy={add.isPending}
        disabled={!canFinish || isTooLarge || isComparing}
        onClick={() => add.mutate(shares)}
      >
        {checked.length === 0 && !isFirst && mode === 'setup'
          ? accountFolderText.turnOn
          : text.submit}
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
