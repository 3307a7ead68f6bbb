//! Decides what a viewer sees of a change, by the current permissions.
//!
//! - The viewer must be able to read the item, both where it is and where the change happened.
//!   A move shows only its readable ends.
//! - Of an item that has left the share, only its removal is shown, by the ACL that it had then.
//! - A name from before the last permission change on the item or a folder above it may never have
//!   been readable. Only the change's author and those who manage the permissions see it.
//! - A token that is limited to a folder sees only what certainly happened inside that folder.
//! - A guest sees only what happened within its history.

use std::collections::BTreeMap;
use std::rc::Rc;

use node_base::{FolderId, Name, Permission};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{Arrivals, Change, ChangeKind, LastChanges, VisibilityChanges};
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Parent};
use raft_schema::table::link::Sender;
use raft_schema::tables::{Reader, TableError};

use super::{Event, FolderPath};
use crate::access::{FolderFilter, Verdict, Viewer, history};
use crate::query::{feed, link};

/// A folder of the share, or its root, as it is now.
struct Folder<'a> {
    filter: FolderFilter<'a>,
    path: FolderPath,
    verdict: Verdict,
    is_trashed: bool,
    /// Whether it is the subject or below it.
    is_in_subject: bool,
    /// The last change to its ACL or location, or to those of a folder above it.
    access_changed: u64,
}

impl Folder<'_> {
    fn readable_path(&self) -> Option<FolderPath> {
        may_read(self.verdict).then(|| self.path.clone())
    }
}

fn may_read(verdict: Verdict) -> bool {
    verdict.mask().contains(Permission::Read)
}

pub(super) struct Visibility<'a> {
    tables: &'a dyn Reader,
    viewer: &'a Viewer,
    subject: &'a Chain,
    root: Rc<Folder<'a>>,
    /// `None` for a folder that has left the share.
    folders: BTreeMap<FolderId, Option<Rc<Folder<'a>>>>,
    /// The number of items and folders that were evaluated.
    pub(super) lookups: usize,
}

impl<'a> Visibility<'a> {
    pub(super) fn new(
        tables: &'a dyn Reader,
        viewer: &'a Viewer,
        subject: &'a Chain,
    ) -> Result<Self, TableError> {
        let chain = Chain { items: Vec::new(), ..subject.clone() };
        let last = table::get::<VisibilityChanges>(
            tables,
            &(viewer.tenant(), chain.share_id, chain.target()),
        )?;
        let root = Rc::new(Folder {
            filter: FolderFilter::of(tables, viewer, &chain)?,
            path: Vec::new(),
            verdict: viewer.verdict(tables, &chain)?,
            is_trashed: false,
            is_in_subject: subject.items.is_empty(),
            access_changed: last.unwrap_or_default().acl,
        });
        Ok(Self { tables, viewer, subject, root, folders: BTreeMap::new(), lookups: 0 })
    }

