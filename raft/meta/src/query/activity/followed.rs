//! Selects from the change feed what a *digest* reports: the periodic summary for a user who
//! follows a file or folder. It lists one change per item, and only what the user may see.

use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{Change, ChangeKind, Changes};
use raft_schema::table::item::Items;
use raft_schema::table::notice::DIGEST_ITEMS_MAX;
use raft_schema::tables::{Reader, TableError};

use super::visibility::Visibility;
use super::{BATCH_ROWS, Event, LOOKUP_ROWS};
use crate::access::Viewer;

/// The result of reading a stretch of the feed.
#[derive(Debug, Default)]
pub(in crate::query) struct FeedScan {
    /// One change for each item: the item, what happened to it, and the change's number.
    pub(in crate::query) changes: Vec<(Target, ChangeKind, u64)>,
    /// The last change that was read, if the scan ended before the feed did.
    pub(in crate::query) stopped_at: Option<u64>,
    /// The rows that were read, with what their lookups cost.
    pub(in crate::query) cost: usize,
    /// The changes that added an item which is in the trash by now.
    undone: Vec<u64>,
}

impl FeedScan {
    /// Leaves out what was added and is gone again, also with its folder or through the viewer.
    fn finish(mut self, stopped_at: Option<u64>) -> Self {
        self.changes.retain(|(.., number)| !self.undone.contains(number));
        Self { stopped_at, ..self }
    }
}

/// Reads the feed after the change `after`, until the digest is full or `budget` rows are spent.
pub(in crate::query) fn scan(
    tables: &dyn Reader,
    viewer: &Viewer,
    subject: &Chain,
    after: u64,
    budget: usize,
) -> Result<FeedScan, TableError> {
    let prefix = (viewer.tenant(), subject.share_id);
    let mut visibility = Visibility::new(tables, viewer, subject)?;
    let (mut scan, mut position, mut scanned) = (FeedScan::default(), after, 0);
    loop {
        let start = (prefix.0, prefix.1, position.saturating_add(1));
        let rows = table::range::read::<Changes>(tables, &prefix, Some(&start), false, BATCH_ROWS)?;
        if rows.is_empty() {
            return Ok(scan.finish(None));
        }
        for ((.., number), change) in rows {
            if scan.cost >= budget || !add(&mut scan, &mut visibility, viewer, number, &change)? {
                return Ok(scan.finish(Some(position)));
            }
            (position, scanned) = (number, scanned + 1);
            scan.cost = scanned + visibility.lookups * LOOKUP_ROWS;
        }
    }
}

/// Adds a change if it is news to the viewer. Returns false if the digest has no room for it.
fn add(
    scan: &mut FeedScan,
    visibility: &mut Visibility<'_>,
    viewer: &Viewer,
    number: u64,
    change: &Change,
) -> Result<bool, TableError> {
    let known = scan.changes.iter().position(|(target, ..)| *target == change.target);
    let is_news = matches!(change.target, Target::Item(_))
        && change.kind != ChangeKind::Permissions
        && !crate::query::import::is_imported(change)
        && (change.by != Some(viewer.user()) || visibility.sender(change)?.is_some())
        && (known.is_none() || matches!(change.kind, ChangeKind::Deleted | ChangeKind::Restored));
    if !is_news {
        return Ok(true);
    }
    let Some(event) = visibility.event(number, change)? else { return Ok(true) };
    if change.kind == ChangeKind::Created && !event.is_available {
        scan.undone.push(number);
    }
    let entry = (change.target, change.kind, number);
    match known {
        // Programs create and delete temporary files all the time.
        Some(at) if (scan.changes[at].1, entry.1) == (ChangeKind::Created, ChangeKind::Deleted) => {
            scan.changes.remove(at);
        }
        Some(at) => scan.changes[at] = entry,
        None if scan.changes.len() < DIGEST_ITEMS_MAX => scan.changes.push(entry),
        None => return Ok(false),
    }
    Ok(true)
}

/// Returns up to `limit` of these changes that the viewer may see now, with current names.
pub(in crate::query) fn events(
    tables: &dyn Reader,
    viewer: &Viewer,
    subject: &Chain,
    numbers: &[u64],
    limit: usize,
) -> Result<Vec<Event>, TableError> {
    let tenant = viewer.tenant();
    let mut visibility = Visibility::new(tables, viewer, subject)?;
    let mut events = Vec::new();
    for &number in numbers.iter().take(DIGEST_ITEMS_MAX) {
        if events.len() >= limit {
            break;
        }
        let change = table::get::<Changes>(tables, &(tenant, subject.share_id, number))?;
        let Some(change) = change else { continue };
        let Some(mut event) = visibility.event(number, &change)? else { continue };
        if let (Target::Item(id), true) = (event.target, event.is_available)
            && let Some(item) = table::get::<Items>(tables, &(tenant, id))?
        {
            item.name.as_str().clone_into(&mut event.name);
        }
        events.push(event);
    }
    Ok(events)
}
