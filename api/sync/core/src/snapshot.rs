//! What a decision is made from: one slice of a synced folder, or several folders as one tree.
//!
//! In a joint tree, the mount `2` is the third folder, and `2x` holds what was taken out of its
//! excluded folders. The first folder is the one whose round this is.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::hold::Hold;
use crate::hold::questions::MovePolicy;
use crate::hold::siblings::{Review, Suspects};
use crate::identify::departures::Departure;
use crate::options::{Choice, Options};
use crate::plan::crossings::split_mount;
use crate::tree::{Base, Inode, Local, Remote, Trees, chain, join, split};

/// A synced folder.
#[derive(Debug, Clone, Default)]
pub struct Folder {
    pub share_id: String,
    /// `None` for the entire share.
    pub folder_id: Option<String>,
    /// It is synced whenever it changes, so a missing item was removed just now.
    pub is_continuous: bool,
}

/// One folder as a pass has found it.
#[derive(Debug, Clone)]
pub struct Observation {
    pub folder: Folder,
    pub trees: Trees,
    pub options: Options,
    /// The items that were left out of the trees for their names.
    pub holds: Vec<Hold>,
    /// The documents that have an editor's lock file.
    pub locked: BTreeSet<String>,
    pub nominations: Nominations,
}

/// What the ledgers of the synced folders say about the items that appeared or vanished.
#[derive(Debug, Clone, Default)]
pub struct Nominations {
    pub suspects: Suspects,
    /// Where missing items are that no folder has synced there. They stay on the server.
    pub strays: BTreeMap<String, String>,
    /// The former places of the synced folders that were dragged into this one.
    pub nested: BTreeMap<String, String>,
    /// The new items that have gone back to another folder since the scan.
    pub returned: BTreeSet<String>,
    pub arrivals: Vec<Arrival>,
    /// For a joint tree.
    pub taken_out: Vec<TakenOut>,
}

/// A new local item that has the inode or the content of an item in another synced folder.
#[derive(Debug, Clone)]
pub struct Arrival {
    pub path: String,
    pub has_inode: bool,
    pub from: Departure,
    /// Identifies that folder, and says where it is.
    pub source: String,
    pub place: String,
}

/// An excluded item that has turned up among the new ones.
#[derive(Debug, Clone)]
pub struct TakenOut {
    pub path: String,
    pub base: Base,
    /// The id of its folder, if that was excluded too.
    pub folder_id: Option<String>,
    /// What the server has of it in the same synced folder.
    pub remote: Option<Remote>,
}

/// A file that is synced without its folder.
#[derive(Debug, Clone)]
pub struct SharedFile {
    pub name: String,
    /// If it is missing, that may be a step of a save.
    pub may_be_saving: bool,
}

/// The circumstances of a pass.
#[derive(Debug, Clone, Default)]
pub struct Pass {
    pub now_ms: i64,
    /// Only the first slice of a pass has moves and deletions.
    pub is_first_slice: bool,
    /// The trees lack some of the changed folders.
    pub is_partial: bool,
    /// The round makes no further pass.
    pub is_last: bool,
    pub is_watched: bool,
    /// More deletions may be on their way, and the guard has to count them together.
    pub is_deleting: bool,
    pub moves: MovePolicy,
    /// The ids of held deletions that the user has confirmed.
    pub confirmed: BTreeSet<String>,
    pub file: Option<SharedFile>,
    /// The paths of the server's items that are left to other synced folders.
    pub elsewhere: BTreeSet<String>,
    /// The paths that belong to running transfers.
    pub transferring: BTreeSet<String>,
    /// The files that a program keeps writing.
    pub busy: BTreeSet<String>,
    /// The paths whose failure this round has reported.
    pub reported: BTreeSet<String>,
    /// What the last joint plan left open.
    pub review: Arc<Review>,
    /// Another joint plan may get further by now.
    pub is_review_due: bool,
    /// It has been postponed for so long that the folder no longer counts as syncing.
    pub is_review_overdue: bool,
    /// This round may make another.
    pub may_join: bool,
}

/// How the paths of a snapshot lead to its synced folders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mounting {
    Single,
    Joint,
}

impl Mounting {
    /// Returns the synced folder that has a path, and the path in it.
    pub fn locate(self, path: &str) -> (usize, &str) {
        if self == Self::Single {
            return (0, path);
        }
        let (mount, below) = split_mount(path);
        (mount.trim_end_matches('x').parse().unwrap_or_default(), below)
    }

    /// The same, unless the path is in an excluded folder, which the stored base lacks.
    pub(crate) fn locate_synced(self, path: &str) -> Option<(usize, &str)> {
        (self == Self::Single || !split_mount(path).0.ends_with('x')).then(|| self.locate(path))
    }

    /// The inverse of [`Self::locate`].
    pub fn mount(self, folder: usize, path: &str) -> Cow<'_, str> {
        match self {
            Self::Single => path.into(),
            Self::Joint if path.is_empty() => folder.to_string().into(),
            Self::Joint => format!("{folder}/{path}").into(),
        }
    }

    /// Returns a departure as the notes of its own folder keep it.
    pub(crate) fn unmount(self, departure: &Departure) -> Departure {
        let folders = departure.folders.iter().filter(|id| !is_mount_id(id)).cloned().collect();
        Departure { path: self.locate(&departure.path).1.to_owned(), folders, ..departure.clone() }
    }
}

