//! Reads the queue of content that waits for a virus scan.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{FileId, Sha256Hasher, TenantId, Timestamp};
use raft_schema::command::antivirus::{SCAN_LEASE, ScanTask};
use raft_schema::table::antivirus::{
    ContentKey, ContentScans, QueuedScans, ScanClaims, ScanPriority, ScanQueue, ScanSize,
    ScanSubject, ScanTicket, Scanners,
};
use raft_schema::table::conflict::Conflicts;
use raft_schema::table::item::{Content, ManifestPages, Version, Versions};
use raft_schema::table::range::RowCursor;
use raft_schema::table::{self, Key, Table};
use raft_schema::tables::{Reader, TableError};

use crate::query::log_time;

/// Entries of one lane that a search for unclaimed ones examines.
const EXAMINED_MAX: usize = 1_000;
/// Entries in a lane of existing files at which the job waits for the scanners.
const BACKLOG_MAX: u64 = 1_000;
/// Entries of a tenant that a search for new files examines.
const NEW_FILES_MAX: usize = 10_000;

/// Iterates over the entries of one lane whose content no node is scanning, oldest first.
pub struct Unclaimed {
    entries: RowCursor<ScanQueue>,
    examined: usize,
}

impl Unclaimed {
    pub fn new(priority: ScanPriority, size: ScanSize) -> Self {
        Self { entries: RowCursor::new(&(priority.lane(size),)), examined: 0 }
    }

    /// `now` must not be before log time.
    pub fn next(
        &mut self,
        tables: &dyn Reader,
        now: Timestamp,
    ) -> Result<Option<ScanTicket>, TableError> {
        while self.examined < EXAMINED_MAX
            && let Some(((_, _, tenant, subject), content)) = self.entries.next(tables)?
        {
            self.examined += 1;
            let claim = table::get::<ScanClaims>(tables, &(tenant, content))?;
            // A claim with more than a lease left is from before a reset of the clock.
            if claim.is_none_or(|it| it.until <= now || it.until.since(now) > SCAN_LEASE) {
                return Ok(Some(ScanTicket { tenant, subject, content }));
            }
        }
        Ok(None)
    }
}

/// Returns whether a `ClaimScans` at the node's time `now` would claim or remove an entry.
pub fn has_claimable(
    tables: &dyn Reader,
    now: Timestamp,
    size: ScanSize,
) -> Result<bool, TableError> {
    if !super::is_enabled(tables)? {
        return Ok(false);
    }
    let now = now.max(log_time(tables)?);
    for priority in ScanPriority::ALL {
        if Unclaimed::new(priority, size).next(tables, now)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

fn count<T: Table>(tables: &dyn Reader, prefix: &impl Key, max: u64) -> Result<u64, TableError> {
    let mut count = 0;
    table::scan::<T>(tables, prefix, &mut |_, _| {
        count += 1;
        if count < max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(count.min(max))
}

/// Counts up to `max` entries of a tenant or the cluster, including the claimed ones.
pub fn queued(tables: &dyn Reader, tenant: Option<TenantId>, max: u64) -> Result<u64, TableError> {
    match tenant {
        _ if !super::is_enabled(tables)? => Ok(0),
        Some(tenant) => count::<QueuedScans>(tables, &(tenant,), max),
        None => count::<QueuedScans>(tables, &(), max),
    }
}

/// Returns the files with a queued version, except those that only the job or a rescan has queued.
/// Checks no permission.
pub fn newly_queued(tables: &dyn Reader, tenant: TenantId) -> Result<BTreeSet<FileId>, TableError> {
    let (mut files, mut examined) = (BTreeSet::new(), 0);
    table::scan_back::<QueuedScans>(tables, &(tenant,), &mut |(_, subject), entry| {
        if let ScanSubject::Version(file, _) = subject
            && entry.priority != ScanPriority::Existing
        {
            files.insert(file);
        }
        examined += 1;
        if examined < NEW_FILES_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(files)
}

/// Returns whether so many existing files are queued that the job should add no more.
pub fn has_backlog(tables: &dyn Reader) -> Result<bool, TableError> {
    let is_full = |size| {
        let lane = ScanPriority::Existing.lane(size);
        count::<ScanQueue>(tables, &(lane,), BACKLOG_MAX).map(|count| count == BACKLOG_MAX)
    };
    Ok(super::is_enabled(tables)? && (is_full(ScanSize::Small)? || is_full(ScanSize::Large)?))
}

/// Returns the content that a subject holds, if it still does.
pub fn subject_version(
    tables: &dyn Reader,
    tenant: TenantId,
    subject: ScanSubject,
) -> Result<Option<Version>, TableError> {
    match subject {
        ScanSubject::Version(file, number) => {
            table::get::<Versions>(tables, &(tenant, file, number))
        }
        ScanSubject::Conflict(conflict) => {
            Ok(table::get::<Conflicts>(tables, &(tenant, conflict))?.and_then(|row| row.content))
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PreparedScan {
    pub key: ContentKey,
    /// Equal content has a current verdict, so no scan is needed.
    pub is_known: bool,
}

/// Computes the key of claimed content, for which it reads the whole manifest. Returns `None` if
/// the content is gone or scanning is off.
pub fn prepare(
    tables: &dyn Reader,
    now: Timestamp,
    task: &ScanTask,
) -> Result<Option<PreparedScan>, TableError> {
    let ScanTicket { tenant, subject, .. } = task.ticket;
    let scanner = table::get::<Scanners>(tables, &())?.filter(|it| it.settings.is_some());
    // The pages of a manifest that no version holds may be half released.
    let held = subject_version(tables, tenant, subject)?.filter(|it| it.content == task.content);
    let (Some(scanner), Some(_)) = (scanner, held) else { return Ok(None) };
    let Some(key) = compute_key(tables, tenant, &task.content)? else { return Ok(None) };
    let is_known = match table::get::<ContentScans>(tables, &key.in_tenant(tenant))? {
        Some(verdict) => !super::state::is_aged(tables, now, &scanner, &verdict)?,
        None => false,
    };
    Ok(Some(PreparedScan { key, is_known }))
}

/// Returns the key of content, for which it reads a whole manifest. Empty content has none.
pub fn compute_key(
    tables: &dyn Reader,
    tenant: TenantId,
    content: &Content,
) -> Result<Option<ContentKey>, TableError> {
    let manifest = match content {
        Content::Inline(chunks) => return Ok(ContentKey::of(chunks)),
        Content::Paged(manifest) => *manifest,
    };
    let (mut hasher, mut last) = (Sha256Hasher::new(), None);
    table::scan::<ManifestPages>(tables, &(tenant, manifest), &mut |_, page| {
        for chunk in page.chunks.iter().flatten() {
            hasher.update(&chunk.hash.0);
            last = Some(chunk.hash);
        }
        ControlFlow::Continue(())
    })?;
    Ok(last.map(|last_chunk| ContentKey { last_chunk, digest: hasher.finish() }))
}
