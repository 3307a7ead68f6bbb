import { useMutation, useQuery } from '@tanstack/react-query';
import { type KeyboardEvent, useEffect, useId, useRef, useState } from 'react';
import { flushSync } from 'react-dom';

import { api, randomId, type Schemas, unwrap } from '../api/client';
import { errorMessage, UserError } from '../api/errors';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { toast } from '../components/Toast';
import { commentsText, commonText, outsideText } from '../messages';
import { OutsideNotice } from '../sharing/SharingMarks';
import { hasModifier } from '../shell/keys';
import { mentionAt, mentionForms, splitAtMentions } from './mentions';
import { type Comment, refreshComments } from './queries';

type Person = Schemas['CommentUser'];

interface Draft {
  text: string;
  /** The people who were picked, which tells namesakes apart. The server resolves other names. */
  people: Person[];
  /** The idempotency key: sending the same draft again after a lost response adds it once. */
  key: string;
}

const TEXT_BYTES_MAX = 10_000;
/** Unsent texts outlive their form, which closes with the preview or another selection. */
const drafts = new Map<string, Draft>();

interface ComposerProps {
  file: string;
  replyTo?: string;
  editing?: Comment;
  /** Called after sending or cancelling. Without it, the form stays. */
  onClose?: () => void;
  /** Called with the id of the comment that was sent. */
  onSent?: (id: string) => void;
}

async function send(props: ComposerProps, draft: Draft, isGuest: boolean): Promise<void> {
  const { file, replyTo, editing, onSent } = props;
  const text = draft.text.trim();
  if (new Blob([text]).size > TEXT_BYTES_MAX) throw new UserError(commentsText.tooLong);
  const names = draft.people.flatMap(mentionForms);
  const parts = splitAtMentions(text, names).map((part) => part.toLowerCase());
  const mentioned = draft.people.filter((person) =>
    mentionForms(person).some((name) => parts.includes(`@${name.toLowerCase()}`)),
  );
  const mentions = mentioned.map((person) => person.id);
  const written = await unwrap(
    editing
      ? api.PATCH('/api/v1/files/{id}/comments/{comment_id}', {
          params: { path: { id: file, comment_id: editing.id } },
          body: { text, mentions },
        })
      : api.POST('/api/v1/files/{id}/comments', {
          params: { path: { id: file }, header: { 'Idempotency-Key': draft.key } },
          body: { text, mentions, reply_to: replyTo },
        }),
  );
  const missed = written.not_notified.map(
    (given) => mentioned.find((person) => person.id === given)?.display_name ?? given,
  );
  const explain = isGuest ? commentsText.notNotifiedByGuest : commentsText.notNotified;
  if (missed.length > 0) toast(explain(missed.join(', ')), { persistent: true });
  await refreshComments(file);
  onSent?.(written.comment.id);
}

function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: 'nearest' });
}

function useSuggestions(file: string, search: string | undefined) {
  const found = useQuery({
    queryKey: ['mentions', file, search],
    queryFn: ({ signal }) =>
      unwrap(
        api.GET('/api/v1/files/{id}/mention-suggestions', {
          params: { path: { id: file }, query: { search } },
          signal,
        }),
      ),
    enabled: search !== undefined,
  });
  return found.data?.users ?? [];
}

