import type { ReactNode } from 'react';

import { BASE } from '../api/base';
import { api, fetchAll, type Schemas } from '../api/client';
import { invalidate, queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { toast } from '../components/Toast';
import { itemUrl } from '../files/paths';
import { formatDateTime } from '../format';
import { CopyField, writeClipboard } from '../forms/Fields';
import { refresh } from '../forms/Forms';
import { formsText, linkActionsText as text, linksText, peopleText } from '../messages';
import { sharingQuery } from './grants';
import { createLink, CreateLinkDialog } from './LinkDialog';
import { linkPolicyQuery } from './Links';
import ShareDialog from './ShareDialog';
import { describeLinks, MARKS_KEY } from './SharingMarks';
import type { Target } from './target';

type Link = Schemas['Link'];
type LinkType = Link['link_type'];

interface Request {
  target: Target;
  me: Schemas['Me'];
  isInShareDialog: boolean;
  /** Replaces the dialog. */
  show: (dialog: ReactNode | ((current: ReactNode) => ReactNode)) => void;
}

interface Address {
  url: string;
  /** Says who can open the address. */
  audience: string;
  canChange: boolean;
}

/** An earlier message must not seem to describe the link that was copied last. */
let dismissMessage: (() => void) | undefined;

function open({ show }: Request, render: (onClose: () => void) => ReactNode): void {
  // A dialog that has opened its successor must not close that.
  const dialog = render(() => show((current) => (current === dialog ? undefined : current)));
  show(dialog);
}

/** A link with limits, recipients or a message was made for someone in particular. */
function isGeneral(link: Link): boolean {
  const limit = link.max_views ?? link.max_downloads ?? link.max_files;
  const recipients = link.allowed_emails.length + link.allowed_ips.length;
  return limit == null && recipients === 0 && !link.custom_message;
}

/** Returns the item's links that are not revoked, newest first. */
async function fetchLinks({ id }: Target): Promise<Link[]> {
  const links = await fetchAll(
    (range) =>
      api.GET('/api/v1/external/links', { params: { query: { resource_id: id, ...range } } }),
    (page) => page.links,
  );
  return links.filter((link) => link.status !== 'revoked');
}

function addressOf(link: Link): Address {
  const sentences = [
    link.allowed_emails.length + link.allowed_ips.length > 0
      ? peopleText.onlyFor([...link.allowed_emails, ...link.allowed_ips].join(', '))
      : text.audiences[link.link_type],
    link.resource_type !== 'file' && link.link_type !== 'UPLOAD' && text.omitsRestricted,
    (link.max_views ?? link.max_downloads) != null && peopleText.hasLimit,
    link.password_required && text.needsPassword,
    link.require_email && text.needsEmail,
    link.expires_at && text.expires(formatDateTime(link.expires_at)),
  ];
  return { url: link.url, audience: sentences.filter(Boolean).join(' '), canChange: true };
}

/** Copies an address. A dialog shows it if that fails, or if `title` is given. */
async function deliver(request: Request, address: Address, title?: string) {
  const { target } = request;
  const { url, audience } = address;
  const canChange = address.canChange && !request.isInShareDialog;
  const change = () => open(request, (onClose) => <ShareDialog {...{ target, onClose }} />);
  const isCopied = await writeClipboard(url);
  dismissMessage?.();
  if (isCopied && !title) {
    const action = canChange ? { label: text.change, onSelect: change } : undefined;
    dismissMessage = toast(`${text.copied} ${audience}`, { action });
    return;
  }
  open(request, (onClose) => (
    <Dialog
      title={title ?? text.linkTo(target.name)}
      onClose={onClose}
      footer={
        <>
          {canChange && <Button onClick={change}>{text.change}</Button>}
          <Button variant="primary" onClick={onClose}>
            {formsText.done}
          </Button>
        </>
      }
    >
      <div className="stack">
        <p>{audience}</p>
        <CopyField
          label={linksText.link}
          value={url}
          hint={isCopied ? text.copied : text.notCopied}
        />
      </div>
    </Dialog>
  ));
}

/**
 * Copies a link of one of these types. It creates one without asking only if no other link covers
 * the item, because the new one could be more open.
 */
async function provide(
  request: Request,
  types: [LinkType, ...LinkType[]],
  { title, isCovered }: { title?: string; isCovered?: boolean },
) {
  const { target, me } = request;
  const all = await fetchLinks(target);
  const links = all.filter((link) => types.includes(link.link_type));
  const usable = links.filter((link) => link.status === 'active' && link.url);
  const own = usable.filter((link) => link.created_by === me.id);
  // Each file request has its own title and question.
  const isRequest = types[0] === 'UPLOAD';
  const existing = isRequest ? undefined : (own.find(isGeneral) ?? own[0] ?? usable[0]);
  if (existing) return deliver(request, addressOf(existing), title);
  const policy = await queryClient.fetchQuery(linkPolicyQuery);
  const onCreated = (link: Link) => {
    void refresh(['links']);
    void invalidate(MARKS_KEY);
    void deliver(request, addressOf(link), title);
  };
  // A new link beside a file request would show its senders each other's files.
  const others = isRequest ? links : all;
  const notice = isCovered || others.length > 0 ? peopleText.linkExists : undefined;
  if (isRequest || policy.password_required || notice) {
    const props = { target, types, policy, notice, isRequest, onCreated };
    return open(request, (onClose) => <CreateLinkDialog {...props} onClose={onClose} />);
  }
  // The server gives the link the longest lifetime that the policy allows.
  onCreated(await createLink(target, { link_type: types[0] }));
}

async function linkRights({ target, me }: Request) {
  if (me.is_guest) return { isEnabled: true, canLink: false, canShare: false };
  const [policy, sharing] = await Promise.all([
    queryClient.fetchQuery({ ...linkPolicyQuery, staleTime: 0 }),
    queryClient.fetchQuery(sharingQuery(target)),
  ]);
  const canShare = sharing.grantable_roles.length > 0;
  const isCovered = !!describeLinks(sharing.outside_access);
  return { isEnabled: policy.enabled, canLink: sharing.can_link, canShare, isCovered };
}

/** A user who may not create a link gets the item's address in the app. */
export async function copyLink(request: Request): Promise<void> {
  const { isEnabled, canLink, canShare, isCovered } = await linkRights(request);
  if (isEnabled && canLink) return provide(request, ['DOWNLOAD', 'VIEW'], { isCovered });
  const url = location.origin + BASE + itemUrl(request.target.type, request.target.id);
  return deliver(request, { url, audience: text.internal, canChange: canShare });
}

export async function requestFiles(request: Request): Promise<void> {
  const { isEnabled, canLink } = await linkRights(request);
  if (isEnabled && canLink)
    return provide(request, ['UPLOAD'], { title: text.requestIn(request.target.name) });
  toast(isEnabled ? linksText.notAllowed : linksText.turnedOff, { isError: true });
}
