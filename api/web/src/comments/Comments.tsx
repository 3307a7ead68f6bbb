import './comments.css';

import {
  Check,
  Ellipsis,
  Link2,
  MessageSquare,
  Pencil,
  Reply,
  RotateCcw,
  Trash2,
} from 'lucide-react';
import { useEffect, useRef, useState } from 'react';

import { BASE } from '../api/base';
import { api } from '../api/client';
import { Avatar } from '../components/Avatar';
import { Button, IconButton } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Menu } from '../components/Menu';
import { Pager } from '../components/Pager';
import { EmptyState, ErrorState, Loaded } from '../components/States';
import { Time } from '../components/Time';
import { toast, toastError } from '../components/Toast';
import { itemUrl } from '../files/paths';
import { commentsText } from '../messages';
import { Composer } from './Composer';
import { mentionForms, splitAtMentions } from './mentions';
import { type Comment, PAGE_SIZE, refreshComments, useLiveComments } from './queries';

const RESOLUTION = '/api/v1/files/{id}/comments/{comment_id}/resolution';

const paramsOf = ({ file_id, id }: Comment) => ({
  params: { path: { id: file_id, comment_id: id } },
});

async function copyLink({ file_id, id }: Comment): Promise<void> {
  const url = `${location.origin}${BASE}${itemUrl('file', file_id)}?comment=${id}`;
  try {
    await navigator.clipboard.writeText(url);
    toast(commentsText.linkCopied);
  } catch {
    // Browsers offer the clipboard only over HTTPS and on localhost.
    toast(url, { persistent: true });
  }
}

async function remove(comment: Comment): Promise<void> {
  await api.DELETE('/api/v1/files/{id}/comments/{comment_id}', paramsOf(comment));
  await refreshComments(comment.file_id);
}

async function toggleResolved(first: Comment): Promise<void> {
  if (first.resolved_at) await api.DELETE(RESOLUTION, paramsOf(first));
  else await api.PUT(RESOLUTION, paramsOf(first));
  await refreshComments(first.file_id);
}

function Text({ comment: { text, mentions } }: { comment: Comment }) {
  const names = mentions.flatMap(mentionForms);
  return (
    <p className="comment-text" dir="auto">
      {splitAtMentions(text, names).map((part, at) =>
        at % 2 === 1 ? <strong key={at}>{part}</strong> : part,
      )}
    </p>
  );
}

function Entry({ comment, isHighlighted }: { comment: Comment; isHighlighted: boolean }) {
  const [mode, setMode] = useState<'edit' | 'delete'>();
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (isHighlighted) element.current?.scrollIntoView({ block: 'center' });
  }, [isHighlighted]);
  if (!comment.author) return <p className="comment muted">{commentsText.deleted}</p>;
  const name = comment.author.display_name || commentsText.someone;
  return (
    <div ref={element} className="comment" aria-current={isHighlighted || undefined}>
      <div className="row">
        <Avatar name={name} />
        <div className="grow">
          <p className="comment-author truncate">{name}</p>
          <p className="small muted">
            <Time value={comment.created_at} />
            {comment.edited_at && ` · ${commentsText.edited}`}
          </p>
        </div>
        <Menu
          trigger={<IconButton icon={Ellipsis} label={commentsText.actionsFor(name)} />}
          items={[
            comment.can_edit && {
              label: commentsText.edit,
              icon: Pencil,
              onSelect: () => setMode('edit'),
            },
            { label: commentsText.copyLink, icon: Link2, onSelect: () => void copyLink(comment) },
            comment.can_delete && {
              label: commentsText.delete,
              icon: Trash2,
              danger: true,
              onSelect: () => setMode('delete'),
            },
          ]}
        />
      </div>
      {mode === 'edit' ? (
        <Composer file={comment.file_id} editing={comment} onClose={() => setMode(undefined)} />
      ) : (
        <Text comment={comment} />
      )}
      {mode === 'delete' && (
        <FormDialog
          title={commentsText.deleteTitle}
          submitLabel={commentsText.delete}
          danger
          onSubmit={() => remove(comment)}
          onClose={() => setMode(undefined)}
        >
          <p>{commentsText.deleteWarning}</p>
        </FormDialog>
      )}
    </div>
  );
}

interface Thread {
  first: Comment;
  /** The first comment and its replies on this page. */
  entries: Comment[];
}

interface ThreadProps extends Thread {
  canComment: boolean;
  highlighted?: string;
  onSent: (id: string) => void;
}

