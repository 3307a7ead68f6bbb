//! The three-way comparison of each path in the local, remote and base trees.
//!
//! Content that has changed since the base is never overwritten or deleted.

use std::collections::BTreeSet;

use crate::names;
use crate::options::Options;
use crate::plan::Phase;
use crate::step::{Replaced, Step};
use crate::tree::{
    Base, BaseFile, Local, LocalFile, Remote, RemoteFile, Trees, below, current, join, parent,
    split, untouched,
};

pub(crate) struct Visit<'a> {
    trees: &'a Trees,
    options: &'a Options,
    steps: Vec<(Phase, Step)>,
    /// Paths below which everything is already decided.
    settled: BTreeSet<String>,
    /// Folders that must exist because an item in them will.
    kept: BTreeSet<String>,
    /// The paths of planned conflict copies.
    claimed: BTreeSet<String>,
}

impl<'a> Visit<'a> {
    pub(crate) fn new(trees: &'a Trees, options: &'a Options) -> Self {
        Self {
            trees,
            options,
            steps: Vec::new(),
            settled: BTreeSet::new(),
            kept: BTreeSet::new(),
            claimed: BTreeSet::new(),
        }
    }

    pub(crate) fn finish(self) -> Vec<(Phase, Step)> {
        self.steps
    }

    /// Decides file-folder clashes first and top-down, since they decide entire subtrees. Files
    /// follow, then folders bottom-up, since a folder is kept for its contents.
    pub(crate) fn all(&mut self) {
        let trees = self.trees;
        let paths = trees.local.keys().chain(trees.remote.keys()).chain(trees.base.keys());
        let paths: BTreeSet<&str> = paths.map(String::as_str).collect();
        for &path in &paths {
            if !self.is_settled(path) {
                self.clash(path);
            }
        }
        let mut folders = Vec::new();
        for &path in &paths {
            if self.is_settled(path) {
                continue;
            }
            match (trees.local.get(path), trees.remote.get(path)) {
                (Some(Local::File(local)), Some(Remote::File(remote))) => {
                    self.file_on_both_sides(path, local, remote);
                }
                (Some(Local::File(local)), _) => self.local_only_file(path, local),
                (_, Some(Remote::File(remote))) => self.remote_only_file(path, remote),
                (None, None) => self.step(Phase::Content, Step::Forget { path: path.to_owned() }),
                (_, _) => folders.push(path),
            }
        }
        for path in folders.into_iter().rev() {
            self.folder(path);
        }
    }

    fn step(&mut self, phase: Phase, step: Step) {
        self.steps.push((phase, step));
    }

    fn is_settled(&self, path: &str) -> bool {
        self.settled.contains(path)
            || crate::tree::ancestors(path).any(|folder| self.settled.contains(folder))
    }

    fn keep_ancestors(&mut self, path: &str) {
        let mut path = path;
        while let Some(folder) = parent(path) {
            if !self.kept.insert(folder.to_owned()) {
                return;
            }
            path = folder;
        }
    }

