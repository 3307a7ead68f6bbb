//! Runs part of a command on other tables, or as another caller.

use node_base::{DeviceId, IdSeed, Timestamp};
use raft_schema::caller::Caller;
use raft_schema::tables::Writer;

use crate::rules::Step;

/// A step without its tables. Ids continue the sequence of the step that it came from.
pub(super) struct Context<'a> {
    pub(super) caller: &'a Caller,
    index: u64,
    now: Timestamp,
    device: Option<&'a DeviceId>,
    seed: IdSeed,
    ids_given: &'a mut u64,
}

pub(super) fn split<'a>(step: &'a mut Step<'_>) -> (&'a mut dyn Writer, Context<'a>) {
    let Step { tables, index, now, caller, device, seed, ids_given, .. } = step;
    let context =
        Context { caller, index: *index, now: *now, device: *device, seed: *seed, ids_given };
    (&mut **tables, context)
}

impl Context<'_> {
    pub(super) fn run<T>(
        self,
        tables: &mut dyn Writer,
        work: impl FnOnce(&mut Step<'_>) -> T,
    ) -> T {
        let Self { caller, index, now, device, seed, ids_given } = self;
        let mut step = Step {
            tables,
            index,
            now,
            caller,
            if_revision: None,
            device,
            is_tool_call: false,
            seed,
            ids_given: *ids_given,
        };
        let result = work(&mut step);
        *ids_given = step.ids_given;
        result
    }
}
