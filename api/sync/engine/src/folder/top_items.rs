//! Moves an item that was saved beside the synced folders into one of them. All functions block.
//!
//! The program that saved it may write to the same path again. So each move is recorded, and the
//! next item from that path continues the earlier one: a folder is merged, and a file is replaced
//! once it is uploaded, unless it has changed since. Any other item whose name is taken gets a
//! number.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use api_sync_core::{Inode, Stamp, folded, join};
use node_base::{Name, NamePolicy, Timestamp, sha256};
use serde::{Deserialize, Serialize};

use crate::failure::Failure;
use crate::folder::known::KnownFolder;
use crate::folder::registry::Registry;
use crate::folder::selection::excluded_paths;
use crate::host::Host;
use crate::local::disk::{FileStat, Kind, Reader};
use crate::local::trash::Trash;
use crate::state::StateError;
use crate::state::ledger::{self, Key, Ledger};

/// For how long after its last move a file is continued, and a folder.
const FILE_MS: i64 = 24 * 3_600_000;
const FOLDER_MS: i64 = 30 * FILE_MS;
/// The longest pause of a copy that still finds its folders.
const PLACEHOLDER_MS: i64 = 10 * 60_000;
const RECORD_BYTES_MAX: u64 = 64 << 20;
const COMPARED_BYTES: usize = 64 << 10;

/// Where an item went.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MovedItem {
    /// Its name at the top of the synced folder.
    pub name: String,
    /// It replaced an earlier file, or was merged into an earlier folder.
    pub is_update: bool,
}

/// The moves from one path.
#[derive(Default, Serialize, Deserialize)]
struct MoveRecord {
    moved_ms: i64,
    /// The empty folder that was left at the path.
    placeholder: Option<Inode>,
    /// The name and state of each entry after its move, by its former path in the item.
    entries: BTreeMap<String, (String, EntryState)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum EntryState {
    Folder(Inode),
    /// With its change time, which reveals an edit that keeps the modification time.
    File(Stamp, i64),
}

impl EntryState {
    fn of(kind: Kind) -> Option<Self> {
        match kind {
            Kind::Folder { inode } => Some(Self::Folder(inode)),
            Kind::File { seen, .. } => Some(Self::File(seen.stamp, seen.ctime_ms)),
            Kind::Other => None,
        }
    }
}

impl MoveRecord {
    fn file(host: &Host, item: &Path) -> Result<PathBuf, Failure> {
        let name = format!("{}.json", sha256(item.as_os_str().as_encoded_bytes()));
        Ok(host.state_folder()?.join("top-items").join(name))
    }

    /// Returns `None` for a record that is missing, damaged or expired.
    fn load(host: &Host, file: &Path, now: Timestamp) -> Option<Self> {
        let size = host.seen(file)?.stamp.size.min(RECORD_BYTES_MAX) as usize;
        let record: Self = serde_json::from_slice(&host.read_small(file, size).ok()??).ok()?;
        let is_folder = matches!(record.entries.get("")?.1, EntryState::Folder(_));
        let lifetime = if is_folder { FOLDER_MS } else { FILE_MS };
        (now.millis() - record.moved_ms < lifetime).then_some(record)
    }

    /// Also deletes the expired records of other items.
    fn store(&self, host: &Host, file: &Path) -> io::Result<()> {
        let home = file.parent().unwrap_or(file);
        host.make_folders(home)?;
        for entry in host.list(home)? {
            if let Ok(Kind::File { seen, .. }) = entry.kind
                && self.moved_ms - seen.ctime_ms > FOLDER_MS
            {
                host.remove_private(&home.join(entry.shown))?;
            }
        }
        host.write_private(file, &serde_json::to_vec(self)?)
    }

