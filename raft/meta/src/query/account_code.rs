//! Decides which accounts may sign in with a mailed one-time code, and whether a link that sets a
//! password is still valid. Both end when the account's address, role or password changes.

use node_base::{Sha256, TenantId, Timestamp, UserId, sha256};
use raft_schema::command::account::ACCOUNTS_MAX;
use raft_schema::field::{self, folded};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::account_code::{
    AccountCodeState, AccountCodes, AccountKey, CodeKind, OneTimeCode,
};
use raft_schema::table::account_link::AccountLinks;
use raft_schema::table::acl::{AclsByTrustee, Trustee};
use raft_schema::table::belonging::Belonging;
use raft_schema::table::directory_sync::DirectoryUsers;
use raft_schema::table::guest::Guests;
use raft_schema::table::identity::Passwords;
use raft_schema::table::people::{
    AdminRole, Principal, ProvisioningSource, User, UserGroups, Users,
};
use raft_schema::table::provisioning::UserProfiles;
use raft_schema::table::share::{
    InvitationState, Invitations, InvitationsByEmail, Members, PrincipalShares,
};
use raft_schema::tables::{Reader, TableError};

use super::page::Reply;
use super::{
    Denied, directory, directory_sign_in, grant, identity, mail, people, second_factor, sign_in,
};
use crate::access::Viewer;

/// The secret of a link, with the account that it is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct LinkKey {
    pub account: AccountKey,
    pub secret: u128,
}

impl LinkKey {
    pub fn parse(text: &str) -> Option<Self> {
        let (tenant, rest) = text.trim().split_once('.')?;
        let (user, secret) = rest.split_once('.')?;
        let account = (tenant.parse().ok()?, user.parse().ok()?);
        Some(Self { account, secret: u128::from_str_radix(secret, 16).ok()? })
    }

    /// Returns `TENANT.USER.SECRET`, which needs no escaping in a URL.
    pub fn text(self) -> String {
        format!("{}.{}.{:032x}", self.account.0, self.account.1, self.secret)
    }
}

pub fn link_digest(secret: u128) -> Sha256 {
    sha256(&secret.to_be_bytes())
}

/// Ignores the spaces and hyphens that people type between digits.
pub fn code_digest(typed: &str) -> Sha256 {
    let digits: String = typed.chars().filter(|it| !it.is_whitespace() && *it != '-').collect();
    sha256(format!("account code {digits}").as_bytes())
}

pub fn state(tables: &dyn Reader, key: AccountKey) -> Result<AccountCodeState, TableError> {
    Ok(table::get::<AccountCodes>(tables, &key)?.unwrap_or_default())
}

/// Returns the digest of what a code must not outlast.
pub fn fingerprint(tables: &dyn Reader, key: AccountKey, row: &User) -> Result<Sha256, TableError> {
    let epoch = identity::password_epoch(tables, key.0, key.1)?;
    let role = row.admin_role.map_or(0, |role| role as u8 + 1);
    Ok(sha256(format!("{epoch} {role} {} {}", row.is_guest(), folded(&row.email)).as_bytes()))
}

/// Returns the account's codes that have not ended.
pub fn live_codes(
    tables: &dyn Reader,
    now: Timestamp,
    key: AccountKey,
    row: &User,
) -> Result<Vec<OneTimeCode>, TableError> {
    let (mut codes, account) = (state(tables, key)?.codes, fingerprint(tables, key, row)?);
    codes.retain(|code| now < code.expires_at && code.account == account);
    Ok(codes)
}

/// Returns an account that may sign in at the built-in OAuth server, or why it may not.
pub fn built_in_account(tables: &dyn Reader, key: AccountKey) -> Reply<User> {
    let Some(row) = table::get::<Users>(tables, &key)? else {
        return Ok(Err(Refusal::NotFound(ResourceKind::User)));
    };
    let rule = if row.is_service_account {
        "is a service account, which has no password; create an API key for it"
    } else if people::admit_user(tables, key.0, key.1)?.is_err() {
        "is suspended or has expired; activate the account first"
    } else if row.source == ProvisioningSource::Token || table::has::<AccountLinks>(tables, &key)? {
        "signs in at an identity provider, and needs no password"
    } else if sign_in::must_use_provider(tables, key)? {
        "must use single sign-on, and needs no password"
    } else if directory_sign_in::applies_to(tables, key)? {
        directory_sign_in::MANAGED_RULE
    } else {
        return Ok(Ok(row));
    };
    Ok(Err(field::rule("user_id", rule)))
}

/// Returns whether an identity provider or a directory maintains an account.
pub(crate) fn is_managed(
    tables: &dyn Reader,
    key: AccountKey,
    row: &User,
) -> Result<bool, TableError> {
    use ProvisioningSource::{Scim, Token, Webhook};
    Ok(matches!(row.source, Scim | Token | Webhook)
        || table::has::<AccountLinks>(tables, &key)?
        || table::has::<UserProfiles>(tables, &key)?
        || table::has::<DirectoryUsers>(tables, &key)?)
}

/// Returns the account if the holder of its address may get in with a mailed code. A user who was
/// never given a password may not: the account can be waiting for single sign-on.
pub fn code_recipient(tables: &dyn Reader, key: AccountKey) -> Result<Option<User>, TableError> {
    let Ok(row) = built_in_account(tables, key)? else { return Ok(None) };
    let state = state(tables, key)?;
    let is_expected = row.is_guest() || state.is_welcomed || table::has::<Passwords>(tables, &key)?;
    let is_allowed = is_expected && !state.is_address_untrusted && !is_managed(tables, key, &row)?;
    Ok(is_allowed.then_some(row))
}

