//! Checks that sync lost no write (C2), invented no file (C3) and kept the ids of items (C4).
//!
//! The checks compare the final state with the ledger of the users' actions. They demand only what
//! a correct client can know, however late it sees its user's changes.

use std::collections::BTreeSet;

use simulator_machine::MachineOptions;

use super::files::brief;
use super::ledger::{Change, Item, Ledger, Role, item_of};
use super::server::{ServerView, UNKNOWN_CONTENT};
use super::{CONFLICT_MARK, NAMES, Tree, share_of, split};
use crate::check::Violation;

pub(super) const CONVERGENCE: &str = "C1 Convergence";
pub(super) const NO_LOSS: &str = "C2 No loss";
pub(super) const NO_INVENTION: &str = "C3 No invention";
pub(super) const IDENTITY: &str = "C4 Identity";
pub(super) const TRUE_STATUS: &str = "C5 True status";
pub(super) const PROGRESS: &str = "C6 Progress";
pub(super) const ONE_TREE: &str = "C7 One tree";
pub(super) const NO_FALSE_ALARM: &str = "C8 No false alarm";

/// How many findings a violation lists.
const LISTED_MAX: usize = 8;

/// A path, and what is wrong with it.
pub(super) type Finding = (String, String);

/// Returns a violation unless there are no findings.
pub(super) fn violation(
    guarantee: &'static str,
    summary: &str,
    findings: &[Finding],
) -> Option<Violation> {
    let trace_keys = vec![split(&findings.first()?.0).1.to_owned()];
    let listed = findings.iter().take(LISTED_MAX).map(|(path, what)| format!("{path} {what}"));
    let what = format!("{summary}: {}", Vec::from_iter(listed).join("\n    "));
    Some(Violation { guarantee, stated_in: "ARCHITECTURE.md, Guarantees", what, trace_keys })
}

pub(super) fn differences(expected: &Tree, actual: &Tree) -> Vec<Finding> {
    let describe = |content: &Option<String>| brief(content.as_deref().unwrap_or("a folder"));
    let paths = BTreeSet::from_iter(expected.keys().chain(actual.keys()));
    let difference = |path: &String| {
        let what = match (expected.get(path), actual.get(path)) {
            (Some(expected), None) => format!("{} is missing", describe(expected)),
            (None, Some(actual)) => format!("{} is extra", describe(actual)),
            (Some(expected), Some(actual)) if expected != actual => {
                format!("is {} instead of {}", describe(actual), describe(expected))
            }
            _ => return None,
        };
        Some((path.clone(), what))
    };
    paths.into_iter().filter_map(difference).collect()
}

/// `local` has the devices' synced folders and local trashes.
pub(super) fn no_loss(ledger: &Ledger, server: &ServerView, local: &[Tree]) -> Option<Violation> {
    let files = local.iter().flatten().filter_map(|(_, content)| content.as_ref());
    let contents = files.chain(server.versions.iter().map(|(_, content)| content));
    let kept = BTreeSet::from_iter(contents.flat_map(|content| content.lines()));
    let lost = ledger.required.iter().filter(|(line, _)| !kept.contains(line.as_str()));
    let lost = Vec::from_iter(lost.map(|(line, path)| (path.clone(), format!("lost {line}"))));
    violation(NO_LOSS, "a write is in no file, version or trash", &lost)
}

/// C3 for users who work on different items.
pub(super) fn exact_result(ledger: &Ledger, server: &ServerView) -> Option<Violation> {
    let findings = differences(&ledger.expected(), &server.tree);
    violation(NO_INVENTION, "the server differs from the users' changes", &findings)
}