/// Returns whether an id was made up for a folder that only holds a joint tree together.
pub fn is_mount_id(id: &str) -> bool {
    id.starts_with('/')
}

/// The input of [`crate::decide`]. Nothing outside it can change a snapshot.
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub(crate) mounting: Mounting,
    pub(crate) folders: Vec<Folder>,
    /// With the trees of all folders. The rest is that of the first one.
    pub(crate) seen: Observation,
    pub(crate) pass: Pass,
    /// By the folder's index.
    pub(crate) taken_out: Vec<Vec<TakenOut>>,
}

impl Snapshot {
    pub fn single(seen: Observation, pass: Pass) -> Self {
        let folders = vec![seen.folder.clone()];
        Self { mounting: Mounting::Single, folders, seen, pass, taken_out: Vec::new() }
    }

    /// # Panics
    /// Without any folder.
    pub fn joint(mut all: Vec<Observation>, pass: Pass) -> Self {
        let (mut trees, mut locked, mut strays) = (Trees::default(), BTreeSet::new(), Vec::new());
        for (at, seen) in all.iter_mut().enumerate() {
            let mount = |path: &String| format!("{at}/{path}");
            locked.extend(seen.locked.iter().map(mount));
            strays.extend(seen.nominations.strays.keys().map(mount));
            add_mount(&mut trees, &at.to_string(), std::mem::take(&mut seen.trees));
        }
        let folders = all.iter().map(|it| it.folder.clone()).collect();
        let taken_out = all.iter().map(|it| it.nominations.taken_out.clone()).collect();
        let mut seen = Observation { trees, locked, holds: Vec::new(), ..all.swap_remove(0) };
        // An item at a place that no folder syncs is not deleted, so it must not be created again.
        let here = BTreeSet::from_iter(seen.trees.local.values().map(Local::inode));
        strays.retain(|path| !here.contains(&seen.trees.base[path].inode()));
        seen.options.waiting.extend(strays);
        for id in carried_on_server(&seen.trees) {
            seen.options.choose(id, Choice::Local);
        }
        Self { mounting: Mounting::Joint, folders, seen, pass, taken_out }
    }
}

fn add_fixed_folder(trees: &mut Trees, path: &str) {
    let (id, inode) = (format!("/{path}"), Inode { number: u64::MAX, born: 1 });
    trees.local.insert(path.to_owned(), Local::Folder(inode));
    trees.remote.insert(path.to_owned(), Remote::Folder(id.clone()));
    trees.base.insert(path.to_owned(), Base::Folder { id, inode });
}

fn add_mount(trees: &mut Trees, mount: &str, own: Trees) {
    let below = |path: String| join(mount, &path);
    add_fixed_folder(trees, mount);
    trees.local.extend(own.local.into_iter().map(|(path, it)| (below(path), it)));
    trees.remote.extend(own.remote.into_iter().map(|(path, it)| (below(path), it)));
    trees.base.extend(own.base.into_iter().map(|(path, it)| (below(path), it)));
    trees.left_there.extend(own.left_there.into_iter().map(below));
    trees.blocked.extend(own.blocked.into_iter().map(below));
    trees.left_here.extend(own.left_here.into_iter().map(|(inode, path)| (inode, below(path))));
    trees.renamed.extend(own.renamed.into_iter().map(|(now, left)| (below(now), below(left))));
}

/// Returns the ids that have moved on the server only together with their folder.
/// That folder can be in two bases, if it was downloaded while its old copy was excluded.
fn carried_on_server(Trees { base, remote, .. }: &Trees) -> Vec<&str> {
    let paths = BTreeMap::from_iter(remote.iter().map(|(path, it)| (it.id(), split(path))));
    let is_carried = |(path, item): (&String, &Base)| {
        let (was, now) = (split(path), *paths.get(item.id())?);
        Some(was.0 != now.0 && was.1 == now.1 && base.get(was.0)?.id() == remote.get(now.0)?.id())
    };
    base.iter().filter(|it| is_carried(*it) == Some(true)).map(|it| it.1.id()).collect()
}

/// Adds the mount with what was taken out of a folder's excluded ones.
pub(crate) fn mount_taken_out(
    trees: &mut Trees,
    options: &mut Options,
    folder: usize,
    items: Vec<TakenOut>,
) {
    let mut ids = BTreeSet::from_iter(items.iter().map(|it| it.base.id().to_owned()));
    for base in trees.base.values() {
        ids.remove(base.id());
    }
    let there = trees.remote.iter().filter(|it| ids.contains(it.1.id()));
    let there = BTreeMap::from_iter(there.map(|(at, it)| (it.id().to_owned(), at.clone())));
    for item in items.into_iter().filter(|it| ids.contains(it.base.id())) {
        let now = there.get(item.base.id()).map(|at| split(at));
        // It has come into sight with its folder, which is no move of its own.
        if let Some((parent, name)) = now
            && name == split(&item.path).1
            && item.folder_id.as_deref() == Some(trees.remote[parent].id())
        {
            options.choose(item.base.id(), Choice::Local);
        }
        let path = format!("{folder}x/{}", item.path);
        for above in chain(split(&path).0) {
            if !trees.base.contains_key(above) {
                add_fixed_folder(trees, above);
            }
        }
        trees.remote.extend(item.remote.filter(|_| now.is_none()).map(|it| (path.clone(), it)));
        trees.base.insert(path, item.base);
    }
}
