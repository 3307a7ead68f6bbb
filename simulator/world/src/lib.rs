//! Simulated I/O: virtual time, seeded randomness, faulty drives and a faulty network.
//!
//! Product code does all its I/O through a [`World`]. A [`Simulation`] runs several nodes in one
//! thread, and gives each a world in which a seed decides everything that could vary. The same seed
//! yields the same [`Trace`] of events in every process. Unit tests get a single node from [`run`].
//!
//! Never here: a product package, real time, sockets, real files.

#[cfg(not(tokio_unstable))]
compile_error!(
    "seeded scheduling needs `--cfg tokio_unstable`: it is set in .cargo/config.toml, which the \
     variable RUSTFLAGS overrides"
);

mod clock;
mod disk;
mod fetch;
mod net;
mod node;
mod random;
mod simulation;
mod task;
mod tier;
mod trace;

use node_base::NodeId;
use node_world::World;

pub use disk::DiskFaults;
pub use net::NetFaults;
pub use random::Chance;
pub use simulation::{Options, Sim, Simulation};
pub use tier::sample_cases;
pub use trace::Trace;

/// Runs `scenario` on one node without faults, and returns its output.
///
/// # Panics
/// If `scenario` or one of its tasks panics, or if the run deadlocks.
pub fn run<T, F>(seed: u64, scenario: impl FnOnce(World) -> F + Send) -> T
where
    T: Send + 'static,
    F: Future<Output = T> + Send + 'static,
{
    Simulation::new(seed, Options::default()).run(async move |sim| {
        let world = sim.world(NodeId(1));
        let task = world.spawn(scenario(world.clone()));
        task.await.expect("a panic would already have ended the run")
    })
}
