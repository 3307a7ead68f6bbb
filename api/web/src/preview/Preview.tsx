import { Dialog } from '@base-ui/react/dialog';
import { useQuery } from '@tanstack/react-query';
import {
  ChevronLeft,
  ChevronRight,
  Download,
  Ellipsis,
  EyeOff,
  History,
  Info,
  MessageSquare,
  Pencil,
  Trash2,
  UserPlus,
  X,
} from 'lucide-react';
import { type KeyboardEvent, lazy, Suspense, useEffect, useRef, useState } from 'react';
import { Link, useSearchParams } from 'wouter';

import { UnlessWithheld } from '../antivirus/UnlessWithheld';
import { useMe } from '../api/queries';
import { commentsQuery } from '../comments/queries';
import { Button, IconButton } from '../components/Button';
import { Menu, type MenuAction } from '../components/Menu';
import { usePhone } from '../components/phone';
import { EmptyState, Loaded } from '../components/States';
import { useEditorAction } from '../files/editor';
import { FileIcon } from '../files/FileIcon';
import { type FileItem, isFile } from '../files/items';
import { kindOf } from '../files/kinds';
import { rememberOpened } from '../files/opened';
import { downloadContent } from '../files/download';
import { contentUrl } from '../files/paths';
import { itemQuery, permissionsQuery } from '../files/queries';
import { ShareDialog, shareTarget } from '../files/useItemActions';
import { sendAction } from '../installed/sendAction';
import {
  commentsText,
  commonText,
  detailsText,
  editorText,
  filesText,
  previewText,
  viewerText,
} from '../messages';
import { useSetParams } from '../shell/params';
import { useStore } from '../store';
import { editedFile } from './editor/EditorHost';
import { whyGone } from './gone';
import { PhotoGestures } from './Photo';
import { textQuery } from './text';
import { Viewer } from './Viewer';
import { hasRendition, type SearchHit, viewerFor } from './viewers';

const DetailsPanel = lazy(() => import('../files/DetailsPanel'));

/** These use the arrow keys themselves. */
const OWNS_ARROWS = 'input, select, .tab-list, .rendition-grid, .details-panel, .menu, .dialog';

function stepsThroughFiles({ key, target, altKey }: KeyboardEvent): boolean {
  if (key !== 'ArrowLeft' && key !== 'ArrowRight') return false;
  if (target instanceof HTMLMediaElement || altKey) return false;
  const zoomed = (target as Element).closest('.pdf-pages');
  if (zoomed && zoomed.scrollWidth > zoomed.clientWidth) return false;
  return !(target as Element).closest(OWNS_ARROWS);
}

/** Whether the current version is text. For an unknown type, the viewer's request decides. */
function useIsText(file: FileItem | undefined): boolean {
  const name = file?.name ?? '';
  const url = contentUrl(file?.id ?? '', file?.version);
  const isShownAsText = ['text', 'markdown'].includes(viewerFor(name)) && !hasRendition(name, url);
  const content = useQuery({ ...textQuery(url), enabled: !!file && isShownAsText }).data;
  return /\.[ct]sv$/i.test(name) || (isShownAsText && !!content?.encoding);
}

interface ActionsProps {
  file: FileItem;
  version?: number;
  /** The tab of the side panel, or nothing while that is closed. */
  side: string;
  onSide: (tab: string) => void;
}

/** What the user can do with the file: buttons, or a menu at phone width. */
function Actions({ file, version, side, onSide }: ActionsProps) {
  const setParams = useSetParams();
  const [isSharing, setSharing] = useState(false);
  const may = useQuery(permissionsQuery(file)).data;
  const office = useEditorAction(version ? undefined : file);
  const isText = useIsText(version ? undefined : file);
  const threads = useQuery(commentsQuery(file.id, { limit: 1 })).data?.open_threads ?? 0;
  const toggle = (tab: string) => () => onSide(side === tab ? '' : tab);
  const edit: MenuAction = {
    label: editorText.edit,
    icon: Pencil,
    onSelect: () => setParams({ edit: file.id }),
  };
  const share: MenuAction = {
    label: filesText.share,
    icon: UserPlus,
    onSelect: () => setSharing(true),
  };
  const labelled = [
    office,
    isText && may?.can_write && edit,
    (may?.can_share || may?.can_manage_permissions) && share,
  ].filter((action) => !!action);
  const panels = [
    { tab: 'details', label: filesText.details, icon: Info, onSelect: toggle('details') },
    { tab: 'versions', label: filesText.versions, icon: History, onSelect: toggle('versions') },
  ];
  const save = {
    label: filesText.download,
    icon: Download,
    onSelect: () => downloadContent(file.id, contentUrl(file.id, version)),
  };
  const copies = [sendAction(file, version), save].filter((action) => !!action);
  return (
    <>
      {labelled.map((action) => (
        <Button
          key={action.label}
          className="hide-on-phone"
          variant={action === office ? 'primary' : 'secondary'}
          icon={action.icon}
          onClick={action.onSelect}
        >
          {action.label}
        </Button>
      ))}
      <Button
        variant="ghost"
        className={threads > 0 ? undefined : 'button-icon'}
        icon={MessageSquare}
        aria-label={commentsText.title}
        title={commentsText.title}
        aria-pressed={side === 'comments'}
        onClick={toggle('comments')}
      >
        {threads > 0 && threads}
      </Button>
      {panels.map(({ tab, label, icon, onSelect }) => (
        <IconButton
          key={tab}
          className="hide-on-phone"
          icon={icon}
          label={label}
          aria-pressed={side === tab}
          onClick={onSelect}
        />
      ))}
      {copies.map(({ label, icon, onSelect }) => (
        <IconButton
          key={label}
          className="hide-on-phone"
          icon={icon}
          label={label}
          onClick={onSelect}
        />
      ))}
      <Menu
        trigger={
          <IconButton className="phone-only" icon={Ellipsis} label={filesText.moreActions} />
        }
        items={[...labelled, ...copies, ...panels]}
      />
      <Suspense>
        {isSharing && <ShareDialog target={shareTarget(file)} onClose={() => setSharing(false)} />}
      </Suspense>
    </>
  );
}

