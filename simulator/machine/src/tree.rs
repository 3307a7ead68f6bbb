//! The inodes and names of a simulated file system. Changes of names reach the disk in order, as
//! through a journal, and independently of the files' contents.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::ops::{Index, IndexMut};
use std::path::{Component, Path, PathBuf};

use api_sync_engine::host::{FileType, Inode, Stat};
use simulator_world::Chance;

use crate::MachineOptions;
use crate::content::Content;

const NAME_BYTES_MAX: usize = 255;

/// Unlike an inode number, it is never reused.
pub(crate) type ItemId = usize;
const ROOT: ItemId = 0;

/// A name in a folder.
#[derive(Clone)]
pub(crate) struct Link {
    pub(crate) folder: ItemId,
    pub(crate) name: String,
}

/// New names for some items, which take effect together. `None` unlinks an item.
pub(crate) type Relinks = Vec<(ItemId, Option<Link>)>;

#[derive(Default)]
pub(crate) struct Item {
    pub(crate) inode: Inode,
    pub(crate) is_folder: bool,
    pub(crate) link: Option<Link>,
    /// By name, which is in lower case if the file system folds case.
    pub(crate) children: BTreeMap<String, ItemId>,
    pub(crate) content: Content,
    pub(crate) extended_attributes: BTreeMap<String, Vec<u8>>,
}

impl Item {
    pub(crate) fn name(&self) -> &str {
        self.link.as_ref().map_or("", |link| &link.name)
    }

    pub(crate) fn stat(&self) -> Stat {
        let attributes = self.content.attributes;
        Stat {
            file_type: if self.is_folder { FileType::Folder } else { FileType::File },
            inode: self.inode,
            size: self.content.bytes().len() as u64,
            modified: attributes.modified,
            changed: Some(attributes.changed),
            links: self.link.is_some().into(),
            executable: attributes.executable,
            is_placeholder: attributes.is_placeholder,
        }
    }
}

struct JournalEntry {
    undo: Relinks,
    folders: Vec<ItemId>,
}

pub(crate) struct Tree {
    pub(crate) options: MachineOptions,
    items: Vec<Item>,
    /// The changes of names that are not durable yet.
    journal: Vec<JournalEntry>,
    free_numbers: BTreeSet<u64>,
    /// Removed items whose content is kept, because a power loss could bring them back.
    released: Vec<ItemId>,
}

impl Index<ItemId> for Tree {
    type Output = Item;

    fn index(&self, id: ItemId) -> &Item {
        &self.items[id]
    }
}

impl IndexMut<ItemId> for Tree {
    fn index_mut(&mut self, id: ItemId) -> &mut Item {
        &mut self.items[id]
    }
}

impl Tree {
    pub(crate) fn new(options: MachineOptions) -> Self {
        let (items, journal, free_numbers, released) = Default::default();
        let mut tree = Self { options, items, journal, free_numbers, released };
        tree.allocate(true, 1);
        tree
    }

    /// Creates an item that has no name yet.
    pub(crate) fn allocate(&mut self, is_folder: bool, now: i64) -> ItemId {
        let id = self.items.len();
        let reused = self.free_numbers.pop_first().filter(|_| self.options.reuses_inodes);
        let born = if self.options.lacks_birth_times { 0 } else { now };
        let inode = Inode { number: reused.unwrap_or(id as u64 + 2), born };
        self.items.push(Item { inode, is_folder, ..Item::default() });
        self[id].content.touch(now);
        id
    }

    /// Frees an item that has no open handle, unless it has a name.
    pub(crate) fn release(&mut self, id: ItemId) {
        if id != ROOT && self[id].link.is_none() {
            self.free_numbers.insert(self[id].inode.number);
            self.released.push(id);
        }
    }

    pub(crate) fn renumber(&mut self, folder: &Path, chance: &Chance) {
        let is_below = |id: &ItemId| {
            self.path(*id).is_some_and(|path| path != folder && path.starts_with(folder))
        };
        let items = Vec::from_iter((0..self.items.len()).filter(is_below));
        for (at, &item) in items.iter().enumerate().skip(1) {
            let other = items[chance.range(0..at as u64 + 1) as usize];
            let numbers = (self[other].inode.number, self[item].inode.number);
            (self[item].inode.number, self[other].inode.number) = numbers;
        }
    }

    pub(crate) fn used_bytes(&self) -> u64 {
        let linked = self.items.iter().filter(|item| item.link.is_some());
        linked.map(|item| item.content.bytes().len() as u64).sum()
    }

    pub(crate) fn placeholders(&self) -> Vec<ItemId> {
        (0..self.items.len()).filter(|&id| self[id].content.attributes.is_placeholder).collect()
    }

    pub(crate) fn is_on_synced_volume(&self, id: ItemId) -> bool {
        let is_below = |name: &str| self.ancestors(id).any(|above| self[above].name() == name);
        // The client keeps its databases in `state/sync`.
        is_below("sync") && !is_below("state")
    }

    fn key(&self, name: &str) -> String {
        self.options.name_key(name)
    }

    fn child(&self, folder: ItemId, name: &str) -> io::Result<Option<ItemId>> {
        if !self[folder].is_folder {
            return Err(ErrorKind::NotADirectory.into());
        }
        if name.len() > NAME_BYTES_MAX {
            return Err(ErrorKind::InvalidFilename.into());
        }
        let named = self[folder].children.get(&self.key(name)).copied();
        Ok(named.or_else(|| self.child_by_alias(folder, name)))
    }

