//! The one list of the items that are not synced. The status, the app and the exit code read it.

use std::collections::BTreeSet;
use std::io::ErrorKind::{FileTooLarge, InvalidFilename, ResourceBusy};
use std::path::Path;

use crate::failure::{Cause, Exit, Failure, FailureKind, SkipCause};
use crate::folder::SyncState;
use crate::local::scan::SkippedItem;
use crate::reconcile::outcome::Outcome;

/// Returns the state for a failure that no single item causes.
pub(crate) fn folder_state(failure: &Failure) -> Option<SyncState> {
    Some(match failure.exit {
        _ if failure.kind == FailureKind::SignInNeeded => SyncState::SignInNeeded,
        _ if failure.is_folder_missing() => SyncState::Missing,
        _ if failure.is_suspended() => SyncState::Offline,
        _ if failure.is_in_use() => SyncState::InUse,
        _ if failure.is_disk_full() => SyncState::NeedsAttention,
        Exit::Unavailable if failure.status != Some(423) => SyncState::Offline,
        _ => return None,
    })
}

/// Returns the item that a problem is about; `None` if it concerns the entire folder.
pub(crate) fn item_path(root: &Path, problem: &Failure) -> Option<String> {
    let is_about_item = folder_state(problem).is_none() || problem.is_disk_full();
    let path = problem.path.as_deref().filter(|_| is_about_item)?;
    let Ok(relative) = Path::new(path).strip_prefix(root) else {
        return Path::new(path).is_relative().then(|| path.to_owned());
    };
    let names: Vec<_> = relative.iter().map(|name| name.to_string_lossy()).collect();
    (!names.is_empty()).then(|| names.join("/"))
}

impl Outcome {
    /// Returns every item of the folder at `root` that is not synced, once. Ordered by cause.
    pub fn waiting(&self, root: &Path) -> Vec<SkippedItem> {
        let held = |cause, reason: &'static str| {
            move |path: &String| SkippedItem { path: path.clone(), reason: reason.into(), cause }
        };
        let deletions = held(SkipCause::HeldDeletion, "its deletion waits for your confirmation");
        let delayed = held(SkipCause::DelayedDeletion, "its deletion waits in case more follow");
        let moves = held(SkipCause::HeldMove, "its move changes who has access, and waits for you");
        let failed = self.problems.iter().filter_map(|problem| {
            let path = item_path(root, problem)?;
            let cause = match (problem.exit, &*problem.cause) {
                (Exit::NotAllowed, _) => {
                    SkipCause::of_withheld(&problem.reason()).unwrap_or(SkipCause::NotAllowed)
                }
                (Exit::Quota, _) => SkipCause::Quota,
                _ if problem.is_disk_full() => SkipCause::DiskFull,
                (_, Cause::File { kind: FileTooLarge, .. }) => SkipCause::DiskFull,
                (Exit::Conflict, _) if problem.status == Some(409) => SkipCause::NameTaken,
                (_, Cause::File { kind: InvalidFilename, .. }) => SkipCause::NameNotSupported,
                (_, Cause::File { kind: ResourceBusy, .. }) => SkipCause::Open,
                _ if self.refusals.contains_key(&path) => SkipCause::Refused,
                (Exit::Conflict | Exit::Unavailable, _) => SkipCause::Busy,
                (_, _) => SkipCause::Failed,
            };
            Some(SkippedItem { path, reason: problem.full_message(), cause })
        });
        let mut all = Vec::from_iter(failed.chain(self.left_alone.iter().cloned()));
        let mut seen = BTreeSet::new();
        all.retain(|it| seen.insert(it.path.clone()));
        all.extend(self.held.paths.iter().map(deletions));
        all.extend(self.delayed.iter().flat_map(|it| &it.0.paths).map(delayed));
        all.extend(self.questions.iter().flat_map(|it| &it.paths).map(moves));
        all.sort_by_key(|it| it.cause);
        all
    }

    /// The error for the items that wait for the user. A script must not take such a folder for
    /// fully synced. An item that was renamed to an excluded name is left out on purpose.
    pub fn decision_failure(&self, root: &Path) -> Option<Failure> {
        let mut all = self.waiting(root);
        all.retain(|it| it.cause.needs_decision() && it.cause != SkipCause::Renamed);
        let cause = all.first()?.cause;
        let exit = if cause == SkipCause::Open { Exit::Conflict } else { Exit::Failed };
        Some(Failure::from(Cause::Unsynced { changes: all.len(), exit }).hint(cause.remedy()))
    }
}
