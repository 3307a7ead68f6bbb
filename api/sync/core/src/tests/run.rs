//! Runs passes over the model as the client does, and fails steps as a real system would.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{Here, Model, There, remove_if_present};
use crate::plan::content_checks::content_checks;
use crate::tree::below;
use crate::{
    Base, BaseFile, Choice, Compare, Local, Options, Plan, Step, Trees, arrange, is_within,
    leave_out_names, plan, possible_copies, rebased, rename, split,
};

const PASSES_MAX: usize = 16;

/// Why a step was not performed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failed {
    Refused,
    Impossible,
}

fn require(holds: bool) -> Result<(), Failed> {
    if holds { Ok(()) } else { Err(Failed::Impossible) }
}

impl Model {
    /// The trees with all questions about identity answered, and the names that were left out.
    pub(super) fn identified(&self, options: &Options) -> (Trees, Vec<crate::Skipped>) {
        self.identify(self.trees(), options)
    }

    pub(super) fn identify(
        &self,
        mut trees: Trees,
        options: &Options,
    ) -> (Trees, Vec<crate::Skipped>) {
        let skipped = leave_out_names(&mut trees, options);
        for (local, base) in possible_copies(&trees, options) {
            if self.content_here(&local) == self.base_content.get(&base).copied() {
                trees.copies.insert((local, base));
            }
        }
        (trees, skipped)
    }

    /// The plan of a pass without moves.
    pub(super) fn plan(&self, options: &Options) -> Plan {
        let (trees, mut skipped) = self.identified(options);
        let mut plan = self.plan_for(trees, BTreeSet::new(), options);
        skipped.append(&mut plan.skipped);
        Plan { skipped, ..plan }
    }

    pub(super) fn plan_for(
        &self,
        mut trees: Trees,
        mut out: BTreeSet<String>,
        options: &Options,
    ) -> Plan {
        out.extend(trees.blocked.iter().cloned());
        if !out.is_empty() {
            trees.leave_out(|path| is_within(&out, path));
        }
        for question in content_checks(&trees) {
            let content = self.content_here(&question.path);
            let Some(Local::File(local)) = trees.local.get_mut(&question.path) else {
                panic!("only files are compared")
            };
            match question.with {
                Compare::Base => {
                    let was = self.base_content.get(&question.path).copied();
                    local.same_as_base = Some(was == content);
                }
                Compare::Remote => {
                    local.same_as_remote = Some(self.content_there(&question.path) == content);
                }
            }
        }
        plan(&trees, options, self.held.clone())
    }

    /// Runs passes until nothing is left to try. Returns the steps that were performed.
    pub(super) fn sync(&mut self, options: &Options) -> Vec<Step> {
        let (mut options, mut done, mut failed) = (options.clone(), Vec::new(), BTreeSet::new());
        for _ in 0..PASSES_MAX {
            self.forget_excluded();
            let (trees, _) = self.identified(&options);
            let moves = arrange(&trees, &options);
            let has_moves = !moves.steps.is_empty();
            for (step, owners) in moves.steps.into_iter().zip(moves.owners) {
                match self.attempt(&step) {
                    Ok(()) => {
                        done.push(step);
                        continue;
                    }
                    Err(Failed::Refused) => {
                        owners.iter().for_each(|id| options.choose(id, Choice::Server))
                    }
                    Err(Failed::Impossible) => {
                        owners.iter().for_each(|id| options.choose(id, Choice::Wait))
                    }
                }
                break;
            }
            if has_moves {
                continue;
            }
            let mut plan = self.plan_for(trees, moves.frozen, &options);
            self.held = plan.held.ids;
            plan.steps.retain(|step| !failed.contains(step));
            if plan.steps.is_empty() {
                return done;
            }
            for step in plan.steps {
                match (self.attempt(&step), &step) {
                    (Ok(()), _) => {
                        self.update_base(&step);
                        done.push(step);
                    }
                    (Err(Failed::Refused), Step::DeleteRemote { path, .. }) => self.forget(path),
                    (Err(_), _) => drop(failed.insert(step)),
                }
            }
        }
        panic!("no end after {PASSES_MAX} passes: {done:#?}")
    }

    fn attempt(&mut self, step: &Step) -> Result<(), Failed> {
        let result = self.perform(step);
        let has_reason = self.has_filter || !self.locked.is_empty() || self.has_links();
        assert!(result.is_ok() || has_reason, "{step:?} cannot be performed");
        result
    }

    fn is_free_here(&self, path: &str) -> Result<(), Failed> {
        let folder = split(path).0;
        let has_folder = matches!(self.here.get(folder), Some(Here::Folder { .. }));
        require((folder.is_empty() || has_folder) && !self.here.contains_key(path))
    }

    fn is_free_there(&self, path: &str) -> Result<(), Failed> {
        let folder = split(path).0;
        let has_folder = matches!(self.there.get(folder), Some(There::Folder { .. }));
        require((folder.is_empty() || has_folder) && !self.there.contains_key(path))?;
        self.may_change(folder)
    }

    /// The empty id stands for the whole share.
    fn may_change(&self, path: &str) -> Result<(), Failed> {
        let id = self.there.get(path).map_or("", There::id);
        let is_locked = self.locked.contains(id) || self.locked.contains("");
        if is_locked { Err(Failed::Refused) } else { Ok(()) }
    }

