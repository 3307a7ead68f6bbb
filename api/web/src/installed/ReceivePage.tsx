import './receive.css';

import { useMutation, useQuery } from '@tanstack/react-query';
import { Inbox, X } from 'lucide-react';
import { useEffect, useState } from 'react';
import { useLocation, useSearchParams } from 'wouter';

import { DestinationNotice } from '../access/DestinationNotice';
import { BASE } from '../api/base';
import { offline } from '../api/connection';
import { useMe } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { toastError } from '../components/Toast';
import type { Crumb } from '../files/Breadcrumbs';
import { FileIcon } from '../files/FileIcon';
import { FolderBrowser } from '../files/FolderBrowser';
import { ROOT } from '../files/items';
import { NewSubfolder } from '../files/NewSubfolder';
import { folderUrl } from '../files/paths';
import { isOwnShare, permissionsQuery, resourceOf, useMyShares } from '../files/queries';
import { formatBytes } from '../format';
import { commonText, filesText, installedText } from '../messages';
import { useStore } from '../store';
import { chooseFiles, type Picked } from '../upload/pick';
import { noteOf, safeName } from './names';
import { BYTES_MAX, eraseReceived, FILES_MAX, readReceived } from './received';
import { uploadReceived } from './uploadReceived';

interface Offered extends Picked {
  file: File;
  /** The text of a note. */
  text?: string;
}

/** Decoding many full-size photos would exhaust a phone's memory. */
const PICTURES_MAX = 6;

async function loadOffered(id: string | null): Promise<Offered[] | null> {
  if (!id) return [];
  // Plain HTTP has no Cache Storage.
  const received = isSecureContext ? await readReceived(BASE, id) : null;
  if (!received) return null;
  const files = received.files.map((file) => ({ path: safeName(file.name), file }));
  const note = noteOf(received);
  const notes = note ? [{ path: note.name, file: note, text: received.text || received.url }] : [];
  return [...files, ...notes].map((one) => ({ ...one, isOnlyCopy: true }));
}

function Picture({ path, file, isShown }: Offered & { isShown: boolean }) {
  const [url, setUrl] = useState<string>();
  useEffect(() => {
    if (!isShown || !/^image\/(png|jpeg|gif|webp)$/.test(file.type)) return;
    const created = URL.createObjectURL(file);
    setUrl(created);
    return () => URL.revokeObjectURL(created);
  }, [file, isShown]);
  return (
    <span className="received-picture">
      {url ? (
        <img src={url} alt="" onError={() => setUrl(undefined)} />
      ) : (
        <FileIcon item={{ type: 'file', name: path }} size={28} />
      )}
    </span>
  );
}

interface ListProps {
  offered: Offered[];
  onChange: (offered: Offered[]) => void;
}

function OfferedList({ offered, onChange }: ListProps) {
  return (
    <div className="received" role="region" aria-label={installedText.files} tabIndex={0}>
      <ul className="plain-list">
        {offered.map((one, at) => (
          <li key={`${at}/${one.path}`} className="row">
            <Picture {...one} isShown={at < PICTURES_MAX} />
            <div className="grow">
              <p>{one.path}</p>
              <p className="small muted truncate">{one.text ?? formatBytes(one.file.size)}</p>
            </div>
            {offered.length > 1 && (
              <IconButton
                icon={X}
                label={installedText.leaveOut(one.path)}
                onClick={() => onChange(offered.filter((other) => other !== one))}
              />
            )}
          </li>
        ))}
      </ul>
    </div>
  );
}

interface DestinationProps {
  trail: Crumb[];
  onChange: (trail: Crumb[]) => void;
  canCreate: boolean | undefined;
  subject: string;
}

