//! Links each account to one identity at an OIDC provider, and keeps its name and address current.

#[cfg(test)]
mod tests;

use node_base::{TenantId, UserId, feature, limits};
use raft_meta::query::account_link::{self, AddressConflict, Resolution};
use raft_schema::command::people::{IdentityClaims, LINKS_MAX};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::account_link::{
    AccountLink, AccountLinks, PendingLink, PendingLinks, SignInNames, UsersBySignInName,
    WantedAddresses,
};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::credential::{CredentialsByDigest, ExternalIdentity};
use raft_schema::table::identity::Passwords;
use raft_schema::table::people::{AdminRole, User, Users, UsersByEmail, UsersBySubject};
use raft_schema::table::provisioning::UserProfiles;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::user;
use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, belonging, identity};

type Account = (TenantId, UserId);

pub(super) fn sign_in(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    claims: &IdentityClaims,
) -> Result<CommandOutput, Abort> {
    let ExternalIdentity { issuer, subject } = &claims.identity;
    user::check_subject((issuer, subject))?;
    let email = claims.email.as_deref().unwrap_or_default();
    let resolution = account_link::resolve(txn.reader(), tenant, &claims.identity, email)?;
    if resolution != Resolution::Taken && !matches!(resolution, Resolution::Linked(_)) {
        account_link::require_successor_token(txn.reader(), tenant, claims)??;
    }
    let user = match resolution {
        Resolution::Linked(user) | Resolution::Claims(user) => user,
        Resolution::New => {
            let row = user::from_token(txn, email, claims.name.as_deref().unwrap_or(email));
            user::add(txn, tenant, row, None)?
        }
        Resolution::Taken => return Err(Refusal::AlreadyExists.into()),
        Resolution::Deleted(_) => return Err(Refusal::NotFound(ResourceKind::User).into()),
    };
    if user::load(txn, tenant, user)?.admin_role > Some(claims.role_max) {
        return Err(Refusal::RoleMissing.into());
    }
    user::note_sign_in(txn, tenant, user)?;
    if resolution != Resolution::Linked(user) {
        bind(txn, (tenant, user), &claims.identity)?;
    }
    follow(txn, (tenant, user), claims)?;
    Ok(CommandOutput::User { user, created: resolution == Resolution::New })
}

/// Makes an identity the only one that signs in to an account.
fn bind(txn: &mut Txn<'_>, key: Account, to: &ExternalIdentity) -> Result<(), Abort> {
    let (tenant, user) = key;
    let row = user::load(txn, tenant, user)?;
    if let Some(old) = table::get::<AccountLinks>(txn.reader(), &key)? {
        let ExternalIdentity { issuer, subject } = old.identity;
        table::delete::<UsersBySubject>(txn.tables, &(tenant, issuer, subject))?;
    }
    let by_subject = (tenant, to.issuer.clone(), to.subject.clone());
    table::put::<UsersBySubject>(txn.tables, &by_subject, &user)?;
    table::put::<AccountLinks>(txn.tables, &key, &account_link::new_link(&row, to))?;
    table::delete::<PendingLinks>(txn.tables, &key)?;
    // A password would outlast a suspension at the provider. Administrators keep theirs for the
    // emergency sign-in.
    if row.admin_role.is_none() && table::has::<Passwords>(txn.reader(), &key)? {
        table::delete::<Passwords>(txn.tables, &key)?;
        belonging::forget(txn, tenant, Belonging::Password(user))?;
        identity::end_grants(txn, tenant, user)?;
    }
    let payload = vec![("issuer", to.issuer.clone()), ("subject", to.subject.clone())];
    audit::record(txn, tenant, Draft::info(Category::Admin, "user.linked", user, payload))
}

/// Takes a new name or address from a token.
fn follow(txn: &mut Txn<'_>, key: Account, claims: &IdentityClaims) -> Result<(), Abort> {
    let change = account_link::profile_change(txn.reader(), key, claims)?;
    let mut row = user::load(txn, key.0, key.1)?;
    let link = table::get::<AccountLinks>(txn.reader(), &key)?;
    let mut link = link.unwrap_or_else(|| account_link::new_link(&row, &claims.identity));
    if let Some(name) = &change.name {
        link.name.clone_from(name);
        row.name.clone_from(name);
        table::put::<Users>(txn.tables, &key, &row)?;
    }
    if let Some((other, address)) = &change.swap {
        // Freeing this address first lets the other account take it, and frees the other's.
        table::delete::<UsersByEmail>(txn.tables, &(key.0, field::folded(&row.email)))?;
        user::update(txn, *other, None, Some(address), None)?;
        let other = (key.0, *other);
        table::delete::<WantedAddresses>(txn.tables, &other)?;
        if let Some(link) = table::get::<AccountLinks>(txn.reader(), &other)? {
            let link = AccountLink { email: address.clone(), ..link };
            table::put::<AccountLinks>(txn.tables, &other, &link)?;
        }
    }
    if change.name.is_some() || change.email.is_some() {
        user::update(txn, key.1, change.name.as_deref(), change.email.as_deref(), None)?;
    }
    match &change.conflict {
        AddressConflict::Unchanged => {}
        AddressConflict::Resolved => table::delete::<WantedAddresses>(txn.tables, &key)?,
        AddressConflict::New(address) => {
            table::put::<WantedAddresses>(txn.tables, &key, address)?;
            let payload = vec![("email", address.clone()), ("old_email", row.email)];
            let draft = Draft::warning(Category::Admin, "user.address_conflict", key.1, payload);
            audit::record(txn, key.0, draft)?;
        }
    }
    link.email = change.email.unwrap_or(link.email);
    link.issued_at = link.issued_at.max(claims.issued_at);
    Ok(table::put::<AccountLinks>(txn.tables, &key, &link)?)
}