function Gone({ cause }: { cause: keyof typeof viewerText.gone }) {
  return (
    <div className="state-error" role="alert">
      <EmptyState icon={cause === 'trashed' ? Trash2 : EyeOff} title={viewerText.gone[cause]}>
        {cause === 'trashed' && (
          <Link className="button button-secondary" href="/trash">
            {viewerText.openTrash}
          </Link>
        )}
      </EmptyState>
    </div>
  );
}

interface PreviewProps {
  id: string;
  /** The files that the arrows step through. */
  siblings: { id: string; name: string; hit?: SearchHit }[];
}

function PreviewDialog({ id, siblings }: PreviewProps) {
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const body = useRef<HTMLDivElement>(null);
  const query = useQuery(itemQuery('file', id));
  // A query keeps its data when a later request fails.
  const gone = whyGone(query.error);
  const file = isFile(query.data) && !gone ? query.data : undefined;
  const version = Number(params.get('version')) || undefined;
  const at = siblings.findIndex((sibling) => sibling.id === id);
  const name = query.data?.name ?? siblings[at]?.name ?? filesText.preview;
  const comment = params.get('comment') ?? undefined;
  const side = params.get('side') ?? (comment ? 'comments' : '');
  const setSide = (tab: string) => setParams({ side: tab, comment: '' }, { replace: true });
  const show = (next?: string) =>
    setParams({ preview: next, version: '', comment: '', side: next && side }, { replace: true });
  const step = (by: number) => at >= 0 && show(siblings.at((at + by) % siblings.length)?.id);
  const url = contentUrl(id, version ?? file?.version);
  // The element that had the focus goes with the old content, and the keys would go with it.
  useEffect(() => {
    const focused = document.activeElement;
    if (focused === document.body || focused?.matches('.preview')) body.current?.focus();
  }, [url]);
  const [userId, openedId] = [useMe().id, file?.id];
  useEffect(() => {
    if (openedId) rememberOpened(userId, openedId);
  }, [userId, openedId]);
  const isPhone = usePhone();
  const [isBare, setBare] = useState(false);
  const canStep = at >= 0 && siblings.length > 1;
  const gestures = { onTap: () => setBare((was) => !was), onSwipe: canStep ? step : undefined };
  const steps = canStep && (
    <>
      <IconButton
        icon={ChevronLeft}
        data-repeats
        label={previewText.previous}
        onClick={() => step(-1)}
      />
      <span className="small muted">{previewText.position(at + 1, siblings.length)}</span>
      <IconButton
        icon={ChevronRight}
        data-repeats
        label={previewText.next}
        onClick={() => step(1)}
      />
    </>
  );
  return (
    <Dialog.Root open onOpenChange={(open) => open || show()}>
      <Dialog.Portal>
        <Dialog.Popup
          className="preview"
          data-photo={(kindOf(name) === 'image' && !side && !gone) || undefined}
          data-bare={isBare || undefined}
          aria-modal
          initialFocus={body}
          onKeyDown={(event) =>
            stepsThroughFiles(event) && step(event.key === 'ArrowLeft' ? -1 : 1)
          }
        >
          <div className="preview-bar row">
            <FileIcon item={{ type: 'file', name }} />
            <Dialog.Title className="truncate">{name}</Dialog.Title>
            {version && <span className="badge badge-warning">{detailsText.version(version)}</span>}
            <span className="grow" />
            {file && (
              <Actions key={id} file={file} version={version} side={side} onSide={setSide} />
            )}
            {!isPhone && steps}
            <IconButton icon={X} label={commonText.close} onClick={() => show()} />
          </div>
          <div className="preview-body">
            <div
              ref={body}
              className="viewer"
              role="region"
              aria-label={filesText.preview}
              tabIndex={0}
            >
              {gone ? (
                <Gone cause={gone} />
              ) : (
                <Loaded query={query}>
                  {() => (
                    <UnlessWithheld fileId={id} url={url}>
                      <PhotoGestures value={gestures}>
                        <Viewer
                          key={url}
                          name={name}
                          url={url}
                          file={file}
                          isOldVersion={!!version}
                          hit={version ? undefined : siblings[at]?.hit}
                        />
                      </PhotoGestures>
                    </UnlessWithheld>
                  )}
                </Loaded>
              )}
            </div>
            <Suspense>
              {side && file && (
                <DetailsPanel tab={side} items={[file]} onTab={setSide} highlighted={comment} />
              )}
            </Suspense>
          </div>
          {isPhone && steps && !side && <div className="preview-steps row">{steps}</div>}
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}

/** The preview of a file. It gives way to the editor, and returns when that closes. */
export default function Preview(props: PreviewProps) {
  const isEditing = !!useStore(editedFile);
  return isEditing ? null : <PreviewDialog {...props} />;
}