/// C3 for users who may change the same items. It covers the files where they did not.
pub(super) fn uncontended_files(ledger: &Ledger, server: &ServerView) -> Option<Violation> {
    let files = || server.tree.iter().filter_map(|(path, content)| Some((path, content.as_ref()?)));
    let unknown = files().filter(|(_, content)| *content == UNKNOWN_CONTENT);
    let mut findings =
        Vec::from_iter(unknown.map(|(path, it)| (path.clone(), format!("has {it}"))));
    for (number, item) in ledger.items.iter().enumerate().filter(|it| it.1.content.is_some()) {
        let users = &item.changed_by | &item.deleted_by;
        // An exclusion may have kept a change from being sent.
        if !users.is_disjoint(&ledger.excluders) {
            continue;
        }
        let copies = Vec::from_iter(files().filter(|(_, it)| item_of(it) == Some(number)));
        let is_only_written =
            item.changes.iter().all(|it| [Change::Edited, Change::Saved].contains(it));
        let has_one_author = users.len() <= 1 && is_only_written && item.deleted_by.is_empty();
        // A folder can be deleted together with a file that its device has not fetched yet.
        let was_everywhere = item.id.is_some() && ledger.excluders.is_empty();
        let what = match copies[..] {
            [_, ..] if item.changed_by.is_empty() && !item.deleted_by.is_empty() => {
                "is back, although it was deleted and no user changed it"
            }
            [] if has_one_author && was_everywhere => "is gone, although no user deleted it",
            [_, _, ..] if has_one_author => "has a copy, although at most one user changed it",
            [(_, content)] if has_one_author && Some(content) != item.content.as_ref() => {
                "lacks the last write of its only author"
            }
            _ => continue,
        };
        findings.push((copies.first().map_or(&item.name, |it| it.0).clone(), what.to_owned()));
    }
    violation(NO_INVENTION, "the server has a change that no user made", &findings)
}

/// C3 for the files for which users did contend: only a conflict copy may double one.
pub(super) fn doubled_files(
    ledger: &Ledger,
    server: &ServerView,
    machines: &[MachineOptions],
) -> Option<Violation> {
    let mut findings = Vec::new();
    for (number, item) in ledger.items.iter().enumerate() {
        let is_recognizable = item.changes_by_user.iter().all(|(user, changes)| {
            Item { changes: changes.clone(), ..item.clone() }.is_recognizable(&machines[*user])
        });
        // While it is outside, a colleague's edit restores the original.
        if !is_recognizable || item.has_kept_copy || item.changes.contains(&Change::Left) {
            continue;
        }
        let mut copies = server.tree.iter().filter(|(path, content)| {
            content.as_deref().and_then(item_of) == Some(number)
                && !split(path).1.contains(CONFLICT_MARK)
        });
        if let (Some((first, _)), Some((second, _))) = (copies.next(), copies.next()) {
            let what = format!("is also at {second} after {:?}", item.changes_by_user);
            findings.push((first.clone(), what));
        }
    }
    violation(NO_INVENTION, "a file is doubled", &findings)
}

/// C4 for users who work on different items. `machines` has each user's machine.
pub(super) fn identity(
    ledger: &Ledger,
    server: &ServerView,
    machines: &[MachineOptions],
) -> Option<Violation> {
    let mut findings = Vec::new();
    for (number, item) in ledger.items.iter().enumerate() {
        let Some(path) = ledger.path(number) else { continue };
        let (Some(id), machine) = (server.ids.get(&path), &machines[item.owner]) else { continue };
        // Without a birth time, nothing may identify a folder that was moved and changed.
        let is_traceable = !machine.lacks_birth_times || !item.changes.contains(&Change::Moved);
        if item.role == Role::Restricted
            && is_traceable
            && !server.denied[machines.len() - 1].contains(&path)
        {
            let what = format!("is readable by the denied user after {:?}", item.changes);
            findings.insert(0, (path.clone(), what));
        }
        let own = server.versions.iter().filter(|(_, content)| item_of(content) == Some(number));
        let mut former_ids = own.map(|(id, _)| id).chain(&item.id);
        if item.is_recognizable(machine) && former_ids.any(|former| former != id) {
            findings.push((path, format!("has more than one id after {:?}", item.changes)));
        }
    }
    violation(IDENTITY, "an item lost its identity", &findings)
}

/// C8 for users who work on different items: only what has been in the restricted folder, or is
/// now below such an item, may be hidden from the last user, who reads `shares`.
pub(super) fn ordinary_items(
    ledger: &Ledger,
    server: &ServerView,
    shares: &[&str],
) -> Option<Violation> {
    let all = || ledger.items.iter().enumerate();
    let restricted = Vec::from_iter(all().filter(|it| it.1.was_restricted).map(|it| it.0));
    let hidden = all().filter_map(|(number, item)| {
        let path = ledger.path(number).filter(|it| server.denied[NAMES.len() - 1].contains(it))?;
        let is_explained = restricted.iter().any(|top| ledger.is_within(number, *top));
        (!is_explained && shares.contains(&share_of(&path)))
            .then(|| (path, format!("is restricted after {:?}", item.changes)))
    });
    violation(NO_FALSE_ALARM, "an ordinary item lost a reader", &Vec::from_iter(hidden))
}

