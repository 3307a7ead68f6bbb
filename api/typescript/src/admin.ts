// The methods for tenants, users, groups, service accounts and keys.
import { collect } from './listings.js';
import { type Fields, refuseUnknown, requireEntries, snakeCase } from './options.js';
import { idOfKind, route } from './places.js';
import type { Transport } from './transport.js';
import type { Ref, Schemas } from './types.js';

type Tenant = Schemas['Tenant'];
type User = Schemas['User'];
type Group = Schemas['Group'];
type CreatedKey = Schemas['CreatedCredential'];

export interface KeyOptions {
  scopes?: readonly string[];
  expiresAt?: Date | string;
}

function keyRequest(name: string, options: KeyOptions = {}) {
  requireEntries('scopes', options.scopes);
  return { ...snakeCase(options), name };
}

const belowApi = (path: string) => path.replace(/^\/api\/v1(?=\/)/, '');

export class AdminMethods {
  constructor(readonly transport: Transport) {}

  /** Calls any JSON route, with or without `/api/v1`. `api` has the typed operations. */
  request<T = unknown>(
    method: string,
    path: string,
    body?: unknown,
    query?: Record<string, unknown>,
  ): Promise<T> {
    return this.transport.json(method, belowApi(path), { body: body ?? undefined, query });
  }

  /**
   * Like `request`, but returns the response before its body has arrived, as for a ZIP archive, a
   * CSV export or a batch. Read or cancel the body. If it breaks, reading throws `NetworkError`.
   */
  requestRaw(
    method: string,
    path: string,
    body?: unknown,
    query?: Record<string, unknown>,
  ): Promise<Response> {
    const options = { body: body ?? undefined, query, stream: true };
    return this.transport.send(method, belowApi(path), options);
  }

  /** Returns the token's user, tenant, scopes and limit. */
  async me(): Promise<Schemas['Me']> {
    return this.request('GET', '/users/me');
  }

