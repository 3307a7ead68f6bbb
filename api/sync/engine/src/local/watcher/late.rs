//! One recursive watch, whose events arrive late.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::Inode;
use node_base::NamePolicy;

use super::Watches;
use crate::host::{EventSource, Host, WatchEvent, WatchEventKind, WatchId};
use crate::local::disk::{Kind, is_short_name};
use crate::local::filter::{IGNORE_FILE, Selection};
use crate::local::scan;

/// After events for more paths than this, the next scan lists everything.
const PATHS_MAX: usize = 16_384;
/// Windows raises no event when the root is moved, so it is checked once in this many polls.
const POLLS_PER_CHECK: u32 = 8;

pub(super) struct TreeWatch {
    host: Host,
    source: Arc<dyn EventSource>,
    policy: NamePolicy,
    watch: Option<WatchId>,
    /// The watch works. If not, the next scan starts a new one.
    is_active: bool,
    root: PathBuf,
    root_inode: Option<Inode>,
    polls: u32,
    /// The folders of the index.
    folders: BTreeSet<String>,
    /// `None` if any folder may have changed.
    changes: Option<Changes>,
}

/// The paths of the events since the last scan began, as the system spells them.
#[derive(Default)]
struct Changes {
    parents: BTreeSet<PathBuf>,
    /// What may have been renamed. A folder that returns to its name may have changed meanwhile.
    renamed: BTreeSet<PathBuf>,
}

impl TreeWatch {
    /// The watch starts with the first scan.
    pub(super) fn new(host: Host, source: Arc<dyn EventSource>, policy: NamePolicy) -> Self {
        Self {
            host,
            source,
            policy,
            watch: None,
            is_active: false,
            root: PathBuf::new(),
            root_inode: None,
            polls: 0,
            folders: BTreeSet::new(),
            changes: None,
        }
    }

    /// Returns the tree's path for that of an event. Windows reports a path as the program gave it,
    /// which may be in another case or with short names such as `PROJEC~1`.
    fn resolve(&self, reported: &Path) -> Option<String> {
        let in_tree = |path: &Path| {
            let names = path.strip_prefix(&self.root).ok()?.iter();
            let names =
                names.map(|name| scan::normalize_name(&name.to_string_lossy(), self.policy));
            let path = names.collect::<Vec<_>>().join("/");
            self.folders.contains(&path).then_some(path)
        };
        in_tree(reported).or_else(|| in_tree(&self.host.absolute(reported).ok()?))
    }

    /// Gives up the watch if another folder, or none, is now at the root's path.
    /// Returns whether it did.
    fn check_root(&mut self) -> bool {
        let has_left = self.is_active
            && self.host.inode_and_mtime(&self.root).map(|it| it.0) != self.root_inode;
        if has_left {
            self.fail();
        }
        has_left
    }

    fn fail(&mut self) {
        (self.is_active, self.changes) = (false, None);
    }

    /// Whether a path may be synced. Events do not always say whether it is a file or a folder.
    fn is_synced(&self, selection: &Selection, changed: &Path) -> bool {
        if selection.own.iter().any(|own| changed.starts_with(own)) {
            return false;
        }
        let Ok(relative) = changed.strip_prefix(&self.root) else { return true };
        let (mut path, mut names) = (String::new(), relative.iter().peekable());
        while let Some(name) = names.next() {
            let name = name.to_string_lossy();
            if is_short_name(&name) {
                return true;
            }
            path = scan::path_of(&path, &scan::normalize_name(&name, self.policy));
            let may_be_file = names.peek().is_none();
            let is_selected = path == IGNORE_FILE
                || selection.takes(&path, true)
                || may_be_file && selection.takes(&path, false);
            if !is_selected || scan::is_part(&name) || scan::is_reserved(&name) {
                return false;
            }
        }
        true
    }
}

impl Watches for TreeWatch {
    fn record(&mut self, selection: &Selection, event: &WatchEvent) -> bool {
        if event.kind == WatchEventKind::Overflow {
            self.changes = None;
            return true;
        }
        if self.watch != Some(event.folder) {
            return false;
        }
        let (is_loss, is_root) =
            (event.kind == WatchEventKind::Removed, event.name.as_os_str().is_empty());
        if event.kind == WatchEventKind::Ended || is_root && is_loss {
            self.fail();
            return true;
        }
        let path = self.root.join(&event.name);
        let is_synced = self.is_synced(selection, &path);
        // Also for an excluded name: a synced item may have been renamed to it.
        let parent = path.parent().filter(|_| !is_root).unwrap_or(&self.root);
        if (is_synced || self.is_synced(selection, parent))
            && let Some(changes) = &mut self.changes
        {
            changes.parents.insert(parent.to_owned());
            // Windows reports a move between two folders as a removal and a creation.
            changes.renamed.extend((is_synced && is_loss).then_some(path));
        }
        self.changes.take_if(|it| it.parents.len() + it.renamed.len() > PATHS_MAX);
        is_synced || self.path_of(event).is_some_and(|it| selection.unchecked.contains(&it))
    }

    fn path_of(&self, event: &WatchEvent) -> Option<String> {
        let names =
            event.name.iter().map(|name| Some(scan::normalize_name(name.to_str()?, self.policy)));
        Some(names.collect::<Option<Vec<_>>>()?.join("/"))
    }

    fn lookup(&self, path: &str) -> Option<Kind> {
        self.host.lookup(&self.root.join(path)).ok()?
    }

    fn poll_root(&mut self) -> bool {
        self.polls = (self.polls + 1) % POLLS_PER_CHECK;
        self.polls == 0 && self.check_root()
    }

    fn take_changed(&mut self) -> Option<BTreeSet<String>> {
        self.check_root();
        let changes = self.changes.replace(Changes::default()).filter(|_| self.is_active)?;
        let mut changed = BTreeSet::new();
        for parent in &changes.parents {
            let has_left = || parent.ancestors().any(|above| changes.renamed.contains(above));
            if let Some(path) = self.resolve(parent) {
                changed.insert(path);
            } else if !has_left() && self.host.inode_and_mtime(parent).is_none() {
                // The change may be anywhere. Wine reports such paths for a folder that was moved.
                tracing::debug!(?parent, "an event names a folder that does not exist");
                self.forget();
                return None;
            }
        }
        for top in changes.renamed.iter().filter_map(|path| self.resolve(path)) {
            let below = format!("{top}/")..format!("{top}0");
            changed.extend(self.folders.range(below).cloned().chain([top]));
        }
        Some(changed)
    }

    /// The next scan also starts a new watch, in case the old one is dead.
    fn forget(&mut self) {
        self.is_active = false;
    }

    fn is_full(&self) -> bool {
        !self.is_active
    }

    fn watch(&mut self, path: &str, folder: &Path) -> bool {
        self.folders.insert(path.to_owned());
        // A watch that fails during a scan has discarded the changes, so the next scan is full.
        if path.is_empty() && !self.is_active {
            self.root = folder.to_owned();
            self.root_inode = self.host.inode_and_mtime(folder).map(|(inode, _)| inode);
            self.watch.take().into_iter().for_each(|old| self.source.unwatch(old));
            match self.source.watch(folder) {
                Ok(watch) => (self.watch, self.is_active) = (Some(watch), true),
                Err(error) => tracing::debug!(%error, "cannot watch the synced folder"),
            }
        }
        true
    }

    fn unwatch(&mut self, path: &str) {
        self.folders.remove(path);
    }

    fn retain(&mut self, is_kept: &dyn Fn(&str) -> bool) {
        self.folders.retain(|path| is_kept(path));
    }
}
