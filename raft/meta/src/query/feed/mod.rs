//! The change log as each reader may follow it.
//!
//! One row of the log is at most one change for a reader ([`tell`]), so that a cursor that names a
//! row neither skips nor repeats. Rows are judged by the permissions in force now. A poll that
//! finds nothing new reads the share, its feed and the caller, however large the share.

mod cursor;
mod limit;
mod reach;
mod sight;
mod tell;
#[cfg(test)]
pub mod tests;

use std::collections::VecDeque;
use std::ops::ControlFlow;

use node_base::ShareId;
use node_base::plant::{self, Bug};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Expired, Noun, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{
    ChangeKind, Changes, Feed, ShareFeeds, TenantChanges, TenantFeeds,
};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::tables::{Reader, TableError};

use super::attribute::PageAttributes;
use super::denied::Denied;
use super::topic;
use crate::access::Viewer;
use cursor::Position;
pub(crate) use limit::was_inside;
pub use reach::{CursorReach, cursor_reach};
pub(crate) use sight::{Eyes, Sight};
pub use tell::FeedEntry;

/// Rows that one question looks at, whether the reader may be told of them or not.
const ROWS_MAX: u64 = 20_000;
/// With more of the tenant's rows to read than this, it pays to look up the reader's shares first.
const UNFILTERED_ROWS_MAX: u64 = 8;
/// A page ends when the attributes of its entries have this size.
const ATTRIBUTE_BYTES_MAX: usize = 1 << 20;
/// Rows of the tenant's order that one scan reads.
const SCAN_ROWS: usize = 128;

/// Whose changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    Share(ShareId),
    /// All that the caller may READ, in the tenant's order.
    All,
}

/// From where on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Since<'a> {
    Beginning,
    Now,
    Cursor(&'a str),
    /// The same on a node that may lag: behind a cursor that is ahead of its tables is nothing yet.
    MaybeAhead(&'a str),
}

/// A stretch of a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangesPage {
    pub changes: Vec<FeedEntry>,
    /// Continues behind this stretch.
    pub cursor: String,
    pub incarnation: u64,
    /// The number, in the stream's own order, of the last row that was looked at.
    pub position: u64,
    pub has_more: bool,
}

/// The next changes, at most `limit`. There may be none and still be more: rows that the reader may
/// not be told of are passed over, a bounded number at a time.
///
/// # Errors
/// Refused for a cursor that is not of this stream, or too old, for a share that the reader sees
/// nothing of, and at the end of the stream if the token's folder or file was purged.
pub fn changes(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    since: Since<'_>,
    limit: usize,
) -> Result<ChangesPage, Denied> {
    let head = head(tables, viewer, stream)?;
    let from = start(tables, viewer, stream, since, &head);
    if let (Err(Denied::Refused(_)), Stream::Share(share)) = (&from, stream) {
        // Who sees nothing of a share is not told what is wrong with a cursor of it.
        require_visible(tables, viewer, share)?;
    }
    let from = from?;
    let mut eyes = Eyes::new(tables, viewer);
    let is_filtered = stream == Stream::All
        && !viewer.passes_all()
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
        let together = |told: &FeedEntry| told.at == change.at;
        if plant::on(Bug::SkipChange) && changes.last().is_some_and(together) {
            continue;
        }
        let row = tell::Row { share, number, change: &change };
        let how = limit::report(&mut eyes, row)?;
        if let Some(mut entry) = tell::tell(&mut eyes, row, how)? {
            attribute_bytes += add_attributes(&mut eyes, &mut attributes, &mut entry)?;
            changes.push(entry);
        }
    }
    for told in &changes {
        if eyes.passed(told.share) {
            viewer.note_below(Target::Share(told.share));
        }
    }
    if let Stream::Share(share) = stream
        && changes.is_empty()
    {
        require_sight(&mut eyes, share)?;
    }
    if changes.is_empty() && position == head.last {
        limit::require_root(tables, viewer)?;
    }
    let at = Position { incarnation: head.incarnation, last: position };
    Ok(ChangesPage {
        changes,
        cursor: cursor::write(tables, viewer.tenant(), stream, at)?,
        incarnation: head.incarnation,
        position,
        has_more: position < head.last,
    })
}

/// Gives an entry the current attributes of its item, and returns their size.
fn add_attributes(
    eyes: &mut Eyes<'_>,
    page: &mut PageAttributes,
    entry: &mut FeedEntry,
) -> Result<usize, TableError> {
    let (Target::Item(id), false) = (entry.target, entry.kind == ChangeKind::Deleted) else {
        return Ok(0);
    };
    let attributes = page.get(eyes.tables, eyes.viewer, id)?;
    // The entry may be about an item that has since moved out of the reader's sight.
    if !attributes.is_empty()
        && let Some(item) = table::get::<Items>(eyes.tables, &(eyes.viewer.tenant(), id))?
        && item.share == entry.share
        && eyes.item(id, &item)?.sight == Sight::Itself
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
    let from = start(tables, viewer, stream, Since::Cursor(cursor), &head)?;
    let (count, mut items) = (head.last - from, Vec::new());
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

/// What a cursor of this stream says: its incarnation and position.
///
/// # Errors
/// Refused like [`changes`] would.
pub fn read_cursor(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    text: &str,
) -> Result<(u64, u64), Denied> {
    let head = head(tables, viewer, stream)?;
    let last = start(tables, viewer, stream, Since::Cursor(text), &head)?;
    Ok((head.incarnation, last))
}

/// The cursor for a position that was agreed.
///
/// # Errors
/// Only when the tables fail.
pub fn cursor_at(
    tables: &dyn Reader,
    viewer: &Viewer,
    stream: Stream,
    (incarnation, last): (u64, u64),
) -> Result<String, TableError> {
    cursor::write(tables, viewer.tenant(), stream, Position { incarnation, last })
}

/// How far a stream reaches: its incarnation, and the number of its newest row. What a long poll
/// compares.
///
/// # Errors
/// Refused for a share that is not there.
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
            let chain = chain.ok_or(Refusal::NotFound(Noun::Share))?;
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
    let history_replaced = at.incarnation != head.incarnation;
    if history_replaced || at.last < head.forgotten {
        return Err(Refusal::Expired(Expired::Cursor { history_replaced }).into());
    }
    if at.last > head.last && !matches!(since, Since::MaybeAhead(_)) {
        return Err(cursor::refusal("is ahead of the change feed; fetch a new snapshot").into());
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

/// Refused when the reader sees nothing of a share.
///
/// # Errors
/// So it is, and when the tables fail.
pub fn require_visible(tables: &dyn Reader, viewer: &Viewer, share: ShareId) -> Result<(), Denied> {
    require_sight(&mut Eyes::new(tables, viewer), share)
}

fn require_sight(eyes: &mut Eyes<'_>, share: ShareId) -> Result<(), Denied> {
    let root = Chain::root(eyes.tables, eyes.viewer.tenant(), share)?;
    let root = root.ok_or(Refusal::NotFound(Noun::Share))?;
    match eyes.root(&root)?.sight {
        Sight::Nothing => Err(Refusal::NotFound(Noun::Share).into()),
        Sight::Below | Sight::Itself => Ok(()),
    }
}