/** The form for a new comment, a reply or an edit. */
export function Composer(props: ComposerProps) {
  const { file, replyTo, editing, onClose } = props;
  const slot = `${file} ${replyTo ?? ''} ${editing?.id ?? ''}`;
  const initial = () => ({
    text: editing?.text ?? '',
    people: editing?.mentions ?? [],
    key: randomId(),
  });
  const [draft, setDraft] = useState<Draft>(() => drafts.get(slot) ?? initial());
  const [search, setSearch] = useState<string>();
  const [active, setActive] = useState(0);
  const field = useRef<HTMLTextAreaElement>(null);
  const listId = useId();
  const suggestions = useSuggestions(file, search);
  // A reply or an edit is opened by a click, and takes the focus from its button.
  const isOnDemand = onClose !== undefined;
  useEffect(() => {
    if (isOnDemand) field.current?.focus();
  }, [isOnDemand]);
  const close = () => {
    drafts.delete(slot);
    setDraft(initial());
    onClose?.();
  };
  const isGuest = !!useMe().is_guest;
  const sending = useMutation({ mutationFn: () => send(props, draft, isGuest), onSuccess: close });

  const change = (text: string, people = draft.people) => {
    const next = { text, people, key: randomId() };
    drafts.set(slot, next);
    setDraft(next);
  };
  const pick = (person: Person) => {
    const caret = field.current?.selectionStart ?? draft.text.length;
    const head = `${draft.text.slice(0, caret - (search?.length ?? 0))}${person.display_name} `;
    const others = draft.people.filter((other) => other.id !== person.id);
    flushSync(() => change(head + draft.text.slice(caret), [...others, person]));
    field.current?.setSelectionRange(head.length, head.length);
    setSearch(undefined);
  };
  const submit = () => {
    if (draft.text.trim() && !sending.isPending) sending.mutate();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const { key } = event;
    const chosen = suggestions[active];
    if (event.nativeEvent.isComposing) return;
    if (key === 'Enter' && hasModifier(event)) submit();
    else if (chosen && (key === 'Enter' || key === 'Tab')) pick(chosen);
    else if (chosen && key === 'ArrowDown') setActive((active + 1) % suggestions.length);
    else if (chosen && key === 'ArrowUp') setActive((active || suggestions.length) - 1);
    else if (chosen && key === 'Escape') setSearch(undefined);
    else if (onClose && key === 'Escape') onClose();
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  const [label, submitLabel] = editing
    ? [commentsText.editLabel, commonText.save]
    : replyTo
      ? [commentsText.replyLabel, commentsText.reply]
      : [commentsText.add, commentsText.submit];
  const isOpen = suggestions.length > 0;
  return (
    <div className="composer">
      <textarea
        ref={field}
        className="input"
        rows={3}
        dir="auto"
        aria-label={label}
        aria-autocomplete="list"
        aria-controls={isOpen ? listId : undefined}
        aria-activedescendant={isOpen ? `${listId}-${active}` : undefined}
        placeholder={commentsText.placeholder}
        readOnly={sending.isPending}
        value={draft.text}
        onChange={({ target }) => {
          change(target.value);
          setSearch(mentionAt(target.value, target.selectionStart));
          setActive(0);
        }}
        onSelect={({ currentTarget: { value, selectionStart } }) => {
          if (search !== undefined) setSearch(mentionAt(value, selectionStart));
        }}
        onBlur={() => setSearch(undefined)}
        onKeyDown={onKeyDown}
      />
      {isOpen && (
        <div
          id={listId}
          className="mention-list"
          role="listbox"
          aria-label={commentsText.suggestions}
        >
          {suggestions.map((person, at) => (
            <div
              key={person.id}
              id={`${listId}-${at}`}
              ref={at === active ? reveal : undefined}
              role="option"
              tabIndex={-1}
              aria-selected={at === active}
              onMouseDown={(event) => {
                // The focus stays in the text.
                event.preventDefault();
                pick(person);
              }}
            >
              <p className="truncate">{person.display_name}</p>
              {person.email && <p className="small muted truncate">{person.email}</p>}
            </div>
          ))}
        </div>
      )}
      <OutsideNotice id={file} guestHint={outsideText.comments} />
      {sending.isError && (
        <p className="notice notice-danger" role="alert">
          {errorMessage(sending.error)}
        </p>
      )}
      {/* If a press took the focus, the suggestions would close and move the buttons away. */}
      <div
        className="row composer-actions"
        role="presentation"
        onMouseDown={(event) => event.preventDefault()}
      >
        {onClose && <Button onClick={close}>{commonText.cancel}</Button>}
        <Button
          variant="primary"
          busy={sending.isPending}
          disabled={!draft.text.trim()}
          onClick={submit}
        >
          {submitLabel}
        </Button>
      </div>
    </div>
  );
}
