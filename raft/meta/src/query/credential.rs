//! Reads service accounts and credentials, and checks that a credential is still valid.

mod limit;

use std::collections::BTreeSet;

use node_base::{
    CredentialId, GroupId, Sha256, ShareId, TenantId, Timestamp, UserId, feature, limits,
};
use raft_schema::caller::{Scope, Scopes, TokenLimit, UserCaller};
use raft_schema::command::credential::ClaimedGroups;
use raft_schema::field;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::credential::{
    Credential, CredentialKey, CredentialKind, CredentialUserNames, CredentialUses, Credentials,
    CredentialsByDigest, ExternalIdentity, GroupClaims, ServiceAccounts,
};
use raft_schema::table::people::{AdminRole, Groups, GroupsByName, User, UserGroups, Users};
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use crate::access::Viewer;

pub use limit::{DelegationDenial, check_root, delegation_denial, is_within};

/// A stored credential, as authentication needs it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolvedCredential {
    pub key: CredentialKey,
    /// Its own scopes, capped by those of its service account.
    pub scopes: Scopes,
    pub expires_at: Option<Timestamp>,
    pub last_used_at: Option<Timestamp>,
    /// The e-mail address of its owner.
    pub email: String,
    /// The address that it was issued for, if that has changed.
    pub former_email: Option<String>,
    pub limit: Option<TokenLimit>,
}

/// A credential as its owner or an administrator sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CredentialView {
    pub id: CredentialId,
    pub row: Credential,
    pub scopes: Scopes,
    pub last_used_at: Option<Timestamp>,
    /// The share and the name of the item that it is limited to, while its owner can read that.
    pub root: Option<(ShareId, String)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceAccountView {
    pub id: UserId,
    pub user: User,
    pub scopes: Scopes,
    pub external: Option<ExternalIdentity>,
    pub acts_for: Option<GroupId>,
    pub key_count: u64,
    pub last_used_at: Option<Timestamp>,
}

fn effective_scopes(
    tables: &dyn Reader,
    (tenant, owner, _): CredentialKey,
    row: &Credential,
) -> Result<Scopes, TableError> {
    let own = row.scopes.unwrap_or(Scopes::ALL);
    let account = table::get::<ServiceAccounts>(tables, &(tenant, owner))?;
    // Before protocol level 3, a service account could be given a password and create app
    // passwords.
    if row.kind == CredentialKind::AppPassword
        && (account.is_none() || level::active(tables)? < feature::PASSWORDLESS_SERVICE_ACCOUNTS)
    {
        return Ok(own);
    }
    Ok(account.map_or(Scopes::NONE, |account| account.key_scopes(row.scopes)))
}

/// Returns the credential with this digest. It may have expired.
pub fn by_digest(
    tables: &dyn Reader,
    digest: Sha256,
) -> Result<Option<ResolvedCredential>, TableError> {
    let Some(key) = table::get::<CredentialsByDigest>(tables, &(digest,))? else { return Ok(None) };
    let owner = table::get::<Users>(tables, &(key.0, key.1))?;
    let Some((row, owner)) = table::get::<Credentials>(tables, &key)?.zip(owner) else {
        return Err(TableError::Invariant("a credential's index has no row or owner"));
    };
    Ok(Some(ResolvedCredential {
        key,
        scopes: effective_scopes(tables, key, &row)?,
        expires_at: row.expires_at,
        last_used_at: table::get::<CredentialUses>(tables, &key)?,
        email: owner.email,
        former_email: table::get::<CredentialUserNames>(tables, &key)?,
        limit: row.limit,
    }))
}

/// Returns the limit that is stored with a credential, without a permission check.
pub fn limit_of(tables: &dyn Reader, key: CredentialKey) -> Result<Option<TokenLimit>, TableError> {
    Ok(table::get::<Credentials>(tables, &key)?.and_then(|row| row.limit))
}

/// Returns whether the caller authenticated with a credential that has since been revoked, has
/// expired, has lost a scope, may no longer act for the user, or reaches less than the caller.
/// Every query and command checks this, so a node whose cache is behind still rejects the call.
pub(super) fn has_ended(
    tables: &dyn Reader,
    now: Timestamp,
    caller: &UserCaller,
) -> Result<bool, TableError> {
    if let Some(delegation) = caller.delegation {
        let user = (caller.tenant, caller.user);
        return Ok(delegation_denial(tables, now, user, delegation, caller.scopes)?.is_some());
    }
    let Some(id) = caller.credential() else { return Ok(false) };
    let key = (caller.tenant, caller.user, id);
    let Some(row) = table::get::<Credentials>(tables, &key)? else {
        return Ok(level::active(tables)? >= feature::CREDENTIALS);
    };
    if let Some(stored) = row.limit
        && !limit::stays_within(tables, caller, stored)?
    {
        return Ok(true);
    }
    let is_expired = row.expires_at.is_some_and(|at| at <= now);
    Ok(is_expired || !effective_scopes(tables, key, &row)?.includes(caller.scopes))
}

fn views(
    tables: &dyn Reader,
    tenant: TenantId,
    owner: UserId,
) -> Result<Vec<CredentialView>, TableError> {
    let mut views = Vec::new();
    for (key, row) in table::all::<Credentials>(tables, &(tenant, owner))? {
        let scopes = effective_scopes(tables, key, &row)?;
        let last_used_at = table::get::<CredentialUses>(tables, &key)?;
        let root = match row.limit.and_then(|it| it.root) {
            Some(root) => {
                limit::describe_root(tables, super::log_time(tables)?, (tenant, owner), root)?
            }
            None => None,
        };
        views.push(CredentialView { id: key.2, row, scopes, last_used_at, root });
    }
    Ok(views)
}