    fn base_file(&self, path: &str) -> Option<&'a BaseFile> {
        match self.trees.base.get(path) {
            Some(Base::File(file)) => Some(file),
            Some(Base::Folder { .. }) | None => None,
        }
    }

    fn file_on_both_sides(&mut self, path: &str, local: &LocalFile, remote: &RemoteFile) {
        self.keep_ancestors(path);
        let base = self.base_file(path);
        let here = base.is_some_and(|base| untouched(local, base));
        let there = base.is_some_and(|base| current(remote, base));
        match (here, there) {
            (true, true) => self.sync_metadata(path, local, remote, base),
            (true, false) => {
                let is_marked =
                    |it: &BaseFile| it.id == remote.id && it.executable != local.executable;
                if base.is_some_and(is_marked) && remote.executable != Some(local.executable) {
                    let (path, id, executable) =
                        (path.to_owned(), remote.id.clone(), local.executable);
                    self.step(Phase::Content, Step::MarkRemote { path, id, executable });
                }
                self.step(Phase::Content, Step::download(path, remote, Some(local.stamp)));
            }
            (false, true) if !base.is_some_and(|base| self.is_stale_local_backup(local, base)) => {
                self.step(Phase::Content, upload(path, local, Some(replaced(remote))));
            }
            (false, _) if local.same_as_remote == Some(true) => {
                self.step(Phase::Content, Step::Adopt { path: path.to_owned() });
            }
            (false, _) if self.is_rolled_back(path, local, remote) => {
                self.step(Phase::Content, upload(path, local, Some(replaced(remote))));
            }
            // Even `git status` rewrites the index, and Git would never read a copy of it.
            (false, _) if self.options.has_trash && is_git_index(path) => {
                let step = Step::DeleteLocalFile { path: path.to_owned(), stamp: local.stamp };
                self.step(Phase::ClearFiles, step);
                self.step(Phase::Content, Step::download(path, remote, None));
            }
            (false, _) => {
                let copy = self.plan_conflict_copy(path);
                self.step(Phase::Content, upload(&copy, local, None));
                self.step(Phase::Content, Step::download(path, remote, None));
            }
        }
    }

    /// Whether the local folder was replaced by a backup with an older copy of the file. That is no
    /// edit, and must not overwrite the server's version.
    fn is_stale_local_backup(&self, local: &LocalFile, base: &BaseFile) -> bool {
        self.options.other_folder && local.stamp.modified < base.stamp.modified
    }

    /// Whether a restore from backup left the server with a version that the local file supersedes.
    /// An edit made on the server after the restore is newer, and does not count.
    fn is_rolled_back(&self, path: &str, local: &LocalFile, remote: &RemoteFile) -> bool {
        let Some(Base::File(before)) = self.trees.before.get(path) else { return false };
        let is_older = || {
            let there = remote.modified.map(|there| there.millis());
            there.is_some_and(|there| there < local.stamp.modified.div_euclid(1_000_000))
        };
        before.id == remote.id && (before.version_id == remote.version_id || is_older())
    }

    /// Reconciles the executable bit and the stamp of a file with equal content on both sides.
    fn sync_metadata(
        &mut self,
        path: &str,
        local: &LocalFile,
        remote: &RemoteFile,
        base: Option<&BaseFile>,
    ) {
        let Some(base) = base else { return };
        let path = path.to_owned();
        let there = remote.executable.unwrap_or(base.executable);
        if local.executable != base.executable && local.executable != there {
            let (id, executable) = (remote.id.clone(), local.executable);
            self.step(Phase::Content, Step::MarkRemote { path, id, executable });
        } else if there != local.executable {
            self.step(Phase::Content, Step::MarkLocal { path, executable: there });
        } else if local.stamp != base.stamp || local.executable != base.executable {
            self.step(Phase::Content, Step::Adopt { path });
        }
    }

    fn local_only_file(&mut self, path: &str, local: &LocalFile) {
        match self.base_file(path) {
            Some(base) if untouched(local, base) => {
                let step = Step::DeleteLocalFile { path: path.to_owned(), stamp: local.stamp };
                self.step(Phase::DeleteFiles, step);
            }
            Some(_) | None => {
                self.keep_ancestors(path);
                self.step(Phase::Content, upload(path, local, None));
            }
        }
    }

    fn remote_only_file(&mut self, path: &str, remote: &RemoteFile) {
        match self.base_file(path) {
            Some(base) if current(remote, base) => {
                self.step(Phase::DeleteFiles, delete_file(path, remote));
            }
            Some(_) | None => {
                self.keep_ancestors(path);
                self.step(Phase::Content, Step::download(path, remote, None));
            }
        }
    }

    /// The folder's contents must be decided already.
    fn folder(&mut self, path: &str) {
        let was = matches!(self.trees.base.get(path), Some(Base::Folder { .. }));
        let stays = !was || self.kept.contains(path);
        let path_owned = path.to_owned();
        match (self.trees.local.get(path), self.trees.remote.get(path)) {
            (Some(local), Some(remote)) => {
                self.keep_ancestors(path);
                let known = self.trees.base.get(path).map(|base| (base.id(), base.inode()));
                if known != Some((remote.id(), local.inode())) {
                    self.step(Phase::Folders, Step::Adopt { path: path_owned });
                }
            }
            (Some(_), None) if stays => {
                self.keep_ancestors(path);
                self.step(Phase::Folders, Step::MakeRemoteFolder { path: path_owned });
            }
            (Some(_), None) => {
                self.step(Phase::DeleteFolders, Step::DeleteLocalFolder { path: path_owned });
            }
            (None, Some(remote)) if stays => {
                self.keep_ancestors(path);
                let id = remote.id().to_owned();
                self.step(Phase::Folders, Step::MakeLocalFolder { path: path_owned, id });
            }
            // It was deleted locally, but has remote items that were never synced.
            (None, Some(_)) if !self.trees.shows_all_below(path) => {}
            (None, Some(remote)) => {
                self.step(Phase::DeleteFolders, delete_folder(path, remote.id()));
            }
            (None, None) => {}
        }
    }

    /// A file on one side and a folder on the other.
    fn clash(&mut self, path: &str) {
        match (self.trees.local.get(path), self.trees.remote.get(path)) {
            (Some(Local::File(local)), Some(Remote::Folder(id))) => {
                self.file_meets_folder(path, local, id);
            }
            (Some(Local::Folder(_)), Some(Remote::File(remote))) => {
                self.folder_meets_file(path, remote);
            }
            _ => {}
        }
    }

    fn file_meets_folder(&mut self, path: &str, local: &LocalFile, id: &str) {
        self.keep_ancestors(path);
        let replaced_there = self.base_file(path).is_some_and(|base| untouched(local, base));
        if replaced_there {
            let step = Step::DeleteLocalFile { path: path.to_owned(), stamp: local.stamp };
            self.step(Phase::ClearFiles, step);
            self.download_subtree(path);
        } else if self.was_folder(path) && self.is_remote_unchanged(path) {
            self.step(Phase::ClearFolders, delete_folder(path, id));
            self.step(Phase::Content, upload(path, local, None));
        } else {
            let copy = self.plan_conflict_copy(path);
            self.step(Phase::Content, upload(&copy, local, None));
            self.download_subtree(path);
        }
        self.settled.insert(path.to_owned());
    }

    fn folder_meets_file(&mut self, path: &str, remote: &RemoteFile) {
        self.keep_ancestors(path);
        let replaced_here = self.base_file(path).is_some_and(|base| current(remote, base));
        if replaced_here {
            self.step(Phase::ClearFiles, delete_file(path, remote));
            self.upload_subtree(path, path);
        } else if self.was_folder(path) && self.is_local_unchanged(path) {
            self.clear_local(path);
            self.step(Phase::Content, Step::download(path, remote, None));
        } else {
            let copy = self.plan_conflict_copy(path);
            self.upload_subtree(path, &copy);
            self.step(Phase::Content, Step::download(path, remote, None));
        }
        self.settled.insert(path.to_owned());
    }

    fn was_folder(&self, path: &str) -> bool {
        matches!(self.trees.base.get(path), Some(Base::Folder { .. }))
    }

    fn is_remote_unchanged(&self, path: &str) -> bool {
        self.trees.shows_all_below(path)
            && below(&self.trees.remote, path).all(|(at, remote)| match remote {
                Remote::Folder(_) => self.was_folder(at),
                Remote::File(file) => self.base_file(at).is_some_and(|base| current(file, base)),
            })
    }

    fn is_local_unchanged(&self, path: &str) -> bool {
        below(&self.trees.local, path).all(|(at, local)| match local {
            Local::Folder(_) => self.was_folder(at),
            Local::File(file) => self.base_file(at).is_some_and(|base| untouched(file, base)),
        })
    }

    fn download_subtree(&mut self, path: &str) {
        for (at, remote) in below(&self.trees.remote, path) {
            match remote {
                Remote::Folder(id) => {
                    let step = Step::MakeLocalFolder { path: at.clone(), id: id.clone() };
                    self.step(Phase::Folders, step);
                }
                Remote::File(file) => self.step(Phase::Content, Step::download(at, file, None)),
            }
        }
    }

    fn upload_subtree(&mut self, path: &str, to: &str) {
        for (at, local) in below(&self.trees.local, path) {
            let there = format!("{to}{}", &at[path.len()..]);
            match local {
                Local::Folder(_) => {
                    self.step(Phase::Folders, Step::MakeRemoteFolder { path: there });
                }
                Local::File(file) => self.step(Phase::Content, upload(&there, file, None)),
            }
        }
    }

    fn clear_local(&mut self, path: &str) {
        for (at, local) in below(&self.trees.local, path) {
            match local {
                Local::Folder(_) => {
                    let step = Step::DeleteLocalFolder { path: at.clone() };
                    self.step(Phase::ClearFolders, step);
                }
                Local::File(file) => {
                    let step = Step::DeleteLocalFile { path: at.clone(), stamp: file.stamp };
                    self.step(Phase::ClearFiles, step);
                }
            }
        }
    }

    /// Plans to rename the local item to a conflict copy, and returns the new path.
    fn plan_conflict_copy(&mut self, path: &str) -> String {
        let (folder, name) = split(path);
        let is_free = |name: &str| !self.is_taken(&join(folder, name));
        let to = join(folder, &names::marked(name, &self.options.mark, is_free));
        self.claimed.insert(to.clone());
        let step = Step::KeepBeside { from: path.to_owned(), to: to.clone() };
        self.step(Phase::Aside, step);
        to
    }

    fn is_taken(&self, path: &str) -> bool {
        self.trees.local.contains_key(path)
            || self.trees.remote.contains_key(path)
            || self.trees.base.contains_key(path)
            || self.claimed.contains(path)
    }
}

fn replaced(remote: &RemoteFile) -> Replaced {
    Replaced { id: remote.id.clone(), version_id: remote.version_id.clone() }
}

fn upload(path: &str, local: &LocalFile, replaces: Option<Replaced>) -> Step {
    let (stamp, executable) = (local.stamp, local.executable);
    Step::Upload { path: path.to_owned(), stamp, executable, replaces }
}

fn delete_file(path: &str, file: &RemoteFile) -> Step {
    Step::DeleteRemote {
        path: path.to_owned(),
        id: file.id.clone(),
        is_folder: false,
        version_id: Some(file.version_id.clone()),
    }
}

fn delete_folder(path: &str, id: &str) -> Step {
    let (path, id) = (path.to_owned(), id.to_owned());
    Step::DeleteRemote { path, id, is_folder: true, version_id: None }
}

fn is_git_index(path: &str) -> bool {
    path.rsplit('/').take(2).eq(["index", ".git"])
}
