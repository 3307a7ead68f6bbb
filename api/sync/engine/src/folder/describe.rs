//! Turns outcomes and failures into a [`Report`].

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{folded, propose_name, split};

use crate::failure::{Failure, SkipCause};
use crate::folder::actions::parse_copy;
use crate::folder::report::{Conflict, Held, Report, Skipped, SyncState};
use crate::folder::{ignore, selection};
use crate::local::filter::Selection;
use crate::local::scan::SkippedItem;
use crate::reconcile::outcome::{HeldDeletions, Outcome};
use crate::reconcile::pair::Pair;
use crate::reconcile::waiting::{folder_state, item_path};
use crate::state::State;

pub(super) fn state(report: &mut Report, state: SyncState) {
    (report.state, report.message, report.hint, report.progress) = (state, None, None, None);
}

pub(super) fn failure(report: &mut Report, failure: &Failure) {
    state(report, folder_state(failure).unwrap_or(SyncState::NeedsAttention));
    report.message = Some(failure.full_message());
    report.hint = failure.plain_hint();
}

pub(super) fn filters(report: &mut Report, state: &State) {
    // The next round reports a state that cannot be read.
    if let Ok(filters) = state.filters() {
        report.excluded = selection::excluded_paths(&filters.exclude);
        report.ignored = ignore::editable(&filters);
        report.select = Some(filters.select.into_iter().map(|folder| folder.path).collect());
    }
}

pub fn outcome(report: &mut Report, pair: &Pair, outcome: &Outcome) {
    let held = &outcome.held;
    report.held = (!held.paths.is_empty()).then(|| listed(held));
    report.delayed = outcome.delayed.as_ref().map(|(delayed, _)| listed(delayed));
    // A round that waited for another folder may not have got to its questions.
    if !outcome.is_unfinished || !outcome.questions.is_empty() {
        report.questions = outcome.questions.iter().take(Report::LISTED_MAX).cloned().collect();
    }
    let conflicts = outcome.copies.iter().filter_map(|copy| {
        let (path, label) = parse_copy(copy)?;
        let is_own = label.split(' ').next() == Some(&pair.device.name);
        Some(Conflict { path, copy: copy.clone(), is_own })
    });
    report.conflicts = conflicts.take(Report::LISTED_MAX).collect();
    skipped(report, pair, outcome);
    let stops_folder = |it: &&Failure| it.is_disk_full() || item_path(&pair.root, it).is_none();
    if let Some(problem) = outcome.problems.iter().find(stops_folder) {
        failure(report, problem);
    } else if held.is_paused {
        state(report, SyncState::Missing);
        report.message = Some("an empty folder has taken the place of the synced one".into());
        report.hint = Some("connect its disk, or restore the files from the server".into());
    } else {
        let is_syncing = outcome.has_work_left();
        state(report, if is_syncing { SyncState::Syncing } else { SyncState::UpToDate });
    }
}

fn listed(held: &HeldDeletions) -> Held {
    Held {
        id: held.digest(),
        paths: held.paths.iter().take(Report::LISTED_MAX).cloned().collect(),
        files: held.files,
        disk_missing: held.is_paused,
    }
}

/// Each cause has its own limit, so that thousands of links hide no item that needs a decision.
fn skipped(report: &mut Report, pair: &Pair, outcome: &Outcome) {
    report.skipped.clear();
    report.skipped_counts.clear();
    // The held items have their own parts of the report, with what an answer needs.
    let all = outcome.waiting(&pair.root).into_iter().filter(|it| it.cause > SkipCause::HeldMove);
    let mut taken = BTreeMap::new();
    for SkippedItem { path, cause, reason: text } in all {
        let count = report.skipped_counts.entry(cause).or_default();
        *count += 1;
        if *count > Report::LISTED_MAX {
            continue;
        }
        report.skipped.push(Skipped {
            message: text.without_subject(&path).unwrap_or(text).without_commands(),
            proposed_name: cause
                .is_about_name()
                .then(|| propose(pair, &path, &mut taken))
                .flatten(),
            path,
            cause,
        });
    }
}

/// Proposes a new name for a local item. `taken` has the folded names and proposals of each folder.
fn propose(
    pair: &Pair,
    path: &str,
    taken: &mut BTreeMap<String, BTreeSet<String>>,
) -> Option<String> {
    let (disk, (folder, name)) = (pair.root.join(path), split(path));
    pair.host.lookup(&disk).ok()??;
    let taken = taken.entry(folder.to_owned()).or_insert_with(|| {
        let names = pair.host.files().names(&pair.root.join(folder)).into_iter().flatten();
        names.flatten().map(|(name, _)| folded(&name.to_string_lossy())).collect()
    });
    let built_in = Selection::default().skipping_leftovers(true);
    let proposal =
        propose_name(name, |it| taken.contains(&folded(it)) || built_in.is_leftover(it))?;
    taken.insert(folded(&proposal));
    Some(proposal)
}
