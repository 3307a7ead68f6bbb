//! Decides which account a single sign-on identity signs in to, claims or creates. The token of a
//! user who has left (was *off-boarded*) must never reach a later account with the same address.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::plant::{self, Bug};
use node_base::{TenantId, Timestamp, UserId, feature};
use raft_schema::command::people::IdentityClaims;
use raft_schema::field::{self, folded};
use raft_schema::outcome::Refusal;
use raft_schema::table::account_link::{
    AccountLink, AccountLinks, DeletedAddresses, PendingLink, PendingLinks, UsersBySignInName,
    WantedAddresses,
};
use raft_schema::table::credential::ExternalIdentity;
use raft_schema::table::directory_sync::DirectoryUsers;
use raft_schema::table::identity::Passwords;
use raft_schema::table::people::{
    AdminRole, ProvisioningSource, User, UserStatus, Users, UsersByEmail, UsersBySubject,
};
use raft_schema::table::provisioning::{UserProfiles, UsersByUserName};
use raft_schema::table::{self, guest, level};
use raft_schema::tables::{Reader, TableError};

use super::page::Reply;

/// What a sign-in leads to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resolution {
    Linked(UserId),
    /// It links the identity to this account.
    Claims(UserId),
    New,
    /// The address belongs to an account that the identity may not claim, or to several.
    Taken,
    /// The identity's account was deleted, and none was added in its place.
    Deleted(UserId),
}

/// Returns the account that an identity is linked to, which may be deleted.
pub fn linked_user(
    tables: &dyn Reader,
    tenant: TenantId,
    identity: &ExternalIdentity,
) -> Result<Option<UserId>, TableError> {
    let key = (tenant, identity.issuer.clone(), identity.subject.clone());
    let Some(user) = table::get::<UsersBySubject>(tables, &key)? else { return Ok(None) };
    let link = table::get::<AccountLinks>(tables, &(tenant, user))?;
    Ok(link.is_none_or(|link| link.identity == *identity).then_some(user))
}

/// Returns whether an identity is linked to this account, and the account is not deleted.
pub fn stands_for(
    tables: &dyn Reader,
    (tenant, user): (TenantId, UserId),
    identity: &ExternalIdentity,
) -> Result<bool, TableError> {
    Ok(linked_user(tables, tenant, identity)? == Some(user)
        && live_user(tables, (tenant, user))?.is_some())
}

fn live_user(tables: &dyn Reader, key: (TenantId, UserId)) -> Result<Option<User>, TableError> {
    Ok(table::get::<Users>(tables, &key)?.filter(|row| row.status != UserStatus::Deleted))
}

/// Resolves a sign-in. `email` is a verified address, or empty.
pub fn resolve(
    tables: &dyn Reader,
    tenant: TenantId,
    identity: &ExternalIdentity,
    email: &str,
) -> Result<Resolution, TableError> {
    let linked = linked_user(tables, tenant, identity)?;
    if let Some(user) = linked
        && live_user(tables, (tenant, user))?.is_some()
    {
        return Ok(Resolution::Linked(user));
    }
    let address = folded(email);
    let mut holders = holders(tables, tenant, &address)?;
    // The account that the sign-in creates takes a guest's place.
    for user in holders.clone() {
        if guest::is_guest(tables, tenant, user)? {
            holders.remove(&user);
        }
    }
    if let Some(&user) = holders.first().filter(|_| holders.len() == 1)
        && may_claim(tables, (tenant, user), &identity.issuer, &address)?
    {
        return Ok(Resolution::Claims(user));
    }
    Ok(match linked {
        Some(user) => Resolution::Deleted(user),
        None if holders.is_empty() => Resolution::New,
        None => Resolution::Taken,
    })
}

