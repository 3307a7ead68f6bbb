//! Builds the inputs from this machine's files. Each is built once, and no case changes it.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::bench::row::Figure;
use crate::bench::{data, source_tree};
use crate::failure::Failure;

use super::GROWTH;

const SOURCES: [&str; 3] = ["/usr/include", "/usr/lib", "/usr/share"];
const TEXT_EXTENSIONS: [&str; 14] =
    ["c", "h", "hpp", "js", "json", "md", "pl", "pm", "py", "rs", "rst", "toml", "txt", "xml"];
/// A few larger files would decide the size of a tree.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Files are chosen in runs of this many neighbours, so that folders keep a natural size.
pub(super) const RUN: usize = 10;
pub(super) const LARGE_FILE: &str = "large.bin";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Input {
    /// This many files of all kinds.
    Tree(u64),
    /// This many text files.
    Text(u64),
    /// [`LARGE_FILE`] with this many random bytes.
    File(u64),
}

#[derive(Clone)]
struct Source {
    path: PathBuf,
    bytes: u64,
}

/// Files with their paths in the tree.
type Run = Vec<(String, Source)>;

pub(super) struct Inputs {
    folder: PathBuf,
    /// The files of the largest tree.
    pub(super) files: u64,
    sources: BTreeMap<String, Source>,
}

impl Inputs {
    pub(super) fn new(folder: PathBuf, files: u64) -> Self {
        Self { folder, files, sources: BTreeMap::new() }
    }

    /// Returns a folder named `tree` that holds the input, which is in the page cache.
    pub(super) fn folder(&mut self, input: Input) -> Result<PathBuf, Failure> {
        let name: String = format!("{input:?}").replace(['(', ')'], "");
        let (done, draft) = (self.folder.join(name), self.folder.join("draft"));
        if !done.exists() {
            data::in_empty_folder(&draft, |draft| {
                let folder = draft.join("input/tree");
                fs::create_dir_all(&folder).map_err(Failure::file(&folder))?;
                match input {
                    Input::Tree(count) => self.copy_files(&folder, count, |_| true)?,
                    Input::Text(count) => self.copy_files(&folder, count, is_text)?,
                    Input::File(bytes) => data::file(&folder.join(LARGE_FILE), bytes, bytes)?,
                }
                fs::rename(draft.join("input"), &done).map_err(Failure::file(&done))
            })?;
        }
        data::warm_folder(&done)?;
        Ok(done.join("tree"))
    }

    fn copy_files(
        &mut self,
        folder: &Path,
        count: u64,
        is_wanted: fn(&str) -> bool,
    ) -> Result<(), Failure> {
        if self.sources.is_empty() {
            for root in SOURCES.map(PathBuf::from).into_iter().chain([source_tree::source()]) {
                let name = root.file_name().unwrap_or_default().to_string_lossy();
                list_files(&root, &name, &mut self.sources);
            }
        }
        let wanted = self.sources.iter().filter(|(path, _)| is_wanted(path));
        let all: Run = wanted.map(|(path, source)| (path.clone(), source.clone())).collect();
        if (all.len() as u64) < self.files {
            let cause = format!("only {} suitable files of {}", all.len(), self.files);
            return Err(Failure::io(SOURCES.join(", "))(io::Error::other(cause)));
        }
        // Both sizes of a case come from the same largest tree.
        let mut largest = count;
        while largest * GROWTH <= self.files {
            largest *= GROWTH;
        }
        let mut runs = spread(&all, largest as usize / RUN);
        while (runs.len() * RUN) as u64 > count {
            runs = take_tenth(runs);
        }
        for (path, source) in runs.iter().flatten() {
            let copy = folder.join(path);
            let parent = copy.parent().expect("it is below the folder");
            fs::create_dir_all(parent).map_err(Failure::file(parent))?;
            // Unlike `fs::copy`, this does not keep a read-only mode.
            let copied = fs::read(&source.path).and_then(|content| fs::write(&copy, content));
            copied.map_err(Failure::file(&source.path))?;
        }
        println!("{count} files, {}", Figure::Bytes(runs.iter().map(bytes).sum()));
        Ok(())
    }
}