function ThreadView({ first, entries, canComment, highlighted, onSent }: ThreadProps) {
  const [isReplying, setReplying] = useState(false);
  const resolver = first.resolved_by?.display_name;
  return (
    <li className="thread">
      {resolver !== undefined && (
        <p className="notice notice-success small">
          {commentsText.resolvedBy(resolver || commentsText.someone)}
        </p>
      )}
      {entries.map((comment) => (
        <Entry key={comment.id} comment={comment} isHighlighted={comment.id === highlighted} />
      ))}
      {isReplying && (
        <Composer
          file={first.file_id}
          replyTo={first.id}
          onSent={onSent}
          onClose={() => setReplying(false)}
        />
      )}
      {canComment && !isReplying && (
        <div className="row wrap">
          <Button variant="ghost" icon={Reply} onClick={() => setReplying(true)}>
            {commentsText.reply}
          </Button>
          <Button
            variant="ghost"
            icon={first.resolved_at ? RotateCcw : Check}
            onClick={() => void toggleResolved(first).catch(toastError)}
          >
            {first.resolved_at ? commentsText.reopen : commentsText.resolve}
          </Button>
        </div>
      )}
    </li>
  );
}

function threadsOf(comments: Comment[]): Thread[] {
  const threads = new Map<string, Thread>();
  for (const comment of comments) {
    if (comment.reply_to) threads.get(comment.reply_to)?.entries.push(comment);
    else threads.set(comment.id, { first: comment, entries: [comment] });
  }
  return [...threads.values()];
}

/** The page that has the comment `around`, or else the one at `offset`. */
interface Position {
  offset: number;
  around?: string;
}

/** Loads one page, starting with that of the highlighted comment. */
function useCommentPage(file: string, highlighted: string | undefined, showsResolved: boolean) {
  const [chosen, setChosen] = useState<{ highlighted?: string; position: Position }>();
  const start: Position = { offset: 0, around: highlighted };
  const position = chosen && chosen.highlighted === highlighted ? chosen.position : start;
  const goTo = (next: Position) => setChosen({ highlighted, position: next });
  const selection = { ...position, keep: highlighted, hide_resolved: !showsResolved };
  const { query, isDenied } = useLiveComments(file, selection);
  const page = query.isPlaceholderData || query.isFetching ? undefined : query.data;
  // The comments of the last page were deleted or resolved.
  if (page?.comments.length === 0 && position.offset > 0)
    goTo({ offset: Math.max(0, Math.ceil(page.total / PAGE_SIZE) - 1) * PAGE_SIZE });
  const isLinked = ({ id, author }: Comment) => id === highlighted && !!author;
  const isMissing = !!highlighted && position === start && !!page && !page.comments.some(isLinked);
  return { query, isDenied, isMissing, goTo };
}

/** The comments on a file. `highlighted` is shown even if its thread is resolved. */
export function Comments({ file, highlighted }: { file: string; highlighted?: string }) {
  const [showsResolved, setShowsResolved] = useState(false);
  const { query, isDenied, isMissing, goTo } = useCommentPage(file, highlighted, showsResolved);
  const top = useRef<HTMLDivElement>(null);
  const turnTo = (offset: number) => {
    goTo({ offset });
    top.current?.scrollIntoView({ block: 'start' });
  };
  if (isDenied) return <ErrorState error={query.error} onRetry={query.refetch} />;
  return (
    <Loaded query={query}>
      {(page) => {
        const { comments, total, offset = 0, resolved_threads: folded = 0 } = page;
        const threads = threadsOf(page.thread_start ? [page.thread_start, ...comments] : comments);
        const reveal = (around: string) => goTo({ offset, around });
        return (
          <div ref={top} className="stack comments" aria-busy={query.isPlaceholderData}>
            {isMissing && <p className="notice">{commentsText.missing}</p>}
            {total === 0 && folded === 0 && (
              <EmptyState
                icon={MessageSquare}
                title={commentsText.empty}
                hint={commentsText.emptyHint}
              />
            )}
            {folded > 0 && (
              <Button onClick={() => setShowsResolved(!showsResolved)}>
                {showsResolved ? commentsText.hideResolved : commentsText.showResolved(folded)}
              </Button>
            )}
            {threads.length > 0 && (
              <ul className="plain-list stack">
                {threads.map((thread) => (
                  <ThreadView
                    key={thread.first.id}
                    {...thread}
                    canComment={page.can_comment}
                    highlighted={highlighted}
                    onSent={reveal}
                  />
                ))}
              </ul>
            )}
            <Pager offset={offset} size={PAGE_SIZE} total={total} onChange={turnTo} />
            {page.can_comment && <Composer file={file} onSent={reveal} />}
          </div>
        );
      }}
    </Loaded>
  );
}
