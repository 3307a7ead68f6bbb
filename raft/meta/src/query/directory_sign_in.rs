//! Decides which users sign in with their LDAP password. The callers check permissions.

use node_base::plant::{self, Bug};
use node_base::{Duration, TenantId, Timestamp};
use raft_schema::command::directory_sync::PasswordStamp;
use raft_schema::table;
use raft_schema::table::account_code::AccountKey;
use raft_schema::table::account_link::AccountLinks;
use raft_schema::table::credential::{CredentialKind, Credentials};
use raft_schema::table::directory_sync::{DirectorySignIns, DirectoryUsers, PendingRechecks};
use raft_schema::table::identity::{DIRECTORY_PHC, Password, Passwords};
use raft_schema::table::offboarding::Offboardings;
use raft_schema::table::people::{AdminRole, ProvisioningSource, UserStatus, Users};
use raft_schema::table::provisioning::UserProfiles;
use raft_schema::tables::{Reader, TableError};

/// How far a directory's clock may be behind. Kerberos allows as much.
pub const SKEW_MAX: Duration = Duration::from_secs(300);
/// Why such a user gets no password here.
pub const MANAGED_RULE: &str = "signs in with the directory's password; change it in the directory";

pub fn is_enabled(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    table::has::<DirectorySignIns>(tables, &(tenant,))
}

pub fn enabled_at(tables: &dyn Reader, tenant: TenantId) -> Result<Option<Timestamp>, TableError> {
    table::get::<DirectorySignIns>(tables, &(tenant,))
}

pub fn is_enabled_anywhere(tables: &dyn Reader) -> Result<bool, TableError> {
    Ok(!table::some::<DirectorySignIns>(tables, &(), 1)?.is_empty())
}

/// Returns whether a user signs in with the directory's password.
pub fn applies_to(tables: &dyn Reader, key: AccountKey) -> Result<bool, TableError> {
    Ok(entry_id(tables, key)?.is_some())
}

/// Returns the GUID of the entry whose password signs a user in.
pub fn entry_id(tables: &dyn Reader, key: AccountKey) -> Result<Option<Vec<u8>>, TableError> {
    // A password would bypass the checks of a linked identity provider.
    if !is_enabled(tables, key.0)?
        || table::has::<AccountLinks>(tables, &key)?
        || table::has::<Offboardings>(tables, &key)?
    {
        return Ok(None);
    }
    let Some(link) = table::get::<DirectoryUsers>(tables, &key)? else { return Ok(None) };
    let Some(user) = table::get::<Users>(tables, &key)? else { return Ok(None) };
    let is_allowed = match user.admin_role {
        _ if user.is_service_account || user.status == UserStatus::Deleted => false,
        _ if plant::on(Bug::DirectoryClaimsAdministrator) => true,
        None => true,
        // A matching address is not enough: the account must have come from the directory, or
        // have used it before it got the role.
        Some(AdminRole::TenantAdmin) => match table::get::<Passwords>(tables, &key)? {
            Some(row) => row.is_in_directory(),
            None => {
                user.source == ProvisioningSource::Scim
                    && !table::has::<UserProfiles>(tables, &key)?
            }
        },
        Some(AdminRole::PartnerAdmin | AdminRole::SuperAdmin) => false,
    };
    Ok(is_allowed.then_some(link.ids.guid))
}

/// Returns the row that counts a user's failed attempts, or `None` if no password signs the user
/// in. The row of a directory's user is stored at the first attempt.
pub fn usable_password(
    tables: &dyn Reader,
    key: AccountKey,
) -> Result<Option<Password>, TableError> {
    let row = table::get::<Passwords>(tables, &key)?;
    if !applies_to(tables, key)? {
        return Ok(row.filter(|row| !row.is_in_directory()));
    }
    let (phc, changed_at) = (DIRECTORY_PHC.to_owned(), Timestamp::default());
    Ok(row.or(Some(Password { phc, changed_at, failures: 0, failed_at: None })))
}