fn is_text(path: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(_, extension)| TEXT_EXTENSIONS.contains(&extension))
}

/// Whether every client transfers a lower-case name, and a share accepts it by default.
fn is_plain(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default();
    let is_device = ["con", "prn", "aux", "nul", "com", "lpt"]
        .contains(&stem.trim_end_matches(|it: char| it.is_ascii_digit()));
    let is_excluded = [".", ".db", ".ini", ".part", ".tmp"].iter().any(|end| name.ends_with(end));
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "._+-".contains(it);
    !stem.is_empty() && !is_device && !is_excluded && name.chars().all(is_allowed)
}

/// Adds the readable files below a folder by lower-case path, because a share ignores case.
fn list_files(folder: &Path, prefix: &str, found: &mut BTreeMap<String, Source>) {
    let mut paths: Vec<_> =
        fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()).collect();
    paths.sort();
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let named: BTreeMap<_, _> = paths.into_iter().map(|path| (name(&path), path)).collect();
    for (name, path) in named.into_iter().filter(|(name, _)| is_plain(name)) {
        let Ok(metadata) = path.symlink_metadata() else { continue };
        let (name, bytes) = (format!("{prefix}/{name}"), metadata.len());
        if metadata.is_dir() {
            list_files(&path, &name, found);
        } else if metadata.is_file() && bytes <= FILE_BYTES_MAX && fs::File::open(&path).is_ok() {
            found.insert(name, Source { path, bytes });
        }
    }
}

/// Returns `count` runs at even distances.
fn spread(all: &Run, count: usize) -> Vec<Run> {
    (0..count).map(|index| all[index * all.len() / count..][..RUN].to_vec()).collect()
}

fn bytes(run: &Run) -> u64 {
    run.iter().map(|(_, source)| source.bytes).sum()
}

/// Returns a tenth of the runs that also has about a tenth of the bytes: of each ten runs of
/// similar size, the one that keeps the sum closest to that.
fn take_tenth(mut runs: Vec<Run>) -> Vec<Run> {
    runs.sort_by_key(|run| std::cmp::Reverse(bytes(run)));
    let (mut seen, mut taken) = (0, 0);
    let choose = |similar: &[Run]| {
        seen += similar.iter().map(bytes).sum::<u64>();
        let closest = similar.iter().min_by_key(|run| (taken + bytes(run)).abs_diff(seen / GROWTH));
        closest.inspect(|run| taken += bytes(run)).cloned()
    };
    runs.chunks(GROWTH as usize).filter_map(choose).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenth_of_the_files_has_a_tenth_of_the_bytes() {
        let mut random = data::Bytes::seeded(1);
        let file = |index: usize| {
            // As in real trees, a few files hold most of the bytes.
            let bytes = 1_000_000 / (1 + random.next() % 1_000);
            (index.to_string(), Source { path: PathBuf::new(), bytes })
        };
        let large = spread(&(0..5_000).map(file).collect(), 200);
        let small = take_tenth(large.clone());
        let [large_bytes, small_bytes] =
            [&large, &small].map(|it| it.iter().map(bytes).sum::<u64>());
        assert_eq!((large.concat().len(), small.concat().len()), (2_000, 200));
        assert!(large_bytes.abs_diff(small_bytes * 10) < large_bytes / 100, "{small_bytes}");
    }

    #[test]
    fn names_that_a_client_would_skip_are_left_out() {
        let names = ["a.c", "console.h", "aux.c", "com1", ".hidden", "a b", "a.", "x.tmp", "é"];
        let plain: Vec<_> = names.into_iter().filter(|name| is_plain(name)).collect();
        assert_eq!(plain, ["a.c", "console.h"]);
    }
}
