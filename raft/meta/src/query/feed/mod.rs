//! The change feed for sync clients: a share's or tenant's change log, filtered for one viewer.
//!
//! A log row yields at most one entry, so a cursor neither skips nor repeats a change. Rows are
//! checked against the current permissions. An idle poll reads a few rows, however large the share.
//! A feed's *incarnation* changes when a backup is restored, which expires its cursors.

mod cursor;
mod entry;
mod limit;
mod past;
mod reach;
#[cfg(test)]
pub mod tests;
mod visibility;

use std::collections::VecDeque;
use std::ops::ControlFlow;

use node_base::ShareId;
use node_base::plant::{self, Bug};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Expired, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{
    ChangeKind, Changes, Feed, GroupLogStarts, GroupLogs, PreviousAcl, ShareFeeds, TenantChanges,
    TenantFeeds,
};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::tables::{Reader, TableError};

use super::attribute::PageAttributes;
use super::denied::Denied;
use super::topic;
use crate::access::Viewer;
use cursor::Position;
pub use entry::FeedEntry;
pub(crate) use limit::was_inside;
pub use past::{ItemPlace, PastEntry, PastItem, ShareHistory};
pub use reach::{CursorReach, cursor_reach};
pub(crate) use visibility::{ReaderAccess, Visibility};