/// Returns what replaces `old_phc` once the directory has shown this stamp. A server hides what the
/// bind account may not read, so a stamp that disappears is no change.
pub fn stamped_phc(old_phc: &str, stamp: Option<PasswordStamp>) -> String {
    match stamp {
        Some(stamp) => {
            let phc = format!("{DIRECTORY_PHC}${}", stamp.changed_at.millis());
            if without_recheck(old_phc) == phc { old_phc.to_owned() } else { phc }
        }
        None if old_phc == DIRECTORY_PHC => format!("{DIRECTORY_PHC}$"),
        None => old_phc.to_owned(),
    }
}

/// Returns what replaces `old_phc` when a recheck fails at this log index.
pub fn rechecked_phc(old_phc: &str, index: u64) -> String {
    format!("{}#{index}", without_recheck(old_phc))
}

fn without_recheck(phc: &str) -> &str {
    phc.split_once('#').map_or(phc, |(stamped, _)| stamped)
}

pub fn pending_rechecks(tables: &dyn Reader) -> Result<table::Rows<PendingRechecks>, TableError> {
    table::all::<PendingRechecks>(tables, &())
}

/// Returns whether the directory's password may have been set after this time.
pub fn is_changed_since(stamp: Option<PasswordStamp>, time: Timestamp) -> bool {
    stamp.is_some_and(|it| it.is_reset || it.changed_at.after(SKEW_MAX) >= time)
}

/// What a new directory password ends: an older one, a disabled local one, or only app passwords.
#[derive(Debug)]
pub struct UsedPassword {
    pub user: AccountKey,
    pub guid: Vec<u8>,
    /// [`DIRECTORY_PHC`] if no stamp is recorded.
    pub phc: String,
    /// Without a recorded stamp, the time from which a change counts.
    pub since: Option<Timestamp>,
    /// The time of the first sign-in, if the directory has shown no stamp since then.
    unstamped_since: Option<Timestamp>,
}

impl UsedPassword {
    /// Returns whether a sync must record this stamp.
    pub fn is_outdated(&self, stamp: Option<PasswordStamp>) -> bool {
        match self.since {
            Some(time) => is_changed_since(stamp, time),
            None => stamped_phc(&self.phc, stamp) != self.phc,
        }
    }

    /// Predicts whether recording it signs the user out. A first stamp may only have become
    /// readable.
    pub fn is_ended_by(&self, stamp: Option<PasswordStamp>) -> bool {
        self.is_outdated(stamp)
            && self.unstamped_since.is_none_or(|time| is_changed_since(stamp, time))
    }
}

pub fn used_passwords(
    tables: &dyn Reader,
    tenant: TenantId,
) -> Result<Vec<UsedPassword>, TableError> {
    let mut used = Vec::new();
    let Some(enabled) = enabled_at(tables, tenant)? else { return Ok(used) };
    for (user, _) in table::all::<DirectoryUsers>(tables, &(tenant,))? {
        let Some(guid) = entry_id(tables, user)? else { continue };
        let row = table::get::<Passwords>(tables, &user)?;
        let unstamped = row.as_ref().filter(|row| row.phc == stamped_phc(DIRECTORY_PHC, None));
        let unstamped_since = unstamped.map(|row| row.changed_at);
        let (phc, since) = match row.filter(|row| row.phc != DIRECTORY_PHC) {
            Some(row) if row.is_in_directory() => (row.phc, None),
            Some(_) => (DIRECTORY_PHC.to_owned(), Some(enabled)),
            None => {
                let all = table::all::<Credentials>(tables, &user)?;
                let apps = all.iter().filter(|(_, it)| it.kind == CredentialKind::AppPassword);
                let Some(oldest) = apps.map(|(_, it)| it.created_at).min() else { continue };
                (DIRECTORY_PHC.to_owned(), Some(oldest.max(enabled)))
            }
        };
        used.push(UsedPassword { user, guid, phc, since, unstamped_since });
    }
    Ok(used)
}
