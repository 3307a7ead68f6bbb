//! Tests of the simulated machine.

#![cfg(test)]

mod faults;

use std::path::Path;

use api_sync_engine::host::{FileSystem, conformance};
use simulator_machine::{MachineOptions, SimMachine};
use simulator_world::Chance;

#[test]
fn every_kind_of_machine_conforms() {
    simulator_world::run(1, async |world| {
        for seed in 0..24 {
            let options = MachineOptions::draw(&Chance::new(seed, "options"));
            let (process, root) =
                (SimMachine::new(world.clone(), seed, options).start(), Path::new("/"));
            conformance::files(&process, root).unwrap();
            conformance::events(&process, &*process.events().unwrap(), root).await.unwrap();
        }
    });
}
