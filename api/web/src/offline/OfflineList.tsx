import './offline.css';

import { Dialog } from '@base-ui/react/dialog';
import { useQuery } from '@tanstack/react-query';
import { CircleMinus, Download, Ellipsis, FolderSearch, Share, X } from 'lucide-react';
import { useEffect, useState } from 'react';
import { Link, useLocation, useSearchParams } from 'wouter';

import { offline } from '../api/connection';
import { UserError } from '../api/errors';
import { queryClient } from '../api/queries';
import { IconButton } from '../components/Button';
import { Menu } from '../components/Menu';
import { Loaded } from '../components/States';
import { Time } from '../components/Time';
import { toastError } from '../components/Toast';
import { FileIcon } from '../files/FileIcon';
import { download } from '../files/download';
import { revealUrl } from '../files/paths';
import { itemQuery } from '../files/queries';
import { formatBytes } from '../format';
import { openSheet } from '../installed/send';
import { commonText, filesText, locale, offlineText } from '../messages';
import { type LocalContent, showLocally } from '../preview/local';
import { Viewer } from '../preview/Viewer';
import { useSetParams } from '../shell/params';
import { useStore } from '../store';
import { readCopy, remove } from './copies';
import { type OfflineFile, offlineFiles } from './marks';

/** A browser may still be reading a download's URL after the click. */
const SAVE_MS = 60_000;

async function load({ id, name }: OfflineFile): Promise<LocalContent> {
  const copy = await readCopy(id);
  if (!copy) throw new UserError(offlineText.missing);
  const { content, encoding } = copy;
  return { file: new File([content], name, { type: content.type }), encoding };
}

function save(content: LocalContent): void {
  const { url, release } = showLocally(content);
  download(url, content.file.name);
  setTimeout(release, SAVE_MS);
}

const canSend = (file: File) => !!navigator.canShare?.({ files: [file] });

const send = (content: LocalContent) => void openSheet(content.file, () => save(content));

function Content({ content }: { content: LocalContent }) {
  const [url, setUrl] = useState<string>();
  useEffect(() => {
    const shown = showLocally(content);
    setUrl(shown.url);
    return shown.release;
  }, [content]);
  return url && <Viewer key={url} name={content.file.name} url={url} />;
}

function CopyPreview({ file, onClose }: { file: OfflineFile; onClose: () => void }) {
  const query = useQuery({
    queryKey: ['offline-copy', file.id, file.name, file.stored?.versionId],
    queryFn: () => load(file),
    staleTime: Infinity,
    gcTime: 0,
  });
  const content = query.data;
  return (
    <Dialog.Root open onOpenChange={(open) => open || onClose()}>
      <Dialog.Portal>
        <Dialog.Popup className="preview" aria-modal>
          <div className="preview-bar row">
            <FileIcon item={{ type: 'file', name: file.name }} />
            <Dialog.Title className="truncate">{file.name}</Dialog.Title>
            <span className="grow" />
            {content && canSend(content.file) && (
              <IconButton icon={Share} label={filesText.sendCopy} onClick={() => send(content)} />
            )}
            {content && (
              <IconButton
                icon={Download}
                label={filesText.download}
                onClick={() => save(content)}
              />
            )}
            <IconButton icon={X} label={commonText.close} onClick={onClose} />
          </div>
          <div className="preview-body">
            <div className="viewer" role="region" aria-label={filesText.preview} tabIndex={0}>
              <Loaded query={query}>{(loaded) => <Content content={loaded} />}</Loaded>
            </div>
          </div>
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}

function Row({ file }: { file: OfflineFile }) {
  const { id, name, path, stored, problem } = file;
  const [, navigate] = useLocation();
  const isOffline = useStore(offline);
  const reveal = async () =>
    navigate(revealUrl(await queryClient.fetchQuery(itemQuery('file', id))));
  const summary = (
    <>
      <FileIcon item={{ type: 'file', name }} size={28} />
      <div className="grow">
        <p className="wrap-anywhere">{name}</p>
        <p className="small muted">
          {stored ? (
            <>
              <Time value={stored.modifiedAt} /> · {formatBytes(stored.size)}
            </>
          ) : (
            offlineText.waiting
          )}
        </p>
        {problem === 'full' && <p className="small danger">{offlineText.noSpace}</p>}
        {problem && stored && <p className="small muted">{offlineText.outdated}</p>}
      </div>
    </>
  );
  return (
    <li className="row">
      {stored ? (
        <Link className="offline-open row grow" href={`/offline?preview=${id}`} title={path}>
          {summary}
        </Link>
      ) : (
        <div className="offline-open row grow">{summary}</div>
      )}
      <Menu
        trigger={<IconButton icon={Ellipsis} label={filesText.actionsFor(name)} />}
        items={[
          stored && {
            label: filesText.download,
            icon: Download,
            onSelect: () => void load(file).then(save, toastError),
          },
          !isOffline && {
            label: filesText.showInFolder,
            icon: FolderSearch,
            onSelect: () => void reveal().catch(toastError),
          },
          { label: offlineText.remove, icon: CircleMinus, onSelect: () => void remove([id]) },
        ]}
      />
    </li>
  );
}

const collator = new Intl.Collator(locale, { numeric: true });

export default function OfflineList() {
  const files = useStore(offlineFiles);
  const setParams = useSetParams();
  const open = files[useSearchParams()[0].get('preview') ?? ''];
  return (
    <>
      <ul className="plain-list offline-list">
        {Object.values(files)
          .sort((a, b) => collator.compare(a.name, b.name))
          .map((file) => (
            <Row key={file.id} file={file} />
          ))}
      </ul>
      {open?.stored && (
        <CopyPreview file={open} onClose={() => setParams({ preview: '' }, { replace: true })} />
      )}
    </>
  );
}
