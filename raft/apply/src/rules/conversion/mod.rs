//! The stages in which existing chunks are brought under the newest keys.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use raft_meta::query::conversion::{current, old_writers, pending_nodes};
use raft_schema::caller::Caller;
use raft_schema::command::conversion::ConversionCommand::{
    self, CloseLease, CloseSessionWriters, EndStage, ReportStage, Restart,
};
use raft_schema::outcome::{Answer, Refusal};
use raft_schema::table;
use raft_schema::table::conversion::{Conversion, Conversions, Stage};
use raft_schema::table::upload::Writers;
use raft_schema::tables::TableError;

use super::{Step, Stop, cluster};

/// Write ids that one command closes.
const CLOSED_MAX: usize = 1_000;

/// Starts a conversion after a key change. It replaces one that is still running.
pub(crate) fn start(step: &mut Step<'_>) -> Result<(), TableError> {
    let (started, stage, reported) = (step.index, Stage::Converting, BTreeSet::new());
    let conversion = Conversion { started, stage, reported, lost: 0 };
    table::put::<Conversions>(step.tables, &(), &conversion)
}

pub(super) fn run(step: &mut Step<'_>, command: &ConversionCommand) -> Result<Answer, Stop> {
    let Caller::Node(node) = *step.caller else { return Err(Refusal::WrongCaller.into()) };
    let expected = match *command {
        CloseLease { lease } => {
            return cluster::close_lease(step, node, lease).map(|()| Answer::Done);
        }
        CloseSessionWriters { started } => (started, Stage::Converting),
        ReportStage { started, stage }
        | Restart { started, stage }
        | EndStage { started, stage, .. } => (started, stage),
    };
    let conversion = current(step.reader())?.filter(|it| (it.started, it.stage) == expected);
    let Some(mut conversion) = conversion else { return Ok(Answer::Done) };
    match *command {
        CloseSessionWriters { started } => {
            let old = old_writers(step.reader(), started)?;
            // A request that writes under a session's id also keeps its node's lease open.
            if old.leases.is_empty() {
                for writer in old.sessions.into_iter().take(CLOSED_MAX) {
                    table::delete::<Writers>(step.tables, &(writer,))?;
                }
            }
        }
        ReportStage { .. } => {
            conversion.reported.insert(node);
            table::put::<Conversions>(step.tables, &(), &conversion)?;
        }
        EndStage { lost, .. } => end_stage(step, &conversion, lost)?,
        CloseLease { .. } => {}
        Restart { .. } => start(step)?,
    }
    Ok(Answer::Done)
}

fn end_stage(step: &mut Step<'_>, conversion: &Conversion, lost: u64) -> Result<(), TableError> {
    let tables = step.reader();
    let stage = match conversion.stage {
        Stage::Converting if old_writers(tables, conversion.started)?.is_empty() => Stage::Deleting,
        Stage::Deleting if pending_nodes(tables, conversion)?.is_empty() => Stage::Settling,
        Stage::Settling if pending_nodes(tables, conversion)?.is_empty() => Stage::Wiping,
        Stage::Wiping if pending_nodes(tables, conversion)?.is_empty() => Stage::Finished,
        _ => return Ok(()),
    };
    let next = Conversion { stage, lost, reported: BTreeSet::new(), ..*conversion };
    table::put::<Conversions>(step.tables, &(), &next)
}
