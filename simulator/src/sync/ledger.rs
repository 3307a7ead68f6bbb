//! The record of what users did, which the checks compare with the result.
//!
//! A file's first line has its item's number, and every write adds a line that no other write has.
//! So content can be traced into any copy, version or trash.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{Sha256, sha256};
use raft_meta::table::item::ItemId;
use simulator_machine::MachineOptions;

use super::{Tree, split};

#[derive(Clone, Default)]
pub(super) struct Ledger {
    pub(super) items: Vec<Item>,
    /// The item of each folder name, including former names, which a device may still have.
    pub(super) folders: BTreeMap<String, usize>,
    /// Every content that a user wrote.
    pub(super) contents: BTreeMap<Sha256, String>,
    /// The lines that no user overwrote or deleted, and the path at which each was written.
    pub(super) required: BTreeMap<String, String>,
    /// The devices that have excluded a folder at some time.
    pub(super) excluders: BTreeSet<usize>,
    serial: u64,
}

/// A file or folder. Its place and content are exact only if users work on different items.
#[derive(Clone, Default, Debug)]
pub(super) struct Item {
    pub(super) owner: usize,
    pub(super) role: Role,
    pub(super) parent: Option<usize>,
    pub(super) name: String,
    pub(super) content: Option<String>,
    /// Its id on the server, if it existed before the users began.
    pub(super) id: Option<ItemId>,
    /// The users who changed or moved it, or moved a folder above it.
    pub(super) changed_by: BTreeSet<usize>,
    pub(super) deleted_by: BTreeSet<usize>,
    pub(super) changes: BTreeSet<Change>,
    pub(super) changes_by_user: BTreeMap<usize, BTreeSet<Change>>,
    /// A user has given one of its conflict copies an ordinary name.
    pub(super) has_kept_copy: bool,
    /// It is the restricted folder, or has been in it.
    pub(super) was_restricted: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) enum Role {
    #[default]
    Ordinary,
    /// A folder that the last user may not read.
    Restricted,
    /// A folder in which all users work, and which its owner only renames.
    Shared,
    /// No user changes, moves or deletes it.
    Fixed,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Change {
    Edited,
    /// It got a new inode and new content.
    Saved,
    Moved,
    /// A folder above it was renamed or moved.
    Carried,
    /// It went to the other share, alone or with a folder.
    Crossed,
    /// It was outside the synced folders for a while.
    Left,
}

impl Item {
    /// Returns whether a client on this machine has the evidence to recognize the item, even if it
    /// sees all of its changes in one scan.
    pub(super) fn is_recognizable(&self, machine: &MachineOptions) -> bool {
        use Change::{Carried, Crossed, Edited, Left, Moved, Saved};
        let any = |changes: &[Change]| changes.iter().any(|it| self.changes.contains(it));
        // Each synced folder has its own watcher, so none pairs the ends of a move between two.
        let is_watched = !machine.splits_renames && machine.event_delay_max.is_zero();
        let has_unseen_move = any(&[Crossed, Left]) || any(&[Moved]) && !is_watched;
        if any(&[Saved]) && has_unseen_move || any(&[Left]) && any(&[Moved, Crossed]) {
            return false;
        }
        // Two files that are created in the same tick can have the same inode and birth time.
        let repeats_inodes = machine.reuses_inodes && machine.time_step.as_millis() > 100;
        if repeats_inodes && (any(&[Saved]) || self.id.is_none()) {
            return false;
        }
        let has_same_content = self.content.is_some() && !any(&[Edited, Saved]);
        !machine.lacks_birth_times
            || !any(&[Crossed, Left]) && (has_same_content || !any(&[Moved, Carried]))
    }
}

/// Returns the item whose content this is.
pub(super) fn item_of(content: &str) -> Option<usize> {
    content.strip_prefix("item-")?.get(..3)?.parse().ok()
}

impl Ledger {
    /// Returns a number that has not been used for a name or a line.
    pub(super) fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }

    pub(super) fn next_line(&mut self) -> String {
        format!("write-{:04}\n", self.next_serial())
    }

    /// Returns new content for an item. An edit keeps the size, which makes it hard to notice.
    /// Items differ in size, because without birth times nothing else may distinguish them.
    pub(super) fn next_content(&mut self, item: usize) -> String {
        format!("item-{item:03}{}\n{}", ".".repeat(item), self.next_line())
    }

    /// Returns the item of an entry in a device's tree.
    pub(super) fn find(&self, path: &str, content: Option<&str>) -> Option<usize> {
        match content {
            Some(content) => item_of(content),
            None => self.folders.get(split(path).1).copied(),
        }
    }

    pub(super) fn place(&mut self, item: usize, path: &str) {
        let (folder, name) = split(path);
        let parent = self.find(folder, None);
        name.clone_into(&mut self.items[item].name);
        if self.items[item].content.is_none() {
            self.folders.insert(name.to_owned(), item);
        }
        self.set_parent(item, parent);
    }

    pub(super) fn set_parent(&mut self, item: usize, parent: Option<usize>) {
        self.items[item].parent = parent;
        let Some(top) = self.items.iter().position(|it| it.role == Role::Restricted) else {
            return;
        };
        for number in 0..self.items.len() {
            self.items[number].was_restricted |= self.is_within(number, top);
        }
    }

    /// Records a file's content, of which the last line is new.
    pub(super) fn record_write(&mut self, item: usize, path: &str, content: &str) {
        self.required.extend(content.lines().last().map(|line| (line.to_owned(), path.to_owned())));
        self.add_content(content);
        self.items[item].content = Some(content.to_owned());
    }

    /// Lets the server's view show this content.
    pub(super) fn add_content(&mut self, content: &str) {
        self.contents.insert(sha256(content.as_bytes()), content.to_owned());
    }

    pub(super) fn record_change(&mut self, item: usize, user: usize, change: Change) {
        self.items[item].changed_by.insert(user);
        self.items[item].changes.insert(change);
        self.items[item].changes_by_user.entry(user).or_default().insert(change);
    }

    /// Takes the ids from a server that has all changes, and forgets those changes.
    pub(super) fn record_synced(&mut self, ids: &BTreeMap<String, ItemId>) {
        for number in 0..self.items.len() {
            let id = self.path(number).and_then(|it| ids.get(&it).copied());
            let item = &mut self.items[number];
            item.id = id;
            (item.changed_by, item.changes, item.changes_by_user) = Default::default();
        }
    }

    /// Returns whether `item` is `top` or lies below it.
    pub(super) fn is_within(&self, item: usize, top: usize) -> bool {
        let ancestors = std::iter::successors(Some(item), |it| self.items[*it].parent);
        ancestors.take(self.items.len()).any(|it| it == top)
    }

    /// Records that a user overwrote or deleted this content.
    pub(super) fn discard(&mut self, content: &str) {
        for line in content.lines() {
            self.required.remove(line);
        }
    }

    /// Returns an item's path, unless it was deleted.
    pub(super) fn path(&self, item: usize) -> Option<String> {
        let (mut names, mut next) = (Vec::new(), Some(item));
        while let Some(item) = next.map(|item| &self.items[item]) {
            // A client that undoes a move can lead its user into a cycle.
            if !item.deleted_by.is_empty() || names.len() > self.items.len() {
                return None;
            }
            names.insert(0, item.name.as_str());
            next = item.parent;
        }
        Some(names.join("/"))
    }

    /// Returns the result of all actions, for users who do not contend.
    pub(super) fn expected(&self) -> Tree {
        let items = self.items.iter().enumerate();
        items
            .filter_map(|(number, item)| Some((self.path(number)?, item.content.clone())))
            .collect()
    }
}