/// The most rows that one query examines, visible or not.
const ROWS_MAX: u64 = 20_000;
/// With more of the tenant's rows to read than this, it pays to look up the reader's shares first.
const UNFILTERED_ROWS_MAX: u64 = 8;
/// A page ends when the attributes of its entries have this size.
const ATTRIBUTE_BYTES_MAX: usize = 1 << 20;
/// Rows of the tenant's order that one scan reads.
const SCAN_ROWS: usize = 128;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    Share(ShareId),
    /// All that the caller may READ, in the tenant's order.
    All,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Since<'a> {
    Beginning,
    Now,
    Cursor(&'a str),
    /// A cursor on a replica that may lag. If it is ahead of the replica, the page is empty.
    MaybeAhead(&'a str),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangesPage {
    pub changes: Vec<FeedEntry>,
    pub cursor: String,
    pub incarnation: u64,
    /// The stream's number of the last row that was examined.
    pub position: u64,
    pub has_more: bool,
}

/// Returns up to `limit` changes. A page can be empty while more follow, because it skips only a
/// bounded number of hidden rows.
///
/// # Errors
/// Refused for a foreign or expired cursor, for a share in which the viewer can read nothing, and
/// at the end of the stream if the token's folder or file was purged.
pub fn changes(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    since: Since<'_>,
    limit: usize,
) -> Result<ChangesPage, Denied> {
    let head = head(tables, viewer, stream)?;
    let (from, is_regrouped) = resume(tables, viewer, stream, since, &head)?;
    let mut reader = ReaderAccess::new(tables, viewer);
    let is_filtered = stream == Stream::All
        && !viewer.bypasses_acls()
        && head.last.saturating_sub(from) > UNFILTERED_ROWS_MAX;
    let granted = if is_filtered { topic::granted_shares(tables, viewer)? } else { None };
    let mut order = TenantOrder::default();
    let mut position = from;
    let mut changes = Vec::new();
    let (mut attributes, mut attribute_bytes) = (PageAttributes::default(), 0);
    while position < head.last
        && changes.len() < limit
        && position - from < ROWS_MAX
        && attribute_bytes < ATTRIBUTE_BYTES_MAX
    {
        position += 1;
        let place = match stream {
            Stream::Share(share) => Some((share, position)),
            Stream::All => order.take(tables, viewer, position)?,
        };
        let Some((share, number)) = place else { continue };
        let row = table::get::<Changes>(tables, &(viewer.tenant(), share, number))?;
        let Some(change) = row else { continue };
        let is_foreign = granted.as_ref().is_some_and(|shares| !shares.contains(&share));
        if is_foreign && !can_end_access(change.kind) {
            continue;
        }
        let is_simultaneous = |entry: &FeedEntry| entry.at == change.at;
        if plant::on(Bug::SkipChange) && changes.last().is_some_and(is_simultaneous) {
            continue;
        }
        let row = entry::Row { share, number, change: &change };
        let mut report = limit::classify(&mut reader, row)?;
        if is_regrouped && change.names_group() {
            report = resync(&mut reader, (stream, position), row, report.is_some(), &changes)?;
        }
        if let Some(mut entry) = entry::to_entry(&mut reader, row, report)? {
            attribute_bytes += add_attributes(&mut reader, &mut attributes, &mut entry)?;
            changes.push(entry);
        }
    }
    for entry in &changes {
        if reader.used_override(entry.share) {
            viewer.note_below(Target::Share(entry.share));
        }
    }
    if let Stream::Share(share) = stream
        && changes.is_empty()
    {
        require_access(&mut reader, share)?;
    }
    if changes.is_empty() && position == head.last {
        limit::require_root(tables, viewer)?;
    }
    let at = Position { incarnation: head.incarnation, last: position };
    let has_more = position < head.last;
    let cursor = match since {
        // This replica lacks the change from which it would compute the cursor's tag.
        Since::MaybeAhead(text) if position > head.last => text.to_owned(),
        _ => cursor::write(tables, viewer, stream, at, is_regrouped && has_more)?,
    };
    Ok(ChangesPage { changes, cursor, incarnation: head.incarnation, position, has_more })
}

/// Returns where a page starts, and whether the viewer had other groups there.
fn resume(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    since: Since<'_>,
    head: &Feed,
) -> Result<(u64, bool), Denied> {
    let from = start(tables, viewer, stream, since, head);
    if let (Err(Denied::Refused(_)), Stream::Share(share)) = (&from, stream) {
        // A cursor error would reveal that the share exists.
        require_visible(tables, viewer, share)?;
    }
    let from = from?;
    let (Since::Cursor(text) | Since::MaybeAhead(text)) = since else { return Ok((from, false)) };
    Ok((from, !viewer.bypasses_acls() && cursor::groups_differ(tables, viewer, text)?))
}

/// Makes the client list a share again, because the viewer's current groups may misjudge a row.
fn resync(
    reader: &mut ReaderAccess<'_>,
    (stream, position): (Stream, u64),
    row: entry::Row<'_>,
    is_reported: bool,
    page: &[FeedEntry],
) -> Result<Option<entry::Report>, Denied> {
    let share = row.share;
    // A share's purge has its own row.
    let Some(root) = Chain::root(reader.tables, reader.viewer.tenant(), share)? else {
        return Ok(is_reported.then_some(entry::Report::Resync));
    };
    if is_reported
        || reader.root(&root)?.visibility != Visibility::Nothing
        || page.iter().any(|entry| entry.share == share)
    {
        return Ok(Some(entry::Report::Resync));
    }
    match stream {
        // An empty page of this share is refused.
        Stream::Share(_) => Ok(None),
        Stream::All => {
            Ok(concerned_former_groups(reader, row, position)?.then_some(entry::Report::Resync))
        }
    }
}

/// Returns whether a row of a hidden share is reported with the groups that the viewer had then.
/// If those are unknown, the cursor expires, because an entry might reveal the share.
fn concerned_former_groups(
    reader: &ReaderAccess<'_>,
    row: entry::Row<'_>,
    position: u64,
) -> Result<bool, Denied> {
    let (tables, viewer) = (reader.tables, reader.viewer);
    let start = table::get::<GroupLogStarts>(tables, &(viewer.tenant(),))?;
    let log = table::get::<GroupLogs>(tables, &(viewer.tenant(), viewer.user()))?;
    let log = log.unwrap_or_default();
    if start.is_none_or(|start| position < start) || position <= log.forgotten {
        return Err(Refusal::Expired(Expired::Cursor { history_replaced: false }).into());
    }
    let later = log.entries.iter().filter(|(at, _)| *at >= position);
    let changed: Vec<_> = later.map(|(_, group)| *group).collect();
    let mut named = row.change.before.iter().flat_map(PreviousAcl::named_groups);
    if !named.any(|group| changed.contains(&group)) {
        return Ok(false);
    }
    let former = viewer.before_group_changes(&changed);
    let report = limit::classify(&mut ReaderAccess::new(tables, &former), row)?;
    Ok(report.is_some())
}

/// Gives an entry the current attributes of its item, and returns their size.
fn add_attributes(
    reader: &mut ReaderAccess<'_>,
    page: &mut PageAttributes,
    entry: &mut FeedEntry,
) -> Result<usize, TableError> {
    let (Target::Item(id), false) = (entry.target, entry.kind == ChangeKind::Deleted) else {
        return Ok(0);
    };
    let attributes = page.get(reader.tables, reader.viewer, id)?;
    // The item may have become unreadable since.
    if !attributes.is_empty()
        && let Some(item) = table::get::<Items>(reader.tables, &(reader.viewer.tenant(), id))?
        && item.share == entry.share
        && reader.item(id, &item)?.visibility == Visibility::Itself
    {
        entry.attributes = attributes;
    }
    Ok(entry.attributes.bytes())
}

/// If all changes after a cursor are creations by the viewer, and there are at most `limit`,
/// returns the created items and the cursor after them.
///
/// # Errors
/// Refused like [`changes`] would.
pub fn own_creations(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
    cursor: &str,
    limit: usize,
) -> Result<Option<(Vec<ItemId>, String)>, Denied> {
    require_visible(tables, viewer, share)?;
    let (tenant, stream) = (viewer.tenant(), Stream::Share(share));
    let head = head(tables, viewer, stream)?;
    let from = start(tables, viewer, stream, Since::MaybeAhead(cursor), &head)?;
    let Some(count) = head.last.checked_sub(from) else { return Ok(None) };
    let mut items = Vec::new();
    // The user's creations may be outside a token's limit.
    if count > limit as u64 || viewer.limit().is_some() {
        return Ok(None);
    }
    let first = (tenant, share, from + 1);
    table::scan_from::<Changes>(tables, &(tenant, share), &first, &mut |_, change| {
        let is_own = change.kind == ChangeKind::Created && change.by == Some(viewer.user());
        match change.target {
            Target::Item(id) if is_own && !change.subtree => {
                items.push(id);
                ControlFlow::Continue(())
            }
            Target::Item(_) | Target::Share(_) => ControlFlow::Break(()),
        }
    })?;
    let end = cursor_at(tables, viewer, stream, (head.incarnation, head.last))?;
    Ok((items.len() as u64 == count).then_some((items, end)))
}

/// Returns a cursor's incarnation and position. Validates it as [`changes`] does, except that one
/// ahead of the feed is invalid and not expired, because this replica may lag.
pub fn read_cursor(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    text: &str,
) -> Result<(u64, u64), Denied> {
    let head = head(tables, viewer, stream)?;
    let last = start(tables, viewer, stream, Since::MaybeAhead(text), &head)?;
    if last > head.last {
        return Err(cursor::refusal("is ahead of the change feed; fetch a new snapshot").into());
    }
    Ok((head.incarnation, last))
}

/// Returns whether a cursor proves that the cluster runs on an older copy of its data. No cursor
/// that a client has invented or altered does. The read must be linearizable.
///
/// # Errors
/// Refused if the share does not exist.
pub fn proves_rollback(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    text: &str,
) -> Result<bool, Denied> {
    let Feed { incarnation, last, .. } = head(tables, viewer, stream)?;
    let head = Position { incarnation, last };
    Ok(cursor::follows_lost_change(tables, viewer.tenant(), (stream, head), text)?)
}

pub fn cursor_at(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    (incarnation, last): (u64, u64),
) -> Result<String, TableError> {
    cursor::write(tables, viewer, stream, Position { incarnation, last }, false)
}

/// Returns a stream's incarnation and newest position, which a long poll compares.
pub fn newest(tables: &dyn Reader, viewer: &Viewer, stream: Stream) -> Result<(u64, u64), Denied> {
    let head = head(tables, viewer, stream)?;
    Ok((head.incarnation, head.last))
}

fn head(tables: &dyn Reader, viewer: &Viewer, stream: Stream) -> Result<Feed, Denied> {
    let tenant = viewer.tenant();
    match stream {
        Stream::All => Ok(table::get::<TenantFeeds>(tables, &(tenant,))?.unwrap_or_default()),
        Stream::Share(share) => {
            let chain = Chain::root(tables, tenant, share)?;
            let chain = chain.ok_or(Refusal::NotFound(ResourceKind::Share))?;
            let feed = table::get::<ShareFeeds>(tables, &(tenant, share))?.unwrap_or_default();
            Ok(Feed { incarnation: chain.share.incarnation, ..feed })
        }
    }
}

fn start(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    since: Since<'_>,
    head: &Feed,
) -> Result<u64, Denied> {
    let text = match since {
        Since::Beginning => return Ok(head.forgotten),
        Since::Now => return Ok(head.last),
        Since::Cursor(text) | Since::MaybeAhead(text) => text,
    };
    let at = cursor::read(tables, viewer.tenant(), (stream, head.incarnation), text)??;
    // The cursor is authentic, so a current replica that is behind it has lost changes.
    let is_rolled_back = at.last > head.last && !matches!(since, Since::MaybeAhead(_));
    let history_replaced = at.incarnation != head.incarnation || is_rolled_back;
    if history_replaced || at.last < head.forgotten {
        return Err(Refusal::Expired(Expired::Cursor { history_replaced }).into());
    }
    Ok(at.last)
}

/// Whether a change of this kind can concern a reader who no longer sees anything of its share.
fn can_end_access(kind: ChangeKind) -> bool {
    match kind {
        ChangeKind::Deleted | ChangeKind::Moved | ChangeKind::Permissions => true,
        ChangeKind::Created
        | ChangeKind::Updated
        | ChangeKind::Renamed
        | ChangeKind::Restored
        | ChangeKind::Attributes => false,
    }
}

/// The next rows of the tenant's order, by position.
#[derive(Default)]
struct TenantOrder(VecDeque<(u64, (ShareId, u64))>);

impl TenantOrder {
    /// Returns the share and the number of a change. Positions must be taken one after another.
    fn take(
        &mut self,
        tables: &dyn Reader,
        viewer: &Viewer,
        position: u64,
    ) -> Result<Option<(ShareId, u64)>, TableError> {
        let (tenant, rows) = (viewer.tenant(), &mut self.0);
        if rows.is_empty() {
            let from = (tenant, position);
            table::scan_from::<TenantChanges>(tables, &(tenant,), &from, &mut |key, place| {
                rows.push_back((key.1, place));
                if rows.len() < SCAN_ROWS {
                    ControlFlow::Continue(())
                } else {
                    ControlFlow::Break(())
                }
            })?;
        }
        let is_next = rows.front().is_some_and(|row| row.0 == position);
        Ok(if is_next { rows.pop_front().map(|row| row.1) } else { None })
    }
}

/// Fails with `NotFound` if the viewer can read nothing in the share.
pub fn require_visible(tables: &dyn Reader, viewer: &Viewer, share: ShareId) -> Result<(), Denied> {
    require_access(&mut ReaderAccess::new(tables, viewer), share)
}

fn require_access(reader: &mut ReaderAccess<'_>, share: ShareId) -> Result<(), Denied> {
    let root = Chain::root(reader.tables, reader.viewer.tenant(), share)?;
    let root = root.ok_or(Refusal::NotFound(ResourceKind::Share))?;
    match reader.root(&root)?.visibility {
        Visibility::Nothing => Err(Refusal::NotFound(ResourceKind::Share).into()),
        Visibility::Below | Visibility::Itself => Ok(()),
    }
}
