//! Tests of the simulated machine, and of the engine's handling of local files on it.

#![cfg(test)]

mod displacement;
mod faults;
mod quiet;
mod volumes;
mod windows;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use api_sync_engine::host::{FileSystem, Host, HostConfig, conformance};
use node_world::World;
use simulator_machine::{MachineOptions, Process, SimMachine};
use simulator_world::Chance;

const ROOT: &str = "/sync";

fn windows() -> MachineOptions {
    let event_delay_max = Duration::from_millis(20);
    MachineOptions { is_windows: true, folds_case: true, event_delay_max, ..Default::default() }
}

fn macos() -> MachineOptions {
    let unix = MachineOptions { is_windows: false, ..windows() };
    MachineOptions { is_macos: true, folds_fully: true, has_placeholders: true, ..unix }
}

fn machine(world: &World, options: MachineOptions) -> SimMachine {
    let machine = SimMachine::new(world.clone(), 1, options);
    machine.user().create_folders(ROOT).unwrap();
    machine
}

fn start(machine: &SimMachine, options: MachineOptions) -> (Process, Host) {
    let platform = options.platform();
    let config = HostConfig { device: "pc".to_owned(), platform, directories: None };
    let process = machine.start();
    (process.clone(), Host::new(Arc::new(process), config))
}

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
