//! Creates, updates, suspends and deletes users, and provisions them at their first OIDC sign-in.
//! E-mail addresses and OIDC subjects are unique in a tenant. No user administers a higher role.

use node_base::{ShareId, TenantId, UserId, feature, limits};
use raft_meta::{access, query};
use raft_schema::caller::Caller;
use raft_schema::chain::Chain;
use raft_schema::command::NewUser;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::account_link::{AccountLinks, DeletedAddresses};
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::identity::{Password, Passwords};
use raft_schema::table::people::{
    AdminRole, DeletedUsers, FavoredBy, Favorites, Principal, ProvisioningSource, Tenants, User,
    UserGroups, UserStatus, Users, UsersByEmail, UsersBySubject,
};
use raft_schema::table::session::SessionKind;
use raft_schema::table::share::PrincipalShares;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft, PayloadText};
use crate::rules::{Abort, Txn, authorize, belonging, credential, guest, identity, session, share};

/// An argon2id hash in PHC format is about a hundred bytes.
const PHC_MAX: usize = 512;
const FAVORITES_MAX: usize = 1_000;

/// Also creates a personal share, except for a service account.
pub(super) fn create(txn: &mut Txn<'_>, new: &NewUser) -> Result<CommandOutput, Abort> {
    if let Caller::User(caller) = txn.caller {
        authorize::require_provisioner(txn)?;
        if caller.tenant != new.tenant {
            return Err(Refusal::NotFound(ResourceKind::Tenant).into());
        }
        check_assignable(new.admin_role)?;
    }
    insert(txn, new)
}

pub(super) fn insert(txn: &mut Txn<'_>, new: &NewUser) -> Result<CommandOutput, Abort> {
    if new.source == ProvisioningSource::Guest {
        return Err(
            field::rule("source", "cannot be guest; share something with the address").into()
        );
    }
    if let Some(phc) = &new.password {
        check_phc(phc)?;
    }
    let row = User {
        email: new.email.clone(),
        name: new.name.clone(),
        display_name: new.display_name.clone(),
        avatar_url: None,
        status: UserStatus::Active,
        admin_role: new.admin_role,
        source: new.source,
        is_service_account: new.is_service_account,
        created_at: txn.now,
        last_login_at: None,
        personal_share: None,
        revision: txn.index,
    };
    let subject = new.subject.as_ref().map(|(issuer, subject)| (&**issuer, &**subject));
    let user = add(txn, new.tenant, row, subject)?;
    if let Some(phc) = &new.password {
        let (phc, changed_at) = (phc.clone(), txn.now);
        let row = Password { phc, changed_at, failures: 0, failed_at: None };
        table::put::<Passwords>(txn.tables, &(new.tenant, user), &row)?;
    }
    Ok(CommandOutput::User { user, created: true })
}

/// Roles above tenant administrator are assigned only from a node's command line.
fn check_assignable(role: Option<AdminRole>) -> Result<(), Refusal> {
    match role {
        None | Some(AdminRole::TenantAdmin) => Ok(()),
        Some(AdminRole::PartnerAdmin | AdminRole::SuperAdmin) => Err(Refusal::RoleMissing),
    }
}

pub(crate) fn check_phc(phc: &str) -> Result<(), Refusal> {
    let is_plain = phc.bytes().all(|byte| byte.is_ascii_graphic());
    if phc.starts_with("$argon2id$") && phc.len() <= PHC_MAX && is_plain {
        Ok(())
    } else {
        Err(field::rule("password", "must be an argon2id hash in PHC format"))
    }
}

pub(crate) fn check_subject((issuer, subject): (&str, &str)) -> Result<(), Refusal> {
    field::line("issuer", issuer, limits::SUBJECT_MAX)?;
    field::line("subject", subject, limits::SUBJECT_MAX)
}