    pub(super) fn perform(&mut self, step: &Step) -> Result<(), Failed> {
        match step {
            Step::MoveLocal { from, to, .. } | Step::KeepBeside { from, to } => {
                self.is_free_here(to)?;
                assert!(!to.starts_with(&format!("{from}/")), "{from} moves into itself");
                assert!(!rename(&mut self.here, from, to).is_empty(), "{from} is here");
            }
            Step::MoveRemote { from, to, id, .. } => {
                assert_eq!(self.there[from].id(), id);
                assert!(!to.starts_with(&format!("{from}/")), "{from} moves into itself");
                self.may_change(from)?;
                self.is_free_there(to)?;
                rename(&mut self.there, from, to);
            }
            Step::Rebase { paths } => {
                rebase(&mut self.base, paths);
                rebase(&mut self.base_content, paths);
            }
            Step::MakeLocalFolder { path, .. } => {
                self.is_free_here(path)?;
                self.mkdir_here(path);
            }
            Step::MakeRemoteFolder { path } => {
                self.is_free_there(path)?;
                self.mkdir_there(path);
            }
            Step::MarkLocal { path, executable: marked } => {
                if let Some(Here::File { executable, .. }) = self.here.get_mut(path) {
                    *executable = *marked;
                }
            }
            Step::MarkRemote { path, executable, .. } => {
                self.may_change(path)?;
                self.mark_there(path, *executable);
            }
            Step::DeleteLocalFile { path, stamp } => {
                assert_eq!(self.stamp(path).as_ref(), Some(stamp));
                self.here.remove(path);
            }
            Step::DeleteLocalFolder { path } => {
                require(below(&self.here, path).count() == 1)?;
                self.here.remove(path);
            }
            Step::DeleteRemote { path, id, .. } => {
                assert_eq!(self.there[path].id(), id);
                self.may_change(path)?;
                remove_if_present(&mut self.there, path);
            }
            Step::Download { .. } | Step::Upload { .. } => self.transfer(step)?,
            Step::Adopt { .. } | Step::Forget { .. } => {}
        }
        Ok(())
    }

    fn transfer(&mut self, step: &Step) -> Result<(), Failed> {
        match step {
            Step::Download { path, over, .. } => {
                match over {
                    Some(_) => assert_eq!(self.stamp(path), *over),
                    None => self.is_free_here(path)?,
                }
                let There::File { content, executable, .. } = self.there[path] else {
                    panic!("{path} is a folder on the server")
                };
                let (modified, inode) = (i64::from(self.next()), u64::from(self.next()));
                self.here.insert(path.clone(), Here::File { content, modified, inode, executable });
            }
            Step::Upload { path, stamp, replaces, executable } => {
                assert_eq!(self.stamp(path).as_ref(), Some(stamp));
                match replaces {
                    Some(old) => {
                        assert_eq!(self.there[path].id(), old.id);
                        self.may_change(path)?;
                    }
                    None => self.is_free_there(path)?,
                }
                self.write_there(path, self.content_here(path).expect("it is a file"));
                self.mark_there(path, *executable);
            }
            other => panic!("{other:?} transfers nothing"),
        }
        Ok(())
    }

    /// Updates the base after a step of a plan.
    pub(super) fn update_base(&mut self, step: &Step) {
        match step {
            Step::KeepBeside { from: path, .. }
            | Step::DeleteLocalFile { path, .. }
            | Step::DeleteLocalFolder { path }
            | Step::DeleteRemote { path, .. }
            | Step::Forget { path } => self.forget(path),
            Step::MarkRemote { path, .. }
                if self.content_here(path) != self.content_there(path) => {}
            _ => self.record(step.path()),
        }
    }

    /// Copies a save, and lets its document count as unchanged. Returns the copy.
    pub(super) fn copy_save(&mut self, path: &str, to: &str) -> Local {
        let (content, stamp) = (self.content_here(path).unwrap(), self.stamp(path).unwrap());
        self.write_here(to, content);
        self.base_content.insert(path.to_owned(), content);
        if let Some(Base::File(file)) = self.base.get_mut(path) {
            file.stamp = stamp;
        }
        self.trees().local[to]
    }

    fn forget(&mut self, path: &str) {
        remove_if_present(&mut self.base, path);
        remove_if_present(&mut self.base_content, path);
    }

    fn forget_excluded(&mut self) {
        let excluded = self.base.keys().filter(|path| self.is_excluded(path));
        for path in excluded.cloned().collect::<Vec<_>>() {
            self.forget(&path);
        }
    }

    fn record(&mut self, path: &str) {
        match (self.here[path], self.there[path].clone()) {
            (Here::Folder { inode }, There::Folder { id }) => {
                self.base.insert(path.to_owned(), Base::Folder { id, inode: self.inode(inode) });
            }
            (
                Here::File { content, executable, .. },
                There::File { id, version, content: also, .. },
            ) => {
                assert_eq!(content, also, "{path} is recorded as synced");
                self.forget(path);
                let (version_id, stamp) = (format!("ver_{version}"), self.stamp(path));
                let file = BaseFile { id, version_id, stamp: stamp.expect("a file"), executable };
                self.base.insert(path.to_owned(), Base::File(file));
                self.base_content.insert(path.to_owned(), content);
            }
            (here, there) => panic!("{path} is {here:?} here and {there:?} on the server"),
        }
    }
}

fn rebase<T>(tree: &mut BTreeMap<String, T>, paths: &BTreeMap<String, Option<String>>) {
    let mut moved = Vec::new();
    for (path, entry) in std::mem::take(tree) {
        match rebased(paths, &path) {
            Some(to) if to == path => drop(tree.insert(to, entry)),
            to => moved.extend(to.map(|to| (to, entry))),
        }
    }
    tree.extend(moved);
}
