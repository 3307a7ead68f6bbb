//! `sync --moves`: its default, and the description of held moves.

use std::io::{self, IsTerminal};
use std::path::Path;

use api_types::v1::access::AffectedReaders;

use crate::autostart;
use crate::cli::output::Output;
use crate::cli::sync_args::{MovesArgument, SyncArguments};
use crate::failure::{Exit, Failure};
use crate::reconcile::outcome::{MoveQuestion, Outcome, counted};
use crate::reconcile::pair::MovePolicy;

const NAMED_MAX: usize = 5;

pub(crate) fn policy(arguments: &SyncArguments, output: Output, root: &Path) -> MovePolicy {
    let is_attended = !output.json && io::stdin().is_terminal() && io::stderr().is_terminal();
    // On Windows, a login item has a console.
    let is_service = || cfg!(windows) && !arguments.once && autostart::is_installed(root);
    match arguments.moves {
        Some(MovesArgument::Ask) => MovePolicy::Ask,
        Some(MovesArgument::Undo) => MovePolicy::Undo,
        None if is_attended && !is_service() => MovePolicy::Ask,
        Some(MovesArgument::Allow) => MovePolicy::Allow,
        None => MovePolicy::Unattended,
    }
}

/// Returns the error for the moves that wait, if there are any.
pub(crate) fn failure(outcome: &Outcome) -> Option<Failure> {
    let count: usize = outcome.questions.iter().map(|question| question.count).sum();
    (count > 0).then(|| {
        let items = counted(count, "item");
        let text = format!("the move of {items} waits for your decision. Other changes still sync");
        Failure::new(Exit::Failed, text).hint(
            "stop any running sync of this folder, then run it with --once --moves allow to \
             accept the move, or with --once --moves undo to decline it",
        )
    })
}

pub(crate) fn describe(question: &MoveQuestion) -> String {
    let MoveQuestion { paths, count, from, to, change, .. } = question;
    let mut effects = Vec::new();
    effects.extend(readers(&change.gaining).map(|who| format!("{who} would gain access")));
    effects.extend(readers(&change.losing).map(|who| format!("{who} would lose access")));
    effects.extend(change.changes_owner.then(|| "the destination has another owner".to_owned()));
    let ends_links = change.ends_links && !question.is_incoming;
    effects.extend(ends_links.then(|| "any links to them would be disabled".to_owned()));
    effects.extend((!change.is_complete).then(|| "other people's access may change".to_owned()));
    let items = list(paths, *count as u64);
    if question.is_incoming {
        return format!(
            "held: a colleague moved {items} from {from} to {to}, and your changes would follow: \
             {}. With --moves undo, they stay behind as new items",
            effects.join("; ")
        );
    }
    format!("held: the move of {items} from {from} to {to}: {}", effects.join("; "))
}

fn readers(readers: &AffectedReaders) -> Option<String> {
    let users = readers.has_users.then(|| {
        let named = readers.user_count.map(|count| list(&readers.names, count));
        let guests = if readers.has_guests { " (including guests)" } else { "" };
        format!("{}{guests}", named.as_deref().unwrap_or("some people"))
    });
    let links = readers.has_links.then(|| "people with a link".to_owned());
    users.into_iter().chain(links).reduce(|users, links| format!("{users} and {links}"))
}

fn list(names: &[String], total: u64) -> String {
    let named = &names[..names.len().min(NAMED_MAX)];
    match total.saturating_sub(named.len() as u64) {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}