    /// Lists the folders at and below `top`, parents first, if it has only folders that were moved.
    fn empty_folders(&self, host: &Host, top: &Path, key: &str) -> Option<Vec<PathBuf>> {
        let (mut open, mut found) = (vec![(top.to_owned(), key.to_owned())], Vec::new());
        while let Some((folder, key)) = open.pop() {
            self.entries.get(&key)?;
            for entry in host.files().names(&folder).ok()? {
                let (name, _) = entry.ok().filter(|(_, is_folder)| *is_folder)?;
                open.push((folder.join(&name), join(&key, &name.to_string_lossy())));
            }
            found.push(folder);
        }
        Some(found)
    }
}

fn ledger_of(host: &Host, id: &str) -> Result<Ledger, Failure> {
    Ok(Ledger { host: host.clone(), path: Registry::lock(host)?.file(id, ledger::EXTENSION) })
}

/// Returns the ids of the items in a synced folder that the item at `from` would continue.
///
/// # Errors
/// The state folder cannot be read.
pub fn earlier_ids(
    host: &Host,
    from: &Path,
    folder_id: &str,
    now: Timestamp,
) -> Result<Vec<String>, Failure> {
    let record = MoveRecord::load(host, &MoveRecord::file(host, from)?, now).unwrap_or_default();
    let inodes = BTreeSet::from_iter(record.entries.values().map(|(_, state)| match state {
        EntryState::Folder(inode) => *inode,
        EntryState::File(stamp, _) => stamp.inode,
    }));
    let keys = Vec::from_iter(inodes.iter().map(|it| Key::Inode(it.number)));
    let rows = ledger_of(host, folder_id)?.search(&keys).map_err(StateError::from)?;
    let rows =
        rows.iter().filter(|it| inodes.contains(&it.base.inode()) && !it.base.id().is_empty());
    Ok(Vec::from_iter(BTreeSet::from_iter(rows.map(|it| it.base.id().to_owned()))))
}

/// Makes the item at `from` a new one, which continues nothing.
///
/// # Errors
/// The record of the earlier move cannot be deleted.
pub fn forget_earlier(host: &Host, from: &Path) -> Result<(), Failure> {
    let file = MoveRecord::file(host, from)?;
    host.remove_private(&file).map_err(|error| Failure::file("removing", &file, &error))
}

/// Moves the item at `from` to the top of `target`. A file that it replaces goes to the local
/// trash. With `leaves_placeholder`, a folder's empty tree stays for a copy that has only paused;
/// see [`check_placeholder`].
///
/// # Errors
/// A part of it cannot be moved, for example because `target` is on another disk. That part stays.
pub fn move_in(
    host: &Host,
    from: &Path,
    target: &KnownFolder,
    leaves_placeholder: bool,
    now: Timestamp,
) -> Result<MovedItem, Failure> {
    let file = MoveRecord::file(host, from)?;

    let mut mover = Mover {
        ledger: ledger_of(host, &target.id)?,
        host,
        root: &target.path,
        trash: Trash::new(host, &Registry::lock(host)?.trash(&target.id), &target.path, now),
        excluded: excluded_paths(&target.exclude).iter().map(|it| folded(it)).collect(),
        record: MoveRecord::load(host, &file, now).unwrap_or_default(),
        folders: Vec::new(),
    };
    let inode = || host.lookup(from).ok().flatten().and_then(Kind::inode);
    mover.record.placeholder.take_if(|it| Some(*it) != inode());
    let moved = mover.names_in("").and_then(|mut taken| mover.place(from, "", "", &mut taken));
    let Mover { mut record, folders, .. } = mover;
    if leaves_placeholder {
        folders.iter().for_each(|folder| drop(host.make_folder(folder)));
    } else {
        remove_empty(host, &folders);
    }
    (record.moved_ms, record.placeholder) = (now.millis(), folders.first().and_then(|_| inode()));
    if let Err(error) = record.store(host, &file) {
        // The next item from this path gets a number.
        tracing::debug!(%error, "cannot record the move of an item at the top");
    }
    moved.map_err(|error| Failure::file("moving", from, &error))
}

/// Returns whether `path` has only the empty folders that [`move_in`] left, and removes them once
/// their time is over.
pub fn check_placeholder(host: &Host, path: &Path, now: Timestamp) -> bool {
    let find = || {
        let Kind::Folder { inode } = host.lookup(path).ok()?? else { return None };
        let record = MoveRecord::load(host, &MoveRecord::file(host, path).ok()?, now)?;
        record.placeholder.filter(|it| *it == inode)?;
        Some((record.empty_folders(host, path, "")?, record.moved_ms))
    };
    let Some((folders, moved_ms)) = find() else { return false };
    if now.millis() - moved_ms >= PLACEHOLDER_MS {
        remove_empty(host, &folders);
    }
    true
}

/// A folder that has gained an item stays, and is moved later.
fn remove_empty(host: &Host, folders: &[PathBuf]) {
    folders.iter().rev().for_each(|folder| drop(host.remove_empty(folder)));
}

struct Mover<'a> {
    host: &'a Host,
    root: &'a Path,
    trash: Trash,
    ledger: Ledger,
    /// The folded paths at which an item would not sync.
    excluded: BTreeSet<String>,
    record: MoveRecord,
    /// The former paths of the item's folders, parents first.
    folders: Vec<PathBuf>,
}