/// Creates a user. If a guest has the address, the user takes its id and its grants.
pub(crate) fn add(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    mut row: User,
    subject: Option<(&str, &str)>,
) -> Result<UserId, Abort> {
    if !table::has::<Tenants>(txn.reader(), &(tenant,))? {
        return Err(Refusal::NotFound(ResourceKind::Tenant).into());
    }
    field::display_name("name", &row.name)?;
    field::display_name("display_name", &row.display_name)?;
    let user: UserId = match guest::convert(txn, tenant, &row)? {
        Some((user, old)) => {
            super::group::announce_conversion(txn, (tenant, user), row.admin_role.is_some())?;
            row.created_at = old.created_at;
            if old.status == UserStatus::Suspended {
                row.status = old.status;
            }
            user
        }
        None if row.is_guest() => table::guest::tag_id(txn.new_id()),
        None => txn.new_id(),
    };
    claim_email(txn, tenant, user, &row.email)?;
    if let Some((issuer, subject)) = subject {
        check_subject((issuer, subject))?;
        let key = (tenant, issuer.to_owned(), subject.to_owned());
        if table::has::<UsersBySubject>(txn.reader(), &key)? {
            return Err(Refusal::AlreadyExists.into());
        }
        table::put::<UsersBySubject>(txn.tables, &key, &user)?;
    }
    // The share's owner must exist first.
    table::put::<Users>(txn.tables, &(tenant, user), &row)?;
    if !row.is_service_account && !row.is_guest() {
        let personal: ShareId = share::create_personal(txn, tenant, user, &row.display_name)?;
        row.personal_share = Some(personal);
        table::put::<Users>(txn.tables, &(tenant, user), &row)?;
    }
    let payload = audit::with_changes(txn, vec![("email", row.email.clone())], None, Some(&row))?;
    audit::record(txn, tenant, Draft::info(Category::Admin, "user.created", user, payload))?;
    Ok(user)
}

fn claim_email(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    email: &str,
) -> Result<(), Abort> {
    field::email("email", email)?;
    let key = (tenant, field::folded(email));
    match table::get::<UsersByEmail>(txn.reader(), &key)? {
        Some(other) if other != user => Err(Refusal::AlreadyExists.into()),
        _ => Ok(table::put::<UsersByEmail>(txn.tables, &key, &user)?),
    }
}

pub(super) struct Claims<'a> {
    pub(super) issuer: &'a str,
    pub(super) subject: &'a str,
    pub(super) email: &'a str,
    pub(super) name: &'a str,
}

/// Finds or creates a token's user. The token claims an account with its address that an
/// administrator has created and that has never signed in.
pub(super) fn provision(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    claims: &Claims<'_>,
) -> Result<CommandOutput, Abort> {
    check_subject((claims.issuer, claims.subject))?;
    let subject = (tenant, claims.issuer, claims.subject);
    if let Some(user) = query::people::user_by_subject(txn.reader(), subject, claims.email)? {
        return sign_in(txn, tenant, user);
    }
    let by_email = (tenant, field::folded(claims.email));
    if let Some(user) = table::get::<UsersByEmail>(txn.reader(), &by_email)? {
        let row = load(txn, tenant, user)?;
        if !row.is_awaited() || table::has::<AccountLinks>(txn.reader(), &(tenant, user))? {
            return Err(Refusal::AlreadyExists.into());
        }
        let by_subject = (tenant, claims.issuer.to_owned(), claims.subject.to_owned());
        table::put::<UsersBySubject>(txn.tables, &by_subject, &user)?;
        return sign_in(txn, tenant, user);
    }
    let row = from_token(txn, claims.email, claims.name);
    let user = add(txn, tenant, row, Some((claims.issuer, claims.subject)))?;
    Ok(CommandOutput::User { user, created: true })
}

