//! Deterministic benchmark data that can be neither compressed nor deduplicated.

use std::fs::{self, File, OpenOptions};
use std::io::{BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::project::run;

/// How much each scenario works on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sizes {
    /// Bytes of the large file.
    pub(crate) large: u64,
    /// Bytes of the file that is edited.
    pub(crate) edited: u64,
    /// Bytes of the file that is transferred beside small saves.
    pub(crate) beside_save: u64,
    /// Bytes of one edit.
    pub(crate) edit: u64,
    pub(crate) small_files: u64,
    /// Bytes of a small file.
    pub(crate) small: u64,
    /// C headers in the comparison with Nextcloud.
    pub(crate) headers: u64,
    /// Files in the large share.
    pub(crate) many_files: u64,
    /// Megabytes of the source tree.
    pub(crate) tree_megabytes: u64,
    /// Files of the large tree in `breadth`.
    pub(crate) breadth_files: u64,
    /// Raft commits per round.
    pub(crate) commits: u64,
    /// Messages between nodes, in one round.
    pub(crate) messages: u64,
    pub(crate) idle_seconds: u64,
    /// How often the leader is killed.
    pub(crate) failovers: u64,
    /// Simulated users, and how long they work.
    pub(crate) users: u64,
    pub(crate) users_seconds: u64,
}

impl Sizes {
    pub(crate) fn shrunk(by: u64) -> Self {
        Self {
            large: (1 << 30) / by,
            edited: 500_000_000 / by,
            beside_save: 5_000_000_000 / by,
            edit: 2_000_000 / by,
            small_files: 10_000 / by,
            small: 4096,
            headers: 1_000 / by,
            many_files: 1_000_000 / by,
            tree_megabytes: (200 / by).max(1),
            breadth_files: 20_000 / by,
            commits: 30_000 / by,
            messages: (250 / by).max(50),
            idle_seconds: (60 / by).max(10),
            failovers: (50 / by).max(1),
            users: (2_000 / by).max(100),
            users_seconds: (300 / by).max(10),
        }
    }
}

/// Returns the positive number in an environment variable, or `default` if that is not set.
pub(crate) fn number_from_env(name: &str, default: u64) -> Result<u64, Failure> {
    let Some(value) = std::env::var_os(name) else { return Ok(default) };
    let got = value.to_string_lossy().into_owned();
    match got.parse::<u64>() {
        Ok(number @ 1..) => Ok(number),
        _ => Err(Failure::Output { from: name.to_owned(), wanted: "a positive number", got }),
    }
}

/// Returns the comma-separated items of an environment variable, if it is set.
pub(crate) fn list_from_env<T>(
    name: &str,
    wanted: &'static str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<Vec<T>>, Failure> {
    let Some(value) = std::env::var_os(name) else { return Ok(None) };
    let got = value.to_string_lossy().into_owned();
    match got.split(',').map(parse).collect() {
        Some(items) => Ok(Some(items)),
        None => Err(Failure::Output { from: name.to_owned(), wanted, got }),
    }
}

/// Runs `work` in an empty folder, which is removed afterwards, also after a failure.
pub(crate) fn in_empty_folder<T>(
    folder: &Path,
    work: impl FnOnce(&Path) -> Result<T, Failure>,
) -> Result<T, Failure> {
    if folder.exists() {
        fs::remove_dir_all(folder).map_err(Failure::file(folder))?;
    }
    fs::create_dir_all(folder).map_err(Failure::file(folder))?;
    let result = work(folder);
    if let Err(error) = fs::remove_dir_all(folder) {
        eprintln!("cannot remove {}: {error}", folder.display());
    }
    result
}

/// SplitMix64 (Steele, Lea and Flood, 2014): plain, fast, and good enough not to compress.
pub(crate) struct Bytes(u64);

