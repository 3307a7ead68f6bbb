//! Notices when the server delivers a file that it withheld because of its virus scan.
//!
//! A release, a verdict or a new policy leaves the version as it is, so the plan has the same
//! refused step. The feed reports verdicts and releases. A new policy or a scanner's outage has no
//! entry there, so the states are also polled, which costs less than a download attempt for each.

use std::collections::BTreeMap;

use api_client::Client;
use api_sync_core::Step;
use api_types::v1::antivirus::{ScanState, ScanStatesRequest, ScanStatus};
use api_types::v1::reason::{self, Reason};
use node_base::Duration;
use node_world::World;

use crate::failure::{Failure, SkipCause};
use crate::reconcile::pair::Memory;

const IDS_MAX: usize = ScanStatesRequest::IDS_MAX;
/// The least time between two checks, for each request that a check takes.
const PAUSE: Duration = Duration::from_secs(5);
/// The round waits this long for a response, and reports an outage itself.
const RESPONSE_WAIT: Duration = Duration::from_secs(5);

/// Forgets the refusals that no longer apply, so that the next round tries those downloads again.
pub(super) async fn recheck(world: &World, client: &Client, memory: &mut Memory) {
    if world.now() < memory.next_scan_check {
        return;
    }
    let withheld = memory.refused.iter().filter_map(|(step, failure)| {
        let Step::Download { id, .. } = step else { return None };
        let reason = failure.reason();
        SkipCause::of_withheld(&reason).map(|_| (id.clone(), step.clone(), reason))
    });
    let withheld = Vec::from_iter(withheld);
    memory.next_scan_check = world.now().after(PAUSE * withheld.len().div_ceil(IDS_MAX) as u32);
    for page in withheld.chunks(IDS_MAX) {
        let ids = Vec::from_iter(page.iter().map(|(id, ..)| id.clone()));
        let Ok(Ok(states)) = world.within(RESPONSE_WAIT, client.scan_states(&ids)).await else {
            return;
        };
        let states = BTreeMap::from_iter(states.iter().map(|state| (&state.file_id, state)));
        for (id, step, reason) in page {
            if !states.get(id).is_some_and(|state| is_withheld_for(state, reason)) {
                memory.refused.remove(step);
            }
        }
    }
}

/// Forgets the refusals that the `states` in the change feed have ended. Returns whether it did.
pub(crate) fn forget_outdated(
    refused: &mut BTreeMap<Step, Failure>,
    states: &BTreeMap<String, ScanState>,
) -> bool {
    let before = refused.len();
    refused.retain(|step, failure| {
        let Step::Download { id, .. } = step else { return true };
        states.get(id).is_none_or(|state| {
            let reason = failure.reason();
            SkipCause::of_withheld(&reason).is_none() || is_withheld_for(state, &reason)
        })
    });
    refused.len() < before
}

/// Whether a download would be refused for this reason. The user must see a reason that changed.
fn is_withheld_for(state: &ScanState, reason: &Reason) -> bool {
    let was_pending = reason.text("cause") == Some("pending");
    state.is_withheld
        && match state.status {
            ScanStatus::Infected => reason.name == reason::INFECTED,
            ScanStatus::NotScanned => reason.name == reason::NOT_SCANNED && !was_pending,
            _ => was_pending,
        }
}

#[cfg(test)]
mod tests {
    use api_types::v1::reason::{INFECTED, NOT_SCANNED, Reason};
    use serde_json::json;

    use super::is_withheld_for;

    #[test]
    fn a_refusal_lasts_only_while_its_reason_applies() {
        let not_scanned = |cause: &str| Reason::new(NOT_SCANNED).with("cause", cause);
        let reasons = [Reason::new(INFECTED), not_scanned("pending"), not_scanned("too_large")];
        for (status, is_withheld, expected) in [
            ("infected", true, [true, false, false]),
            ("pending", true, [false, true, false]),
            ("not_scanned", true, [false, false, true]),
            ("pending", false, [false; 3]),
            ("not_scanned", false, [false; 3]),
            ("released", false, [false; 3]),
            ("clean", false, [false; 3]),
        ] {
            let state = json!({
                "file_id": "fil_1", "version": 1, "status": status, "is_withheld": is_withheld,
                "signature": null, "cause": null, "scanned_at": null,
            });
            let state = serde_json::from_value(state).unwrap();
            let lasts = reasons.each_ref().map(|reason| is_withheld_for(&state, reason));
            assert_eq!(lasts, expected, "{status}, withheld: {is_withheld}");
        }
    }
}
