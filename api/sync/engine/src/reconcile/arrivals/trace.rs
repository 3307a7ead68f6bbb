//! Finds new local items in the ledgers, and checks on the disk whether they were moved.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::{Base, Inode, Local, is_draft_of, split};

use crate::local::disk;
use crate::reconcile::folders::chain;
use crate::state::ledger::{Key, Ledger, Owner, Row};

/// A common name matches most frames, so a larger ledger is searched by name only if its folder
/// is known to have restricted items.
const NAME_SEARCH_BYTES_MAX: u64 = 8 << 20;
/// How many rows with one key are compared with a new item, latest first.
const ROWS_PER_KEY_MAX: usize = 256;
/// How many of them are kept, restricted ones first.
const TRACES_PER_KEY_MAX: usize = 8;
/// How much coarser than a birth time the time of a ledger may be, in nanoseconds.
const TIME_STEP_NS: i64 = 2_000_000_000;

/// A local item that the base does not have.
pub(super) struct NewItem {
    pub(super) path: String,
    pub(super) disk: PathBuf,
    pub(super) local: Local,
}

/// What connects a new item with a row, strongest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// It has the inode and the birth time, and the old path is free or has another synced item.
    Moved,
    /// It has both, but another local item continues the synced one.
    Replaced,
    /// It has the inode, without proof of a move.
    Inode,
    Content,
    Name,
    /// It has gone back to its old path since the scan.
    Returned,
}

/// A synced item that a new local item is, or may come from.
#[derive(Clone)]
pub(super) struct Trace {
    pub(super) evidence: Evidence,
    pub(super) row: Row,
    /// The inode that is now at the old path of a moved item.
    pub(super) successor: Option<Inode>,
    /// The name of the ledger that has the row.
    pub(super) source: String,
    /// The folders above it, nearest first.
    pub(super) folders: Vec<Base>,
    pub(super) owner: Arc<Owner>,
    /// It comes from the synced folder that it is in now.
    pub(super) is_own: bool,
}

impl Trace {
    pub(super) fn id(&self) -> &str {
        self.row.base.id()
    }

    /// Returns its id and those of its folders, nearest first.
    pub(super) fn ids(&self) -> impl Iterator<Item = &str> {
        std::iter::once(self.id()).chain(self.folders.iter().map(Base::id))
    }
}

/// By the path of the new item, strongest first.
pub(super) type Traces = BTreeMap<String, Vec<Trace>>;

pub(super) struct Search {
    pub(super) own: Ledger,
    pub(super) root: PathBuf,
    pub(super) items: Vec<NewItem>,
    /// A name counts as evidence if its item was removed after this time, in milliseconds.
    pub(super) names_since: Option<i64>,
}

/// The rows of one ledger that concern the new items.
struct Source<'a> {
    name: String,
    owner: Arc<Owner>,
    is_own: bool,
    /// The synced folder is at its path. Otherwise all its items only seem to have left.
    is_present: bool,
    is_same_volume: bool,
    rows: BTreeMap<Key<'a>, Vec<&'a Row>>,
}

impl Search {
    pub(super) fn run(&self) -> io::Result<Traces> {
        let mut traces = Traces::new();
        for ledger in self.own.others()?.iter().chain([&self.own]) {
            self.search(ledger, &mut traces)?;
        }
        for found in traces.values_mut() {
            found.sort_by_key(|it| (it.evidence, it.row.is_removed, -it.row.written_at));
        }
        Ok(traces)
    }

