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
import { EmptyState, ErrorState, Loaded } from '../components/States';
import { Time } from '../components/Time';
import { toast, toastError } from '../components/Toast';
import { itemUrl } from '../files/paths';
import { commentsText, commonText } from '../messages';
import { Composer } from './Composer';
import { splitAtMentions } from './mentions';
import { type Comment, refreshComments, useLiveComments } from './queries';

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
  const names = mentions.map((person) => person.display_name);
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
  const name = comment.author.display_name || commonText.unknownPerson;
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
  /** The first comment and its replies. */
  entries: Comment[];
}

interface ThreadProps extends Thread {
  canComment: boolean;
  highlighted?: string;
}

function ThreadView({ first, entries, canComment, highlighted }: ThreadProps) {
  const [isReplying, setReplying] = useState(false);
  const resolver = first.resolved_by?.display_name;
  return (
    <li className="thread">
      {resolver !== undefined && (
        <p className="notice notice-success small">{commentsText.resolvedBy(resolver)}</p>
      )}
      {entries.map((comment) => (
        <Entry key={comment.id} comment={comment} isHighlighted={comment.id === highlighted} />
      ))}
      {isReplying && (
        <Composer file={first.file_id} replyTo={first.id} onClose={() => setReplying(false)} />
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

/** The comments on a file. `highlighted` is shown even if its thread is resolved. */
export function Comments({ file, highlighted }: { file: string; highlighted?: string }) {
  const { query, isDenied } = useLiveComments(file);
  const [showsResolved, setShowsResolved] = useState(false);
  if (isDenied) return <ErrorState error={query.error} onRetry={query.refetch} />;
  return (
    <Loaded query={query}>
      {({ comments, canComment }) => {
        const threads = threadsOf(comments);
        const isLinked = ({ id, author }: Comment) => id === highlighted && !!author;
        const isFolded = ({ first, entries }: Thread) =>
          !!first.resolved_at && !entries.some(isLinked);
        const folded = threads.filter(isFolded).length;
        const shown = threads.filter((thread) => showsResolved || !isFolded(thread));
        return (
          <div className="stack comments">
            {highlighted && !query.isFetching && !comments.some(isLinked) && (
              <p className="notice">{commentsText.missing}</p>
            )}
            {threads.length === 0 && (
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
            {shown.length > 0 && (
              <ul className="plain-list stack">
                {shown.map((thread) => (
                  <ThreadView
                    key={thread.first.id}
                    {...thread}
                    canComment={canComment}
                    highlighted={highlighted}
                  />
                ))}
              </ul>
            )}
            {canComment && <Composer file={file} />}
          </div>
        );
      }}
    </Loaded>
  );
}
