//! A large file into and out of three nodes, against Garage.

use std::fs::File;
use std::path::Path;
use std::time::Instant;

use crate::failure::Failure;

use super::super::data;
use super::super::process::{self, ANONYMOUS, PROPORTIONAL, observe, observe_cpu};
use super::super::processor::bound_by_sha;
use super::super::row::{Figure, Row};
use super::Setup;
use super::garage::{self, Garage};
use super::nodes::Cluster;

struct Figures {
    up: Figure,
    down: Download,
    /// A second download: by `curl` from ours, and in parallel ranges from Garage.
    again: Figure,
}

/// What the file costs our nodes.
struct Costs {
    up_cpu: Figure,
    down_cpu: Figure,
    /// Bytes on the drives.
    on_disk: u64,
}

/// The time of a download, and the most memory of all nodes together during it.
#[derive(Clone, Copy)]
struct Download {
    took: Figure,
    anonymous: Figure,
    proportional: Figure,
}

pub(super) fn measure(setup: &Setup<'_>) -> Result<Vec<Row>, Failure> {
    let file = setup.scratch.join("large.bin");
    data::file(&file, setup.sizes.large, 61)?;
    let other = setup.scratch.join("other.bin");
    data::file(&other, setup.sizes.large, 62)?;
    setup.medians(|setup| compare(setup, &file, &other))
}

fn compare(setup: &Setup<'_>, file: &Path, other: &Path) -> Result<Vec<Row>, Failure> {
    let cluster = Cluster::form(setup)?;
    let (ours, costs) = measure_ours(setup, &cluster, file)?;
    let degraded = upload_without_one_node(cluster, other)?;
    let none = Figure::Unknown;
    let down = Download { took: none, anonymous: none, proportional: none };
    let unknown = Figures { up: none, down, again: none };
    let (peer, against) = match Garage::start(setup)? {
        Some(garage) => (measure_garage(setup, &garage, file)?, "Garage, three nodes"),
        None => (unknown, garage::MISSING),
    };
    let in_ranges = if peer.again == none { against } else { "Garage, four parallel ranges" };
    let (down, peer_down) = (ours.down, peer.down);
    Ok(vec![
        Row::versus("cluster-upload", ours.up, peer.up, against, 3.0),
        Row::reported("cluster-upload-degraded", degraded, "the same size with one node down"),
        Row::at_most(
            "cluster-download",
            down.took,
            peer_down.took,
            against,
            bound_by_sha(0.9, 1.0),
        ),
        Row::at_most("cluster-download-curl", ours.again, peer.again, in_ranges, 0.9),
        Row::reported("cluster-upload-cpu", costs.up_cpu, "CPU time of the nodes"),
        Row::reported("cluster-download-cpu", costs.down_cpu, "CPU time of the nodes for `curl`"),
        Row::at_most("cluster-memory", down.anonymous, peer_down.anonymous, against, 2.0),
        Row::reported("cluster-pss", down.proportional, "PSS, which includes mapped files"),
        Row::reported("cluster-pss-garage", peer_down.proportional, "Garage's PSS"),
        Row {
            name: "cluster-disk",
            ours: Figure::Bytes(costs.on_disk),
            baseline: Figure::Bytes(setup.sizes.large),
            against: "bytes of the large file",
            bound: 1.6,
        },
    ])
}

fn measure_ours(
    setup: &Setup<'_>,
    cluster: &Cluster,
    file: &Path,
) -> Result<(Figures, Costs), Failure> {
    let client = cluster.client("client");
    let remote = format!("{}:/large.bin", client.share()?);
    let before = cluster.bytes_on_disk()?;
    data::warm(file)?;
    let put = || client.transfer(&["put", &file.to_string_lossy(), &remote]);
    let (up, up_cpu) = observe_cpu("ours up", &cluster.pids(), put)?;
    let on_disk = cluster.bytes_on_disk()?.saturating_sub(before);
    let stat = client.ask(&["stat", &remote])?;
    let path = format!("/api/v1/files/{}/content", stat["id"].as_str().unwrap_or_default());
    let down = download("ours down", &cluster.pids(), || {
        cluster.connect(1)?[0].discard(&path, "", setup.sizes.large)
    })?;
    let (again, down_cpu) = observe_cpu("ours by curl", &cluster.pids(), || {
        time(|| cluster.connect(1)?[0].discard_by_curl(&path, setup.sizes.large))
    })?;
    Ok((Figures { up: up.took, down, again }, Costs { up_cpu, down_cpu, on_disk }))
}

/// The time includes the writer's detection of the failure.
fn upload_without_one_node(mut cluster: Cluster, file: &Path) -> Result<Figure, Failure> {
    drop(cluster.nodes.pop());
    let client = cluster.client("degraded");
    let remote = format!("{}:/other.bin", client.share()?);
    data::warm(file)?;
    let put = || client.transfer(&["put", &file.to_string_lossy(), &remote]);
    Ok(observe("ours up, one node down", &cluster.pids(), put)?.took)
}

fn measure_garage(setup: &Setup<'_>, garage: &Garage, file: &Path) -> Result<Figures, Failure> {
    let size = setup.sizes.large;
    let mut content = File::open(file).map_err(Failure::file(file))?;
    data::warm(file)?;
    let up = observe("Garage up", &garage.pids(), || {
        time(|| garage.put(&mut garage.connect(1)?[0], "large", &mut content, size))
    })?;
    let down = download("Garage down", &garage.pids(), || {
        garage.get(&mut garage.connect(1)?[0], "large", size)
    })?;
    let in_ranges = || time(|| garage.get_in_ranges("large", size));
    Ok(Figures { up, down, again: observe("Garage in ranges", &garage.pids(), in_ranges)? })
}

fn time(work: impl FnOnce() -> Result<(), Failure>) -> Result<Figure, Failure> {
    let start = Instant::now();
    work()?;
    Ok(Figure::Seconds(start.elapsed().as_secs_f64()))
}

/// The nodes are not restarted first, so memory that they kept from the upload counts.
fn download(
    label: &str,
    nodes: &[u32],
    get: impl FnOnce() -> Result<(), Failure>,
) -> Result<Download, Failure> {
    observe(label, nodes, || {
        let before = Figure::Bytes(process::memory(nodes, ANONYMOUS)?);
        let sampled = || process::sample_memory(nodes, ANONYMOUS, || time(get));
        let ((took, peak), proportional) = process::sample_memory(nodes, PROPORTIONAL, sampled);
        let after = Figure::Bytes(process::memory(nodes, ANONYMOUS)?);
        println!("{label}: anonymous memory {before} before, {peak} at most, {after} afterwards");
        Ok(Download { took: took?, anonymous: peak, proportional })
    })
}