/// Returns the row of a user whom a first sign-in creates.
pub(super) fn from_token(txn: &Txn<'_>, email: &str, name: &str) -> User {
    // An invalid name from the provider must not block the sign-in.
    let name = if field::display_name("name", name).is_ok() { name } else { email };
    User {
        email: email.to_owned(),
        name: name.to_owned(),
        display_name: name.to_owned(),
        avatar_url: None,
        status: UserStatus::Active,
        admin_role: None,
        source: ProvisioningSource::Token,
        is_service_account: false,
        created_at: txn.now,
        last_login_at: Some(txn.now),
        personal_share: None,
        revision: txn.index,
    }
}

fn sign_in(txn: &mut Txn<'_>, tenant: TenantId, user: UserId) -> Result<CommandOutput, Abort> {
    note_sign_in(txn, tenant, user)?;
    Ok(CommandOutput::User { user, created: false })
}

pub(crate) fn note_sign_in(txn: &mut Txn<'_>, tenant: TenantId, user: UserId) -> Result<(), Abort> {
    let row = table::get::<Users>(txn.reader(), &(tenant, user))?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::User))?;
    match row.status {
        UserStatus::Active => {}
        UserStatus::Pending => row.status = UserStatus::Active,
        UserStatus::Suspended | UserStatus::Inactive | UserStatus::Deleted => {
            return Err(Refusal::Suspended.into());
        }
    }
    row.last_login_at = Some(txn.now);
    table::put::<Users>(txn.tables, &(tenant, user), &row)?;
    Ok(())
}

pub(super) fn load(txn: &Txn<'_>, tenant: TenantId, user: UserId) -> Result<User, Abort> {
    let row = table::get::<Users>(txn.reader(), &(tenant, user))?;
    let live = row.filter(|row| row.status != UserStatus::Deleted);
    Ok(live.ok_or(Refusal::NotFound(ResourceKind::User))?)
}

/// Loads a user whom the caller may administer.
pub(crate) fn load_for_admin(txn: &Txn<'_>, user: UserId) -> Result<(TenantId, User), Abort> {
    if txn.user().is_ok() {
        authorize::require_admin(txn)?;
    }
    load_for_provisioner(txn, user)
}

/// Like [`load_for_admin`], for the changes that SCIM makes too.
fn load_for_provisioner(txn: &Txn<'_>, user: UserId) -> Result<(TenantId, User), Abort> {
    let Caller::User(caller) = txn.caller else {
        for ((tenant,), _) in table::all::<Tenants>(txn.reader(), &())? {
            if table::has::<Users>(txn.reader(), &(tenant, user))? {
                return Ok((tenant, load(txn, tenant, user)?));
            }
        }
        return Err(Refusal::NotFound(ResourceKind::User).into());
    };
    authorize::require_provisioner(txn)?;
    let row = load(txn, caller.tenant, user)?;
    if row.is_service_account || row.is_guest() {
        authorize::require_admin(txn)?;
    }
    let own_role = load(txn, caller.tenant, caller.user)?.admin_role;
    if row.admin_role > own_role.max(Some(AdminRole::TenantAdmin)) {
        return Err(Refusal::RoleMissing.into());
    }
    Ok((caller.tenant, row))
}

