//! Leaves out what belongs to something else: another synced folder, a running transfer, a program
//! that is writing, or a later round.

use std::collections::BTreeSet;

use super::{Reason, Steps};
use crate::decide::Decider;
use crate::decision::Notice;
use crate::facts::Facts;
use crate::names::CONFLICT_MARK;
use crate::snapshot::SharedFile;
use crate::step::Step;
use crate::tree::{Trees, chain, split};

impl<F: Facts> Decider<'_, F> {
    /// Of a shared file whose folder is not synced, only the content travels. Whatever has its name
    /// is the file, however a program saved it. A conflict copy stays on this device.
    pub(crate) fn isolate_shared_file(&mut self, trees: &mut Trees) {
        let Some(SharedFile { name, may_be_saving }) = self.pass.file.clone() else { return };
        self.out.holds.retain(|it| it.path == name);
        let others = trees.local.keys().chain(trees.left_here.values());
        for path in others.filter(|path| **path != name && !path.contains(CONFLICT_MARK)) {
            self.hold(path, Reason::BesideSharedFile(name.clone()));
        }
        trees.leave_out(|path| path != name);
        trees.left_here.clear();
        if !trees.base.contains_key(&name)
            || trees.local.contains_key(&name)
            || trees.blocked.contains(&name)
            || self.pass.transferring.contains(&name)
        {
            return;
        }
        if may_be_saving {
            self.out.is_postponed = true;
            self.hold(&name, Reason::Busy);
            trees.leave_out(|_| true);
        } else {
            // The stored base stays until the download has succeeded, so a save that ends meanwhile
            // is an ordinary edit.
            trees.base.remove(&name);
            self.out.notices.push(Notice::DownloadedAgain { name });
        }
    }

    /// Leaves out running transfers, and the new items whose names belong to other synced folders.
    pub(crate) fn leave_out_foreign(&mut self, trees: &mut Trees) {
        let is_new = |it: &&String| trees.local.contains_key(*it) && !trees.base.contains_key(*it);
        let namesakes = BTreeSet::from_iter(self.pass.elsewhere.iter().filter(is_new).cloned());
        self.leave_out(trees, &namesakes);
        self.hold_all(&namesakes, &Reason::SyncedElsewhere);
        // For the deletion guard, these files are still there.
        for path in self.pass.transferring.iter().filter(|path| trees.local.contains_key(*path)) {
            for folder in chain(split(path).0).chain([""]) {
                let is_synced = trees.base.contains_key(path);
                let count = trees.omitted.entry(folder.to_owned()).or_default();
                *count += usize::from(is_synced || (folder.is_empty() && *count == 0));
            }
        }
        self.leave_out(trees, &self.pass.transferring);
    }

    /// Holds what has failed in this round, and the steps that would fail again.
    pub(crate) fn hold_failed(&mut self, steps: &mut Steps) {
        let (failed, kept) = (&self.attempts.failed, &self.attempts.kept_folders);
        steps.take_out(|it| matches!(it, Step::DeleteLocalFolder { path } if kept.contains(path)));
        let paths = steps.paths(|it| failed.contains(it.subject()) || self.facts.has_failed(it));
        steps.withhold(&paths);
        self.hold_all(&paths, &Reason::Failed);
    }

    pub(crate) fn hold_busy(&mut self, steps: &mut Steps) {
        let busy = &self.pass.busy;
        let paths =
            steps.paths(|it| matches!(it, Step::Upload { path, .. } if busy.contains(path)));
        steps.withhold(&paths);
        self.hold_all(&paths, &Reason::Busy);
        self.out.is_postponed |= !paths.is_empty();
    }

    pub(crate) fn hold_all<'p>(
        &mut self,
        paths: impl IntoIterator<Item = &'p String>,
        reason: &Reason,
    ) {
        paths.into_iter().for_each(|path| self.hold(path, reason.clone()));
    }
}
