import './notices.css';

import { useInfiniteQuery } from '@tanstack/react-query';
import {
  AtSign,
  Bell,
  Check,
  CheckCheck,
  CircleSlash,
  FileWarning,
  GitCompareArrows,
  Handshake,
  History,
  KeyRound,
  Link2Off,
  MailWarning,
  MessageSquare,
  MessageSquareReply,
  ShieldX,
  UserPlus,
} from 'lucide-react';
import { Link } from 'wouter';

import { api, type Schemas, unwrap } from '../api/client';
import { knownOr } from '../api/enums';
import { Avatar } from '../components/Avatar';
import { Button, IconButton } from '../components/Button';
import { EmptyState, ErrorState, Loading } from '../components/States';
import { Time } from '../components/Time';
import { itemUrl } from '../files/paths';
import { formatDateTime, formatNumber } from '../format';
import { runAction } from '../forms/Forms';
import { commonText, linkActionsText, noticesText as text, withheldText } from '../messages';

type Notice = Schemas['DetailedNotice'];

const ICONS = {
  shared: UserPlus,
  access_requested: KeyRound,
  access_declined: CircleSlash,
  mentioned: AtSign,
  replied: MessageSquareReply,
  changed: History,
  commented: MessageSquare,
  undelivered: MailWarning,
};

/** The types of change that have their own sentence. */
const CHANGES = ['created', 'updated', 'deleted', 'moved', 'renamed', 'restored'] as const;

function markRead(body: Schemas['MarkNoticesRead']): void {
  void runAction(['notices'], api.POST('/api/v1/users/me/notices/read', { body }));
}

function describe(notice: Notice): string {
  const { author_name, resource_name } = notice;
  const type = knownOr(ICONS, notice.notice_type, 'changed');
  const [who, name] = [author_name ?? text.someone, resource_name ?? ''];
  if (notice.infected) return name ? withheldText.notice(name) : withheldText.noticeUnnamed;
  if (notice.kept_back) return text.keptBack(name);
  if (notice.conflict_id) return author_name ? text.conflictWith(who, name) : text.conflict(name);
  if (notice.handover) return text.handedOver(who);
  if (notice.is_link_disabled) return text.linkDisabled(name);
  if (notice.has_unchecked_files) return text.uncheckedFiles(name);
  // A personal share has the name of its owner.
  if (type === 'shared' && notice.resource_type === 'share' && name === who)
    return text.sharedPersonal(who);
  if (type === 'undelivered') return text.undelivered(notice.address ?? '', name);
  if (type === 'access_declined') {
    if (name) return text.declinedNamed(name);
    return notice.resource_type === 'file' ? text.declinedFile : text.declinedFolder;
  }
  if (type === 'access_requested') return text.accessRequested(who, name);
  return type === 'changed' ? text.changed(name) : text[type](who, name);
}

function Changes({ notice, onOpen }: { notice: Notice; onOpen: () => void }) {
  return (
    <ul className="plain-list inbox-changes">
      {notice.changes.map((change) => {
        const type = CHANGES.find((known) => known === change.change_type) ?? 'updated';
        const who = change.sender
          ? linkActionsText.visitor(change.sender.name)
          : change.author_name;
        const line = text[type](who ?? text.someone, change.name);
        return (
          <li key={change.resource_id}>
            {change.is_available ? (
              <Link href={itemUrl(change.resource_type, change.resource_id)} onClick={onOpen}>
                {line}
              </Link>
            ) : (
              line
            )}
          </li>
        );
      })}
      {notice.has_more_changes && <li className="muted">{text.moreChanges}</li>}
    </ul>
  );
}

/** Says why a connector keeps the notice's item back, and lists the others that it concerns. */
function KeptBack({ notice, onOpen }: { notice: Notice; onOpen: () => void }) {
  const reasons: Partial<Record<string, string>> = text.keptBackReasons;
  return (
    <>
      <p>{reasons[notice.kept_back ?? ''] ?? notice.message}</p>
      {notice.changes.length > 0 && (
        <ul className="plain-list inbox-changes">
          <li className="muted">{text.keptBackToo}</li>
          {notice.changes.map(({ resource_type, resource_id, name }) => (
            <li key={resource_id}>
              <Link href={itemUrl(resource_type, resource_id)} onClick={onOpen}>
                {name}
              </Link>
            </li>
          ))}
        </ul>
      )}
      {notice.has_more_changes && <p className="muted">{text.moreKeptBack}</p>}
    </>
  );
}

