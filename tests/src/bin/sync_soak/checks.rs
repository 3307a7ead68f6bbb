//! The sync guarantees, checked once all faults have ended.

use std::time::Duration;

use serde_json::{Value, json};
use tests::tree::{self, Tree, differences};
use tests::{Device, wait_until_resolved};

use crate::work::{AREAS, Work};

pub(crate) const CONVERGENCE: &str = "C1 Convergence";
const NO_LOSS: &str = "C2 No loss";
pub(crate) const NO_INVENTION: &str = "C3 No invention";
pub(crate) const TRUE_STATUS: &str = "C5 True status";

/// Trees can be equal by chance while a request is in flight, so they are compared twice.
const CONFIRMATION_DELAY: Duration = Duration::from_secs(1);

/// Ends the run if there are violations.
#[track_caller]
pub(crate) fn require(guarantee: &str, violations: impl IntoIterator<Item = String>) {
    let violations: Vec<String> = violations.into_iter().collect();
    assert!(violations.is_empty(), "{guarantee} is violated:\n  {}", violations.join("\n  "));
}

fn is_up_to_date(status: &Value) -> bool {
    status["pending"] == 0
        && status["held_deletions"] == json!([])
        && status["refused"] == json!([])
}

/// Waits until each device has what it selected, and reports that. Returns the server's tree.
pub(crate) fn wait_for_convergence(devices: &[Device<'_>; 3], is_excluding: [bool; 3]) -> Tree {
    let compare = |user: usize, remote: &Tree| {
        let mut trees = [devices[user].local_tree(), remote.clone()];
        for tree in trees.iter_mut().filter(|_| is_excluding[user]) {
            tree.retain(|path, _| !path.starts_with(AREAS[user]));
        }
        differences([devices[user].name, "server"], &trees[0], &trees[1])
    };
    let compare_all = || {
        let remote = devices[0].remote_tree();
        (0..devices.len()).flat_map(|user| compare(user, &remote)).collect::<Vec<_>>()
    };
    let false_statuses = || {
        let remote = devices[0].remote_tree();
        let statuses = devices.iter().map(Device::status).enumerate();
        statuses
            .filter(|(user, status)| is_up_to_date(status) != compare(*user, &remote).is_empty())
            .map(|(user, status)| format!("{} reports {status}", devices[user].name))
            .collect::<Vec<_>>()
    };
    let mut problems = wait_until_resolved(|| {
        let problems = compare_all();
        if !problems.is_empty() {
            return problems;
        }
        std::thread::sleep(CONFIRMATION_DELAY);
        compare_all()
    });
    if !problems.is_empty() {
        problems.extend(false_statuses().iter().map(|it| format!("also {TRUE_STATUS}: {it}")));
    }
    require(CONVERGENCE, problems);
    require(TRUE_STATUS, wait_until_resolved(false_statuses));
    devices[0].remote_tree()
}

pub(crate) fn check_result(work: &Work, result: &Tree) {
    if let Some(expected) = &work.expected {
        require(NO_INVENTION, differences(["the users' work", "server"], expected, result));
    }
    let unknown = result.iter().filter(|(_, it)| it.is_some_and(|it| !work.written.contains(&it)));
    require(NO_INVENTION, unknown.map(|(path, _)| format!("no user wrote what is in {path:?}")));
}

/// Content survives in a home folder, which includes the local trash, or as a version in the
/// share's change feed. No version or trashed file expires during a run.
pub(crate) fn check_no_loss(work: &Work, devices: &[Device<'_>], changes: &[Value]) {
    let mut lost = work.required.clone();
    let versions = changes.iter().map(|change| tree::listed_digest(&change["metadata"]));
    let files = devices.iter().flat_map(|it| tree::local(it.client.home()).into_values());
    for content in versions.chain(files).flatten() {
        lost.remove(&content);
    }
    require(NO_LOSS, lost.values().map(|path| format!("what was written to {path:?} is gone")));
}
