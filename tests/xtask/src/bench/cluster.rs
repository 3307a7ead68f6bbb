//! Clusters of three, ours and others', on this machine, and other scenarios that start their own
//! servers.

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
mod overload;
mod quic;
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

/// What the scenarios of clusters have to work with.
pub(crate) struct Place<'a> {
    pub(crate) project: &'a Project,
    /// The Cargo profile of the binaries.
    pub(crate) profile: &'a str,
    /// Where our release binaries are.
    pub(crate) binaries: &'a Path,
    /// A folder for data directories, emptied afterwards.
    pub(crate) scratch: &'a Path,
    pub(crate) sizes: Sizes,
    /// Garage's binary, where it was named.
    pub(crate) garage: Option<PathBuf>,
}

impl Place<'_> {
    /// Runs `measure` once per round, each in its own folder, and returns the medians.
    fn medians(
        &self,
        measure: impl Fn(&Place<'_>) -> Result<Vec<Row>, Failure>,
    ) -> Result<Vec<Row>, Failure> {
        rounds::medians(self.scratch, |scratch| {
            measure(&Place { scratch, garage: self.garage.clone(), ..*self })
        })
    }
}

type Scenario = fn(&Place<'_>) -> Result<Vec<Row>, Failure>;

pub(crate) const SCENARIOS: &[(&str, Scenario)] = &[
    ("hashing", hashing::measure),
    ("commits", |place| place.medians(commits::measure)),
    ("cluster-large", large::measure),
    ("cluster-small", small::measure),
    ("encryption", encryption::measure),
    ("users", users::measure),
    ("loss", loss::measure),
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
/// Requests under way at one time.
const CONNECTIONS: usize = 64;