pub(super) fn update(
    txn: &mut Txn<'_>,
    user: UserId,
    display_name: Option<&str>,
    email: Option<&str>,
    admin_role: Option<Option<AdminRole>>,
) -> Result<CommandOutput, Abort> {
    let (tenant, mut row) = load_for_provisioner(txn, user)?;
    authorize::require_revision(txn, row.revision)?;
    let (old, mut payload) = (row.clone(), Vec::new());
    if let Some(display_name) = display_name {
        field::display_name("display_name", display_name)?;
        display_name.clone_into(&mut row.display_name);
        payload.push(("display_name", display_name.to_owned()));
    }
    if let Some(email) = email {
        claim_email(txn, tenant, user, email)?;
        if field::folded(email) != field::folded(&row.email) {
            let old = (tenant, field::folded(&row.email));
            // In a swap, the other account has already taken it.
            if table::get::<UsersByEmail>(txn.reader(), &old)? == Some(user) {
                table::delete::<UsersByEmail>(txn.tables, &old)?;
            }
            share::invitation::follow_address(txn, (tenant, user), &row.email, email)?;
            credential::keep_user_name(txn, (tenant, user), &row.email)?;
            crate::rules::account_code::note_new_address(txn, (tenant, user))?;
        }
        email.clone_into(&mut row.email);
        payload.push(("email", email.to_owned()));
    }
    if let Some(role) = admin_role {
        if role.is_some() && row.is_guest() {
            let rule = "cannot be given to a guest; convert the guest to a user first";
            return Err(field::rule("admin_role", rule).into());
        }
        if matches!(txn.caller, Caller::User(_)) && role != row.admin_role {
            check_assignable(role)?;
        }
        if role.is_some() {
            identity::remove_dormant_password(txn, (tenant, user))?;
        }
        row.admin_role = role;
        payload.push(("admin_role", role.text()));
    }
    row.revision = txn.index;
    belonging::source::put_user(txn, (tenant, user), &row)?;
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&row))?;
    audit::record(txn, tenant, Draft::info(Category::Admin, "user.updated", user, payload))?;
    Ok(CommandOutput::User { user, created: false })
}

/// Takes effect at once on every node. Sessions end, so reactivation revives no stolen token.
pub(super) fn set_suspended(
    txn: &mut Txn<'_>,
    user: UserId,
    suspended: bool,
) -> Result<CommandOutput, Abort> {
    let (tenant, mut row) = load_for_provisioner(txn, user)?;
    authorize::require_revision(txn, row.revision)?;
    require_not_self(txn, user)?;
    // Only an administrator's explicit activation ends an off-boarding.
    if !suspended && query::offboarding::is_offboarded(txn.reader(), tenant, user)? {
        return Ok(CommandOutput::User { user, created: false });
    }
    if !suspended && row.is_guest() {
        guest::restart(txn, (tenant, user))?;
    }
    row.status = if suspended { UserStatus::Suspended } else { UserStatus::Active };
    row.revision = txn.index;
    belonging::source::put_user(txn, (tenant, user), &row)?;
    if suspended {
        identity::end_grants(txn, tenant, user)?;
        session::end_all(txn, (tenant, user), |kind| *kind == SessionKind::Provider)?;
    }
    let action = if suspended { "user.suspended" } else { "user.activated" };
    audit::record(txn, tenant, Draft::warning(Category::Admin, action, user, Vec::new()))?;
    Ok(CommandOutput::User { user, created: false })
}

pub(super) fn reset_password(
    txn: &mut Txn<'_>,
    user: UserId,
    phc: &str,
) -> Result<CommandOutput, Abort> {
    let (tenant, _) = load_for_admin(txn, user)?;
    // Changing one's own password needs the current one.
    require_not_self(txn, user)?;
    credential::revoke_app_passwords(txn, tenant, user)?;
    identity::set_password(txn, tenant, user, phc)
}

/// Prevents a self-lockout.
fn require_not_self(txn: &Txn<'_>, user: UserId) -> Result<(), Refusal> {
    match txn.caller {
        Caller::User(caller) if caller.user == user => Err(field::rule(
            "user_id",
            "you cannot do this to your own account; ask another administrator",
        )),
        Caller::User(_) | Caller::Node(_) | Caller::Link(_) | Caller::System(_) => Ok(()),
    }
}

