//! Transfers with encryption at rest, against the same without it.

use std::cell::Cell;
use std::path::Path;

use crate::failure::Failure;

use super::super::data;
use super::super::process::observe;
use super::super::row::{Figure, Row};
use super::super::small_files::SmallFiles;
use super::Setup;
use super::nodes::Cluster;

const ROWS: [&str; 4] =
    ["encrypted-large-up", "encrypted-large-down", "encrypted-small-up", "encrypted-small-down"];

pub(super) fn measure(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let large = setup.scratch.join("large.bin");
    data::file(&large, setup.sizes.large, 12)?;
    let small = SmallFiles::create(setup.scratch, setup.sizes)?;
    let is_encrypted_first = Cell::new(false);
    setup.medians(|setup| {
        let run = |is_encrypted| {
            println!("{} encryption", if is_encrypted { "with" } else { "without" });
            data::in_empty_folder(&setup.scratch.join("run"), |scratch| {
                let setup = Setup { scratch, ..*setup };
                let form = if is_encrypted { Cluster::form_encrypted } else { Cluster::form };
                transfer(&form(&setup)?, &large, &small)
            })
        };
        // The order alternates, so that neither side always has the warmer machine.
        let order = is_encrypted_first.replace(!is_encrypted_first.get());
        let (first, second) = (run(order)?, run(!order)?);
        let (encrypted, plain) = if order { (first, second) } else { (second, first) };
        let against = "the same without encryption";
        let row = |((name, ours), baseline)| Row { name, ours, baseline, against, bound: 1.15 };
        Ok(ROWS.into_iter().zip(encrypted).zip(plain).map(row).collect())
    })
}

/// Returns the times in the order of [`ROWS`].
fn transfer(cluster: &Cluster, large: &Path, small: &SmallFiles) -> Result<[Figure; 4], Failure> {
    let (first, second, pids) = (cluster.client("first"), cluster.client("second"), cluster.pids());
    let (remote, back) =
        (format!("{}:/large.bin", first.share()?), cluster.home.join("large.back"));
    data::warm(large)?;
    let up = observe("up", &pids, || first.transfer(&["put", &large.to_string_lossy(), &remote]))?;
    let get = || second.transfer(&["get", &remote, &back.to_string_lossy()]);
    let down = observe("down", &pids, get)?;
    let [small_up, small_down] = small.sync([&first, &second], &pids, &cluster.home)?;
    Ok([up.took, down.took, small_up, small_down])
}