    /// Of the names that share an alias, only the oldest one's is modelled.
    fn child_by_alias(&self, folder: ItemId, name: &str) -> Option<ItemId> {
        if !self.options.is_windows || !name.contains("~1") {
            return None;
        }
        let children = self[folder].children.values().copied();
        children.filter(|&id| short_alias(self[id].name()) == Some(name.to_uppercase())).min()
    }

    pub(crate) fn find(&self, path: &Path) -> io::Result<ItemId> {
        path.components().try_fold(ROOT, |at, component| match component {
            Component::Normal(name) => {
                Ok(self.child(at, &name.to_string_lossy())?.ok_or(ErrorKind::NotFound)?)
            }
            Component::ParentDir => Ok(self.ancestors(at).nth(1).unwrap_or(ROOT)),
            Component::Prefix(_) | Component::RootDir | Component::CurDir => Ok(at),
        })
    }

    pub(crate) fn find_folder(&self, path: &Path) -> io::Result<ItemId> {
        let id = self.find(path)?;
        if self[id].is_folder { Ok(id) } else { Err(ErrorKind::NotADirectory.into()) }
    }

    /// Returns the last name of a path, and the item that has it.
    pub(crate) fn locate(&self, path: &Path) -> io::Result<(Link, Option<ItemId>)> {
        let (parent, name) = path.parent().zip(path.file_name()).ok_or(ErrorKind::InvalidInput)?;
        let (folder, name) = (self.find(parent)?, name.to_string_lossy().into_owned());
        let item = self.child(folder, &name)?;
        Ok((Link { folder, name }, item))
    }

    /// Returns an item and the folders above it, innermost first.
    pub(crate) fn ancestors(&self, id: ItemId) -> impl Iterator<Item = ItemId> {
        std::iter::successors(Some(id), |&id| Some(self[id].link.as_ref()?.folder))
    }

    /// Returns `None` for an item that was removed.
    pub(crate) fn path(&self, id: ItemId) -> Option<PathBuf> {
        match &self[id].link {
            Some(link) => Some(self.path(link.folder)?.join(&link.name)),
            None => (id == ROOT).then(|| "/".into()),
        }
    }

    pub(crate) fn relink(&mut self, relinks: &Relinks, now: i64) {
        let undo = self.apply(relinks);
        let links = relinks.iter().chain(&undo).filter_map(|(_, link)| link.as_ref());
        let folders: Vec<ItemId> = links.map(|link| link.folder).collect();
        for &folder in &folders {
            self[folder].content.touch(now);
        }
        for (id, _) in relinks {
            self[*id].content.attributes.changed = now;
        }
        self.journal.push(JournalEntry { undo, folders });
    }

    /// Returns the inverse.
    fn apply(&mut self, relinks: &Relinks) -> Relinks {
        let mut undo = Vec::new();
        for (id, link) in relinks {
            let old = std::mem::replace(&mut self[*id].link, link.clone());
            if let Some(old) = &old {
                let key = self.key(&old.name);
                self[old.folder].children.remove(&key);
            }
            undo.push((*id, old));
        }
        for (id, link) in relinks {
            if let Some(link) = link {
                let key = self.key(&link.name);
                self[link.folder].children.insert(key, *id);
            }
        }
        undo
    }

    /// Makes an item durable, and the journal up to the last entry that involves it.
    pub(crate) fn sync(&mut self, id: ItemId) {
        self[id].content.sync();
        let involves = |entry: &JournalEntry| {
            entry.folders.contains(&id) || entry.undo.iter().any(|(item, _)| *item == id)
        };
        if let Some(last) = self.journal.iter().rposition(involves) {
            self.journal.drain(..=last);
        }
    }

    pub(crate) fn sync_names(&mut self) {
        self.journal.clear();
        for id in std::mem::take(&mut self.released) {
            self[id].content = Content::default();
        }
    }

    pub(crate) fn sync_all(&mut self) {
        self.sync_names();
        self.items.iter_mut().for_each(|item| item.content.sync());
    }

    pub(crate) fn lose_power(&mut self, chance: &Chance) {
        let journal = std::mem::take(&mut self.journal);
        let kept = chance.range(0..journal.len() as u64 + 1) as usize;
        for entry in journal[kept..].iter().rev() {
            self.apply(&entry.undo);
        }
        self.released.clear();
        (0..self.items.len()).for_each(|id| self.release(id));
        self.sync_names();
        for item in self.items.iter_mut().filter(|item| item.link.is_some()) {
            self.free_numbers.remove(&item.inode.number);
            item.content.lose_power(chance);
        }
    }
}

/// Returns `PROJEC~1.TXT` for `Project plan.txt`, and `None` for a name that needs no alias.
fn short_alias(name: &str) -> Option<String> {
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    let shorten = |text: &str, len| -> String {
        text.to_uppercase().chars().filter(|c| !" .".contains(*c)).take(len).collect()
    };
    let alias = format!("{}~1.{}", shorten(stem, 6), shorten(extension, 3));
    let is_long = stem.len() > 8 || extension.len() > 3 || stem.contains([' ', '.']);
    is_long.then(|| alias.trim_end_matches('.').to_owned())
}
