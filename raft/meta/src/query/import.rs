//! Reads what an import from another system has left: user names, the dates of versions, and its
//! mark in the change feed. The callers check permissions.

use node_base::{DeviceId, FileId, TenantId, Timestamp, UserId, VersionId};
use raft_schema::field::folded;
use raft_schema::table;
use raft_schema::table::change::Change;
use raft_schema::table::import::{Logins, UsersByLogin, VersionDates};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::{User, Users};
use raft_schema::tables::{Reader, TableError};

use super::people;

const DEVICE: &str = "import";

/// Returns the device to which the change feed attributes an import's changes.
pub fn device() -> Option<DeviceId> {
    DEVICE.parse().ok()
}

/// Returns whether an import made a change. A sync client's change always has a user.
pub fn is_imported(change: &Change) -> bool {
    change.by.is_none() && change.device.as_ref().is_some_and(|device| device.as_str() == DEVICE)
}

/// Returns the user name that a user had in another system.
pub fn login(tables: &dyn Reader, user: (TenantId, UserId)) -> Result<Option<String>, TableError> {
    table::get::<Logins>(tables, &user)
}

/// Returns the user with this e-mail address, or else with this user name.
pub fn user_by_address_or_login(
    tables: &dyn Reader,
    tenant: TenantId,
    name: &str,
) -> Result<Option<(UserId, User)>, TableError> {
    if let Some(found) = people::user_by_email(tables, tenant, name)? {
        return Ok(Some(found));
    }
    let Some(id) = table::get::<UsersByLogin>(tables, &(tenant, folded(name)))? else {
        return Ok(None);
    };
    Ok(table::get::<Users>(tables, &(tenant, id))?.map(|row| (id, row)))
}

/// Returns when those of a file's versions that came from another system were written there.
pub fn version_dates(
    tables: &dyn Reader,
    (tenant, file): (TenantId, FileId),
) -> Result<Vec<(VersionId, Timestamp)>, TableError> {
    Ok(table::get::<VersionDates>(tables, &(tenant, ItemId::File(file)))?.unwrap_or_default())
}