pub(super) fn link(
    txn: &mut Txn<'_>,
    user: UserId,
    issuer: &str,
    subject: Option<&str>,
    role_max: AdminRole,
) -> Result<CommandOutput, Abort> {
    let (tenant, row) = user::load_for_admin(txn, user)?;
    field::line("issuer", issuer, limits::SUBJECT_MAX)?;
    if row.is_service_account {
        let rule = "is a service account; set its external identity instead";
        return Err(field::rule("user_id", rule).into());
    }
    if row.is_guest() {
        return Err(field::rule("user_id", "is a guest; convert it to a user first").into());
    }
    if row.admin_role > Some(role_max) {
        let rule = "is the tenant's own provider, which cannot sign in a role above tenant_admin";
        return Err(field::rule("issuer", rule).into());
    }
    let Some(subject) = subject else { return allow_claim(txn, (tenant, user), &row, issuer) };
    user::check_subject((issuer, subject))?;
    let to = ExternalIdentity { issuer: issuer.to_owned(), subject: subject.to_owned() };
    let holder = account_link::linked_user(txn.reader(), tenant, &to)?;
    let is_taken = match holder.filter(|holder| *holder != user) {
        Some(other) => account_link::stands_for(txn.reader(), (tenant, other), &to)?,
        None => false,
    };
    if is_taken || table::has::<CredentialsByDigest>(txn.reader(), &(to.digest(tenant),))? {
        return Err(Refusal::AlreadyExists.into());
    }
    bind(txn, (tenant, user), &to)?;
    Ok(CommandOutput::Done)
}

fn allow_claim(
    txn: &mut Txn<'_>,
    key: Account,
    row: &User,
    issuer: &str,
) -> Result<CommandOutput, Abort> {
    let mut addresses = vec![field::folded(&row.email)];
    let profile = table::get::<UserProfiles>(txn.reader(), &key)?;
    addresses.extend(profile.map(|profile| field::folded(&profile.user_name)));
    addresses.extend(table::get::<SignInNames>(txn.reader(), &key)?);
    let payload = vec![("issuer", issuer.to_owned())];
    let requested_at = (txn.level()? >= feature::EXPIRING_ACCOUNT_LINKS).then_some(txn.now);
    let pending = PendingLink { issuer: issuer.to_owned(), addresses, requested_at };
    table::put::<PendingLinks>(txn.tables, &key, &pending)?;
    let draft = Draft::warning(Category::Admin, "user.link_requested", key.1, payload);
    audit::record(txn, key.0, draft)?;
    Ok(CommandOutput::Done)
}

/// Starts the lifetime of the pending links of earlier releases, which recorded no time.
pub(crate) fn date_pending_links(txn: &mut Txn<'_>) -> Result<(), TableError> {
    for (key, row) in table::all::<PendingLinks>(txn.reader(), &())? {
        let row = PendingLink { requested_at: Some(txn.now), ..row };
        table::put::<PendingLinks>(txn.tables, &key, &row)?;
    }
    Ok(())
}

pub(super) fn link_many(
    txn: &mut Txn<'_>,
    users: &[UserId],
    issuer: &str,
    relink: bool,
) -> Result<CommandOutput, Abort> {
    if users.len() > LINKS_MAX {
        return Err(Refusal::invalid("users", Invalid::TooMany { max: LINKS_MAX as u64 }).into());
    }
    let mut count = 0;
    for user in users {
        let linked = txn.attempt(|txn| {
            // The user may have signed in since the list was read.
            let (tenant, _) = user::load_for_admin(txn, *user)?;
            let current = table::get::<AccountLinks>(txn.reader(), &(tenant, *user))?;
            if !relink && current.is_some_and(|link| link.identity.issuer == issuer) {
                return Err(Refusal::AlreadyExists.into());
            }
            link(txn, *user, issuer, None, AdminRole::TenantAdmin)
        });
        count += u32::from(linked?.is_ok());
    }
    Ok(CommandOutput::Processed(count))
}

pub(super) fn cancel(txn: &mut Txn<'_>, user: UserId) -> Result<CommandOutput, Abort> {
    let (tenant, _) = user::load_for_admin(txn, user)?;
    if table::has::<PendingLinks>(txn.reader(), &(tenant, user))? {
        table::delete::<PendingLinks>(txn.tables, &(tenant, user))?;
        let draft = Draft::info(Category::Admin, "user.link_cancelled", user, Vec::new());
        audit::record(txn, tenant, draft)?;
    }
    Ok(CommandOutput::Done)
}

/// Sets the name, besides its address, by which a sign-in finds an account of a directory.
pub(crate) fn set_sign_in_name(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    name: Option<&str>,
) -> Result<(), TableError> {
    let new = name.map(field::folded).filter(|name| field::email("name", name).is_ok());
    let old = table::get::<SignInNames>(txn.reader(), &(tenant, user))?;
    if old == new {
        return Ok(());
    }
    if let Some(old) = old {
        table::delete::<UsersBySignInName>(txn.tables, &(tenant, old, user))?;
    }
    let Some(new) = new else { return table::delete::<SignInNames>(txn.tables, &(tenant, user)) };
    table::put::<SignInNames>(txn.tables, &(tenant, user), &new)?;
    table::put::<UsersBySignInName>(txn.tables, &(tenant, new, user), &())
}