function Destination({ canCreate, subject, ...choice }: DestinationProps) {
  const here = choice.trail.at(-1);
  return (
    <>
      <h2>{installedText.destination}</h2>
      <div className="picker-inline">
        <FolderBrowser {...choice} action={canCreate && <NewSubfolder {...choice} />}>
          {canCreate === false && (
            <p className="notice notice-warning">{filesText.cannotAddHere}</p>
          )}
        </FolderBrowser>
      </div>
      {here && canCreate && <DestinationNotice place={here} subject={subject} />}
    </>
  );
}

interface ConfirmationProps extends ListProps {
  /** Erases the staged files. */
  erase: () => Promise<void>;
}

function Confirmation({ offered, onChange, erase }: ConfirmationProps) {
  const [, navigate] = useLocation();
  const me = useMe();
  const own = useMyShares(me.id).data?.find((share) => isOwnShare(share, me.id));
  const [chosen, setTrail] = useState<Crumb[]>();
  const trail = chosen ?? (own ? [{ shareId: own.id, folderId: ROOT, name: own.name }] : []);
  const here = trail.at(-1);
  const resource = resourceOf(here ?? { shareId: '', folderId: ROOT });
  const canCreate = useQuery({ ...permissionsQuery(resource), enabled: !!here }).data?.can_create;
  const isOffline = useStore(offline);
  const upload = useMutation({
    networkMode: 'always',
    onError: toastError,
    async mutationFn(place: Crumb) {
      if (await uploadReceived(place, offered, erase))
        navigate(folderUrl(place), { replace: true });
    },
  });
  const subject = filesText.subject(offered.length, offered[0]?.path ?? '');
  const cancel = () => void erase().then(() => navigate('/', { replace: true }), toastError);
  return (
    <div className="receive stack">
      <p className="muted">{installedText.confirm}</p>
      {offered.length > 1 && <h2>{subject}</h2>}
      <OfferedList offered={offered} onChange={onChange} />
      {isOffline && here ? (
        <p>{installedText.waitsFor(here.name)}</p>
      ) : (
        <Destination trail={trail} onChange={setTrail} canCreate={canCreate} subject={subject} />
      )}
      <div className="dialog-actions">
        <Button disabled={upload.isPending} onClick={cancel}>
          {commonText.cancel}
        </Button>
        <Button
          variant="primary"
          disabled={!(canCreate ?? (isOffline && here))}
          busy={upload.isPending}
          onClick={() => here && upload.mutate(here)}
        >
          {filesText.upload}
        </Button>
      </div>
    </div>
  );
}

function emptyReason(refused: string | null, isGone: boolean): string {
  if (refused === 'tooMany') return installedText.tooMany(FILES_MAX);
  if (refused === 'tooLarge') return installedText.tooLarge(formatBytes(BYTES_MAX));
  if (refused) return installedText.notStored;
  return isGone ? installedText.gone : installedText.empty;
}

/** Shows what another app has shared, and uploads it once the user has confirmed. */
export default function ReceivePage() {
  const [params] = useSearchParams();
  const id = params.get('id');
  const staged = useQuery({
    queryKey: ['received', id],
    queryFn: () => loadOffered(id),
    networkMode: 'always',
    staleTime: 'static',
    gcTime: 0,
  });
  const [changed, setChanged] = useState<Offered[]>();
  const choose = () => chooseFiles('files', (picked) => setChanged(picked as Offered[]));
  const erase = async () => (id && isSecureContext ? eraseReceived(BASE, id) : undefined);
  return (
    <Page title={installedText.title}>
      <Loaded query={staged}>
        {(found) => {
          const offered = changed ?? found ?? [];
          return offered.length > 0 ? (
            <Confirmation offered={offered} onChange={setChanged} erase={erase} />
          ) : (
            <EmptyState
              icon={Inbox}
              title={emptyReason(params.get('refused'), !found)}
              hint={installedText.chooseHint}
            >
              <Button variant="primary" onClick={choose}>
                {installedText.choose}
              </Button>
            </EmptyState>
          );
        }}
      </Loaded>
    </Page>
  );
}
