//! Reports what a run would do. It changes neither side, and reads no content.

use std::collections::BTreeSet;

use api_connectors_source::Entry;
use api_ops::meta::table::connector::{
    ActionKind, PathListKind, PlannedAction, RunCounts, RunReport,
};
use api_sync_core::{Step, is_within, split};

use super::commit::for_each;
use super::error::Stop;
use super::pass::{NO_FOLDER, Pass, WIDTH};
use super::source_tree::inside;
use super::{Progress, Run};
use crate::lock;

impl Run {
    pub(super) async fn dry_run(&self, progress: &mut Progress) -> Result<RunCounts, Stop> {
        self.scan(progress).await?;
        let target = self.read_target().await?;
        let (snapshot, mut decision) = self.decide(target, progress).await;
        // The list of principals lets an administrator prepare the mappings before the first run.
        if let Some(permissions) = &self.permissions {
            permissions.read_all();
            Box::pin(self.inspect_parent_acls()).await?;
            let paths: Vec<String> = lock(&self.tree).entries.keys().cloned().collect();
            for_each(paths, WIDTH, |path: String| self.inspect_acl(path)).await?;
        }
        let mut pass = Pass::new(self, snapshot);
        Box::pin(pass.find_originals(&decision.steps)).await?;
        let (mut counts, report) = (RunCounts::default(), &mut progress.report);
        let mut kept_folders = BTreeSet::new();
        for step in decision.moves.steps.iter().chain(&decision.steps) {
            let writes = matches!(
                step,
                Step::Download { .. } | Step::MakeLocalFolder { .. } | Step::MoveLocal { .. }
            );
            let lacks_folder = writes && is_within(&kept_folders, split(step.path()).0);
            let reason = pass.kept_back(step).await?;
            if let Some(reason) = reason.or_else(|| lacks_folder.then(|| NO_FOLDER.to_owned())) {
                if let Step::MakeLocalFolder { path, .. } = step {
                    kept_folders.insert(path.clone());
                }
                decision.skipped.insert(step.path().to_owned(), reason);
                continue;
            }
            let Some((kind, more)) = pass.preview(step) else { continue };
            counts.include(more);
            progress.lists.add_files(PathListKind::Planned(kind), step.path(), &pass.snapshot);
            report.planned.push(PlannedAction { path: step.path().to_owned(), kind });
        }
        // Deletions come first, so that copies cannot displace them.
        report.planned.sort_by_key(|action| {
            (action.kind != ActionKind::DeleteAtSource, action.kind != ActionKind::DeleteInShare)
        });
        report.planned.truncate(RunReport::LISTED_MAX);
        report.transfers = counts.pulled + counts.pushed;
        report.held_deletions = decision.held_deletions;
        progress.skipped = decision.skipped;
        Ok(counts)
    }

    async fn inspect_acl(&self, path: String) -> Result<(), Stop> {
        let entry: Option<Entry> = lock(&self.tree).entries.get(&path).cloned();
        let Some(entry) = entry else { return Ok(()) };
        match self.read_acl(&path, &entry).await {
            Ok(_) => Ok(()),
            Err(failure) => self.message(failure).map(drop),
        }
    }
}

impl Pass<'_> {
    /// Returns `None` for the creation of a folder and for steps that only change records.
    fn preview(&self, step: &Step) -> Option<(ActionKind, RunCounts)> {
        let none = RunCounts::default();
        Some(match step {
            _ if !self.run.planner.allows(step) => return None,
            Step::Upload { stamp, .. } => {
                (ActionKind::Pull, RunCounts { pulled: 1, bytes: stamp.size, ..none })
            }
            Step::Download { size, .. } => {
                (ActionKind::Push, RunCounts { pushed: 1, bytes: *size, ..none })
            }
            Step::Adopt { .. } if self.is_transfer(step) => {
                (ActionKind::Compare, RunCounts { conflicts: 1, ..none })
            }
            Step::MoveRemote { .. } => (ActionKind::MoveInShare, RunCounts { moved: 1, ..none }),
            Step::MoveLocal { .. } | Step::KeepBeside { .. } => {
                (ActionKind::MoveAtSource, RunCounts { moved: 1, ..none })
            }
            Step::DeleteRemote { path, is_folder, .. } => {
                let below = self.snapshot.items.range(inside(path));
                let files = below.filter(|(_, item)| item.file.is_some()).count() as u64;
                let deleted = files + u64::from(!is_folder);
                (ActionKind::DeleteInShare, RunCounts { deleted, ..none })
            }
            Step::DeleteLocalFile { .. } => {
                (ActionKind::DeleteAtSource, RunCounts { deleted: 1, ..none })
            }
            _ => return None,
        })
    }
}