impl Bytes {
    pub(crate) fn seeded(seed: u64) -> Self {
        Self(seed)
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn fill(&mut self, buffer: &mut [u8]) {
        for part in buffer.chunks_mut(8) {
            part.copy_from_slice(&self.next().to_le_bytes()[..part.len()]);
        }
    }

    fn write(&mut self, mut count: u64, to: &mut impl Write) -> std::io::Result<()> {
        let mut buffer = [0; 1 << 16];
        while count > 0 {
            let part = usize::try_from(count).unwrap_or(usize::MAX).min(buffer.len());
            self.fill(&mut buffer[..part]);
            to.write_all(&buffer[..part])?;
            count -= part as u64;
        }
        Ok(())
    }
}

pub(crate) fn bytes(size: u64, seed: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    Bytes::seeded(seed).write(size, &mut bytes).expect("memory takes it");
    bytes
}

pub(crate) fn file(path: &Path, size: u64, seed: u64) -> Result<(), Failure> {
    let write = || {
        let mut file = BufWriter::with_capacity(1 << 20, File::create(path)?);
        Bytes::seeded(seed).write(size, &mut file)?;
        file.into_inner()?.sync_all()
    };
    write().map_err(Failure::file(path))
}

/// Loads a file into the page cache. Some machines evict pages after an idle minute, which would
/// penalize the program that is measured second.
pub(crate) fn warm(path: &Path) -> Result<(), Failure> {
    let read = || std::io::copy(&mut File::open(path)?, &mut std::io::sink());
    read().map(drop).map_err(Failure::file(path))
}

/// Reads every file below a folder, like [`warm`].
pub(crate) fn warm_folder(folder: &Path) -> Result<(), Failure> {
    visit_files(folder, &mut warm)
}

/// Calls `visit` for each regular file below a folder, in name order.
pub(crate) fn visit_files(
    folder: &Path,
    visit: &mut dyn FnMut(&Path) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let entries = fs::read_dir(folder).map_err(Failure::file(folder))?;
    let mut entries = entries.collect::<Result<Vec<_>, _>>().map_err(Failure::file(folder))?;
    entries.sort_by_cached_key(fs::DirEntry::file_name);
    for entry in entries {
        let kind = entry.file_type().map_err(Failure::file(folder))?;
        if kind.is_dir() {
            visit_files(&entry.path(), visit)?;
        } else if kind.is_file() {
            visit(&entry.path())?;
        }
    }
    Ok(())
}

/// Fails unless two folders hold the same files, and prints those that differ.
pub(crate) fn compare_folders(original: &Path, copy: &Path) -> Result<(), Failure> {
    // Our client and Nextcloud's keep their state in the synced folder.
    let flags = ["--recursive", "--brief", "--exclude=.scaidrive*", "--exclude=.sync_*.db*"];
    run(Command::new("diff").args(flags).arg(original).arg(copy))
}

/// Creates `count` files, a hundred per subfolder.
pub(crate) fn small_files(folder: &Path, count: u64, size: u64, seed: u64) -> Result<(), Failure> {
    for index in 0..count {
        let inner = folder.join(format!("folder-{:03}", index / 100));
        fs::create_dir_all(&inner).map_err(Failure::file(&inner))?;
        let path = inner.join(format!("file-{index:05}.bin"));
        fs::write(&path, bytes(size, seed.wrapping_add(index))).map_err(Failure::file(&path))?;
    }
    run(Command::new("sync").arg("--file-system").arg(folder))
}

/// Creates `count` files in one folder.
pub(crate) fn flat_files(folder: &Path, count: u64, size: u64, seed: u64) -> Result<(), Failure> {
    fs::create_dir_all(folder).map_err(Failure::file(folder))?;
    for index in 0..count {
        let path = folder.join(format!("file-{index:05}.bin"));
        file(&path, size, seed.wrapping_add(index))?;
    }
    Ok(())
}

/// Replaces `count` bytes at `offset`.
pub(crate) fn overwrite(path: &Path, offset: u64, count: u64, seed: u64) -> Result<(), Failure> {
    let write = || {
        let mut file = OpenOptions::new().write(true).open(path)?;
        file.seek(SeekFrom::Start(offset))?;
        Bytes::seeded(seed).write(count, &mut file)
    };
    write().map_err(Failure::file(path))
}

/// Inserts `count` bytes at `offset`.
pub(crate) fn insert(path: &Path, offset: u64, count: u64, seed: u64) -> Result<(), Failure> {
    let beside: PathBuf = path.with_extension("inserting");
    let write = || {
        let mut from = File::open(path)?;
        let mut to = BufWriter::with_capacity(1 << 20, File::create(&beside)?);
        std::io::copy(&mut (&mut from).take(offset), &mut to)?;
        Bytes::seeded(seed).write(count, &mut to)?;
        std::io::copy(&mut from, &mut to)?;
        to.flush()?;
        fs::rename(&beside, path)
    };
    write().map_err(Failure::file(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_the_same_in_every_run_and_do_not_repeat() {
        let take = |seed| bytes(1_000, seed);
        assert_eq!(take(7), take(7));
        assert_ne!(take(7), take(8));
        assert_ne!(take(7)[..500], take(7)[500..]);
    }

    #[test]
    fn edits_change_what_they_say() {
        let folder = std::env::temp_dir().join(format!("xtask-data-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a scratch folder");
        let path = folder.join("edited");
        file(&path, 1_000, 1).expect("written");
        let before = fs::read(&path).expect("read");
        overwrite(&path, 500, 100, 2).expect("overwritten");
        let after = fs::read(&path).expect("read");
        assert_eq!((&after[..500], &after[600..]), (&before[..500], &before[600..]));
        assert_ne!(after[500..600], before[500..600]);
        insert(&path, 10, 100, 3).expect("inserted");
        let longer = fs::read(&path).expect("read");
        assert_eq!((&longer[..10], &longer[110..]), (&after[..10], &after[10..]));
        fs::remove_dir_all(&folder).expect("removed");
    }
}