impl Mover<'_> {
    fn names_in(&self, folder: &str) -> io::Result<BTreeSet<String>> {
        let names = self.host.files().names(&self.root.join(folder))?;
        names.map(|entry| Ok(folded(&entry?.0.to_string_lossy()))).collect()
    }

    /// Moves the entry `key` of the item into `folder`, whose folded names are `taken`.
    fn place(
        &mut self,
        from: &Path,
        key: &str,
        folder: &str,
        taken: &mut BTreeSet<String>,
    ) -> io::Result<MovedItem> {
        let kind = self.host.lookup(from)?.ok_or(io::ErrorKind::NotFound)?;
        if let Some((name, was)) = self.record.entries.get(key).cloned()
            && self.update(from, key, kind, &join(folder, &name), was)?
        {
            return Ok(MovedItem { name, is_update: true });
        }
        let name = from.file_name().unwrap_or_default().to_string_lossy();
        let name = Name::new(&name, NamePolicy::Any).map_err(io::Error::other)?;
        let numbered = (2_u64..).map(|number| name.marked(&format!(" ({number})")).to_string());
        let is_free = |name: &String| {
            !self.excluded.contains(&folded(&join(folder, name))) && taken.insert(folded(name))
        };
        let mut names = std::iter::once(name.to_string()).chain(numbered);
        let name = names.find(is_free).unwrap_or_default();
        self.move_entry(from, key, kind, &join(folder, &name))?;
        Ok(MovedItem { name, is_update: false })
    }

    /// Continues the entry that an earlier move left at `path`. Returns whether that was possible.
    fn update(
        &mut self,
        from: &Path,
        key: &str,
        kind: Kind,
        path: &str,
        was: EntryState,
    ) -> io::Result<bool> {
        let to = self.root.join(path);
        let found = self.host.lookup(&to)?.filter(|_| !self.excluded.contains(&folded(path)));
        let is_unchanged = found.and_then(EntryState::of) == Some(was);
        match (kind, found) {
            (Kind::Folder { .. }, Some(Kind::Folder { .. })) if is_unchanged => {
                self.merge(from, key, path).map(|()| true)
            }
            (Kind::File { seen: new, .. }, Some(Kind::File { seen: old, .. })) => {
                if are_equal(self.host, (from, new), (&to, old))? {
                    return self.host.remove_unchanged(from, new);
                }
                // An older file is no later save, but another document.
                let is_later = is_unchanged && new.stamp.modified >= old.stamp.modified;
                // It may still be another document, so the first must have become a version.
                let rows = self.ledger.search(&[Key::Inode(old.stamp.inode.number)])?;
                let mut synced = rows.iter().filter(|it| !it.base.id().is_empty());
                let is_sent = synced.any(|it| it.base.inode() == old.stamp.inode);
                if is_later && !is_sent && key.is_empty() {
                    return Err(io::ErrorKind::ResourceBusy.into());
                }
                let is_replaced =
                    is_later && is_sent && self.trash.put_unchanged(&to, path, old)?.is_some();
                if is_replaced {
                    self.move_entry(from, key, kind, path)?;
                }
                Ok(is_replaced)
            }
            (_, _) => Ok(false),
        }
    }

    fn merge(&mut self, from: &Path, key: &str, path: &str) -> io::Result<()> {
        self.folders.push(from.to_owned());
        let mut taken = self.names_in(path)?;
        let names: BTreeSet<_> = self.host.files().names(from)?.collect::<Result<_, _>>()?;
        for (name, is_folder) in names {
            let (from, key) = (from.join(&name), join(key, &name.to_string_lossy()));
            // A placeholder must not bring back a folder that the user has removed since.
            let placeholder = self.record.placeholder.filter(|_| is_folder);
            match placeholder.and_then(|_| self.record.empty_folders(self.host, &from, &key)) {
                Some(folders) => self.folders.extend(folders),
                None => drop(self.place(&from, &key, path, &mut taken)?),
            }
        }
        Ok(())
    }

    /// Renames an entry to the free `path`, and records it with everything in it.
    fn move_entry(&mut self, from: &Path, key: &str, kind: Kind, path: &str) -> io::Result<()> {
        // They are read first, so that an edit right after the move counts as a change.
        let name = api_sync_core::split(path).1.to_owned();
        let (mut open, mut entries) = (vec![(from.to_owned(), key.to_owned(), name, kind)], vec![]);
        while let Some((disk, key, name, kind)) = open.pop() {
            if matches!(kind, Kind::Folder { .. }) {
                for entry in self.host.list(&disk)? {
                    let (Some(name), Ok(kind)) = (entry.name, entry.kind) else { continue };
                    open.push((disk.join(&name), join(&key, &name), name, kind));
                }
            }
            entries.extend(EntryState::of(kind).map(|state| (disk, key, name, state)));
        }
        let to = self.root.join(path);
        self.host.rename_no_replace(from, &to)?;
        for (disk, key, name, mut state) in entries {
            match &mut state {
                EntryState::Folder(_) => self.folders.push(disk),
                // The rename has set its change time.
                EntryState::File(_, changed) if disk == from => {
                    *changed = self.host.seen(&to).map_or(0, |it| it.ctime_ms);
                }
                EntryState::File(..) => {}
            }
            self.record.entries.insert(key, (name, state));
        }
        Ok(())
    }
}

fn are_equal(host: &Host, a: (&Path, FileStat), b: (&Path, FileStat)) -> io::Result<bool> {
    let size = a.1.stamp.size;
    if size != b.1.stamp.size {
        return Ok(false);
    }
    let (a, b) = (Reader::open(host, a.0)?, Reader::open(host, b.0)?);
    for offset in (0..size).step_by(COMPARED_BYTES) {
        let len = (size - offset).min(COMPARED_BYTES as u64) as usize;
        if a.part(offset, len)? != b.part(offset, len)? {
            return Ok(false);
        }
    }
    Ok(true)
}
