//! A *draft* is a new file that a WebDAV client has written beside a restricted file. It may turn
//! out to be that file's next version, so other users get its content only after a short wait.

use node_base::limits::CLOCK_SKEW_MAX;
use node_base::{Duration, FileId, TenantId, Timestamp, UserId};
use raft_schema::table::acl::Target;
use raft_schema::table::item::{ItemId, Version};
use raft_schema::table::save::NameHistories;
use raft_schema::table::{self, Table};
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;

/// How long after writing a draft a program has to move it over its document.
pub const DRAFT_WAIT: Duration = Duration::from_secs(5);

/// Returns the key of the row that marks a draft. It has one declaration, by the draft's author.
pub fn key(tenant: TenantId, file: FileId) -> <NameHistories as Table>::Key {
    (tenant, Target::Item(ItemId::File(file)), String::new())
}

/// Returns whether the file was this user's draft at a time.
pub fn is_draft(
    tables: &dyn Reader,
    (tenant, user): (TenantId, UserId),
    file: FileId,
    at: Timestamp,
) -> Result<bool, TableError> {
    let row = table::get::<NameHistories>(tables, &key(tenant, file))?.unwrap_or_default();
    Ok(row.declared.iter().any(|mark| mark.user == user && at < mark.until))
}

/// Returns until when the viewer waits for a version. Only a very recent one costs a lookup.
pub fn held_until(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    version: &Version,
) -> Result<Option<Timestamp>, TableError> {
    let (now, until) = (viewer.now(), version.created_at.after(DRAFT_WAIT));
    let is_held = now < until
        // After a reset of the clock, a version can be far in the future.
        && version.created_at.since(now) <= CLOCK_SKEW_MAX
        && version.size > 0
        && viewer.in_person() != Some(version.created_by)
        && is_draft(tables, (viewer.tenant(), version.created_by), file, version.created_at)?;
    Ok(is_held.then_some(until))
}