    fn search(&self, ledger: &Ledger, traces: &mut Traces) -> io::Result<()> {
        let Some((owner, (size, written))) = ledger.owner()?.zip(ledger.size_and_time()) else {
            return Ok(());
        };
        let is_own = ledger.path == self.own.path;
        let by_name = self.names_since.is_some()
            && (size < NAME_SEARCH_BYTES_MAX || !owner.restricted.is_empty());
        let keys_of = |item| keys(item, written, is_own, by_name);
        let mut hits = ledger.search(&Vec::from_iter(self.items.iter().flat_map(keys_of)))?;
        hits.retain(|row| !row.base.id().is_empty() && (row.is_removed || !is_own));
        if hits.is_empty() {
            return Ok(());
        }
        let folders = hits.iter().flat_map(|row| chain(split(&row.path).0)).map(Key::FolderPath);
        let ids = hits.iter().map(|row| Key::Id(row.base.id()));
        let (host, root) = (&ledger.host, Path::new(&owner.root));
        let inodes = BTreeSet::from_iter(self.items.iter().map(|it| it.local.inode()));
        let moved = hits.iter().filter(|row| inodes.contains(&row.base.inode()));
        let occupants = moved.filter_map(|row| host.files().stat(&root.join(&row.path)).ok());
        let occupants = occupants.map(|it| Key::Inode(it.inode.number));
        let rows = ledger.search(&Vec::from_iter(folders.chain(ids).chain(occupants)))?;
        let identity = host.identity(root).ok().flatten();
        let mut source = Source {
            name: ledger.name(),
            is_present: identity.is_some_and(|now| disk::is_same(&now, &owner.identity)),
            is_same_volume: host.files().volume(root).ok() == host.files().volume(&self.root).ok(),
            owner: Arc::new(owner),
            is_own,
            rows: BTreeMap::new(),
        };
        for row in rows.iter().rev().filter(|row| !row.base.id().is_empty()) {
            row.keys().into_iter().for_each(|key| source.rows.entry(key).or_default().push(row));
        }
        // Thousands of new files may have one name.
        let mut namesakes = BTreeMap::new();
        for item in &self.items {
            let mut found = BTreeMap::new();
            for key in keys_of(item) {
                let find = || self.find(&source, item, key);
                let is_inside = item.disk.starts_with(&source.owner.root);
                let matches = if matches!(key, Key::Name(_)) {
                    let group = (key, item.local.is_folder(), is_inside);
                    namesakes.entry(group).or_insert_with(find).clone()
                } else {
                    find()
                };
                for trace in matches {
                    found.entry(trace.id().to_owned()).or_insert(trace);
                }
            }
            if !found.is_empty() {
                traces.entry(item.path.clone()).or_default().extend(found.into_values());
            }
        }
        Ok(())
    }

    fn find<'a>(&self, source: &Source<'a>, item: &NewItem, key: Key<'a>) -> Vec<Trace> {
        let mut ids = BTreeSet::new();
        let latest = source.rows(key).filter(|row| ids.insert(row.base.id()));
        let trace = |row| Some(source.trace(self.weigh(source, item, key, row)?, row));
        let mut found = Vec::from_iter(latest.take(ROWS_PER_KEY_MAX).filter_map(trace));
        found.sort_by_key(|it| (it.evidence, !it.ids().any(|id| it.owner.restricted.contains(id))));
        found.truncate(TRACES_PER_KEY_MAX);
        for trace in found.iter_mut().filter(|it| it.evidence == Evidence::Moved) {
            let old_path = Path::new(&trace.owner.root).join(&trace.row.path);
            trace.successor = self.own.host.files().stat(&old_path).ok().map(|it| it.inode);
        }
        found
    }

    /// Returns what it means that an item and a row have a key in common.
    fn weigh(
        &self,
        source: &Source<'_>,
        item: &NewItem,
        key: Key<'_>,
        row: &Row,
    ) -> Option<Evidence> {
        let (files, root) = (self.own.host.files(), Path::new(&source.owner.root));
        let (old_path, was, now) = (root.join(&row.path), row.base.inode(), item.local.inode());
        // Two states may describe the same local files.
        let inner = if root.starts_with(&self.root) { root } else { &self.root };
        let is_shared = old_path.starts_with(inner) && item.disk.starts_with(inner);
        let is_relevant = if source.is_own { row.is_removed } else { !is_shared };
        if !is_relevant || row.base.is_folder() != item.local.is_folder() {
            return None;
        }
        let is_latest = source.rows(Key::Id(row.base.id())).next() == Some(row);
        let occupant = || files.stat(&old_path).ok().filter(|_| !row.is_removed).map(|it| it.inode);
        let has_name = split(&row.path).1 == split(&item.path).1;
        match (key, &row.base, item.local) {
            (Key::Inode(_), _, _) if was.may_be(now) && occupant() != Some(now) => {
                let is_linked =
                    !item.local.is_folder() && files.stat(&item.disk).is_ok_and(|it| it.links > 1);
                Some(if was.born == 0 || now.born == 0 || is_linked || !source.is_present {
                    Evidence::Inode
                } else if is_latest && occupant().is_none_or(|it| source.is_other_item(it, row)) {
                    Evidence::Moved
                } else {
                    Evidence::Replaced
                })
            }
            (Key::Inode(_), _, _) if was.may_be(now) => {
                let is_here = files.stat(&item.disk).is_ok_and(|it| it.inode == now);
                (!is_here || occupant() != Some(now)).then_some(Evidence::Returned)
            }
            (Key::Content(..), Base::File(was), Local::File(now)) => {
                let is_alike = has_name || was.stamp.modified.abs_diff(now.stamp.modified) <= 1;
                // A move to another file system removes the original last.
                (is_alike && (!source.is_same_volume || is_latest && occupant().is_none()))
                    .then_some(Evidence::Content)
            }
            (Key::Name(_), _, _) => {
                let is_recent = !row.is_removed || row.written_at >= self.names_since?;
                (is_latest && is_recent && source.is_present && occupant().is_none())
                    .then_some(Evidence::Name)
            }
            (_, _, _) => None,
        }
    }
}

