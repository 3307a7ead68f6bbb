//! Reads what an import from another system has left: user names, the dates of versions, and its
//! mark in the change feed, and its journal. Only the functions that take a viewer check
//! permissions.

use node_base::plant::{self, Bug};
use node_base::{DeviceId, FileId, Sha256, TenantId, Timestamp, UserId, VersionId};
use raft_schema::caller::Scope;
use raft_schema::field::folded;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::change::Change;
use raft_schema::table::import::{
    ImportJournal, ImportJournalParts, ImportJournals, Logins, UsersByLogin, VersionDates,
};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::{User, Users};
use raft_schema::tables::{Reader, TableError};

use super::page::{Page, Pager};
use super::vectorization::administered_tenant;
use super::{Denied, people};
use crate::access::Viewer;

const DEVICE: &str = "import";
/// One read of a journal ends with the part that reaches either limit.
const READ_BYTES: usize = 2 << 20;
const READ_PARTS: usize = 2_000;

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

/// Returns the viewer's tenant, if they may use its journals. Those name every imported file.
pub fn journal_tenant(viewer: &Viewer) -> Result<TenantId, Refusal> {
    let tenant = administered_tenant(viewer)?;
    if !viewer.bypasses_acls() {
        return Err(Refusal::RoleMissing);
    }
    match viewer.actor().as_user() {
        Some(caller) if caller.scopes.contains(Scope::FilesWrite) => Ok(tenant),
        _ => Err(Refusal::ScopeMissing(Scope::FilesWrite)),
    }
}

pub fn journals(
    tables: &dyn Reader,
    viewer: &Viewer,
    (offset, limit): (u64, u32),
) -> Result<Page<(Sha256, ImportJournal)>, Denied> {
    let (tenant, mut pager) = (journal_tenant(viewer)?, Pager::new(offset, limit));
    for ((_, id), row) in table::all::<ImportJournals>(tables, &(tenant,))? {
        pager.push((id, row));
    }
    Ok(pager.page())
}

/// Returns a journal, and some of its parts from the number `from` on. An unknown one is empty.
pub fn journal_parts(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: Sha256,
    from: u64,
) -> Result<(ImportJournal, Vec<Vec<u8>>), Denied> {
    let tenant = journal_tenant(viewer)?;
    let row = table::get::<ImportJournals>(tables, &(tenant, id))?.unwrap_or_default();
    let end = if plant::on(Bug::ShowUnfinishedJournal) { row.next } else { row.end };
    let (mut parts, mut bytes) = (Vec::new(), 0);
    for number in (from.max(row.first)..end).take(READ_PARTS) {
        let part = table::get::<ImportJournalParts>(tables, &(tenant, id, number))?;
        let part = part.ok_or(TableError::Invariant("a part of an import's journal is missing"))?;
        bytes += part.len();
        parts.push(part);
        if bytes >= READ_BYTES {
            break;
        }
    }
    Ok((row, parts))
}
