import type { ReactNode } from 'react';

import { BASE } from '../api/base';
import { api, type Schemas, unwrap } from '../api/client';
import { invalidate, queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { toast } from '../components/Toast';
import { itemUrl } from '../files/paths';
import { formatDateTime } from '../format';
import { CopyField, writeClipboard } from '../forms/Fields';
import { refresh } from '../forms/Forms';
import { formsText, linkActionsText as text, linksText } from '../messages';
import { sharingQuery } from './grants';
import { createLink, CreateLinkDialog } from './LinkDialog';
import { linkPolicyQuery } from './Links';
import ShareDialog from './ShareDialog';
import { MARKS_KEY } from './SharingMarks';
import type { Target } from './target';

type Link = Schemas['Link'];
type LinkType = Link['link_type'];

interface Request {
  target: Target;
  me: Schemas['Me'];
  /** Replaces the dialog. */
  show: (dialog: ReactNode | ((current: ReactNode) => ReactNode)) => void;
}

interface Address {
  url: string;
  /** Says who can open the address. */
  audience: string;
  /** Where that is changed, if the user may. */
  tab?: 'links' | 'people';
}

/** An earlier message must not seem to describe the link that was copied last. */
let dismissMessage: (() => void) | undefined;

function open({ show }: Request, render: (onClose: () => void) => ReactNode): void {
  // A dialog that has opened its successor must not close that.
  const dialog = render(() => show((current) => (current === dialog ? undefined : current)));
  show(dialog);
}

/** A link with limits, recipients or a message was made for someone else, and is not reused. */
function isGeneral(link: Link): boolean {
  const limit = link.max_views ?? link.max_downloads ?? link.max_files;
  const recipients = link.allowed_emails.length + link.allowed_ips.length;
  return limit == null && recipients === 0 && !link.custom_message;
}

async function findLink({ target, me }: Request, types: LinkType[]): Promise<Link | undefined> {
  const query = { resource_id: target.id, status: 'active', limit: 100 } as const;
  const { links } = await unwrap(api.GET('/api/v1/external/links', { params: { query } }));
  return links.find(
    (link) => link.created_by === me.id && types.includes(link.link_type) && isGeneral(link),
  );
}

function addressOf(link: Link): Address {
  const sentences = [
    text.audiences[link.link_type],
    link.password_required && text.needsPassword,
    link.require_email && text.needsEmail,
    link.expires_at && text.expires(formatDateTime(link.expires_at)),
  ];
  return { url: link.url, audience: sentences.filter(Boolean).join(' '), tab: 'links' };
}

/** Copies an address. A dialog shows it if that fails, or if `title` is given. */
async function deliver(request: Request, { url, audience, tab }: Address, title?: string) {
  const { target } = request;
  const change = () => open(request, (onClose) => <ShareDialog {...{ target, tab, onClose }} />);
  const isCopied = await writeClipboard(url);
  dismissMessage?.();
  if (isCopied && !title) {
    const action = tab && { label: text.change, onSelect: change };
    dismissMessage = toast(`${text.copied} ${audience}`, { action });
    return;
  }
  open(request, (onClose) => (
    <Dialog
      title={title ?? text.linkTo(target.name)}
      onClose={onClose}
      footer={
        <>
          {tab && <Button onClick={change}>{text.change}</Button>}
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

/** Copies the user's link of one of these types, or a new one of the first type. */
async function provide(request: Request, types: [LinkType, ...LinkType[]], title?: string) {
  const { target } = request;
  const existing = await findLink(request, types);
  if (existing) return deliver(request, addressOf(existing), title);
  const policy = await queryClient.fetchQuery(linkPolicyQuery);
  const onCreated = (link: Link) => {
    void refresh(['links']);
    void invalidate(MARKS_KEY);
    void deliver(request, addressOf(link), title);
  };
  if (policy.password_required) {
    const props = { target, types, policy, onCreated };
    return open(request, (onClose) => <CreateLinkDialog {...props} onClose={onClose} />);
  }
  // The server gives the link the longest lifetime that the policy allows.
  const notify_on_upload = types[0] === 'UPLOAD' && policy.mail_configured;
  onCreated(await createLink(target, { link_type: types[0], notify_on_upload }));
}

async function linkRights({ target, me }: Request) {
  if (me.is_guest) return { isEnabled: true, canLink: false, canShare: false };
  const [policy, sharing] = await Promise.all([
    queryClient.fetchQuery({ ...linkPolicyQuery, staleTime: 0 }),
    queryClient.fetchQuery(sharingQuery(target)),
  ]);
  const canShare = sharing.grantable_roles.length > 0;
  return { isEnabled: policy.enabled, canLink: sharing.can_link, canShare };
}

/** A user who may not create a link gets the item's address in the app. */
export async function copyLink(request: Request): Promise<void> {
  const { isEnabled, canLink, canShare } = await linkRights(request);
  if (isEnabled && canLink) return provide(request, ['DOWNLOAD', 'VIEW']);
  const url = location.origin + BASE + itemUrl(request.target.type, request.target.id);
  return deliver(request, { url, audience: text.internal, tab: canShare ? 'people' : undefined });
}

export async function requestFiles(request: Request): Promise<void> {
  const { isEnabled, canLink } = await linkRights(request);
  if (isEnabled && canLink)
    return provide(request, ['UPLOAD'], text.requestIn(request.target.name));
  toast(isEnabled ? linksText.notAllowed : linksText.turnedOff, { isError: true });
}
