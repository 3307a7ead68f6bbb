import { useInfiniteQuery } from '@tanstack/react-query';
import { FolderInput, Pencil, Plus, RotateCcw, TextCursorInput, Trash2, Users } from 'lucide-react';
import { useEffect, useState } from 'react';
import { Link } from 'wouter';

import { api, type Schemas, unwrap } from '../api/client';
import { knownOr } from '../api/enums';
import { Button } from '../components/Button';
import { ErrorState, Loading } from '../components/States';
import { Time } from '../components/Time';
import { detailsText, filesText } from '../messages';
import { Author } from '../sharing/Visitor';
import { useShareName } from './columns';
import { splitPath } from './items';
import { itemUrl } from './paths';

type ActivityEvent = Schemas['ActivityEvent'];

const PAGE = 30;
/** The server searches a limited part of the history per request, and may find nothing there. */
const REQUESTS_PER_PAGE = 5;

const ICONS = {
  created: Plus,
  updated: Pencil,
  deleted: Trash2,
  moved: FolderInput,
  renamed: TextCursorInput,
  restored: RotateCcw,
  permissions: Users,
};

async function fetchPage(id: string, start: string | undefined) {
  const events: ActivityEvent[] = [];
  let cursor = start;
  for (let requests = 0; requests < REQUESTS_PER_PAGE; requests++) {
    const query = { resource_id: id, cursor, limit: PAGE - events.length };
    const page = await unwrap(api.GET('/api/v1/activity', { params: { query } }));
    events.push(...page.events);
    cursor = page.next_cursor ?? undefined;
    if (!cursor || events.length >= PAGE) break;
  }
  return { events, cursor };
}

function describe(event: ActivityEvent, shareName: string): string {
  const text = detailsText.events;
  const name = event.resource_type === 'share' ? shareName : event.name;
  const [from, to] = [event.old_folder_path, event.folder_path].map(
    (path) => path && (splitPath(path)[1] || shareName),
  );
  if (event.change_type === 'renamed' && event.old_name)
    return text.renamedFrom(event.old_name, name);
  if (event.change_type === 'moved' && to)
    return from ? text.movedBetween(name, from, to) : text.movedTo(name, to);
  return text[knownOr(ICONS, event.change_type, 'updated')](name);
}

/** The changes to a file, or in a folder or share, newest first. */
export function Activity({ id, shareId }: { id: string; shareId: string }) {
  const shareName = useShareName(shareId);
  const activity = useInfiniteQuery({
    queryKey: ['files', 'activity', shareId, id],
    initialPageParam: undefined as string | undefined,
    queryFn: ({ pageParam }) => fetchPage(id, pageParam),
    getNextPageParam: (page) => page.cursor,
  });
  // A live update cancels the loading of a page, so it is repeated until the page is there.
  const [wantedPages, setWantedPages] = useState(1);
  const { fetchNextPage, hasNextPage, isFetching, isError } = activity;
  const pages = activity.data?.pages.length ?? 0;
  const needsPage = hasNextPage && pages < wantedPages && !isFetching && !isError;
  useEffect(() => {
    if (needsPage) void fetchNextPage({ cancelRefetch: false });
  });
  if (activity.error) return <ErrorState error={activity.error} onRetry={activity.refetch} />;
  if (!activity.data) return <Loading />;
  const events = activity.data.pages.flatMap((page) => page.events);
  return (
    <div className="stack">
      {events.length === 0 && <p className="muted">{detailsText.noActivity}</p>}
      <ul className="plain-list stack activity" aria-label={filesText.activity}>
        {events.map((event) => {
          const Icon = ICONS[knownOr(ICONS, event.change_type, 'updated')];
          const text = describe(event, shareName);
          return (
            <li key={event.id}>
              <Icon size={16} className="muted" aria-hidden />
              <div>
                <p>
                  {event.is_available && event.resource_id !== id ? (
                    <Link href={itemUrl(event.resource_type, event.resource_id)}>{text}</Link>
                  ) : (
                    text
                  )}
                </p>
                <p className="small muted">
                  {event.changed_by ? (
                    <Author id={event.changed_by} sender={event.sender} />
                  ) : (
                    detailsText.automatic
                  )}{' '}
                  {event.assistant && <bdi>{detailsText.viaAssistant(event.assistant)} </bdi>}·{' '}
                  <Time value={event.changed_at} />
                </p>
              </div>
            </li>
          );
        })}
      </ul>
      {hasNextPage && (
        <Button onClick={() => setWantedPages(pages + 1)}>{detailsText.olderActivity}</Button>
      )}
    </div>
  );
}