/// Checks that a token which would claim or create an account is not a former user's: its identity
/// was not off-boarded, and it was issued after the deletion of any account that it stood for.
pub fn require_successor_token(
    tables: &dyn Reader,
    tenant: TenantId,
    claims: &IdentityClaims,
) -> Reply<()> {
    if level::active(tables)? < feature::ADDRESS_HISTORY {
        return Ok(Ok(()));
    }
    let deleted_at = |email: &str| table::get::<DeletedAddresses>(tables, &(tenant, folded(email)));
    let email = claims.email.as_deref().filter(|email| field::email("email", email).is_ok());
    let mut bound = email.map(deleted_at).transpose()?.flatten();
    if let Some(former) = linked_user(tables, tenant, &claims.identity)?
        && let Some(row) = table::get::<Users>(tables, &(tenant, former))?
    {
        if super::offboarding::is_offboarded(tables, tenant, former)? {
            return Ok(Err(Refusal::IdentityOffboarded));
        }
        // Older releases did not record when. It was before the address was given out again.
        let mut at = deleted_at(&row.email)?;
        if at.is_none()
            && let Some(email) = email
            && let Some(new) = holders(tables, tenant, &folded(email))?.pop_first()
        {
            at = live_user(tables, (tenant, new))?.map(|new| new.created_at);
        }
        bound = bound.max(at);
    }
    // Tokens give their time in seconds.
    let seconds = |at: Timestamp| at.millis().div_euclid(1_000);
    let is_older = bound.is_some_and(|bound| seconds(claims.issued_at) < seconds(bound));
    Ok(if is_older { Err(Refusal::TokenPredatesDeletion) } else { Ok(()) })
}

/// Returns the accounts that have this address, or have it as a provisioned user name.
fn holders(
    tables: &dyn Reader,
    tenant: TenantId,
    address: &str,
) -> Result<BTreeSet<UserId>, TableError> {
    let mut users = BTreeSet::new();
    if field::email("email", address).is_ok() {
        let key = (tenant, address.to_owned());
        users.extend(table::get::<UsersByEmail>(tables, &key)?);
        users.extend(table::get::<UsersByUserName>(tables, &key)?);
        let named = table::some::<UsersBySignInName>(tables, &key, 2)?;
        users.extend(named.into_iter().map(|(_, _, user)| user));
    }
    Ok(users)
}

/// Returns an account's pending link, unless it has expired.
fn pending_link(
    tables: &dyn Reader,
    now: Timestamp,
    key: (TenantId, UserId),
) -> Result<Option<PendingLink>, TableError> {
    let Some(row) = table::get::<PendingLinks>(tables, &key)? else { return Ok(None) };
    Ok((row.is_recent(now) || level::active(tables)? < feature::EXPIRING_ACCOUNT_LINKS)
        .then_some(row))
}

fn may_claim(
    tables: &dyn Reader,
    key: (TenantId, UserId),
    issuer: &str,
    address: &str,
) -> Result<bool, TableError> {
    let Some(row) = live_user(tables, key)? else { return Ok(false) };
    if let Some(pending) = pending_link(tables, super::log_time(tables)?, key)? {
        return Ok(pending.issuer == issuer && pending.addresses.iter().any(|it| it == address));
    }
    // A provisioning key can set any user name, so one never claims an administrator.
    let is_named = row.admin_role.is_none() || folded(&row.email) == address;
    let is_free = is_unclaimed(tables, key, &row)? || plant::on(Bug::ClaimLinkedAccount);
    Ok(is_named && is_free && !row.is_service_account)
}

/// Returns whether an account was created for a person who has not signed in yet.
pub fn is_unclaimed(
    tables: &dyn Reader,
    key: (TenantId, UserId),
    row: &User,
) -> Result<bool, TableError> {
    // A built-in account without a password is used through tokens that the operator issues.
    let is_unused = row.source == ProvisioningSource::BuiltIn
        && row.last_login_at.is_none()
        && row.admin_role <= Some(AdminRole::TenantAdmin)
        && table::has::<Passwords>(tables, &key)?;
    Ok((row.is_awaited() || is_unused) && !table::has::<AccountLinks>(tables, &key)?)
}

/// The name and the address that a token changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProfileChange {
    pub email: Option<String>,
    pub name: Option<String>,
    /// The account that has the new address and waits for the old one, with that address.
    pub swap: Option<(UserId, String)>,
    pub conflict: AddressConflict,
}

/// How a token changes the record of an address that another account has.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum AddressConflict {
    #[default]
    Unchanged,
    New(String),
    Resolved,
}

