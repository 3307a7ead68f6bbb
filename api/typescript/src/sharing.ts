// The methods that give others access to one item: links and grants.
import { BulkMethods } from './bulk.js';
import { collect } from './listings.js';
import { type Fields, refuseUnknown, requireEntries, snakeCase } from './options.js';
import { idOf, idOfKind, inShare, kindOf, route } from './places.js';
import type { Ref, Schemas } from './types.js';

type Target = 'share_id' | 'resource_id' | 'resource_type' | 'link_type';

export type LinkOptions = Fields<Omit<Schemas['CreateLink'], Target>> & {
  /** What visitors can do: `'DOWNLOAD'`. */
  linkType?: Schemas['LinkType'];
};

export type GrantOptions = Fields<
  Pick<Schemas['CreateGrants'], 'expires_at' | 'include_history' | 'message'>
>;

/** The server would ignore a misspelled option, and create a link without that limit. */
const LINK_OPTIONS: Record<keyof LinkOptions, true> = {
  allowPreview: true,
  allowedEmails: true,
  allowedExtensions: true,
  allowedIps: true,
  customMessage: true,
  customName: true,
  disabled: true,
  expiresAt: true,
  expiresInDays: true,
  linkType: true,
  maxDownloads: true,
  maxFileSize: true,
  maxFiles: true,
  maxViews: true,
  notificationEmail: true,
  notifyOnAccess: true,
  notifyOnDownload: true,
  notifyOnUpload: true,
  password: true,
  requireEmail: true,
  showDownloadButton: true,
};

function resourceOf(item: Ref) {
  const id = idOfKind(item, 'file', 'folder', 'share');
  return { id, type: kindOf(id) as Schemas['ResourceType'] };
}

function recipientOf(recipient: Ref): Schemas['GrantRecipient'] {
  if (idOf(recipient).includes('@')) return { email: idOf(recipient) };
  return { principal_id: idOfKind(recipient, 'user', 'group') };
}

export class SharingMethods extends BulkMethods {
  /** Creates a link to a file, folder or share, for people without an account. */
  async createLink(item: Ref, options: LinkOptions = {}): Promise<Schemas['Link']> {
    const unknown = Object.entries(options).filter(([name]) => !Object.hasOwn(LINK_OPTIONS, name));
    refuseUnknown(Object.fromEntries(unknown));
    for (const name of ['allowedEmails', 'allowedExtensions', 'allowedIps'] as const)
      requireEntries(name, options[name] ?? undefined);
    const { id, type } = resourceOf(item);
    const link_type = options.linkType ?? 'DOWNLOAD';
    const fields = { ...snakeCase(options), link_type, resource_id: id, resource_type: type };
    return inShare(this.transport, item, (share_id) =>
      this.request('POST', '/external/links', { ...fields, share_id }),
    );
  }

  /** Returns the links to an item that the caller may manage, including ended ones. */
  async links(item: Ref): Promise<Schemas['Link'][]> {
    const query = { resource_id: resourceOf(item).id };
    return collect(this.transport, '/external/links', 'links', query);
  }

  /** Ends a link, and the sessions of its visitors. */
  async revokeLink(link: Ref): Promise<void> {
    await this.request('DELETE', route`/external/links/${link}`);
  }

  /**
   * Gives users, groups or e-mail addresses a role on a folder, file or share, and notifies them.
   * An address without an account gets a guest account.
   */
  async shareWith(
    item: Ref,
    recipients: Ref | Ref[],
    role: Schemas['RoleName'] | Schemas['LimitedRoleName'],
    { expiresAt, includeHistory, message, ...rest }: GrantOptions = {},
  ): Promise<Schemas['CreatedGrants']> {
    refuseUnknown(rest);
    const { id, type } = resourceOf(item);
    const isLimited = role === 'editor' || role === 'uploader';
    return this.request('POST', route`/sharing/${type}/${id}/grants`, {
      ...snakeCase({ expiresAt, includeHistory, message }),
      ...(isLimited ? { role: 'reader', limited_role: role } : { role }),
      recipients: [recipients].flat().map(recipientOf),
    });
  }

  /** Takes back what `shareWith` gave a user or group. */
  async unshare(item: Ref, recipient: Ref): Promise<void> {
    const { id, type } = resourceOf(item);
    const principal = idOfKind(recipient, 'user', 'group');
    await this.request('DELETE', route`/sharing/${type}/${id}/grants/${principal}`);
  }
}
