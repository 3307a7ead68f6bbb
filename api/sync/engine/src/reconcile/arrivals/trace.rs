//! Finds new local items in the ledgers, and checks on the disk whether they were moved.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::{Base, Evidence, Inode, Local, Suspects, chain, evidence, split};

use crate::local::disk;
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
pub(super) enum Link {
    /// It has the inode, the birth time and no other link.
    Moved,
    /// It has the inode, without proof of a move.
    Inode,
    Content,
    /// Only a joint plan can tell whether it was moved. Nothing else follows from it.
    Suspected,
    /// It has gone back to its old path since the scan.
    Returned,
}

/// A synced item that a new local item is, or may come from.
#[derive(Clone)]
pub(in crate::reconcile) struct Trace {
    pub(super) link: Link,
    pub(in crate::reconcile) row: Row,
    /// The row is its item's latest, and that item is no longer at the row's path.
    pub(super) has_left: bool,
    /// The name of the ledger that has the row.
    pub(in crate::reconcile) source: String,
    /// The folders above it, nearest first.
    pub(super) folders: Vec<Base>,
    pub(super) owner: Arc<Owner>,
    /// It comes from the synced folder that it is in now.
    pub(super) is_own: bool,
}

impl Trace {
    pub(in crate::reconcile) fn is_certain(&self) -> bool {
        self.link == Link::Moved
    }

