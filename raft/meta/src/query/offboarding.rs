//! Checks, previews and reads an *off-boarding*, which ends the access of a user (the leaver) and
//! hands their data to a successor.

use std::collections::BTreeSet;

use node_base::{ShareId, TenantId, UserId, feature};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::belonging::Belonging;
use raft_schema::table::credential::Credentials;
use raft_schema::table::device::Devices;
use raft_schema::table::identity::GrantKind;
use raft_schema::table::job::Job;
use raft_schema::table::link::LinkCounts;
use raft_schema::table::lock::Locks;
use raft_schema::table::offboarding::{MergedUsers, Offboarding, Offboardings};
use raft_schema::table::people::{Principal, User, UserStatus, Users};
use raft_schema::table::quota::{QuotaTarget, Usage};
use raft_schema::table::share::PrincipalShares;
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use super::Denied;
use super::belonging::{self, BelongingView};
use super::credential::require_admin;
use crate::access::{self, Viewer};
use crate::query::usage::usage_of;

/// The shares that a preview examines.
const SHARES_MAX: usize = 1_000;
/// The rows of each other table that a preview reads.
const ROWS_MAX: usize = 100_000;
/// Why an administrator cannot end the access of the user who set their password.
pub const OWN_PASSWORD_RULE: &str =
    "this user set your current password, so you would be locked out; change your password first";

/// What an off-boarding would end and hand over.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Preview {
    pub sessions: u64,
    pub devices: u64,
    pub app_passwords: u64,
    pub locks: u64,
    pub links: u64,
    pub usage: Usage,
    /// The leaver's own shares, with their names.
    pub shares: Vec<(ShareId, String)>,
    /// The other shares in which the leaver has a role and the successor has none.
    pub other_shares: Vec<(ShareId, String)>,
    /// How far the successor would be over quota.
    pub excess_bytes: u64,
    pub is_complete: bool,
    pub belongings: Vec<BelongingView>,
}

/// Returns whether a user was off-boarded and has not been activated by an administrator since.
pub fn is_offboarded(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<bool, TableError> {
    table::has::<Offboardings>(tables, &(tenant, user))
}

/// Returns the off-boarded users who are not deleted, without a permission check.
pub fn offboarded_users(tables: &dyn Reader, tenant: TenantId) -> Result<Vec<UserId>, TableError> {
    let mut users = Vec::new();
    for key in table::some::<Offboardings>(tables, &(tenant,), ROWS_MAX)? {
        let row = table::get::<Users>(tables, &key)?;
        users.extend(row.filter(|row| row.status != UserStatus::Deleted).map(|_| key.1));
    }
    Ok(users)
}

/// Refuses if the viewer signed in with a password that would stop working with the leaver.
fn require_own_password(
    tables: &dyn Reader,
    viewer: &Viewer,
    leaver: UserId,
) -> Result<(), Denied> {
    let password = Belonging::Password(viewer.user());
    if viewer.actor().as_user().is_some_and(|caller| caller.password_epoch.is_some())
        && belonging::sponsors(tables, viewer.tenant(), password)?.contains(&leaver)
    {
        return Err(field::rule("user_id", OWN_PASSWORD_RULE).into());
    }
    Ok(())
}

/// Refuses if the viewer uses a key or app password that the off-boarding would end.
pub fn require_own_key(tables: &dyn Reader, viewer: &Viewer, leaver: UserId) -> Result<(), Denied> {
    if let Some(caller) = viewer.actor().as_user()
        && table::level::active(tables)? >= feature::PAUSED_BELONGINGS
        && super::source::depends_on(tables, caller, leaver)?
    {
        let rule = "the key or app password that you are using would end with this user; sign in \
                    as another administrator";
        return Err(field::rule("user_id", rule).into());
    }
    Ok(())
}

/// Returns whether a user may have set up keys and integrations. Deletion removes the role.
pub fn may_have_administered(user: &User) -> bool {
    user.admin_role.is_some() || user.status == UserStatus::Deleted
}

/// Checks that the viewer may hand a user's data to this successor, and returns the user.
pub fn authorize(
    tables: &dyn Reader,
    viewer: &Viewer,
    (leaver, successor): (UserId, UserId),
) -> Result<User, Denied> {
    require_admin(viewer)?;
    let row = table::get::<Users>(tables, &(viewer.tenant(), leaver))?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::User))?;
    if !viewer.bypasses_acls() || row.admin_role > viewer.admin_role() {
        return Err(Refusal::RoleMissing.into());
    }
    let (name, rule) = if leaver == viewer.user() {
        ("user_id", "you cannot off-board your own account; ask another administrator")
    } else if row.is_service_account {
        ("user_id", "is a service account; delete it instead")
    } else if leaver == successor {
        ("successor_id", "must differ from the user who leaves")
    } else {
        return require_successor(tables, (viewer.tenant(), successor)).map(|()| row);
    };
    Err(field::rule(name, rule).into())
}

