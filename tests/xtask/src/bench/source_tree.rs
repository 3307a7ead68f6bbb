//! A source tree up and down over a slow link, against `rsync -z`: bytes on the wire, and time.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::json;

use crate::failure::Failure;

use super::baseline::{Daemon, rsync, rsync_url};
use super::client::{Client, Node};
use super::data::{self, Sizes};
use super::http::Connection;
use super::process;
use super::proxy::{Link, Proxy};
use super::rounds;
use super::row::{Figure, Row};

const LINK: Link = Link { round_trip: Duration::from_millis(50), bits_per_second: 100e6 };
const TREE_VARIABLE: &str = "SCAIDRIVE_TEST_TREE";
const SIZE_VARIABLE: &str = "SCAIDRIVE_TEST_TREE_MB";
/// How long the download waits for the node to index the upload.
const INDEXING_TIMEOUT: Duration = Duration::from_secs(90);

/// What one transfer cost.
struct Cost {
    /// In both directions together.
    bytes: Figure,
    took: Figure,
}

pub(super) fn rows(binaries: &Path, scratch: &Path, sizes: Sizes) -> Result<Vec<Row>, Failure> {
    let tree = scratch.join("tree");
    let megabytes = data::number_from_env(SIZE_VARIABLE, sizes.tree_megabytes)?;
    copy_tree(&source(), &tree, megabytes.saturating_mul(1_000_000))?;
    rounds::medians(scratch, |scratch| compare(binaries, scratch, &tree))
}

fn compare(binaries: &Path, scratch: &Path, tree: &Path) -> Result<Vec<Row>, Failure> {
    data::warm_folder(tree)?;
    let [peer_up, peer_down] = measure_rsync(scratch, tree)?;
    let [up, down] = measure_ours(binaries, scratch, tree)?;
    let against = "rsync -z, at 50 ms and 100 Mbit/s";
    Ok(vec![
        Row::versus("tree-upload-bytes", up.bytes, peer_up.bytes, against, 0.8),
        Row::versus("tree-download-bytes", down.bytes, peer_down.bytes, against, 0.8),
        Row::at_most("tree-upload", up.took, peer_up.took, against, 1.25),
        Row::at_most("tree-download", down.took, peer_down.took, against, 1.15),
    ])
}

/// Returns the tree that the variable names, or the sources of the crates that Cargo downloaded.
pub(super) fn source() -> PathBuf {
    let path = |name: &str| env::var_os(name).map(PathBuf::from);
    let cargo = path("CARGO_HOME").or_else(|| Some(path("HOME")?.join(".cargo")));
    path(TREE_VARIABLE).unwrap_or_else(|| cargo.unwrap_or_default().join("registry/src"))
}

/// Copies regular files in name order until they add up to `bytes_max`.
fn copy_tree(source: &Path, target: &Path, bytes_max: u64) -> Result<(), Failure> {
    let (mut files, mut bytes) = (0_u64, 0_u64);
    data::visit_files(source, &mut |path| {
        let relative = path.strip_prefix(source).expect("it was found below the source");
        // The client skips names that are not UTF-8, and gives its own files a special meaning.
        let is_synced = relative.to_str().is_some_and(|name| !name.contains(".scaidrive"));
        if bytes < bytes_max && is_synced {
            let copy = target.join(relative);
            let folder = copy.parent().expect("it is below the target");
            fs::create_dir_all(folder).map_err(Failure::file(folder))?;
            bytes += fs::copy(path, &copy).map_err(Failure::file(path))?;
            files += 1;
        }
        Ok(())
    })?;
    let summary = format!("{files} files, {}, from {}", Figure::Bytes(bytes), source.display());
    if files == 0 {
        let from = TREE_VARIABLE.to_owned();
        return Err(Failure::Output { from, wanted: "a folder with files", got: summary });
    }
    println!("{summary}");
    Ok(())
}

fn measure(
    label: &str,
    server: u32,
    proxy: &Proxy,
    transfer: impl FnOnce() -> Result<Figure, Failure>,
) -> Result<Cost, Failure> {
    let took = process::observe(label, &[server], transfer)?;
    let [sent, received] = proxy.take_counts();
    println!("{label}: sent {}, received {}", Figure::Bytes(sent), Figure::Bytes(received));
    Ok(Cost { bytes: Figure::Bytes(sent + received), took })
}

fn measure_rsync(scratch: &Path, tree: &Path) -> Result<[Cost; 2], Failure> {
    let daemon = Daemon::start(scratch)?;
    let proxy = Proxy::start(daemon.port, LINK)?;
    let remote = rsync_url(proxy.port, "tree/");
    let up = measure("rsync up", daemon.pid(), &proxy, || rsync("-rtz", tree.join(""), &remote))?;
    let back = scratch.join("rsync-back");
    let down = measure("rsync down", daemon.pid(), &proxy, || rsync("-rtz", &remote, &back))?;
    Ok([up, down])
}

fn measure_ours(binaries: &Path, scratch: &Path, tree: &Path) -> Result<[Cost; 2], Failure> {
    let node = Node::start(binaries, scratch)?;
    // The default name policy would reject files such as `aux.c`, which rsync transfers.
    let request = json!({ "name": "Tree", "settings": { "name_policy": "any" } });
    let share = Connection::open(node.url(), &node.token)?.post("/api/v1/shares", &request)?;
    let remote = format!("{}:/tree", share["id"].as_str().unwrap_or_default());
    node.client(scratch.join("setup")).ask(&["mkdir", &remote])?;

    let proxy = Proxy::start(node.port()?, LINK)?;
    let url = format!("http://127.0.0.1:{}", proxy.port);
    let sync = |home: &str, folder: &Path| {
        Client::new(binaries, scratch.join(home), &url, &node.token).sync(folder, &remote)
    };
    data::warm_folder(tree)?;
    let up = measure("ours up", node.pid(), &proxy, || sync("uploader", tree))?;
    process::wait_until_idle(&[node.pid()], INDEXING_TIMEOUT)?;
    let back = scratch.join("back");
    let down = measure("ours down", node.pid(), &proxy, || sync("downloader", &back))?;
    data::compare_folders(tree, &back)?;
    Ok([up, down])
}