/// Returns what to search a ledger for, strongest first. `written` is the time of its last row.
/// Within one folder, weak evidence is left to `History`.
fn keys(
    item: &NewItem,
    written: i64,
    is_own: bool,
    by_name: bool,
) -> impl Iterator<Item = Key<'_>> {
    let Inode { number, born } = item.local.inode();
    let may_be_listed = number != 0 && born <= written.saturating_add(TIME_STEP_NS);
    let content = match item.local {
        Local::File(file) if file.stamp.size > 0 && !is_own => Some(Key::content(file.stamp)),
        Local::File(_) | Local::Folder(_) => None,
    };
    let name = (by_name && !is_own).then(|| Key::Name(split(&item.path).1));
    [may_be_listed.then_some(Key::Inode(number)), content, name].into_iter().flatten()
}

impl<'a> Source<'a> {
    /// Returns the rows with a key, latest first.
    fn rows(&self, key: Key<'a>) -> impl Iterator<Item = &'a Row> {
        self.rows.get(&key).into_iter().flatten().copied()
    }

    /// Returns whether an inode belongs to a synced item that is neither the row's nor its draft.
    fn is_other_item(&self, inode: Inode, row: &Row) -> bool {
        self.rows(Key::Inode(inode.number)).find(|it| it.base.inode() == inode).is_some_and(|it| {
            it.base.id() != row.base.id() && !is_draft_of(split(&it.path).1, split(&row.path).1)
        })
    }

    /// Returns the folders that were above a row, nearest first.
    fn folders(&self, row: &'a Row) -> impl Iterator<Item = &'a Base> {
        Vec::from_iter(chain(split(&row.path).0)).into_iter().rev().filter_map(move |path| {
            let all = || self.rows(Key::FolderPath(path));
            // Another folder may have taken the path since.
            let removed = all().filter(|it| it.is_removed && it.written_at >= row.written_at);
            Some(&removed.last().filter(|_| row.is_removed).or_else(|| all().next())?.base)
        })
    }

    fn trace(&self, evidence: Evidence, row: &'a Row) -> Trace {
        Trace {
            evidence,
            row: row.clone(),
            successor: None,
            source: self.name.clone(),
            folders: self.folders(row).cloned().collect(),
            owner: Arc::clone(&self.owner),
            is_own: self.is_own,
        }
    }
}