pub fn require_successor(tables: &dyn Reader, successor: (TenantId, UserId)) -> Result<(), Denied> {
    let row = table::get::<Users>(tables, &successor)?;
    if row.as_ref().is_some_and(|row| row.is_guest()) {
        return Err(field::rule("successor_id", "must not be a guest").into());
    }
    if row.is_some_and(|row| row.status == UserStatus::Active && !row.is_service_account) {
        return Ok(());
    }
    let rule = "must be an active user of this tenant, and not a service account";
    Err(field::rule("successor_id", rule).into())
}

/// Returns a user's latest off-boarding, with its job unless that has expired. Requires an
/// administrator of its tenant.
pub fn get(
    tables: &dyn Reader,
    viewer: &Viewer,
    user: UserId,
) -> Result<Option<(Offboarding, Option<Job>)>, Denied> {
    require_admin(viewer)?;
    let key = (viewer.tenant(), user);
    if !table::has::<Users>(tables, &key)? {
        return Err(Refusal::NotFound(ResourceKind::User).into());
    }
    let Some(row) = table::get::<Offboardings>(tables, &key)? else { return Ok(None) };
    let job = super::job::row(tables, row.job)?;
    Ok(Some((row, job)))
}

/// Returns the account that a user was merged into. Requires an administrator of its tenant.
pub fn merged_into(
    tables: &dyn Reader,
    viewer: &Viewer,
    user: UserId,
) -> Result<Option<UserId>, Denied> {
    get(tables, viewer, user)?;
    Ok(table::get::<MergedUsers>(tables, &(viewer.tenant(), user))?)
}

/// Returns what a user has. It reads counters, so its cost does not depend on the number of files.
///
/// # Errors
/// If the viewer may not off-board this user, or the successor is not suitable.
pub fn preview(
    tables: &dyn Reader,
    viewer: &Viewer,
    (leaver, successor): (UserId, UserId),
) -> Result<Preview, Denied> {
    let row = authorize(tables, viewer, (leaver, successor))?;
    require_own_password(tables, viewer, leaver)?;
    require_own_key(tables, viewer, leaver)?;
    let (tenant, now) = (viewer.tenant(), viewer.now());
    let key = (tenant, leaver);
    let mut grants = super::identity::grants_of(tables, tenant, leaver)?;
    grants.retain(|(_, grant)| {
        grant.expires_at > now && matches!(grant.kind, GrantKind::Refresh { used: false, .. })
    });
    let locks = table::range::read::<Locks>(tables, &(tenant,), None, false, ROWS_MAX)?;
    let held = locks.iter().filter(|(_, lock)| lock.is_held_by(leaver) && lock.expires_at > now);
    let mut preview = Preview {
        sessions: grants.len() as u64,
        devices: table::some::<Devices>(tables, &key, ROWS_MAX)?.len() as u64,
        app_passwords: table::some::<Credentials>(tables, &key, ROWS_MAX)?.len() as u64,
        locks: held.count() as u64,
        links: table::get::<LinkCounts>(tables, &key)?.unwrap_or(0).into(),
        usage: usage_of(tables, QuotaTarget::User(tenant, leaver))?,
        is_complete: locks.len() < ROWS_MAX,
        belongings: belonging::of_leaver(tables, viewer, leaver, may_have_administered(&row))?,
        ..Preview::default()
    };
    let target = QuotaTarget::User(tenant, successor);
    if let Some(quota) = super::quota::effective(tables, target)?.filter(|quota| !quota.exempt) {
        let used = usage_of(tables, target)?.used_bytes.saturating_add(preview.usage.used_bytes);
        preview.excess_bytes = used.saturating_sub(quota.limit_bytes);
    }
    let viewer_of = |user| Viewer::of_user(tables, now, tenant, user);
    list_shares(tables, (&viewer_of(leaver)?, &viewer_of(successor)?), &mut preview)?;
    Ok(preview)
}

fn list_shares(
    tables: &dyn Reader,
    (leaver, successor): (&Viewer, &Viewer),
    preview: &mut Preview,
) -> Result<(), TableError> {
    let (tenant, mut ids, mut left) = (leaver.tenant(), BTreeSet::new(), SHARES_MAX);
    for principal in leaver.principals() {
        let keys = table::some::<PrincipalShares>(tables, &(tenant, principal), left)?;
        left -= keys.len();
        ids.extend(keys.into_iter().map(|key| key.2));
    }
    preview.is_complete &= left > 0;
    for id in ids {
        let Some(root) = Chain::root(tables, tenant, id)? else { continue };
        if root.share.owner == Principal::User(leaver.user()) {
            preview.shares.push((id, root.share.name));
        } else if access::roles(tables, successor, id)?.is_empty()
            && !access::roles(tables, leaver, id)?.is_empty()
        {
            preview.other_shares.push((id, root.share.name));
        }
    }
    Ok(())
}