  /** Returns the tenants of a partner, by default the caller's. */
  async tenants(options: { partnerId?: string } = {}): Promise<Tenant[]> {
    return collect(this.transport, await this.#tenantsRoute(options.partnerId), 'tenants');
  }

  /** Returns a tenant's current state. */
  async tenant(tenant: Ref): Promise<Tenant> {
    return this.request('GET', route`/admin/tenants/${tenant}`);
  }

  /** Creates a tenant. To work in it, get a key from `createTenantKey`. */
  async createTenant(
    name: string,
    { partnerId, ...rest }: { displayName?: string; partnerId?: string } = {},
  ): Promise<Tenant> {
    return this.request('POST', await this.#tenantsRoute(partnerId), { ...snakeCase(rest), name });
  }

  /** Renames, suspends or activates a tenant. */
  async updateTenant(tenant: Ref, changes: Fields<Schemas['PatchManagedTenant']>): Promise<Tenant> {
    return this.request('PATCH', route`/admin/tenants/${tenant}`, snakeCase(changes));
  }

  /** Suspends a tenant, and permanently deletes it after `graceDays`, by default 30. */
  async deleteTenant(tenant: Ref, options: Fields<Schemas['DeleteTenant']>): Promise<void> {
    await this.request('PUT', route`/admin/tenants/${tenant}/deletion`, snakeCase(options));
  }

  /** Cancels a tenant's deletion during its grace period. */
  async restoreTenant(tenant: Ref): Promise<void> {
    await this.request('DELETE', route`/admin/tenants/${tenant}/deletion`);
  }

  /** Returns a key that administers a new tenant. It revokes an earlier one of this name. */
  async createTenantKey(tenant: Ref, name: string, options?: KeyOptions): Promise<CreatedKey> {
    return this.request('POST', route`/admin/tenants/${tenant}/keys`, keyRequest(name, options));
  }

  /** Returns the tenant's users, or those whose name or address contains `search`. */
  async users(options: { search?: string } = {}): Promise<User[]> {
    return collect(this.transport, '/admin/users', 'users', snakeCase(options));
  }

  /** Returns a user's current state. */
  async user(user: Ref): Promise<User> {
    return this.request('GET', route`/admin/users/${user}`);
  }

  /** Creates a user with a personal share. */
  async createUser(
    email: string,
    options?: Fields<Omit<Schemas['CreateUser'], 'email'>>,
  ): Promise<User> {
    return this.request('POST', '/admin/users', { ...snakeCase(options), email });
  }

  /** Changes the given fields. `null` clears one. */
  async updateUser(user: Ref, changes: Fields<Schemas['PatchUser']>): Promise<User> {
    return this.request('PATCH', route`/admin/users/${user}`, snakeCase(changes));
  }

  /** Ends the access of a user or service account until `activateUser`. */
  async suspendUser(user: Ref): Promise<User> {
    return this.request('POST', route`/admin/users/${user}/suspend`);
  }

  /** Ends a suspension. */
  async activateUser(user: Ref): Promise<User> {
    return this.request('POST', route`/admin/users/${user}/activate`);
  }

  /** Deletes a user, and keeps the files that they created. */
  async deleteUser(user: Ref): Promise<void> {
    await this.request('DELETE', route`/admin/users/${user}`);
  }

  /** Returns the tenant's groups. */
  async groups(): Promise<Group[]> {
    return collect(this.transport, '/admin/groups', 'groups');
  }

  /** Returns a group's current state. */
  async group(group: Ref): Promise<Group> {
    return this.request('GET', route`/admin/groups/${group}`);
  }

  /** Creates an empty group. */
  async createGroup(name: string, options?: { description?: string }): Promise<Group> {
    return this.request('POST', '/admin/groups', { ...snakeCase(options), name });
  }

  /** Changes the given fields. `null` clears one. */
  async updateGroup(group: Ref, changes: Fields<Schemas['PatchGroup']>): Promise<Group> {
    return this.request('PATCH', route`/admin/groups/${group}`, snakeCase(changes));
  }

  /** Deletes a group, and removes it from all shares. */
  async deleteGroup(group: Ref): Promise<void> {
    await this.request('DELETE', route`/admin/groups/${group}`);
  }

  /** Returns the users in a group. */
  async groupMembers(group: Ref): Promise<Schemas['GroupMember'][]> {
    return collect(this.transport, route`/admin/groups/${group}/members`, 'members');
  }

  /** Adds a user or service account to a group. */
  async addGroupMember(group: Ref, user: Ref): Promise<Schemas['GroupMember']> {
    return this.request('POST', route`/admin/groups/${group}/members`, {
      user_id: idOfKind(user, 'user'),
    });
  }

  /** Removes a user or service account from a group. */
  async removeGroupMember(group: Ref, user: Ref): Promise<void> {
    await this.request('DELETE', route`/admin/groups/${group}/members/${user}`);
  }

  /** Returns the tenant's service accounts. */
  async serviceAccounts(): Promise<Schemas['ServiceAccount'][]> {
    return collect(this.transport, '/admin/service-accounts', 'service_accounts');
  }

  /** Creates a user for a program. With the scope `users:act`, it acts for the group `actsFor`. */
  async createServiceAccount(
    name: string,
    { scopes, actsFor, ...rest }: { scopes?: readonly string[]; actsFor?: Ref } = {},
  ): Promise<Schemas['ServiceAccount']> {
    refuseUnknown(rest);
    requireEntries('scopes', scopes);
    const body = { name, scopes, acts_for_group_id: actsFor && idOfKind(actsFor, 'group') };
    return this.request('POST', '/admin/service-accounts', body);
  }

  /** Deletes a service account, and revokes its keys. */
  async deleteServiceAccount(account: Ref): Promise<void> {
    await this.request('DELETE', route`/admin/service-accounts/${account}`);
  }

  /** Returns a service account's keys, without their secrets. */
  async apiKeys(account: Ref): Promise<Schemas['Credential'][]> {
    return collect(this.transport, route`/admin/service-accounts/${account}/keys`, 'keys');
  }

  /**
   * Creates a key, by default with the account's scopes. The server stores no secret to repeat, so
   * a retry after a lost response leaves a spare key.
   */
  async createApiKey(account: Ref, name: string, options?: KeyOptions): Promise<CreatedKey> {
    const path = route`/admin/service-accounts/${account}/keys`;
    return this.request('POST', path, keyRequest(name, options));
  }

  /** Revokes a key, and the tokens that were exchanged for it. */
  async revokeApiKey(account: Ref, key: Ref): Promise<void> {
    await this.request('DELETE', route`/admin/service-accounts/${account}/keys/${key}`);
  }

  async #tenantsRoute(partnerId: string | undefined): Promise<string> {
    return route`/admin/partners/${partnerId ?? (await this.me()).partner_id}/tenants`;
  }
}
