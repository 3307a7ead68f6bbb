//! Reads which paths Git tracks. Running `git` would run what a synced repository configures.

use std::collections::BTreeSet;
use std::path::Path;

use crate::host::Host;

const INDEX_MAX: u64 = 256 << 20;
const CONFIG_MAX: usize = 1 << 16;
const PATH_MAX: usize = 4_096;
/// The bytes of an entry before its object name.
const STAT_BYTES: usize = 40;
/// Set in the first byte of an entry's flags, if two more bytes of flags follow.
const EXTENDED: u8 = 0x40;

/// The paths in a repository's index. One that cannot be read has none.
#[derive(Debug, Default)]
pub(crate) struct Tracked(BTreeSet<Vec<u8>>);

impl Tracked {
    pub(crate) fn read(host: &Host, repository: &Path) -> Self {
        let read = |name: &str, max| host.read_small(&repository.join(name), max).ok().flatten();
        let size = host.seen(&repository.join("index")).map(|it| it.stamp.size.min(INDEX_MAX));
        let index = size.and_then(|size| read("index", usize::try_from(size).ok()?));
        let config = read("config", CONFIG_MAX).unwrap_or_default();
        let is_sha256 = String::from_utf8_lossy(&config).contains("objectformat = sha256");
        index.and_then(|it| Self::parse(&it, if is_sha256 { 32 } else { 20 })).unwrap_or_default()
    }

    /// Follows gitformat-index(5), versions 2 to 4.
    fn parse(index: &[u8], hash_bytes: usize) -> Option<Self> {
        let (version, rest) = index.strip_prefix(b"DIRC")?.split_first_chunk()?;
        let (count, mut rest) = rest.split_first_chunk()?;
        let (is_compressed, mut paths) = (u32::from_be_bytes(*version) == 4, BTreeSet::new());
        let (mut path, mut room) = (Vec::new(), INDEX_MAX);
        for _ in 0..u32::from_be_bytes(*count) {
            let flags = STAT_BYTES + hash_bytes;
            let mut at = flags + if rest.get(flags)? & EXTENDED == 0 { 2 } else { 4 };
            let mut dropped = path.len();
            if is_compressed {
                // A path has at most `PATH_MAX` bytes, so this number has at most two.
                (dropped, at) = match *rest.get(at..at + 2)? {
                    [high, low] if high > 127 => {
                        ((usize::from(high - 127) << 7) + usize::from(low), at + 2)
                    }
                    _ => (rest[at].into(), at + 1),
                };
            }
            let end = at + rest.get(at..)?.iter().take(PATH_MAX).position(|byte| *byte == 0)?;
            path.truncate(path.len().checked_sub(dropped)?);
            path.extend(&rest[at..end]);
            room = room.checked_sub(path.len() as u64)?;
            paths.insert(path.clone());
            rest = rest.get(if is_compressed { end + 1 } else { (end + 8) & !7 }..)?;
        }
        Some(Self(paths))
    }

    /// Returns whether `path` is a tracked file, or a folder above one.
    pub(crate) fn has(&self, path: &str) -> bool {
        let folder = format!("{path}/").into_bytes();
        self.0.contains(path.as_bytes())
            || self.0.range(folder.clone()..).next().is_some_and(|it| it.starts_with(&folder))
    }
}

#[cfg(test)]
#[expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a real Git writes the index"
)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::Tracked;

    #[test]
    fn every_version_of_the_index_gives_its_paths_and_a_damaged_one_does_not_panic() {
        let long = format!("a/{}", "x".repeat(200));
        for (version, format, hash_bytes) in
            [("2", "sha1", 20), ("4", "sha1", 20), ("4", "sha256", 32)]
        {
            let tree = tempfile::tempdir().unwrap();
            let git = |arguments: &[&str]| {
                let output = Command::new("git").args(arguments).current_dir(&tree).output();
                assert!(output.unwrap().status.success(), "{arguments:?}");
            };
            fs::create_dir(tree.path().join("a")).unwrap();
            for path in ["a.txt", &long, "b", "intended", "untracked"] {
                fs::write(tree.path().join(path), path).unwrap();
            }
            git(&["init", "--object-format", format]);
            git(&["add", "a.txt", "a", "b"]);
            git(&["update-index", "--index-version", version]);
            // Its entry has extended flags, which turn version 2 into 3.
            git(&["add", "--intent-to-add", "intended"]);
            let mut index = fs::read(tree.path().join(".git/index")).unwrap();
            let tracked = Tracked::parse(&index, hash_bytes).unwrap();
            assert!(["a", "a.txt", &long, "b", "intended"].iter().all(|it| tracked.has(it)));
            assert!(!["untracked", "a/x", "int"].iter().any(|it| tracked.has(it)));
            for at in 0..index.len() {
                index[at] ^= 0xC5;
                let [_, _] = [&index[..at], &index].map(|it| Tracked::parse(it, hash_bytes));
                index[at] ^= 0xC5;
            }
        }
    }
}
