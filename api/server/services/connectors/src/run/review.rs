//! Carries out an administrator's decision on held deletions.

use std::collections::BTreeSet;
use std::sync::Mutex;

use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::query::connector::TargetTree;
use api_ops::meta::table::connector::{
    ActionKind, Direction, PathList, PathListKind, RunCounts, RunMode,
};

use super::error::Stop;
use super::source_tree::inside;
use super::{Run, records};
use crate::lock;

/// The files whose deletion waits, each with the side that it would be deleted on.
pub(super) type HeldFiles = BTreeSet<(ActionKind, String)>;

pub(super) fn digest(held: &HeldFiles) -> String {
    let mut bytes = Vec::new();
    for (action, path) in held {
        bytes.push(u8::from(*action == ActionKind::DeleteAtSource));
        bytes.extend(path.bytes().chain([0]));
    }
    node_base::sha256(&bytes).to_string()
}

/// The deletions that a confirmation or a rejection covers.
pub(super) struct ReviewedDeletions {
    files: Mutex<HeldFiles>,
    /// What a rejection covers beyond the lists: folders, and files that they had no room for.
    unlisted: Mutex<BTreeSet<String>>,
    /// Includes the files that the run's lists had no room for.
    total: u64,
    digest: Option<String>,
}

impl ReviewedDeletions {
    pub(super) fn new(lists: Vec<PathList>) -> Self {
        let (mut files, mut total, mut digest) = (HeldFiles::new(), 0, None);
        for mut list in lists {
            match list.kind {
                PathListKind::Held(action) => {
                    total += list.total;
                    files.extend(list.paths.into_iter().map(|path| (action, path)));
                }
                PathListKind::HeldDigest => digest = list.paths.pop(),
                _ => {}
            }
        }
        Self { files: Mutex::new(files), unlisted: Mutex::default(), total, digest }
    }

    /// A set that was too long to list must be unchanged. Later passes may then delete any of it.
    pub(super) fn covers(&self, held: &HeldFiles) -> bool {
        let mut files = lock(&self.files);
        let is_unchanged = match &self.digest {
            Some(reviewed) => *reviewed == digest(held),
            // A run before feature level 5 stored only the first paths and their number.
            None => held.len() as u64 == self.total && files.is_subset(held),
        };
        if is_unchanged {
            files.clone_from(held);
        }
        held.is_subset(&files)
    }

    /// Adds the items that are unchanged since they were synchronized, unless the lists would have
    /// named them. If the source lacks such an item, its deletion is held.
    fn add_unlisted(&self, target: &TargetTree, synchronized: &records::Records) {
        let is_truncated = self.total > lock(&self.files).len() as u64;
        for (path, item) in &target.items {
            if let Some((id, record)) = synchronized.get(path)
                && *id == item.id
                && item
                    .file
                    .as_ref()
                    .is_none_or(|file| is_truncated && record.version == Some(file.version_id))
            {
                lock(&self.unlisted).insert(path.clone());
            }
        }
    }

    /// Returns whether undoing the deletions needs this file or folder at the source.
    pub(super) fn restores(&self, path: &str) -> bool {
        let key = |path: String| (ActionKind::DeleteInShare, path);
        let (files, below) = (lock(&self.files), inside(path));
        files.contains(&key(path.to_owned()))
            || files.range(key(below.start)..key(below.end)).next().is_some()
            || lock(&self.unlisted).contains(path)
    }
}

impl Run {
    /// Takes the items of rejected deletions out of the trash, so that they keep their versions,
    /// comments and attributes. The passes copy whatever cannot be restored.
    pub(super) async fn restore_rejected(&self) -> Result<(), Stop> {
        let planner = &self.planner;
        if planner.mode != RunMode::RejectDeletions {
            return Ok(());
        }
        let target = self.read_target().await?;
        let synchronized = records::by_path(target.root, &target.records);
        planner.reviewed.add_unlisted(&target, &synchronized);
        if planner.direction == Direction::Export {
            return Ok(());
        }
        let taken: BTreeSet<&String> = target.items.iter().map(|(path, _)| path).collect();
        let (counts, mut changes) = (RunCounts { moved: 1, ..RunCounts::default() }, Vec::new());
        // A folder sorts before its contents, which may have been deleted on their own.
        for (path, (id, _)) in synchronized {
            if !taken.contains(&path) && lock(&self.tree).entries.contains_key(&path) {
                changes.push(ConnectorChange { counts, ..ChangeAction::Restore(id).into() });
            }
        }
        self.commit_all(changes).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use api_ops::meta::table::connector::{ActionKind, RunMode};

    use super::{HeldFiles, PathListKind, ReviewedDeletions};
    use crate::run::path_lists::PathLists;

    fn files(numbers: Range<u32>) -> HeldFiles {
        numbers.map(|number| (ActionKind::DeleteAtSource, format!("{number:04}"))).collect()
    }

    fn reviewed(held: &HeldFiles, has_digest: bool) -> ReviewedDeletions {
        let mut lists = PathLists::of_held(held).finish(RunMode::Manual, &[]);
        lists.retain(|list| has_digest || list.kind != PathListKind::HeldDigest);
        ReviewedDeletions::new(lists)
    }

    #[test]
    fn a_confirmation_covers_only_the_reviewed_files() {
        let other_side = HeldFiles::from([(ActionKind::DeleteInShare, "0000".to_owned())]);
        for has_digest in [false, true] {
            let short = reviewed(&files(0..25), has_digest);
            assert!(!short.covers(&files(1..26)) && !short.covers(&other_side));
            assert!(short.covers(&files(5..25)) && short.covers(&files(0..25)));
            let long = reviewed(&files(0..1_500), has_digest);
            assert!(!long.covers(&files(1..1_501)) && !long.covers(&files(0..1_501)));
            assert!(long.covers(&files(0..1_500)) && long.covers(&files(1_400..1_500)));
        }
        let other_end = &files(0..1_499) | &files(2_000..2_001);
        assert!(!reviewed(&files(0..1_500), true).covers(&other_end));
    }
}
