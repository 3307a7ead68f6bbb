//! The same syncs with ScaiDrive and with a Nextcloud that the user supplies.

mod account;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use crate::failure::Failure;

use super::client::Node;
use super::data::{self, Sizes};
use super::process::observe;
use super::rounds;
use super::row::{Figure, Row};

use account::{Account, URL_VARIABLE};

pub(super) use account::sync_command;

const HEADERS: &str = "/usr/include";
/// The remote folders, for the headers and for the large file.
const FOLDERS: [&str; 2] = ["small", "large"];
const ROWS: [&str; 5] = [
    "nextcloud-small-up",
    "nextcloud-small-down",
    "nextcloud-large-up",
    "nextcloud-large-down",
    "nextcloud-edit",
];

/// One side of the comparison.
struct Product<'a> {
    name: &'static str,
    servers: &'a [u32],
    /// Syncs one of [`FOLDERS`] in a device's home folder once, and returns the time.
    sync: &'a dyn Fn(&Path, &str) -> Result<Figure, Failure>,
}

pub(super) fn rows(binaries: &Path, scratch: &Path, sizes: Sizes) -> Result<Vec<Row>, Failure> {
    let Some(account) = Account::read(|name| std::env::var(name).ok())? else {
        println!("skipped: set {URL_VARIABLE} to the address of a Nextcloud to compare with");
        return Ok(Vec::new());
    };
    println!("{}", account::client_version()?);
    rounds::medians(scratch, |scratch| {
        let scratch = scratch.join("product");
        let peer = data::in_empty_folder(&scratch, |it| measure_nextcloud(&account, it, sizes))?;
        let ours = data::in_empty_folder(&scratch, |it| measure_ours(binaries, it, sizes))?;
        let row = |((name, ours), peer)| Row::versus(name, ours, peer, "nextcloudcmd", 1.0);
        Ok(ROWS.into_iter().zip(ours).zip(peer).map(row).collect())
    })
}

fn measure_nextcloud(
    account: &Account,
    scratch: &Path,
    sizes: Sizes,
) -> Result<[Figure; 5], Failure> {
    account.in_new_folder(|root| {
        FOLDERS.iter().try_for_each(|name| account.create_folder(&format!("{root}/{name}")))?;
        let sync = |home: &Path, name: &str| {
            account.sync(home, &home.join(name), &format!("{root}/{name}"))
        };
        Product { name: "Nextcloud", servers: &[], sync: &sync }.measure(scratch, sizes)
    })
}

fn measure_ours(binaries: &Path, scratch: &Path, sizes: Sizes) -> Result<[Figure; 5], Failure> {
    let node = Node::start(binaries, scratch)?;
    let setup = node.client(scratch.join("setup"));
    let share = setup.share()?;
    for name in FOLDERS {
        setup.ask(&["mkdir", &format!("{share}:/{name}")])?;
    }
    let sync = |home: &Path, name: &str| {
        node.client(home.to_owned()).sync(&home.join(name), &format!("{share}:/{name}"))
    };
    Product { name: "ours", servers: &[node.pid()], sync: &sync }.measure(scratch, sizes)
}

impl Product<'_> {
    /// Returns the times of [`ROWS`].
    fn measure(&self, scratch: &Path, sizes: Sizes) -> Result<[Figure; 5], Failure> {
        let [small, large] = FOLDERS;
        // A sync can also change its source, so results are compared with a copy that none sees.
        let [expected, first, second] = ["expected", "first", "second"].map(|it| scratch.join(it));
        for home in [&expected, &first, &second] {
            for folder in FOLDERS.map(|name| home.join(name)) {
                fs::create_dir_all(&folder).map_err(Failure::file(&folder))?;
            }
        }
        let file = |home: &Path| home.join(large).join("large.bin");
        for home in [&expected, &first] {
            copy_headers(Path::new(HEADERS), &home.join(small), sizes.headers)?;
            data::file(&file(home), sizes.edited, 61)?;
        }
        let step = |label: &str, name: &str, homes: &[&Path]| {
            homes.iter().try_for_each(|home| data::warm_folder(&home.join(name)))?;
            let seconds = observe(&format!("{} {name} {label}", self.name), self.servers, || {
                homes.iter().map(|home| (self.sync)(home, name).map(Figure::number)).sum()
            })?;
            for home in homes {
                data::compare_folders(&expected.join(name), &home.join(name))?;
            }
            Ok(Figure::Seconds(seconds))
        };
        let small_up = step("up", small, &[&first])?;
        let small_down = step("down", small, &[&second])?;
        let large_up = step("up", large, &[&first])?;
        let large_down = step("down", large, &[&second])?;
        // Nextcloud's client compares modification times in whole seconds.
        std::thread::sleep(Duration::from_secs(1));
        for home in [&expected, &first] {
            data::overwrite(&file(home), sizes.edited / 2, sizes.edit, 62)?;
        }
        Ok([small_up, small_down, large_up, large_down, step("edit", large, &[&first, &second])?])
    }
}

/// Copies the first `count` C headers in name order, except paths that differ only in case.
fn copy_headers(source: &Path, target: &Path, count: u64) -> Result<(), Failure> {
    let mut copied = BTreeSet::new();
    data::visit_files(source, &mut |path| {
        let is_wanted = (copied.len() as u64) < count && path.extension() == Some("h".as_ref());
        if is_wanted && copied.insert(path.to_string_lossy().to_lowercase()) {
            let copy = target.join(path.strip_prefix(source).expect("it is below the source"));
            let folder = copy.parent().expect("it is below the target");
            fs::create_dir_all(folder).map_err(Failure::file(folder))?;
            fs::copy(path, &copy).map_err(Failure::file(path))?;
        }
        Ok(())
    })?;
    if copied.len() as u64 == count {
        return Ok(());
    }
    let cause = format!("has {} of {count} headers (apt install libc6-dev)", copied.len());
    Err(Failure::file(source)(std::io::Error::other(cause)))
}