    pub(in crate::reconcile) fn id(&self) -> &str {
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
    /// A name raises a suspicion if its item was removed after this time, in milliseconds.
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
    /// Also returns the items that another folder has begun to send, with no recorded result.
    pub(super) fn run(&self) -> io::Result<(Traces, Suspects)> {
        let (mut traces, mut sent) = (Traces::new(), Suspects::new());
        for ledger in self.own.others()?.iter().chain([&self.own]) {
            self.search(ledger, &mut traces, &mut sent)?;
        }
        for found in traces.values_mut() {
            found.sort_by_key(|it| (it.link, it.row.is_removed, -it.row.written_at));
        }
        Ok((traces, sent))
    }

    fn search(&self, ledger: &Ledger, traces: &mut Traces, sent: &mut Suspects) -> io::Result<()> {
        let Some((owner, (size, written))) = ledger.owner()?.zip(ledger.size_and_time()) else {
            return Ok(());
        };
        let is_own = ledger.path == self.own.path;
        let by_name = self.names_since.is_some()
            && !is_own
            && (size < NAME_SEARCH_BYTES_MAX || !owner.restricted.is_empty());
        let keys_of = |item| keys(item, written, is_own, by_name);
        let mut hits = ledger.search(&Vec::from_iter(self.items.iter().flat_map(keys_of)))?;
        if !is_own {
            sent.extend(self.unrecorded(ledger, Path::new(&owner.root), &hits));
        }
        hits.retain(|row| !row.base.id().is_empty() && (row.is_removed || !is_own));
        if hits.is_empty() {
            return Ok(());
        }
        let folders = hits.iter().flat_map(|row| chain(split(&row.path).0)).map(Key::FolderPath);
        let ids = hits.iter().map(|row| Key::Id(row.base.id()));
        let (host, root) = (&ledger.host, Path::new(&owner.root));

        let rows = ledger.search(&Vec::from_iter(folders.chain(ids)))?;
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

    /// Returns the items that left a folder while their last row had no id. A joint plan settles
    /// that folder's intents, which shows whether the server has them.
    fn unrecorded(&self, ledger: &Ledger, root: &Path, rows: &[Row]) -> Suspects {
        let mut last = BTreeMap::new();
        last.extend(rows.iter().map(|row| (row.base.inode(), row)));
        let suspect = |item: &NewItem| {
            let inode = item.local.inode();
            let row = last.get(&inode).filter(|it| it.base.id().is_empty() && !it.is_removed)?;
            let now = ledger.host.inode_and_mtime(&root.join(&row.path));
            now.is_none_or(|it| it.0 != inode)
                .then(|| (ledger.name(), inode.number.to_string(), item.path.clone()))
        };
        self.items.iter().filter_map(suspect).collect()
    }

    fn find<'a>(&self, source: &Source<'a>, item: &NewItem, key: Key<'a>) -> Vec<Trace> {
        let mut ids = BTreeSet::new();
        let latest = source.rows(key).filter(|row| ids.insert(row.base.id()));
        let trace = |row| Some(source.trace(self.classify_match(source, item, key, row)?, row));
        let mut found = Vec::from_iter(latest.take(ROWS_PER_KEY_MAX).filter_map(trace));
        found.sort_by_key(|it| (it.link, !it.ids().any(|id| it.owner.restricted.contains(id))));
        found.truncate(TRACES_PER_KEY_MAX);
        for Trace { owner, row, has_left, .. } in &mut found {
            let now = self.own.host.inode_and_mtime(&Path::new(&owner.root).join(&row.path));
            *has_left = source.is_present
                && source.rows(Key::Id(row.base.id())).next() == Some(row)
                && (row.is_removed || now.is_none_or(|it| it.0 != row.base.inode()));
        }
        found
    }

    /// Returns what it means that an item and a row have a key in common.
    fn classify_match(
        &self,
        source: &Source<'_>,
        item: &NewItem,
        key: Key<'_>,
        row: &Row,
    ) -> Option<Link> {
        let (files, root) = (self.own.host.files(), Path::new(&source.owner.root));
        let (old_path, now) = (root.join(&row.path), item.local.inode());
        // Two states may describe the same local files.
        let inner = if root.starts_with(&self.root) { root } else { &self.root };
        let is_shared = old_path.starts_with(inner) && item.disk.starts_with(inner);
        let is_relevant = if source.is_own { row.is_removed } else { !is_shared };
        if !is_relevant || row.base.is_folder() != item.local.is_folder() {
            return None;
        }
        let is_latest = source.rows(Key::Id(row.base.id())).next() == Some(row);
        let occupant = || files.stat(&old_path).ok().filter(|_| !row.is_removed).map(|it| it.inode);
        match (key, evidence((&row.path, &row.base), (&item.path, &item.local))) {
            (Key::Inode(_), None | Some(Evidence::Stamp)) => None,
            (Key::Inode(_), _) if occupant() == Some(now) => {
                let is_here = files.stat(&item.disk).is_ok_and(|it| it.inode == now);
                (!is_here || occupant() != Some(now)).then_some(Link::Returned)
            }
            (Key::Inode(_), Some(Evidence::Inode)) if source.is_present => {
                let is_linked =
                    !item.local.is_folder() && files.stat(&item.disk).is_ok_and(|it| it.links > 1);
                Some(if is_linked { Link::Inode } else { Link::Moved })
            }
            (Key::Inode(_), Some(found)) => {
                Some(if found.is_same_inode() { Link::Inode } else { Link::Suspected })
            }
            // A move to another file system removes the original last.
            (Key::Content(..), Some(Evidence::Stamp)) => (!source.is_same_volume
                || is_latest && occupant().is_none())
            .then_some(Link::Content),
            (Key::Name(_), _) => {
                let is_recent = !row.is_removed || row.written_at >= self.names_since?;
                (is_latest && is_recent && source.is_present && occupant().is_none())
                    .then_some(Link::Suspected)
            }
            (_, _) => None,
        }
    }
}

/// Returns what to search a ledger for, strongest first. `written` is the time of its last row.
/// Within one folder, equal content is left to the notes.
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
    let name = by_name.then(|| Key::Name(split(&item.path).1));
    [may_be_listed.then_some(Key::Inode(number)), content, name].into_iter().flatten()
}

impl<'a> Source<'a> {
    /// Returns the rows with a key, latest first.
    fn rows(&self, key: Key<'a>) -> impl Iterator<Item = &'a Row> {
        self.rows.get(&key).into_iter().flatten().copied()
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

    fn trace(&self, link: Link, row: &'a Row) -> Trace {
        Trace {
            link,
            row: row.clone(),
            has_left: false,
            source: self.name.clone(),
            folders: self.folders(row).cloned().collect(),
            owner: Arc::clone(&self.owner),
            is_own: self.is_own,
        }
    }
}
