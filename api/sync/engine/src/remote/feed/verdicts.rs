//! What the change feed has said about virus scans.

use std::collections::BTreeMap;

use api_types::v1::antivirus::{FeedScans, ScanState, ScanStatus};
use api_types::v1::devices::SyncedVersion;

#[derive(Default)]
pub(crate) struct Verdicts {
    /// The next page must list the infected versions, because this device may have missed one.
    pub(crate) needs_infected: bool,
    /// The latest such list.
    pub(crate) infected: Vec<SyncedVersion>,
    /// The reported states, by file id.
    pub(crate) states: BTreeMap<String, ScanState>,
}

impl Verdicts {
    /// Records a page. If it `has_infected`, that list is at least as new as its entries.
    pub(super) fn record(&mut self, scans: FeedScans, has_infected: bool) {
        for state in scans.scan_states {
            self.needs_infected |=
                matches!(state.status, ScanStatus::Infected | ScanStatus::Released);
            self.states.insert(state.file_id.clone(), state);
        }
        if has_infected {
            (self.infected, self.needs_infected) = (scans.infected_versions, false);
        }
    }
}
