//! A model of a local folder, a server and the base between them.

use std::collections::{BTreeMap, BTreeSet};

use node_base::NamePolicy;

use crate::tree::{ancestors, below, parent, rename};
use crate::{Base, BaseFile, Inode, Local, LocalFile, Options, Remote, RemoteFile, Stamp, Trees};

/// The name that the model's filter excludes.
pub(crate) const EXCLUDED: &str = "z~";

/// A file's content as a number. There are only two sizes, so different files often share one.
pub(crate) type Content = u32;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Here {
    Folder { inode: u64 },
    File { content: Content, modified: i64, inode: u64, executable: bool },
    Link,
}

impl Here {
    pub(crate) fn inode(&self) -> Option<u64> {
        match self {
            Self::Folder { inode } | Self::File { inode, .. } => Some(*inode),
            Self::Link => None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum There {
    Folder { id: String },
    File { id: String, version: u32, content: Content, executable: bool },
}

impl There {
    pub(crate) fn id(&self) -> &str {
        match self {
            Self::Folder { id } | Self::File { id, .. } => id,
        }
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Model {
    pub(crate) here: BTreeMap<String, Here>,
    pub(crate) there: BTreeMap<String, There>,
    pub(crate) base: BTreeMap<String, Base>,
    pub(crate) base_content: BTreeMap<String, Content>,
    /// Remote paths that are not selected.
    pub(crate) left_there: BTreeSet<String>,
    /// Whether [`EXCLUDED`] is excluded.
    pub(crate) has_filter: bool,
    pub(crate) lacks_birth_times: bool,
    /// Ids that the server refuses to change, or to put anything into.
    pub(crate) locked: BTreeSet<String>,
    pub(crate) set_aside: BTreeMap<String, String>,
    pub(crate) moved_from: BTreeMap<String, Vec<String>>,
    /// The ids whose deletion waits.
    pub(crate) held: BTreeSet<String>,
    pub(crate) count: u32,
}

fn size(content: Content) -> u64 {
    u64::from(1 + content % 2)
}

impl Model {
    pub(crate) fn next(&mut self) -> u32 {
        self.count += 1;
        self.count
    }

    pub(crate) fn inode(&self, number: u64) -> Inode {
        Inode { number, born: if self.lacks_birth_times { 0 } else { number as i64 } }
    }

    pub(crate) fn stamp(&self, path: &str) -> Option<Stamp> {
        let Here::File { content, modified, inode, .. } = *self.here.get(path)? else {
            return None;
        };
        Some(Stamp { size: size(content), modified, inode: self.inode(inode) })
    }

    /// Creates and syncs these paths. Folders end with a slash; a file's content is its index.
    pub(crate) fn create(&mut self, paths: &[&str]) {
        for (content, path) in paths.iter().enumerate() {
            match path.strip_suffix('/') {
                Some(folder) => self.mkdir_here(folder),
                None => self.write_here(path, content as u32),
            }
        }
        self.sync(&options());
    }

    pub(crate) fn has_links(&self) -> bool {
        self.here.values().any(|here| *here == Here::Link)
    }

    pub(crate) fn is_excluded(&self, path: &str) -> bool {
        self.has_filter && path.contains(EXCLUDED)
    }

    /// Overwrites or creates a local file.
    pub(crate) fn write_here(&mut self, path: &str, content: Content) {
        let modified = i64::from(self.next());
        let old = match self.here.get(path) {
            Some(Here::File { inode, executable, .. }) => Some((*inode, *executable)),
            _ => None,
        };
        let (inode, executable) = old.unwrap_or((u64::from(self.count), false));
        self.put_here(path, Here::File { content, modified, inode, executable });
    }

    pub(crate) fn mkdir_here(&mut self, path: &str) {
        let inode = u64::from(self.next());
        self.put_here(path, Here::Folder { inode });
    }

    fn put_here(&mut self, path: &str, what: Here) {
        assert!(
            parent(path).is_none_or(|up| matches!(self.here.get(up), Some(Here::Folder { .. }))),
            "there is a folder for {path} here"
        );
        self.here.insert(path.to_owned(), what);
    }

    pub(crate) fn write_there(&mut self, path: &str, content: Content) {
        let version = self.next();
        let old = match self.there.get(path) {
            Some(There::File { id, executable, .. }) => Some((id.clone(), *executable)),
            _ => None,
        };
        let (id, executable) = old.unwrap_or((format!("fil_{version}"), false));
        self.put_there(path, There::File { id, version, content, executable });
    }

    pub(crate) fn mkdir_there(&mut self, path: &str) -> String {
        let id = format!("fld_{}", self.next());
        self.put_there(path, There::Folder { id: id.clone() });
        id
    }

    fn put_there(&mut self, path: &str, what: There) {
        assert!(
            parent(path).is_none_or(|up| matches!(self.there.get(up), Some(There::Folder { .. }))),
            "there is a folder for {path} on the server"
        );
        self.there.insert(path.to_owned(), what);
    }

    /// Gives all files the same Unix bit.
    pub(crate) fn mark_here(&mut self, marked: bool) {
        for here in self.here.values_mut() {
            if let Here::File { executable, .. } = here {
                *executable = marked;
            }
        }
    }

    /// Gives the items each other's inode numbers, as a new mount may.
    pub(crate) fn renumber(&mut self, shift: usize) {
        let mut numbers = Vec::from_iter(self.here.values().filter_map(Here::inode));
        let shift = shift % numbers.len();
        numbers.rotate_left(shift);
        let inodes = self.here.values_mut().filter_map(|here| match here {
            Here::Folder { inode } | Here::File { inode, .. } => Some(inode),
            Here::Link => None,
        });
        inodes.zip(numbers).for_each(|(inode, number)| *inode = number);
    }

    pub(crate) fn remove_here(&mut self, path: &str) {
        remove_subtree(&mut self.here, path);
    }

    pub(crate) fn remove_there(&mut self, path: &str) {
        remove_subtree(&mut self.there, path);
    }

    pub(crate) fn move_here(&mut self, from: &str, to: &str) {
        rename(&mut self.here, from, to);
    }

    pub(crate) fn move_there(&mut self, from: &str, to: &str) {
        rename(&mut self.there, from, to);
    }

    /// Simulates a remote move that could not be applied locally.
    pub(crate) fn leave_behind(&mut self, path: &str) {
        for at in below(&self.base.clone(), path).map(|(at, _)| at) {
            match self.base.get_mut(at) {
                Some(Base::Folder { id, .. } | Base::File(BaseFile { id, .. })) => id.clear(),
                None => {}
            }
        }
    }

    pub(crate) fn forget_all(&mut self) {
        self.base.clear();
        self.base_content.clear();
    }

    pub(crate) fn listing_here(&self) -> String {
        let line = |(path, here): (&String, &Here)| match here {
            Here::Folder { .. } => format!("{path}/"),
            Here::File { content, .. } => format!("{path}={content}"),
            Here::Link => format!("{path}@"),
        };
        self.here.iter().map(line).collect::<Vec<_>>().join(" ")
    }

    pub(crate) fn listing_there(&self) -> String {
        let line = |(path, there): (&String, &There)| match there {
            There::Folder { .. } => format!("{path}/"),
            There::File { content, .. } => format!("{path}={content}"),
        };
        self.there.iter().map(line).collect::<Vec<_>>().join(" ")
    }

    /// All three trees with inodes and ids, for the report of a failed case.
    pub(crate) fn describe(&self) -> String {
        let base = self.base.iter().map(|(at, base)| (at, base.inode().number, base.id()));
        let inodes: Vec<_> = self.here.values().map(|here| here.inode().unwrap_or(0)).collect();
        let ids: Vec<_> = self.there.values().map(There::id).collect();
        format!(
            "base {:?}\nhere {} {inodes:?}\nthere {} {ids:?}\nlocked {:?}, filter {}\n",
            base.collect::<Vec<_>>(),
            self.listing_here(),
            self.listing_there(),
            self.locked,
            self.has_filter,
        )
    }

    pub(crate) fn trees(&self) -> Trees {
        let mut trees = Trees { base: self.base.clone(), ..Trees::default() };
        (trees.set_aside, trees.moved_from) = (self.set_aside.clone(), self.moved_from.clone());
        for (path, here) in &self.here {
            let local = match *here {
                Here::Folder { inode } => Local::Folder(self.inode(inode)),
                Here::File { executable, .. } => Local::File(LocalFile {
                    stamp: self.stamp(path).expect("a file"),
                    executable,
                    same_as_base: None,
                    same_as_remote: None,
                }),
                Here::Link => {
                    trees.blocked.insert(path.clone());
                    continue;
                }
            };
            if self.is_excluded(path) {
                trees.left_here.insert(local.inode(), path.clone());
            } else {
                trees.local.insert(path.clone(), local);
            }
        }
        let remote = |(path, there): (&String, &There)| {
            let entry = match there {
                There::Folder { id } => Remote::Folder(id.clone()),
                There::File { id, version, content, executable } => Remote::File(RemoteFile {
                    id: id.clone(),
                    version_id: format!("ver_{version}"),
                    size: size(*content),
                    checksum: None,
                    modified: None,
                    executable: Some(*executable),
                }),
            };
            (path.clone(), entry)
        };
        let is_shown = |path: &String| {
            !self.is_excluded(path)
                && !self.left_there.contains(path)
                && !ancestors(path).any(|folder| self.left_there.contains(folder))
        };
        trees.remote = self.there.iter().filter(|(path, _)| is_shown(path)).map(remote).collect();
        trees.left_there = self.there.keys().filter(|path| !is_shown(path)).cloned().collect();
        trees
    }

    pub(crate) fn content_here(&self, path: &str) -> Option<Content> {
        match self.here.get(path)? {
            Here::File { content, .. } => Some(*content),
            Here::Folder { .. } | Here::Link => None,
        }
    }

    pub(crate) fn content_there(&self, path: &str) -> Option<Content> {
        match self.there.get(path)? {
            There::File { content, .. } => Some(*content),
            There::Folder { .. } => None,
        }
    }

    pub(crate) fn mark_there(&mut self, path: &str, marked: bool) {
        match self.there.get_mut(path) {
            Some(There::File { executable, .. }) => *executable = marked,
            other => panic!("{path} is {other:?} on the server"),
        }
    }

    pub(crate) fn contents(&self) -> (BTreeSet<Content>, BTreeSet<Content>) {
        let here = self.here.keys().filter_map(|path| self.content_here(path));
        (here.collect(), self.there.keys().filter_map(|path| self.content_there(path)).collect())
    }
}

fn remove_subtree<T>(tree: &mut BTreeMap<String, T>, path: &str) {
    assert!(tree.contains_key(path), "{path} is there to be removed");
    remove_if_present(tree, path);
}

pub(crate) fn remove_if_present<T>(tree: &mut BTreeMap<String, T>, path: &str) {
    let paths: Vec<String> = below(tree, path).map(|(path, _)| path.clone()).collect();
    for path in paths {
        tree.remove(&path);
    }
}

pub(crate) fn options() -> Options {
    Options {
        policy: NamePolicy::Any,
        folds_case: false,
        folds_fully: false,
        needs_portable_names: false,
        keeps_marks: true,
        mark: " (conflict)".to_owned(),
        other_folder: false,
        accept_deletions: true,
        detects_unmounts: true,
        has_trash: true,
        last_scan: None,
        choices: BTreeMap::new(),
        waiting: BTreeSet::new(),
    }
}