/// The row stays, for attribution. The address becomes free, but not the subject, so that an old
/// token cannot create a new user. Maintenance removes the user's devices and ACL entries later.
pub(crate) fn delete(txn: &mut Txn<'_>, user: UserId) -> Result<CommandOutput, Abort> {
    let (tenant, mut row) = load_for_provisioner(txn, user)?;
    authorize::require_revision(txn, row.revision)?;
    require_not_self(txn, user)?;
    let links = crate::rules::permission::LinkWatch::of_tenant(txn, tenant)?;
    table::delete::<UsersByEmail>(txn.tables, &(tenant, field::folded(&row.email)))?;
    share::invitation::revoke_all(txn, tenant, &row.email)?;
    guest::forget(txn, (tenant, user))?;
    crate::rules::notice::forget_follower(txn.tables, (tenant, user))?;
    table::delete_children::<Users>(txn.tables, &(tenant, user))?;
    for ((_, _, group), ()) in table::all::<UserGroups>(txn.reader(), &(tenant, user))? {
        super::group::unlink(txn, tenant, group, user)?;
    }
    session::forget(txn, (tenant, user))?;
    credential::forget(txn, tenant, user)?;
    belonging::forget_account(txn, tenant, user)?;
    if txn.level()? >= feature::ADDRESS_HISTORY {
        table::put::<DeletedAddresses>(txn.tables, &(tenant, field::folded(&row.email)), &txn.now)?;
    }
    super::account_link::set_sign_in_name(txn, tenant, user, None)?;
    crate::rules::import::forget_login(txn, (tenant, user))?;
    let principal = Principal::User(user);
    super::provisioning::forget(txn, tenant, principal)?;
    for ((_, _, of), ()) in table::all::<PrincipalShares>(txn.reader(), &(tenant, principal))? {
        share::drop_member(txn, tenant, of, principal)?;
    }
    for ((_, _, target), _) in table::all::<Favorites>(txn.reader(), &(tenant, user))? {
        drop_favorite(txn, tenant, user, target)?;
    }
    table::put::<DeletedUsers>(txn.tables, &(tenant, user), &())?;
    row.status = UserStatus::Deleted;
    row.admin_role = None;
    row.revision = txn.index;
    belonging::source::put_user(txn, (tenant, user), &row)?;
    links.finish(txn)?;
    audit::record(txn, tenant, Draft::warning(Category::Admin, "user.deleted", user, Vec::new()))?;
    Ok(CommandOutput::Done)
}

pub(super) fn set_favorite(
    txn: &mut Txn<'_>,
    target: Target,
    favorite: bool,
) -> Result<CommandOutput, Abort> {
    let (tenant, user) = txn.author()?;
    if !favorite {
        drop_favorite(txn, tenant, user, target)?;
        return Ok(CommandOutput::Done);
    }
    let chain = Chain::of_target(txn.reader(), tenant, target)?;
    let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?;
    let viewer = txn.viewer()?;
    let verdict = viewer.verdict(txn.reader(), &chain)?;
    authorize::require_verdict(txn, verdict, &chain, node_base::Permission::Read)?;
    add_favorite(txn, tenant, user, target)?;
    Ok(CommandOutput::Done)
}

/// The caller has checked that the user can read the target.
pub(crate) fn add_favorite(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    target: Target,
) -> Result<(), Abort> {
    let favorites = table::all::<Favorites>(txn.reader(), &(tenant, user))?;
    if favorites.len() >= FAVORITES_MAX {
        let too_many = Invalid::TooMany { max: FAVORITES_MAX as u64 };
        return Err(Refusal::invalid("resource_id", too_many).into());
    }
    table::put::<Favorites>(txn.tables, &(tenant, user, target), &txn.now)?;
    Ok(table::put::<FavoredBy>(txn.tables, &(tenant, target, user), &())?)
}

pub(crate) fn drop_favorite(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    target: Target,
) -> Result<(), TableError> {
    table::delete::<Favorites>(txn.tables, &(tenant, user, target))?;
    table::delete::<FavoredBy>(txn.tables, &(tenant, target, user))
}

/// Removes a purged target from the favorites of up to `limit` users, and returns their number.
pub(crate) fn forget_favorite(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: Target,
    limit: usize,
) -> Result<usize, TableError> {
    let users = table::some::<FavoredBy>(txn.reader(), &(tenant, target), limit)?;
    for (_, _, user) in &users {
        drop_favorite(txn, tenant, *user, target)?;
    }
    Ok(users.len())
}