/// Returns a credential and the e-mail address of its owner, without a permission check.
pub fn with_email(
    tables: &dyn Reader,
    key: CredentialKey,
) -> Result<Option<(CredentialView, String)>, TableError> {
    let view = views(tables, key.0, key.1)?.into_iter().find(|view| view.id == key.2);
    Ok(view.zip(table::get::<Users>(tables, &(key.0, key.1))?.map(|owner| owner.email)))
}

/// Rejects a caller that uses a credential, or a delegated or limited token: a stolen one must not
/// be able to create its own replacement.
pub fn require_sign_in(viewer: &Viewer) -> Result<(), Refusal> {
    match viewer.actor().as_user() {
        Some(caller) if caller.service_account.is_none() && !caller.is_narrowed() => Ok(()),
        _ => Err(Refusal::SignInRequired),
    }
}

/// Checks that the viewer administers its tenant.
///
/// # Errors
/// If it lacks the role or the scope.
pub fn require_admin(viewer: &Viewer) -> Result<(), Refusal> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)
}

/// Returns whether the viewer may manage users and groups through SCIM.
///
/// A service account needs no role for that: with one, `files:read` would bypass every ACL.
pub fn may_provision(tables: &dyn Reader, viewer: &Viewer) -> Result<bool, TableError> {
    if !viewer.actor().scopes().contains(Scope::Provision) {
        return Ok(false);
    }
    let account = table::get::<ServiceAccounts>(tables, &(viewer.tenant(), viewer.user()))?;
    let mut granted = account.into_iter().flat_map(|account| account.scopes.iter());
    Ok(viewer.admin_role().is_some() || granted.any(|scope| scope == Scope::Provision))
}

/// Returns a user's app passwords, oldest first. Those of other users are for administrators.
///
/// # Errors
/// If the viewer may not see them.
pub fn app_passwords(
    tables: &dyn Reader,
    viewer: &Viewer,
    owner: UserId,
) -> Result<Vec<CredentialView>, Denied> {
    if owner == viewer.user() {
        require_sign_in(viewer)?;
    } else {
        require_admin(viewer)?;
        if !table::has::<Users>(tables, &(viewer.tenant(), owner))? {
            return Err(Refusal::NotFound(ResourceKind::User).into());
        }
    }
    let mut views = views(tables, viewer.tenant(), owner)?;
    views.retain(|view| view.row.kind == CredentialKind::AppPassword);
    Ok(views)
}

/// Returns the keys of a service account, oldest first. Requires an administrator of its tenant.
pub fn api_keys(
    tables: &dyn Reader,
    viewer: &Viewer,
    account: UserId,
) -> Result<Vec<CredentialView>, Denied> {
    service_account(tables, viewer, account)?;
    let mut views = views(tables, viewer.tenant(), account)?;
    views.retain(|view| view.row.kind == CredentialKind::ApiKey);
    Ok(views)
}

/// Returns one service account. Requires an administrator of its tenant.
pub fn service_account(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: UserId,
) -> Result<ServiceAccountView, Denied> {
    require_admin(viewer)?;
    let key = (viewer.tenant(), id);
    let rows = table::get::<ServiceAccounts>(tables, &key)?.zip(table::get::<Users>(tables, &key)?);
    let (account, user) = rows.ok_or(Refusal::NotFound(ResourceKind::ServiceAccount))?;
    let views = views(tables, viewer.tenant(), id)?;
    let external = views.iter().find_map(|view| match &view.row.kind {
        CredentialKind::External(external) => Some(external.clone()),
        CredentialKind::AppPassword | CredentialKind::ApiKey => None,
    });
    let keys = views.iter().filter(|view| view.row.kind == CredentialKind::ApiKey);
    let key_count = keys.count() as u64;
    let last_used_at = views.iter().filter_map(|view| view.last_used_at).max();
    let acts_for = match account.acts_for {
        Some(group) if table::has::<Groups>(tables, &(key.0, group))? => Some(group),
        _ => None,
    };
    Ok(ServiceAccountView {
        id,
        user,
        scopes: account.scopes,
        external,
        acts_for,
        key_count,
        last_used_at,
    })
}

/// Returns the ids of the tenant's service accounts, oldest first. Requires an administrator.
pub fn service_account_ids(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<UserId>, Denied> {
    require_admin(viewer)?;
    let rows = table::all::<ServiceAccounts>(tables, &(viewer.tenant(),))?;
    Ok(rows.into_iter().map(|((_, id), _)| id).collect())
}

/// Returns the names in a claim that a group can have.
pub fn usable_names(claim: &ClaimedGroups) -> impl Iterator<Item = &str> {
    let names = claim.names.iter().map(|name| name.trim());
    names.filter(|name| field::display_name("name", name).is_ok()).take(limits::USER_GROUPS_MAX)
}

/// Returns whether applying a group claim would change anything, so that most tokens cause no
/// write.
pub fn claim_differs(
    tables: &dyn Reader,
    (tenant, user): (TenantId, UserId),
    claim: &ClaimedGroups,
) -> Result<bool, TableError> {
    let stored = table::get::<GroupClaims>(tables, &(tenant, user))?;
    if stored.as_ref().is_some_and(|stored| claim.issued_at < stored.issued_at) {
        return Ok(false);
    }
    let mut wanted = BTreeSet::new();
    for name in usable_names(claim) {
        match table::get::<GroupsByName>(tables, &(tenant, field::folded(name)))? {
            Some(group) if table::has::<UserGroups>(tables, &(tenant, user, group))? => {
                wanted.insert(group);
            }
            None if !claim.creates => {}
            Some(_) | None => return Ok(true),
        }
    }
    Ok(!wanted.into_iter().eq(stored.into_iter().flat_map(|stored| stored.groups)))
}
