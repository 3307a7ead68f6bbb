//! What `sync` prints.

use std::collections::BTreeSet;
use std::sync::Arc;

use api_sync_core::Step;

use crate::cli::output::{Output, size};
use crate::cli::sync_moves;
use crate::failure::{Failure, SkipCause};
use crate::local::scan::SkippedItem;
use crate::local::trash::KEPT_DAYS;
use crate::reconcile::outcome::{Outcome, counted};
use crate::transfer::engine::{Listener, StepItem};

/// Prints a line for each step.
pub(crate) fn step_printer(output: Output) -> Listener {
    Arc::new(move |step: &Step, _: Option<&StepItem>| {
        if let (false, Some(line)) = (output.json, describe(step)) {
            // A closed standard output does not stop the sync.
            let _ = output.line(&line);
        }
    })
}

/// `None` for a step that changes neither side.
fn describe(step: &Step) -> Option<String> {
    Some(match step {
        Step::Upload { path, stamp, .. } => format!("uploaded: {path} ({})", size(stamp.size)),
        Step::Download { path, size: bytes, .. } => {
            format!("downloaded: {path} ({})", size(*bytes))
        }
        Step::MoveLocal { from, to, .. } | Step::KeepBeside { from, to } => {
            format!("moved locally: {from} to {to}")
        }
        Step::MoveRemote { from, to, .. } => format!("moved on the server: {from} to {to}"),
        Step::DeleteLocalFile { path, .. } | Step::DeleteLocalFolder { path } => {
            format!("deleted locally: {path}")
        }
        Step::DeleteRemote { path, .. } => format!("deleted on the server: {path}"),
        Step::MakeLocalFolder { path, .. } => format!("created locally: {path}/"),
        Step::MakeRemoteFolder { path } => format!("created on the server: {path}/"),
        Step::MarkLocal { path, executable } | Step::MarkRemote { path, executable, .. } => {
            format!("{}executable: {path}", if *executable { "" } else { "no longer " })
        }
        Step::Adopt { .. } | Step::Forget { .. } | Step::Rebase { .. } => return None,
    })
}

/// Prints the outcomes of rounds. A warning or error is printed once while it lasts.
#[derive(Default)]
pub(crate) struct Reporter {
    printed: BTreeSet<String>,
}

impl Reporter {
    /// `last_hint` is left out, because the caller prints it with the final error.
    pub(crate) fn report(&mut self, output: Output, outcome: &Outcome, last_hint: Option<&str>) {
        if outcome.merged {
            output.message(
                "The server was restored from a backup. Your files were merged with it, and \
                 nothing was deleted.",
            );
        }
        output.first_messages(outcome.new_copies.iter().map(|(copy, original)| {
            format!("conflict: {original} also changed on the server; yours is kept as {copy}")
        }));
        for (folder, count) in &outcome.trashed {
            output.message(&format!(
                "Moved {} to the local trash, {}, for up to {KEPT_DAYS} days.",
                counted(*count, "file"),
                folder.display(),
            ));
        }
        let undone = outcome.undone_moves.iter();
        output.first_messages(
            undone.map(|path| format!("moved back, because access would change: {path}")),
        );
        let held = outcome.questions.iter().map(sync_moves::describe).collect();
        let held_hint = sync_moves::failure(outcome).and_then(|failure| failure.hint);
        // Another synced folder is about to make such a move.
        let is_passing = |it: &SkippedItem| outcome.is_unfinished && it.cause == SkipCause::Busy;
        let skipped = outcome.left_alone.iter().filter(|it| !is_passing(it));
        let skipped = skipped.map(SkippedItem::to_string).collect();
        let errors = outcome.problems.iter().map(|it| format!("error: {}", it.line())).collect();
        let hints = outcome.problems.iter().filter_map(|problem| problem.hint.as_deref());
        let is_kept =
            |it: &SkipCause| matches!(it, SkipCause::FormerlyIgnored | SkipCause::KeptLocal);
        let remedies = outcome.left_alone.iter().map(|it| it.cause).filter(is_kept);
        let hints = hints.chain(held_hint.as_deref()).chain(remedies.map(|it| it.remedy()));
        let hints: BTreeSet<&str> = hints.filter(|hint| Some(*hint) != last_hint).collect();
        let hints = hints.into_iter().map(|hint| format!("hint: {hint}")).collect();
        let before = std::mem::take(&mut self.printed);
        let warnings = outcome.warnings.iter().map(|text| format!("warning: {text}")).collect();
        let groups: [Vec<String>; 5] = [skipped, warnings, errors, held, hints];
        for lines in groups {
            let new: Vec<&String> = lines.iter().filter(|line| !before.contains(*line)).collect();
            output.first_messages(new.into_iter().cloned());
            self.printed.extend(lines);
        }
    }

    /// Prints an error that stopped a whole round.
    pub(crate) fn fail(&mut self, output: Output, failure: &Failure) {
        if self.printed.insert(failure.line()) {
            output.failure(failure);
        }
    }
}
