//! Puts the holds and notices of a decision into words.

use api_language::{Message, message};
use api_sync_core::{Decision, Hold, NameProblem, Notice, OpenChange, Reason, Transfer, Unsynced};
use node_base::{Duration, NamePolicy};

use super::Run;
use crate::failure::{SkipCause, skip_message};
use crate::local::scan::SkippedItem;
use crate::reconcile::filters::ignore_file::waiting_failure;
use crate::reconcile::observe::round::Round;
use crate::transfer::engine::WarningCause;

impl Run<'_> {
    pub(super) fn announce(&mut self, decision: &Decision) {
        self.has_postponed |= decision.is_postponed;
        self.outcome.needs_recheck |= decision.needs_recheck;
        for notice in &decision.notices {
            match notice {
                Notice::DeletionsSent => self.engine.warn(
                    "some deletions reached the server before the rest was held. If they were an \
                     accident too, restore those files from the trash in the web app"
                        .into(),
                ),
                Notice::Inherits { path, origin, place } => self.engine.warn(
                    message!(
                        "{path} gets the restrictions of {origin} in {place}, which it seems to \
                         come from. Review them in the web app",
                        path,
                        origin,
                        place
                    )
                    .in_terminal(format!(
                        "{path} gets the restrictions of {origin} in {place}, which it seems to \
                         come from. Review them with `scaidrive acl`"
                    )),
                ),
                Notice::CopyStaysLocal { name } => self.engine.warn_about(
                    WarningCause::Conflict(name.clone()),
                    message!(
                        "{name} was changed on both sides. Your version is a conflict copy beside \
                         it, on this computer only",
                        name
                    ),
                ),
                Notice::DownloadedAgain { name } => self.engine.warn_about(
                    WarningCause::Past,
                    message!(
                        "{name} is shared with you, so it is downloaded again and not deleted for \
                         others. To remove it from this computer, stop syncing its folder",
                        name
                    ),
                ),
            }
        }
    }

    /// The last pass decides what is reported as not synced.
    pub(super) fn report(&mut self, round: &Round, decision: &Decision, plan: &Transfer) {
        let outcome = &mut self.outcome;
        if round.is_first {
            outcome.held.clone_from(&plan.held);
            let delayed = plan.delayed.clone();
            outcome.delayed =
                delayed.map(|(it, ms)| (it, Duration::from_millis(ms.unsigned_abs())));
            outcome.is_unfinished = plan.awaits_deletions;
            outcome.left_alone.clone_from(&round.scan.left_alone);
            outcome.copies.clone_from(&round.copies);
            outcome.elsewhere.clone_from(&round.neighbours);
            outcome.open.clone_from(&round.open);
            self.unread.clear();
        }
        self.unread.extend_from_slice(&round.scan.problems);
        if decision.follows_review {
            self.unread.extend_from_slice(&self.pair.memory.review().problems);
        }
        for Hold { path, reason } in &decision.holds {
            if let Reason::IgnoreFile(file) = reason {
                self.unread.push(waiting_failure(path, file));
            } else if let Some((cause, reason)) = explain(path, reason, self.pair.policy) {
                outcome.left_alone.push(SkippedItem { path: path.clone(), reason, cause });
            }
        }
        outcome.left_alone.sort_by(|a, b| a.path.cmp(&b.path));
    }
}

/// Returns `None` for a hold that the outcome shows as a question, a deletion or a failure, and for
/// one that ends in a moment.
fn explain(path: &str, reason: &Reason, policy: NamePolicy) -> Option<(SkipCause, Message)> {
    Some(match reason {
        Reason::Name(problem) => (problem.into(), skip_message(problem, path, policy)),
        Reason::SyncedElsewhere => (
            SkipCause::NameTaken,
            "a shared item has this name, and is synced in another folder".into(),
        ),
        Reason::BesideSharedFile(name) => {
            (SkipCause::BesideSingleFile, message!("only {name} is synced in this folder", name))
        }
        Reason::Nested(from) => (
            SkipCause::Failed,
            message!("it is a synced folder of its own. Move it back to {from}", from),
        ),
        Reason::Move => (SkipCause::Busy, "it waits for a move that cannot be made yet".into()),
        Reason::Open(change) => (SkipCause::Open, open_document(*change).into()),
        Reason::Unsynced(Unsynced::Folder(folder)) => (
            SkipCause::Unsynced,
            message!(
                "it was moved to {folder}, which is not synced here. Sync that folder to send \
                 your changes",
                folder
            ),
        ),
        Reason::Unsynced(Unsynced::Changes(path)) => (
            SkipCause::Unsynced,
            message!("it has unsent changes at {path}. Sync that folder, or remove them", path),
        ),
        Reason::Unsynced(Unsynced::Name(to)) => {
            (SkipCause::Unsynced, skip_message(&NameProblem::Renamed(to.clone()), path, policy))
        }
        Reason::Deletion
        | Reason::DelayedDeletion
        | Reason::Question
        | Reason::IgnoreFile(_)
        | Reason::Failed
        | Reason::Busy => return None,
    })
}

fn open_document(change: OpenChange) -> &'static str {
    match change {
        OpenChange::Version => {
            "a colleague has changed it, but it is open for writing here. Close it to get their \
             version. If you save it, both versions are kept"
        }
        OpenChange::Deletion => {
            "it was deleted, or you no longer have access, but it is open for writing here. If \
             you save it, your version is kept"
        }
        OpenChange::Rename => {
            "it or its folder was moved, but a document is open for writing here. Close it to \
             complete the move"
        }
        OpenChange::Move => {
            "it or its folder was moved, but a document is open for writing here. Close it to \
             complete the move and to send your changes"
        }
    }
}