#[cfg(test)]
mod tests {
    use simulator_machine::MachineOptions;

    use super::{doubled_files, exact_result, no_loss, ordinary_items, uncontended_files};
    use crate::sync::ledger::{Change, Item, Ledger};
    use crate::sync::server::ServerView;

    /// One file, which is on the server as its user wrote it.
    fn synced() -> (Ledger, ServerView) {
        let mut ledger = Ledger::default();
        ledger.items.push(Item::default());
        let content = ledger.next_content(0);
        ledger.record_write(0, "a.txt", &content);
        ledger.place(0, "a.txt");
        let tree = [("a.txt".to_owned(), Some(content))].into();
        (ledger, ServerView { tree, ..ServerView::default() })
    }

    #[test]
    fn a_write_must_survive_unless_a_user_discards_it() {
        let ((mut ledger, view), empty) = (synced(), ServerView::default());
        assert_eq!(no_loss(&ledger, &empty, &[view.tree]), None);
        assert!(no_loss(&ledger, &empty, &[]).is_some());
        ledger.discard("write-0001");
        assert_eq!(no_loss(&ledger, &empty, &[]), None);
    }

    #[test]
    fn a_copy_is_an_invention_unless_two_users_edited_the_file() {
        let (mut ledger, mut view) = synced();
        assert_eq!(exact_result(&ledger, &view), None);
        view.tree.insert("copy.txt".to_owned(), view.tree["a.txt"].clone());
        assert!(exact_result(&ledger, &view).is_some());
        ledger.record_change(0, 0, Change::Edited);
        assert!(uncontended_files(&ledger, &view).is_some());
        ledger.record_change(0, 1, Change::Edited);
        assert_eq!(uncontended_files(&ledger, &view), None);
    }

    #[test]
    fn only_a_conflict_copy_may_double_a_contended_file() {
        for (name, is_doubled) in [("b.txt", true), ("a (conflict of bob 1).txt", false)] {
            let (mut ledger, mut view) = synced();
            ledger.record_change(0, 0, Change::Saved);
            ledger.record_change(0, 1, Change::Crossed);
            view.tree.insert(name.to_owned(), view.tree["a.txt"].clone());
            let found = doubled_files(&ledger, &view, &[MachineOptions::default(); 2]);
            assert_eq!(found.is_some(), is_doubled, "{name}");
        }
    }

    #[test]
    fn only_an_item_from_the_restricted_folder_may_be_hidden() {
        let (mut ledger, mut view) = synced();
        assert_eq!(ordinary_items(&ledger, &view, &["a.txt"]), None);
        view.denied[2].insert("a.txt".to_owned());
        assert!(ordinary_items(&ledger, &view, &["a.txt"]).is_some());
        ledger.items[0].was_restricted = true;
        assert_eq!(ordinary_items(&ledger, &view, &["a.txt"]), None);
    }

    #[test]
    fn a_deleted_file_may_return_only_after_a_change() {
        let (mut ledger, view) = synced();
        ledger.items[0].deleted_by.insert(0);
        assert!(uncontended_files(&ledger, &view).is_some());
        ledger.record_change(0, 1, Change::Edited);
        assert_eq!(uncontended_files(&ledger, &view), None);
    }

    #[test]
    fn a_moved_file_is_recognizable_by_its_content_birth_time_or_renames() {
        use Change::{Edited, Moved, Saved};
        for (change, lacks_birth_times, splits_renames, expected) in [
            (Moved, true, true, true),
            (Edited, false, true, true),
            (Edited, true, true, false),
            (Saved, false, true, false),
            (Saved, false, false, true),
        ] {
            let item = Item { changes: [Moved, change].into(), ..synced().0.items.remove(0) };
            let machine =
                MachineOptions { lacks_birth_times, splits_renames, ..MachineOptions::default() };
            assert_eq!(item.is_recognizable(&machine), expected, "{change:?} on {machine:?}");
        }
    }
}
