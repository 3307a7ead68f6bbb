import { Dialog } from '@base-ui/react/dialog';
import { useQuery } from '@tanstack/react-query';
import { ChevronLeft, ChevronRight, Download, MessageSquare, X } from 'lucide-react';
import { useRef } from 'react';
import { useSearchParams } from 'wouter';

import { Comments } from '../comments/Comments';
import { commentsQuery } from '../comments/queries';
import { Button, IconButton } from '../components/Button';
import { Loaded } from '../components/States';
import { useEditorAction } from '../files/editor';
import { FileIcon } from '../files/FileIcon';
import { isFile } from '../files/items';
import { download } from '../files/operations';
import { contentUrl } from '../files/paths';
import { itemQuery } from '../files/queries';
import { commentsText, commonText, detailsText, filesText, previewText } from '../messages';
import { useSetParams } from '../shell/params';
import { Viewer } from './Viewer';

/** The value of the parameter `comment` that opens the comments without highlighting one. */
const ALL = 'all';
/** These use the arrow keys themselves. */
const OWNS_ARROWS = 'select, .tab-list, .rendition-grid, .preview-comments, .menu, .dialog';

interface PreviewProps {
  id: string;
  /** The files that the arrows step through. */
  siblings: { id: string; name: string }[];
}

export default function Preview({ id, siblings }: PreviewProps) {
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const body = useRef<HTMLDivElement>(null);
  const file = useQuery(itemQuery('file', id));
  const version = Number(params.get('version')) || undefined;
  const at = siblings.findIndex((sibling) => sibling.id === id);
  const name = file.data?.name ?? siblings[at]?.name ?? filesText.preview;
  const edit = useEditorAction(version ? undefined : { id, name });
  const comment = params.get('comment');
  const comments = useQuery({ ...commentsQuery(id), enabled: file.isSuccess }).data?.comments;
  const threads = comments?.filter((it) => !it.reply_to && !it.resolved_at).length ?? 0;
  const show = (next?: string) =>
    setParams(
      { preview: next, version: '', comment: next && comment ? ALL : '' },
      { replace: true },
    );
  const step = (by: number) => at >= 0 && show(siblings.at((at + by) % siblings.length)?.id);
  return (
    <Dialog.Root open onOpenChange={(open) => open || show()}>
      <Dialog.Portal>
        <Dialog.Popup
          className="preview"
          aria-modal
          initialFocus={body}
          onKeyDown={({ key, target, altKey }) => {
            if (target instanceof HTMLMediaElement || altKey) return;
            if ((target as Element).closest(OWNS_ARROWS)) return;
            if (key === 'ArrowLeft' || key === 'ArrowRight') step(key === 'ArrowLeft' ? -1 : 1);
          }}
        >
          <div className="preview-bar row">
            <FileIcon item={{ type: 'file', name }} />
            <Dialog.Title className="truncate">{name}</Dialog.Title>
            {version && <span className="badge badge-warning">{detailsText.version(version)}</span>}
            <span className="grow" />
            {edit && (
              <Button variant="primary" icon={edit.icon} onClick={edit.onSelect}>
                {edit.label}
              </Button>
            )}
            {at >= 0 && siblings.length > 1 && (
              <>
                <IconButton
                  icon={ChevronLeft}
                  label={previewText.previous}
                  onClick={() => step(-1)}
                />
                <span className="small muted hide-on-phone">
                  {previewText.position(at + 1, siblings.length)}
                </span>
                <IconButton icon={ChevronRight} label={previewText.next} onClick={() => step(1)} />
              </>
            )}
            <Button
              variant="ghost"
              className={threads > 0 ? undefined : 'button-icon'}
              icon={MessageSquare}
              aria-label={commentsText.title}
              title={commentsText.title}
              aria-pressed={!!comment}
              onClick={() => setParams({ comment: comment ? '' : ALL }, { replace: true })}
            >
              {threads > 0 && threads}
            </Button>
            <IconButton
              icon={Download}
              label={filesText.download}
              onClick={() => download(contentUrl(id, version))}
            />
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
              <Loaded query={file}>
                {(item) => {
                  const url = contentUrl(id, version ?? (isFile(item) ? item.version : undefined));
                  return <Viewer key={url} name={item.name} url={url} />;
                }}
              </Loaded>
            </div>
            {comment && (
              <section className="preview-comments" aria-label={commentsText.title}>
                <Comments key={id} file={id} highlighted={comment === ALL ? undefined : comment} />
              </section>
            )}
          </div>
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}
