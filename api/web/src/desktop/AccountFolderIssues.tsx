// What the user must decide about the account folder.
import { useQuery } from '@tanstack/react-query';
import { FileX, FolderPlus, TriangleAlert } from 'lucide-react';
import { useState } from 'react';

import { Button } from '../components/Button';
import { formatBytes } from '../format';
import type { Dialogs } from '../forms/Forms';
import { accountFolderText as text, desktopText } from '../messages';
import { MoveCard, OpenTopFolder, setUpAccountFolder } from './AccountFolder';
import { copyQuery, ExistingCopy, usesCopy } from './ExistingCopy';
import { Issue } from './Issue';
import { useShortPath } from './local';
import type { Offer, Share, Snapshot, Unsynced } from './model';
import { ActionButton, FileLabel, LongList } from './parts';
import { call, change, describeProblem } from './process';
import { SelectionDialog } from './SelectionDialog';

interface Props {
  state: Snapshot;
  dialogs: Dialogs;
}

const needsAction = (unsynced: Unsynced | null) =>
  !!unsynced?.items.some(({ reason }) => reason !== 'waiting');

export function countAccountIssues({ account_folder: folder, moving, unsynced }: Snapshot): number {
  const others = [folder?.error, moving?.error, needsAction(unsynced)];
  return (folder?.offers.length ?? 0) + others.filter(Boolean).length;
}

function describeOffer({ reason, bytes }: Offer): string {
  if (reason === 'failed') return text.offerReasons.failed;
  return text.offerReasons[reason === 'no_space' ? 'noSpace' : 'large'](formatBytes(bytes ?? 0));
}

function OfferIssue({ offer, root, dialogs }: { offer: Offer; root: string; dialogs: Dialogs }) {
  const { id, name } = offer;
  const copy = useQuery(copyQuery(id, { path: root, directory: name }));
  const [chosen, setChosen] = useState<boolean>();
  const share = { id, use_existing: usesCopy(copy, chosen) ?? false };
  const choose = (choice: object) => change('POST', '/account-folder/shares', choice);
  const chooseFolders = () =>
    dialogs.open((onClose) => (
      <SelectionDialog
        name={name}
        route={`/shares/${id}`}
        saved={{ select: [], excluded: [] }}
        onSave={({ excluded }) => choose({ accept: [{ ...share, excluded }] })}
        onClose={onClose}
      />
    ));
  return (
    <Issue icon={FolderPlus} title={text.offer(name)} hint={describeOffer(offer)}>
      <ExistingCopy
        copy={copy}
        isShared
        choice={{ isUsed: share.use_existing, onChange: setChosen }}
      />
      <div className="row wrap">
        <ActionButton
          variant={offer.reason === 'no_space' ? 'secondary' : 'primary'}
          action={() => choose({ accept: [share] })}
          disabled={copy.isPending}
        >
          {text.accept}
        </ActionButton>
        {!id.startsWith('fil_') && (
          <Button disabled={copy.isPending} onClick={chooseFolders}>
            {desktopText.selection.open}
          </Button>
        )}
        <ActionButton action={() => choose({ decline: [id] })}>{text.decline}</ActionButton>
      </div>
    </Issue>
  );
}

/** Returns the name on the disk of the personal share's folder, which is not translated. */
function usePersonalFolderName({ folders }: Snapshot): string | undefined {
  const { data: shares } = useQuery({
    queryKey: ['shares'],
    queryFn: () => call<Share[]>('GET', '/shares'),
    // The next list may be another account's.
    gcTime: 0,
  });
  const id = shares?.find((it) => it.personal)?.id;
  return folders.find((it) => it.share_id === id && !it.item_id)?.name;
}

function Origin({ path }: { path: string }) {
  return text.dragged(useShortPath(path));
}

function UnsyncedIssue({ state, dialogs, unsynced }: Props & { unsynced: Unsynced }) {
  const title = text.unsynced(useShortPath(unsynced.folder));
  const personal = usePersonalFolderName(state);
  return (
    <Issue icon={FileX} title={title} hint={text.unsyncedHint}>
      <LongList className="issue-rows" items={unsynced.items}>
        {({ path, reason, origin = '' }) => (
          <li key={path}>
            <div className="row wrap" role="group" aria-label={path}>
              <div className="unsynced-name">
                <FileLabel name={path}>
                  {reason === 'dragged' ? <Origin path={origin} /> : text.unsyncedReasons[reason]}
                </FileLabel>
              </div>
              {personal && reason !== 'dragged' && (
                <ActionButton action={() => change('POST', '/account-folder/items', { path })}>
                  {text.toPersonal(personal)}
                </ActionButton>
              )}
            </div>
          </li>
        )}
      </LongList>
      {unsynced.total > unsynced.items.length && (
        <p className="muted">{desktopText.attention.andMore}</p>
      )}
      <div className="row wrap">
        <OpenTopFolder />
        {!state.account_folder && (
          <Button onClick={() => setUpAccountFolder(dialogs, state)}>{text.oneFolder}</Button>
        )}
      </div>
    </Issue>
  );
}

export function AccountFolderIssues({ state, dialogs }: Props) {
  const { account_folder: folder, moving, unsynced } = state;
  return (
    <>
      {moving?.error && <MoveCard move={moving} />}
      {folder?.error && (
        <Issue icon={TriangleAlert} title={text.outdated} hint={describeProblem(folder.error)}>
          {folder.error.code === 'not_found' && (
            <div>
              <Button onClick={() => setUpAccountFolder(dialogs, state)}>{text.setUpAgain}</Button>
            </div>
          )}
        </Issue>
      )}
      {folder?.offers.map((offer) => (
        <OfferIssue key={offer.id} offer={offer} root={folder.path} dialogs={dialogs} />
      ))}
      {unsynced && needsAction(unsynced) && (
        <UnsyncedIssue state={state} dialogs={dialogs} unsynced={unsynced} />
      )}
    </>
  );
}