impl ProfileChange {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Returns the link of an account that has taken nothing from the provider yet.
pub fn new_link(row: &User, identity: &ExternalIdentity) -> AccountLink {
    AccountLink {
        identity: identity.clone(),
        email: row.email.clone(),
        name: row.name.clone(),
        issued_at: Timestamp::default(),
    }
}

/// Returns whether SCIM, a directory or a webhook maintains an account's name and address.
fn is_provisioned(
    tables: &dyn Reader,
    key: (TenantId, UserId),
    row: &User,
) -> Result<bool, TableError> {
    Ok(row.source == ProvisioningSource::Webhook
        || table::has::<UserProfiles>(tables, &key)?
        || table::has::<DirectoryUsers>(tables, &key)?)
}

/// Compares a token with the account that it is linked to. Invalid values, and an address that
/// another account keeps, are left out, so that they keep no one from signing in.
pub fn profile_change(
    tables: &dyn Reader,
    key: (TenantId, UserId),
    claims: &IdentityClaims,
) -> Result<ProfileChange, TableError> {
    let row = live_user(tables, key)?.filter(|row| row.status == UserStatus::Active);
    let Some(row) = row else { return Ok(ProfileChange::default()) };
    let link = table::get::<AccountLinks>(tables, &key)?;
    let link = link.unwrap_or_else(|| new_link(&row, &claims.identity));
    if claims.issued_at < link.issued_at || is_provisioned(tables, key, &row)? {
        return Ok(ProfileChange::default());
    }
    let name = claims.name.clone().filter(|name| *name != link.name);
    let name = name.filter(|name| field::display_name("name", name).is_ok());
    let mut change = ProfileChange { name, ..ProfileChange::default() };
    let email = claims.email.as_ref().filter(|email| field::email("email", email).is_ok());
    let Some(email) = email else { return Ok(change) };
    let mut wanted = None;
    if folded(email) != folded(&link.email) {
        let mut others = holders(tables, key.0, &folded(email))?;
        others.remove(&key.1);
        if let Some(&other) = others.first().filter(|_| others.len() == 1) {
            change.swap = swap_with(tables, (key.0, other), &row.email, email)?;
        }
        if others.is_empty() || change.swap.is_some() {
            change.email = Some(email.clone());
        } else if level::active(tables)? >= feature::ADDRESS_HISTORY {
            wanted = Some(email.clone());
        }
    }
    if wanted != table::get::<WantedAddresses>(tables, &key)? {
        change.conflict = wanted.map_or(AddressConflict::Resolved, AddressConflict::New);
    }
    Ok(change)
}

/// Returns the account and its next address, if it has `new` and its provider has given it `old`.
fn swap_with(
    tables: &dyn Reader,
    other: (TenantId, UserId),
    old: &str,
    new: &str,
) -> Result<Option<(UserId, String)>, TableError> {
    let has_new = live_user(tables, other)?.is_some_and(|row| folded(&row.email) == folded(new));
    let wanted = table::get::<WantedAddresses>(tables, &other)?;
    Ok(wanted.filter(|it| has_new && folded(it) == folded(old)).map(|it| (other.1, it)))
}

/// How a person's account is linked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinkStatus {
    pub user: UserId,
    pub role: Option<AdminRole>,
    pub identity: Option<ExternalIdentity>,
    pub pending_issuer: Option<String>,
}

/// Returns the status of one account, or of all. The caller checks the administrator's role.
pub fn statuses(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    only: Option<UserId>,
) -> Result<Vec<LinkStatus>, TableError> {
    let mut identities = BTreeMap::new();
    table::scan::<UsersBySubject>(tables, &(tenant,), &mut |(_, issuer, subject), user| {
        if only.is_none_or(|only| only == user) {
            identities.insert(user, ExternalIdentity { issuer, subject });
        }
        ControlFlow::Continue(())
    })?;
    let users = match only {
        Some(user) => table::all::<Users>(tables, &(tenant, user))?,
        None => table::all::<Users>(tables, &(tenant,))?,
    };
    let mut statuses = Vec::new();
    for (key, row) in users {
        if row.status == UserStatus::Deleted || row.is_service_account || row.is_guest() {
            continue;
        }
        let link = table::get::<AccountLinks>(tables, &key)?;
        statuses.push(LinkStatus {
            user: key.1,
            role: row.admin_role,
            identity: link.map(|link| link.identity).or_else(|| identities.remove(&key.1)),
            pending_issuer: pending_link(tables, now, key)?.map(|row| row.issuer),
        });
    }
    Ok(statuses)
}
