//! Reports the integrations that a sync pauses by suspending the users who set them up.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::command::directory_sync::Change;
use api_ops::meta::field::folded;
use api_ops::meta::query::directory_sync::LinkedEntries;
use api_ops::meta::query::source::RunningIntegration;
use api_ops::meta::table::directory_sync::{ListedAction, ListedChange, Problem};

/// The integrations that the line of a suspension names. It counts the rest.
const NAMED_MAX: usize = 5;

/// The integrations that ran before a sync, by the folded address of their source.
#[derive(Default)]
pub(crate) struct Integrations(BTreeMap<String, Vec<RunningIntegration>>);

impl Integrations {
    pub(crate) fn new(running: Vec<RunningIntegration>) -> Self {
        let mut all = Self::default();
        for integration in running {
            all.0.entry(folded(&integration.source_address)).or_default().push(integration);
        }
        all
    }

    fn paused_by(&self, line: &ListedChange) -> &[RunningIntegration] {
        let is_suspension = line.action == ListedAction::SuspendUser;
        self.0.get(&folded(&line.name)).filter(|_| is_suspension).map_or(&[], Vec::as_slice)
    }

    /// Adds to each listed suspension what it would pause.
    pub(crate) fn annotate(&self, mut lines: Vec<ListedChange>) -> Vec<ListedChange> {
        for line in &mut lines {
            let paused = self.paused_by(line);
            if paused.is_empty() {
                continue;
            }
            let mut labels: Vec<_> =
                paused.iter().take(NAMED_MAX).map(|it| it.label.clone()).collect();
            if paused.len() > NAMED_MAX {
                labels.push(format!("{} more", paused.len() - NAMED_MAX));
            }
            line.detail = Some(format!("pauses until adopted: {}", labels.join(", ")));
        }
        lines
    }

    /// Returns the report's entries for what a dry run's changes would pause.
    pub(crate) fn report_planned(&self, lines: &[ListedChange]) -> Vec<Change> {
        lines.iter().flat_map(|line| self.paused_by(line)).map(report).collect()
    }

    /// Returns the report's entries for what a sync has paused, given the users after it.
    pub(crate) fn report_paused(&self, linked: &LinkedEntries) -> Vec<Change> {
        let inactive: BTreeSet<_> =
            linked.users.values().filter(|user| !user.is_active).map(|user| user.id).collect();
        self.0.values().flatten().filter(|it| inactive.contains(&it.source)).map(report).collect()
    }
}

fn report(integration: &RunningIntegration) -> Change {
    let name = format!("{}, {}", integration.source_address, integration.label);
    Change::Skip { name, problem: Problem::PausesIntegration }
}
