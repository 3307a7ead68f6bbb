//! Lists what a share has or had, so that a client can recognize an old copy of its files.
//!
//! The viewer names no content and no path, so the listing cannot confirm a guess. It has only what
//! snapshots, version lists, the trash and the change feed show the same viewer.
//!
//! It reads the change log backwards for former places, walks the tree with its trash, and then
//! reads the newer rows of the log. Those name the items that the walk may have missed.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use node_base::{Name, Sha256, ShareId, VersionId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Entry, Target};
use raft_schema::table::change::{ChangeKind, Changes};
use raft_schema::table::item::{
    Body, Checksum, Children, Content, Item, ItemId, ItemState, Items, Parent, TrashedChildren,
    Version, Versions, folder_of,
};
use raft_schema::tables::{Reader, TableError};

use super::entry::{self, Report, Row};
use super::{ReaderAccess, Stream, Visibility};
use crate::access::{Viewer, history};
use crate::query::denied::Denied;

/// The children that one scan reads.
const SCAN_ROWS: usize = 64;
/// The former names of further purged items are left out.
const PURGED_MAX: usize = 1_000;

/// A name in a folder of the listed share.
pub type ItemPlace = (Parent, Name);

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PastEntry {
    /// An item as it is now. A later entry replaces an earlier one.
    Item(PastItem),
    /// A place that an item has left.
    Former(ItemId, ItemPlace),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastItem {
    pub id: ItemId,
    /// `None` if the item has left the share, or the viewer cannot read its folder.
    pub place: Option<ItemPlace>,
    /// It was deleted itself, and not only with a folder.
    pub is_deleted: bool,
    /// It has a deny entry or does not inherit, or its folder's readers are unknown.
    pub is_restricted: bool,
    /// The id, size and checksum of each version, the current one first.
    pub versions: Vec<(VersionId, u64, Option<Sha256>)>,
}

#[derive(Debug, Clone)]
enum Task {
    /// An item with all below it. `true` if it is the top of what has left the share.
    Item(ItemId, bool),
    /// A folder's live children, from this key on.
    Children(ShareId, Parent, String),
    /// A folder's children in the trash, from this one on.
    Trashed(ShareId, Parent, Option<ItemId>),
}

/// The position of a listing. It can continue in any later read view.
#[derive(Debug, Clone)]
pub struct ShareHistory {
    share: ShareId,
    /// The unread rows from before the listing began.
    older_rows: Range<u64>,
    next_newer_row: u64,
    has_walked: bool,
    tasks: Vec<Task>,
    /// The restricted items that were listed although they are gone.
    purged: BTreeSet<ItemId>,
    /// The shares that were entered, and those in which an administrator's override was noted.
    entered: BTreeSet<ShareId>,
    audited: BTreeSet<ShareId>,
}

impl ShareHistory {
    /// # Errors
    /// Refused when the viewer can read nothing in the share.
    pub fn begin(tables: &dyn Reader, viewer: &Viewer, share: ShareId) -> Result<Self, Denied> {
        super::require_visible(tables, viewer, share)?;
        let log = super::head(tables, viewer, Stream::Share(share))?;
        Ok(Self {
            share,
            older_rows: log.forgotten + 1..log.last + 1,
            next_newer_row: log.last + 1,
            has_walked: false,
            tasks: Vec::new(),
            purged: BTreeSet::new(),
            entered: [share].into(),
            audited: BTreeSet::new(),
        })
    }

    /// Examines about `limit` rows. Returns their entries, and whether the listing continues.
    pub fn page(
        &mut self,
        tables: &dyn Reader,
        viewer: &Viewer,
        limit: usize,
    ) -> Result<(Vec<PastEntry>, bool), TableError> {
        let (mut reader, mut entries) = (ReaderAccess::new(tables, viewer), Vec::new());
        let (mut rows, mut has_more) = (0, true);
        while has_more && rows < limit {
            rows += 1;
            if let Some(task) = self.tasks.pop() {
                rows += self.perform(&mut reader, task, &mut entries)?;
            } else if let Some(number) = self.older_rows.next_back() {
                self.read_row(&mut reader, number, &mut entries)?;
            } else if !std::mem::replace(&mut self.has_walked, true) {
                match viewer.root_item() {
                    Some(id) => self.tasks.push(Task::Item(id, false)),
                    None => self.enter(self.share, None),
                }
            } else {
                has_more = self.read_row(&mut reader, self.next_newer_row, &mut entries)?;
                self.next_newer_row += 1;
            }
        }
        for &share in &self.entered {
            if reader.used_override(share) && self.audited.insert(share) {
                viewer.note_below(Target::Share(share));
            }
        }
        Ok((entries, has_more))
    }

    fn enter(&mut self, share: ShareId, folder: Parent) {
        self.tasks.push(Task::Trashed(share, folder, None));
        self.tasks.push(Task::Children(share, folder, String::new()));
    }

    /// Returns how many further rows it has read.
    fn perform(
        &mut self,
        reader: &mut ReaderAccess<'_>,
        task: Task,
        entries: &mut Vec<PastEntry>,
    ) -> Result<usize, TableError> {
        let (tables, tenant) = (reader.tables, reader.viewer.tenant());
        let (children, rest): (Vec<ItemId>, _) = match task {
            Task::Item(id, has_left) => return self.visit(reader, id, has_left, entries),
            Task::Children(share, folder, from) => {
                let (prefix, from) = ((tenant, share, folder), (tenant, share, folder, from));
                let mut rows =
                    table::range::read::<Children>(tables, &prefix, Some(&from), false, SCAN_ROWS)?;
                let next = if rows.len() == SCAN_ROWS { rows.pop() } else { None };
                let rest = next.map(|(key, _)| Task::Children(share, folder, key.3));
                (rows.into_iter().map(|(_, child)| child.item).collect(), rest)
            }
            Task::Trashed(share, folder, from) => {
                let (prefix, from) =
                    ((tenant, share, folder), from.map(|id| (tenant, share, folder, id)));
                let mut rows = table::range::read::<TrashedChildren>(
                    tables,
                    &prefix,
                    from.as_ref(),
                    false,
                    SCAN_ROWS,
                )?;
                let next = if rows.len() == SCAN_ROWS { rows.pop() } else { None };
                let rest = next.map(|(key, ())| Task::Trashed(share, folder, Some(key.3)));
                (rows.into_iter().map(|(key, ())| key.3).collect(), rest)
            }
        };
        self.tasks.extend(rest);
        self.tasks.extend(children.iter().map(|id| Task::Item(*id, false)));
        Ok(children.len())
    }

    fn visit(
        &mut self,
        reader: &mut ReaderAccess<'_>,
        id: ItemId,
        has_left: bool,
        entries: &mut Vec<PastEntry>,
    ) -> Result<usize, TableError> {
        let Some(item) = load(reader, id)? else { return Ok(0) };
        self.entered.insert(item.share);
        let visibility = reader.item(id, &item)?.visibility;
        if visibility != Visibility::Nothing && matches!(id, ItemId::Folder(_)) {
            self.enter(item.share, folder_of(id));
        }
        if visibility != Visibility::Itself {
            return Ok(0);
        }
        let mut restricts = !item.inherits;
        if item.has_own_entries {
            let key = (reader.viewer.tenant(), Target::Item(id));
            restricts |= denies(&table::get::<Acls>(reader.tables, &key)?.unwrap_or_default());
        }
        let parent = item.parent.filter(|_| reader.viewer.root_item() != Some(id));
        let is_placed = !has_left && is_readable(reader, parent)?;
        let (versions, rows) = versions(reader, id, &item)?;
        entries.push(PastEntry::Item(PastItem {
            id,
            is_deleted: item.state != ItemState::Live,
            is_restricted: restricts || !is_placed,
            place: is_placed.then_some((parent, item.name)),
            versions,
        }));
        Ok(rows)
    }

    /// Returns whether the log has the row.
    fn read_row(
        &mut self,
        reader: &mut ReaderAccess<'_>,
        number: u64,
        entries: &mut Vec<PastEntry>,
    ) -> Result<bool, TableError> {
        let (tables, viewer, share) = (reader.tables, reader.viewer, self.share);
        let Some(change) = table::get::<Changes>(tables, &(viewer.tenant(), share, number))? else {
            return Ok(false);
        };
        let is_deletion = change.kind == ChangeKind::Deleted;
        let is_relocation =
            is_deletion || change.old.is_some() || change.kind == ChangeKind::Restored;
        let Target::Item(id) = change.target else { return Ok(true) };
        if !is_relocation || viewer.root_item() == Some(id) {
            return Ok(true);
        }
        let (row, item) = (Row { share, number, change: &change }, load(reader, id)?);
        let has_left = item.as_ref().is_none_or(|item| item.share != share);
        let is_visible = match &item {
            Some(item) => reader.item(id, item)?.visibility == Visibility::Itself,
            None => false,
        };
        let is_unwalked = if has_left { is_deletion && is_visible } else { self.has_walked };
        if is_unwalked {
            self.tasks.push(Task::Item(id, has_left));
        }
        // A restore may have put it elsewhere.
        let is_displaced = is_visible && item.is_some_and(|item| item.parent != change.parent);
        let place = match (&change.old, &change.name) {
            (_, Some(name)) if is_deletion && (has_left || is_displaced) => {
                (change.parent, name.clone())
            }
            (Some(old), _) if is_visible || self.purged.contains(&id) => old.clone(),
            (_, _) => return Ok(true),
        };
        let was_readable = match is_deletion {
            true => matches!(entry::classify(reader, row)?, Some(Report::Visible { .. })),
            false => entry::was_readable_in(reader, row, place.0)?,
        };
        if !was_readable
            || !is_readable(reader, place.0)?
            || !history::shows_change(tables, viewer, share, &change)?
        {
            return Ok(true);
        }
        // In a deletion, `subtree` says that an item below had permissions of its own.
        let was_restricted = change.subtree
            || change.before.as_ref().is_some_and(|acl| !acl.inherits || denies(&acl.entries));
        if is_visible || !is_deletion {
            entries.push(PastEntry::Former(id, place));
        } else if was_restricted {
            self.purged.extend((self.purged.len() < PURGED_MAX).then_some(id));
            let (place, versions) = (Some(place), Vec::new());
            let item = PastItem { id, place, is_deleted: true, is_restricted: true, versions };
            entries.push(PastEntry::Item(item));
        }
        Ok(true)
    }
}

fn load(reader: &ReaderAccess<'_>, id: ItemId) -> Result<Option<Item>, TableError> {
    let item = table::get::<Items>(reader.tables, &(reader.viewer.tenant(), id))?;
    Ok(item.filter(|item| item.state != ItemState::Purging))
}

fn denies(entries: &[Entry]) -> bool {
    entries.iter().any(|entry| entry.effect == Effect::Deny)
}

/// Returns whether the viewer may know a folder's id. A share's root has none.
fn is_readable(reader: &mut ReaderAccess<'_>, folder: Parent) -> Result<bool, TableError> {
    let Some(id) = folder.map(ItemId::Folder) else { return Ok(true) };
    let Some(item) = load(reader, id)? else { return Ok(false) };
    Ok(reader.item(id, &item)?.visibility == Visibility::Itself)
}

type VersionList = Vec<(VersionId, u64, Option<Sha256>)>;

/// Returns the versions within the viewer's history, and how many rows were read.
fn versions(
    reader: &ReaderAccess<'_>,
    id: ItemId,
    item: &Item,
) -> Result<(VersionList, usize), TableError> {
    let (ItemId::File(file), Body::File(body)) = (id, &item.body) else {
        return Ok((Vec::new(), 0));
    };
    let (tables, viewer) = (reader.tables, reader.viewer);
    let mut start = None;
    if viewer.is_guest() {
        let Some(chain) = Chain::of(tables, viewer.tenant(), id)? else {
            return Ok((Vec::new(), 0));
        };
        start = Some(history::start(tables, viewer, &chain)?);
    }
    let (mut found, mut rows) = (VersionList::new(), 0);
    table::scan_back::<Versions>(tables, &(viewer.tenant(), file), &mut |_, version| {
        rows += 1;
        if start.is_none_or(|start| start.shows_version(&version)) {
            let at = if version.id == body.version_id { 0 } else { found.len() };
            found.insert(at, (version.id, version.size, checksum(&version)));
        }
        ControlFlow::Continue(())
    })?;
    Ok((found, rows))
}

fn checksum(version: &Version) -> Option<Sha256> {
    match (version.checksum, &version.content) {
        (Checksum::Pending(hash) | Checksum::Verified(hash) | Checksum::Mismatch(hash), _) => {
            Some(hash)
        }
        (Checksum::Unknown, Content::Inline(chunks)) if chunks.len() == 1 => Some(chunks[0].hash),
        (Checksum::Unknown, _) => None,
    }
}
