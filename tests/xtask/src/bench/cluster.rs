//! Scenarios that start their own servers, mostly three local nodes of ScaiDrive, etcd or Garage.

mod commits;
mod encryption;
mod etcd;
mod failover;
mod garage;
mod grpc;
mod hashing;
mod idle;
mod large;
mod load;
mod loss;
mod nodes;
mod operations;
mod overload;
mod quic;
mod round_trips;
mod small;
mod users;

use std::path::{Path, PathBuf};

use crate::failure::Failure;
use crate::project::Project;

use super::black_box;
use super::data::Sizes;
use super::rounds;
use super::row::Row;

pub(crate) use loss::{TRANSFERS_TASK, print_transfers};

/// The inputs of a scenario.
#[derive(Clone, Copy)]
pub(crate) struct Setup<'a> {
    pub(crate) project: &'a Project,
    /// The Cargo profile of the binaries.
    pub(crate) profile: &'a str,
    pub(crate) binaries: &'a Path,
    /// The binaries of `--against`.
    pub(crate) earlier: &'a [PathBuf],
    /// Whether Garage and etcd are measured. Beside an earlier build, they are not measured again.
    pub(crate) has_peers: bool,
    /// A folder for data directories, emptied afterwards.
    pub(crate) scratch: &'a Path,
    pub(crate) sizes: Sizes,
    /// The value of `--garage`.
    pub(crate) garage: Option<&'a Path>,
}

impl Setup<'_> {
    /// Runs `measure` once per round, each in its own folder, and returns the medians. Earlier
    /// builds take turns with ours, and add a row for each of its rows.
    pub(super) fn medians(
        &self,
        measure: impl Fn(&Setup<'_>) -> Result<Vec<Row>, Failure>,
    ) -> Result<Vec<Row>, Failure> {
        rounds::compare(self.scratch, self.earlier, |earlier, scratch| {
            let (binaries, has_peers) = (earlier.unwrap_or(self.binaries), earlier.is_none());
            measure(&Setup { binaries, has_peers, scratch, ..*self })
        })
    }
}

pub(super) type Scenario = fn(&Setup<'_>) -> Result<Vec<Row>, Failure>;

pub(crate) const SCENARIOS: &[(&str, Scenario)] = &[
    ("hashing", hashing::measure),
    ("commits", |setup| setup.medians(commits::measure)),
    ("cluster-large", large::measure),
    ("cluster-small", small::measure),
    ("encryption", encryption::measure),
    ("users", users::measure),
    ("operations", operations::measure),
    ("loss", loss::measure),
    ("round-trips", round_trips::measure),
    ("quic", quic::measure),
    ("idle", idle::measure),
    ("failover", failover::measure),
    ("overload", overload::measure),
    ("dav", black_box::dav),
    ("connectors", black_box::connectors),
    ("audit", black_box::audit),
];

/// Nodes of each cluster.
const NODES: usize = 3;
/// Concurrent requests.
const CONNECTIONS: usize = 64;