/// Returns the accounts of an address that may have a mailed code, in one tenant or in all.
pub fn code_recipients(
    tables: &dyn Reader,
    tenant: Option<TenantId>,
    email: &str,
) -> Result<Vec<AccountKey>, TableError> {
    let mut found = Vec::new();
    if field::email("email", email.trim()).is_err() {
        return Ok(found);
    }
    let tenants = match tenant {
        Some(tenant) => vec![tenant],
        None => directory::tenants(tables)?.into_iter().map(|(id, _)| id).collect(),
    };
    for tenant in tenants {
        if let Some((user, _)) = people::user_by_email(tables, tenant, email)?
            && code_recipient(tables, (tenant, user))?.is_some()
            && found.len() < ACCOUNTS_MAX
        {
            found.push((tenant, user));
        }
    }
    Ok(found)
}

/// A link that can set a password now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenLink {
    pub email: String,
    pub kind: CodeKind,
    pub factor: second_factor::FactorStatus,
}

/// Returns a link unless it has ended, or the user who got it to pass on could not get it again.
pub fn open_link(
    tables: &dyn Reader,
    now: Timestamp,
    key: AccountKey,
    digest: Sha256,
) -> Result<Option<OpenLink>, TableError> {
    let Ok(row) = built_in_account(tables, key)? else { return Ok(None) };
    let codes = live_codes(tables, now, key, &row)?;
    let Some(code) = codes.iter().find(|code| code.digest == digest) else { return Ok(None) };
    let is_active = |user| people::admit_user(tables, key.0, user).map(|reply| reply.is_ok());
    let is_valid = match code.kind {
        CodeKind::Digits | CodeKind::Undelivered => false,
        CodeKind::Verified => code_recipient(tables, key)?.is_some(),
        CodeKind::Welcome | CodeKind::FromAdministrator(None) => true,
        CodeKind::FromAdministrator(Some(user)) => {
            let role = table::get::<Users>(tables, &(key.0, user))?.and_then(|it| it.admin_role);
            is_active(user)? && role >= row.admin_role.max(Some(AdminRole::TenantAdmin))
        }
        CodeKind::FromInviter(user) => is_active(user)? && is_only_of(tables, key, &row, user)?,
    };
    if code.kind.is_passed_on()
        && super::source::is_paused(tables, key.0, Belonging::SetupLink(key.1))?
    {
        return Ok(None);
    }
    let factor = second_factor::status(tables, key)?;
    Ok(is_valid.then_some(OpenLink { email: row.email, kind: code.kind, factor }))
}

/// Returns who gave a guest each grant, with `None` where that is unknown.
fn sharers(
    tables: &dyn Reader,
    (tenant, user): AccountKey,
    row: &User,
) -> Result<Vec<Option<UserId>>, TableError> {
    let (principal, mut found) = (Principal::User(user), Vec::new());
    found.extend(table::some::<UserGroups>(tables, &(tenant, user), 1)?.iter().map(|_| None));
    for ((_, _, share), ()) in table::all::<PrincipalShares>(tables, &(tenant, principal))? {
        let member = table::get::<Members>(tables, &(tenant, share, principal))?;
        found.push(member.map(|member| member.added_by));
    }
    for ((_, _, target), ()) in table::all::<AclsByTrustee>(tables, &(tenant, Trustee::User(user)))?
    {
        found.push(grant::of(tables, tenant, target, principal)?.map(|grant| grant.granted_by));
    }
    let invited = table::all::<InvitationsByEmail>(tables, &(tenant, folded(&row.email)))?;
    for ((_, _, id), share) in invited {
        let invitation = table::get::<Invitations>(tables, &(tenant, share, id))?;
        let pending = invitation.filter(|it| it.state == InvitationState::Pending);
        found.extend(pending.map(|it| Some(it.invited_by)));
    }
    Ok(found)
}

/// Returns whether a guest's account is unused, and holds nothing but what its inviter shared.
fn is_only_of(
    tables: &dyn Reader,
    key: AccountKey,
    row: &User,
    inviter: UserId,
) -> Result<bool, TableError> {
    Ok(table::get::<Guests>(tables, &key)?.is_some_and(|guest| guest.sponsor == inviter)
        && row.last_login_at.is_none()
        && identity::password_epoch(tables, key.0, key.1)? == 0
        && sharers(tables, key, row)?.iter().all(|sharer| *sharer == Some(inviter)))
}

/// How a guest gets in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GuestAccess {
    ByMail,
    HasPassword,
    /// The viewer may create a link to pass on.
    Link,
    AskAdministrator,
}

/// Returns how a guest gets in, and the guest's address.
///
/// # Errors
/// Not found, unless the user is a guest and the viewer shared something with it or administers.
pub fn guest_access(
    tables: &dyn Reader,
    viewer: &Viewer,
    guest: UserId,
) -> Result<(GuestAccess, String), Denied> {
    let (key, unknown) = ((viewer.tenant(), guest), Refusal::NotFound(ResourceKind::User));
    let Some(row) = table::get::<Users>(tables, &key)?.filter(User::is_guest) else {
        return Err(unknown.into());
    };
    let is_sharer = sharers(tables, key, &row)?.contains(&Some(viewer.user()));
    if viewer.is_guest() || !(is_sharer || viewer.administers()) {
        return Err(unknown.into());
    }
    built_in_account(tables, key)??;
    let access = if mail::is_configured(tables)? {
        GuestAccess::ByMail
    } else if table::has::<Passwords>(tables, &key)? {
        GuestAccess::HasPassword
    } else if is_only_of(tables, key, &row, viewer.user())? {
        GuestAccess::Link
    } else {
        GuestAccess::AskAdministrator
    };
    Ok((access, row.email))
}
