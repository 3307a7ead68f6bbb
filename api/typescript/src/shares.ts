// The methods for shares and their members.
import { AdminMethods } from './admin.js';
import { collect } from './listings.js';
import { type Fields, snakeCase } from './options.js';
import { idOfKind, route } from './places.js';
import type { Ref, Schemas, Share } from './types.js';

type Member = Schemas['Member'];

export interface ShareOptions {
  description?: string;
  shareType?: 'project' | 'central';
  /** A user, group or service account. By default, the caller. */
  owner?: Ref;
  quotaBytes?: number;
  /** Names ignore case and must be valid on Windows, unless this is `'any'`. */
  namePolicy?: 'portable' | 'any';
}

/** `null` clears a field. */
export interface ShareChanges {
  name?: string;
  description?: string | null;
  isPublic?: boolean;
  quotaBytes?: number | null;
  maxVersions?: number | null;
  versionRetentionDays?: number | null;
  trashRetentionDays?: number | null;
}

function settingsOf(values: object): object | undefined {
  return Object.values(values).some((value) => value !== undefined) ? snakeCase(values) : undefined;
}

export class ShareMethods extends AdminMethods {
  /** Yields the shares that the caller can see. */
  async *shares(options: { includeTrashed?: boolean } = {}): AsyncGenerator<Share, void> {
    yield* await collect<Share>(this.transport, '/shares', 'shares', snakeCase(options));
  }

  /** Returns a share's current state. */
  async share(share: Ref): Promise<Share> {
    return this.request('GET', route`/shares/${share}`);
  }

  /** Creates a share, which the caller owns by default. */
  async createShare(name: string, options: ShareOptions = {}): Promise<Share> {
    const { owner, namePolicy, ...rest } = options;
    const owner_id = owner && idOfKind(owner, 'user', 'group');
    const fields = { name, owner_id, settings: settingsOf({ namePolicy }) };
    return this.request('POST', '/shares', { ...snakeCase(rest), ...fields });
  }

  /** Changes the given fields. */
  async updateShare(share: Ref, changes: ShareChanges): Promise<Share> {
    const { maxVersions, versionRetentionDays, trashRetentionDays, ...rest } = changes;
    const settings = settingsOf({ maxVersions, versionRetentionDays, trashRetentionDays });
    return this.request('PATCH', route`/shares/${share}`, { settings, ...snakeCase(rest) });
  }

  /** Moves a share to the trash. */
  async deleteShare(share: Ref): Promise<void> {
    await this.request('DELETE', route`/shares/${share}`);
  }

  /** Restores a share from the trash. */
  async restoreShare(share: Ref): Promise<Share> {
    return this.request('POST', route`/trash/share/${share}/restore`);
  }

  /** Permanently deletes a share that is in the trash. */
  async purgeShare(share: Ref): Promise<void> {
    await this.request('DELETE', route`/shares/${share}`, undefined, { permanent: true });
  }

  /** Returns the users and groups that have a role in a share. */
  async shareMembers(share: Ref): Promise<Member[]> {
    return collect(this.transport, route`/shares/${share}/members`, 'members');
  }

  /** Gives a user or group a role in a share. */
  async addShareMember(
    share: Ref,
    member: Ref,
    role: Schemas['RoleName'],
    options?: { expiresAt?: Date | string },
  ): Promise<Member> {
    const id = idOfKind(member, 'user', 'group');
    const principal = {
      principal_id: id,
      principal_type: id.startsWith('grp_') ? 'group' : 'user',
    };
    const body = { ...snakeCase(options), ...principal, role };
    return this.request('POST', route`/shares/${share}/members`, body);
  }

  /** Changes a member's role or expiry. `null` removes the expiry. */
  async updateShareMember(
    share: Ref,
    member: Ref,
    changes: Fields<Schemas['PatchMember']>,
  ): Promise<Member> {
    return this.request('PATCH', route`/shares/${share}/members/${member}`, snakeCase(changes));
  }

  /** Removes a user or group from a share. */
  async removeShareMember(share: Ref, member: Ref): Promise<void> {
    await this.request('DELETE', route`/shares/${share}/members/${member}`);
  }
}