/** Says how much the user has taken over, and lists the team folders. */
function Handover({ notice, onOpen }: { notice: Notice; onOpen: () => void }) {
  const counts = (['shares', 'folders', 'files', 'links'] as const).flatMap((kind) => {
    const count = notice.handover?.[kind];
    return count ? text.handedOverCounts[kind](formatNumber(count)) : [];
  });
  return (
    <>
      <p>{counts.join(' · ')}</p>
      {notice.changes.length > 0 && (
        <ul className="plain-list inbox-changes">
          {notice.changes.map(({ resource_id: id, name, is_available }) => (
            <li key={id}>
              {is_available ? (
                <Link href={itemUrl('share', id)} onClick={onOpen}>
                  {name}
                </Link>
              ) : (
                name
              )}
            </li>
          ))}
        </ul>
      )}
    </>
  );
}

interface InboxProps {
  /** Called when the user follows a link. */
  onOpen?: () => void;
}

function iconOf(notice: Notice) {
  const { infected, kept_back, notice_type } = notice;
  if (infected) return ShieldX;
  if (notice.conflict_id) return GitCompareArrows;
  if (notice.handover) return Handshake;
  if (notice.is_link_disabled) return Link2Off;
  if (notice.has_unchecked_files) return FileWarning;
  return kept_back ? FileWarning : ICONS[knownOr(ICONS, notice_type, 'changed')];
}

function Body({ notice, onOpen }: { notice: Notice; onOpen: () => void }) {
  const { infected, request } = notice;
  if (infected) return <p>{withheldText.noticeDetail(infected.version, infected.signature)}</p>;
  if (notice.kept_back) return <KeptBack notice={notice} onOpen={onOpen} />;
  if (notice.handover) return <Handover notice={notice} onOpen={onOpen} />;
  if (notice.conflict_id) return notice.has_more_changes && <p>{text.moreConflicts}</p>;
  if (request)
    return (
      <>
        <p>{text.askedOn(formatDateTime(request.requested_at))}</p>
        {request.message && <blockquote dir="auto">{request.message}</blockquote>}
      </>
    );
  return (
    <>
      {notice.message && <blockquote dir="auto">{notice.message}</blockquote>}
      {notice.changes.length > 0 && <Changes notice={notice} onOpen={onOpen} />}
    </>
  );
}

function Entry({ notice, onOpen }: InboxProps & { notice: Notice }) {
  const Icon = iconOf(notice);
  const read = () => {
    if (!notice.is_read) markRead({ ids: [notice.id] });
  };
  const open = () => {
    read();
    onOpen?.();
  };
  return (
    <li>
      <span className="inbox-picture" aria-hidden>
        {notice.author_name && <Avatar name={notice.author_name} />}
        <span className="avatar avatar-icon">
          <Icon size={notice.author_name ? 11 : 18} />
        </span>
      </span>
      <div className="inbox-text">
        <p className={notice.is_read ? undefined : 'inbox-unread'}>
          <Link className="inbox-link" href={notice.web_path} onClick={open}>
            {describe(notice)}
          </Link>
        </p>
        <Body notice={notice} onOpen={open} />
        <p className="row wrap small muted">
          {!notice.is_read && <span className="badge">{text.isNew}</span>}
          <Time value={notice.created_at} />
          {notice.expires_at && <span>{text.until(formatDateTime(notice.expires_at))}</span>}
        </p>
      </div>
      {!notice.is_read && <IconButton icon={Check} label={text.markRead} onClick={read} />}
    </li>
  );
}

export function Inbox({ onOpen }: InboxProps) {
  const inbox = useInfiniteQuery({
    queryKey: ['notices', 'inbox'],
    staleTime: 0,
    initialPageParam: undefined as number | undefined,
    queryFn: ({ pageParam: before }) =>
      unwrap(api.GET('/api/v1/users/me/notices', { params: { query: { before } } })),
    getNextPageParam: (page) => page.next_before ?? undefined,
  });
  if (inbox.error) return <ErrorState error={inbox.error} onRetry={inbox.refetch} />;
  if (!inbox.data) return <Loading />;
  const notices = inbox.data.pages.flatMap((page) => page.notices);
  const [newest] = notices;
  if (!newest) return <EmptyState icon={Bell} title={text.empty} hint={text.emptyHint} />;
  return (
    <div className="stack">
      {!!inbox.data.pages[0]?.unread_count && (
        <div className="row">
          <Button icon={CheckCheck} onClick={() => markRead({ ids: [], up_to: newest.id })}>
            {text.markAllRead}
          </Button>
        </div>
      )}
      <ul className="plain-list inbox" aria-label={text.inbox}>
        {notices.map((notice) => (
          <Entry key={notice.id} notice={notice} onOpen={onOpen} />
        ))}
      </ul>
      {inbox.hasNextPage && (
        <Button busy={inbox.isFetchingNextPage} onClick={() => void inbox.fetchNextPage()}>
          {commonText.showMore}
        </Button>
      )}
    </div>
  );
}