    /// Returns `None` for a change that is hidden or does not concern the subject.
    pub(super) fn event(
        &mut self,
        number: u64,
        change: &Change,
    ) -> Result<Option<Event>, TableError> {
        // Who joins a group is not part of a share's history.
        let is_of_group =
            change.before.as_ref().is_some_and(|before| before.group_change.is_some());
        if is_of_group || change.kind == ChangeKind::Attributes || !self.concerns_subject(change)? {
            return Ok(None);
        }
        self.lookups += usize::from(self.viewer.is_guest());
        if !history::shows_change(self.tables, self.viewer, self.subject.share_id, change)? {
            return Ok(None);
        }
        let Target::Item(id) = change.target else {
            return Ok(Some(bare_event(change, &self.subject.share.name, true)));
        };
        let Some((item, home)) = self.locate(id)? else { return self.removal(number, change) };
        let verdict = home.filter.verdict(self.tables, id, &item)?;
        if !may_read(verdict) || number < self.arrival(id)? {
            return Ok(None);
        }
        let to = self.readable_in((id, &item), number, change.parent)?;
        let from = match &change.old {
            Some((parent, _)) => self.readable_in((id, &item), number, *parent)?,
            None => None,
        };
        let is_subject = change.target == self.subject.target();
        if !to.iter().chain(&from).any(|folder| is_subject || folder.is_in_subject) {
            return Ok(None);
        }
        self.note_override(verdict);
        let last = self.last_changes(id)?;
        let shows_name = |folder: &Option<Rc<Folder<'_>>>| {
            folder.as_ref().is_some_and(|folder| {
                number >= folder.access_changed.max(last.acl).max(last.principals)
                    || self.sees_old_names(change, verdict)
            })
        };
        let name = change.name.as_ref().filter(|_| shows_name(&to)).unwrap_or(&item.name);
        let is_available = item.state == ItemState::Live && !home.is_trashed;
        let mut event = bare_event(change, name.as_str(), is_available);
        event.sender = self.sender(change)?;
        event.folder = to.and_then(|folder| folder.readable_path());
        if let Some((parent, old_name)) = &change.old {
            event.old_name = (shows_name(&from) && old_name != name).then(|| old_name.clone());
            let from = from.filter(|_| *parent != change.parent);
            event.old_folder = from.and_then(|folder| folder.readable_path());
        }
        Ok(Some(event))
    }

    /// Returns the visitor who made a change, unless a user did.
    pub(super) fn sender(&self, change: &Change) -> Result<Option<Sender>, TableError> {
        match (change.kind, change.target) {
            (ChangeKind::Created, Target::Item(id)) => {
                link::sender_at(self.tables, self.viewer.tenant(), id, change.at)
            }
            _ => Ok(None),
        }
    }

    fn concerns_subject(&mut self, change: &Change) -> Result<bool, TableError> {
        match (self.subject.target(), change.target) {
            (subject, target) if subject == target => return Ok(true),
            (Target::Item(ItemId::File(_)), _) | (_, Target::Share(_)) => return Ok(false),
            _ => {}
        }
        for parent in change.old.iter().map(|old| old.0).chain([change.parent]) {
            if self.folder(parent)?.is_some_and(|folder| folder.is_in_subject) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn removal(&mut self, number: u64, change: &Change) -> Result<Option<Event>, TableError> {
        let (ChangeKind::Deleted, Some(acl), Some(folder)) =
            (change.kind, &change.before, self.folder(change.parent)?)
        else {
            return Ok(None);
        };
        let is_owner = acl.owner == Some(self.viewer.user());
        let is_visible = may_read(folder.verdict)
            && folder.filter.may_read_with(self.tables, &acl.entries, acl.inherits)?
                [usize::from(is_owner)]
            && (number >= folder.access_changed || self.sees_old_names(change, folder.verdict));
        if !is_visible || !self.was_inside(number, change.parent)? {
            return Ok(None);
        }
        self.note_override(folder.verdict);
        // The item's own ACL may have excluded the administrator.
        if self.viewer.bypasses_acls() && !(acl.inherits && acl.entries.is_empty()) {
            self.viewer.note_below(self.subject.target());
        }
        let event = bare_event(change, change.name.as_ref().map_or("", Name::as_str), false);
        Ok(Some(Event { folder: folder.readable_path(), ..event }))
    }

    fn sees_old_names(&self, change: &Change, verdict: Verdict) -> bool {
        change.by == Some(self.viewer.user())
            || verdict.uncapped().contains(Permission::ManagePermissions)
    }

    fn note_override(&self, verdict: Verdict) {
        if verdict.is_override(Permission::Read) {
            self.viewer.note_below(self.subject.target());
        }
    }

    /// Returns the folder if the item is in it, or if the viewer could find the item there.
    fn readable_in(
        &mut self,
        (id, item): (ItemId, &Item),
        number: u64,
        parent: Parent,
    ) -> Result<Option<Rc<Folder<'a>>>, TableError> {
        let Some(folder) = self.folder(parent)? else { return Ok(None) };
        let is_readable = parent == item.parent
            || (may_read(folder.verdict)
                && may_read(folder.filter.verdict(self.tables, id, item)?));
        let is_root = self.viewer.root_item() == Some(id);
        Ok((is_readable && (is_root || self.was_inside(number, parent)?)).then_some(folder))
    }

    fn was_inside(&mut self, number: u64, folder: Parent) -> Result<bool, TableError> {
        self.lookups += usize::from(self.viewer.root_item().is_some());
        feed::was_inside(self.tables, self.viewer, (self.subject.share_id, number), folder)
    }

    /// Returns an item and its folder, unless it has left the share.
    fn locate(&mut self, id: ItemId) -> Result<Option<(Item, Rc<Folder<'a>>)>, TableError> {
        self.lookups += 1;
        match table::get::<Items>(self.tables, &(self.viewer.tenant(), id))? {
            Some(item)
                if item.share == self.subject.share_id && item.state != ItemState::Purging =>
            {
                Ok(self.folder(item.parent)?.map(|folder| (item, folder)))
            }
            _ => Ok(None),
        }
    }

    fn folder(&mut self, parent: Parent) -> Result<Option<Rc<Folder<'a>>>, TableError> {
        let Some(folder_id) = parent else { return Ok(Some(Rc::clone(&self.root))) };
        if let Some(known) = self.folders.get(&folder_id) {
            return Ok(known.clone());
        }
        self.folders.insert(folder_id, None);
        let id = ItemId::Folder(folder_id);
        let Some((item, above)) = self.locate(id)? else { return Ok(None) };
        let verdict = above.filter.verdict(self.tables, id, &item)?;
        let is_root = self.viewer.root_item() == Some(id);
        let mut path = if is_root { Vec::new() } else { above.path.clone() };
        path.push(may_read(verdict).then(|| item.name.as_str().to_owned()));
        let folder = Rc::new(Folder {
            filter: above.filter.descend(self.tables, folder_id, &item)?,
            path,
            verdict,
            is_trashed: above.is_trashed || item.state != ItemState::Live,
            is_in_subject: above.is_in_subject || Target::Item(id) == self.subject.target(),
            access_changed: above
                .access_changed
                .max(self.last_changes(id)?.last())
                .max(self.arrival(id)?),
        });
        self.folders.insert(folder_id, Some(Rc::clone(&folder)));
        Ok(Some(folder))
    }

    fn last_changes(&self, id: ItemId) -> Result<LastChanges, TableError> {
        let key = (self.viewer.tenant(), self.subject.share_id, Target::Item(id));
        Ok(table::get::<VisibilityChanges>(self.tables, &key)?.unwrap_or_default())
    }

    fn arrival(&self, id: ItemId) -> Result<u64, TableError> {
        Ok(table::get::<Arrivals>(self.tables, &(self.viewer.tenant(), id))?.unwrap_or(0))
    }
}

fn bare_event(change: &Change, name: &str, is_available: bool) -> Event {
    let Change { id, target, kind, by, at, .. } = *change;
    let (name, old_name, folder, old_folder) = (name.to_owned(), None, None, None);
    let (sender, assistant) = (None, None);
    Event {
        id,
        target,
        kind,
        by,
        sender,
        assistant,
        at,
        name,
        old_name,
        folder,
        old_folder,
        is_available,
    }
}
