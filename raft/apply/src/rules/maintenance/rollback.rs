//! Protects clients from a cluster that runs on an older copy of its data, such as the snapshot of
//! a virtual machine.
//!
//! A Nextcloud client deletes what the server lacks, unless the *data fingerprint* has changed. It
//! sends nothing that would expose a rollback, and a cluster that starts cannot tell a snapshot
//! from a crash. So the fingerprint changes at every start of the whole cluster, except after a
//! brief, orderly stop. Only the cursor of a change feed proves a rollback, and only that is
//! reported.

use node_base::Duration;
use raft_schema::caller::Caller;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::restore::{HistorySalts, PlannedStop, PlannedStops, Rollbacks};
use raft_schema::tables::TableError;

use crate::rules::{Abort, Txn};

/// After a longer stop, a copy of the stopped cluster may have served clients in the meantime.
const BRIEF_STOP_MAX: Duration = Duration::from_secs(5 * 60);

pub(super) fn record_stop(txn: &mut Txn<'_>) -> Result<u32, TableError> {
    let stop = PlannedStop { at: txn.now, started: Vec::new() };
    table::put::<PlannedStops>(txn.tables, &(), &stop)?;
    Ok(1)
}

pub(super) fn record_start(txn: &mut Txn<'_>, is_first: bool, salt: u64) -> Result<u32, Abort> {
    let Caller::Node(node) = *txn.caller else { return Err(Refusal::WrongCaller.into()) };
    let stop = table::get::<PlannedStops>(txn.reader(), &())?;
    // Nodes that start together are all the first. One that starts twice has crashed in between.
    let is_brief = |stop: &PlannedStop| {
        txn.now.since(stop.at) <= BRIEF_STOP_MAX && !stop.started.contains(&node)
    };
    if let Some(mut stop) = stop.filter(|stop| is_first && is_brief(stop)) {
        stop.started.push(node);
        table::put::<PlannedStops>(txn.tables, &(), &stop)?;
        return Ok(0);
    }
    table::delete::<PlannedStops>(txn.tables, &())?;
    if is_first {
        table::put::<HistorySalts>(txn.tables, &(), &salt)?;
    }
    Ok(u32::from(is_first))
}

/// Every client with a lost cursor proves the same rollback, and can do so repeatedly.
pub(super) fn record_proof(txn: &mut Txn<'_>, salt: u64) -> Result<u32, TableError> {
    if table::has::<Rollbacks>(txn.reader(), &())? {
        return Ok(0);
    }
    table::put::<Rollbacks>(txn.tables, &(), &txn.now)?;
    table::put::<HistorySalts>(txn.tables, &(), &salt)?;
    Ok(1)
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, NodeId};
    use raft_meta::query::restore;
    use raft_schema::caller::Caller;
    use raft_schema::command::{Command, MaintenanceCommand};

    use super::BRIEF_STOP_MAX;
    use crate::fixture::Fixture;

    #[derive(Clone, Copy, Debug)]
    enum Step {
        Stop,
        Wait,
        /// A node starts while no other serves.
        First(u64),
        Later(u64),
        Proof,
    }

    /// Returns how often the salt changes, and whether a rollback is reported.
    fn run(steps: &[Step]) -> (usize, bool) {
        let (mut fixture, mut changes) = (Fixture::new(), 0);
        for (salt, step) in (1..).zip(steps) {
            let (node, command) = match *step {
                Step::Stop => (1, MaintenanceCommand::RecordStop {}),
                Step::First(node) => {
                    (node, MaintenanceCommand::RecordStart { is_first: true, salt })
                }
                Step::Later(node) => {
                    (node, MaintenanceCommand::RecordStart { is_first: false, salt })
                }
                Step::Proof => (1, MaintenanceCommand::RecordRollback { salt }),
                Step::Wait => {
                    fixture.pass(BRIEF_STOP_MAX + Duration::from_secs(1));
                    continue;
                }
            };
            fixture.run_as(Caller::Node(NodeId(node)), Command::Maintenance(command)).unwrap();
            changes += usize::from(restore::history_salt(&fixture.tables).unwrap() == Some(salt));
        }
        (changes, restore::rollback(&fixture.tables).unwrap().is_some())
    }

    #[test]
    fn the_salt_changes_when_the_data_may_be_older_and_only_a_proof_is_reported() {
        use Step::{First, Later, Proof, Stop, Wait};
        let cases: [(&[Step], _); 8] = [
            (&[First(1)], (1, false)),
            (&[Later(2)], (0, false)),
            (&[Stop, First(1), Stop, First(1)], (0, false)),
            (&[Stop, First(1), First(2), Later(3)], (0, false)),
            (&[Stop, Wait, First(1)], (1, false)),
            (&[Stop, First(1), First(1)], (1, false)),
            (&[Stop, Later(1), First(2)], (1, false)),
            (&[Proof, Proof], (1, true)),
        ];
        for (steps, expected) in cases {
            assert_eq!(run(steps), expected, "{steps:?}");
        }
    }
}
