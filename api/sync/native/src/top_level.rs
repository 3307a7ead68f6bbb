//! Examines the items beside the synced folders in the desktop app's account folder. All functions
//! block.

use std::io;
use std::path::{Path, PathBuf};

pub use api_sync_core::folded;
use api_sync_engine::failure::Failure;
use api_sync_engine::folder::{KnownFolder, origin_of};
use api_sync_engine::host::{FileType, Stat};
pub use api_sync_engine::local::disk::has_birth_time;
use api_sync_engine::local::disk::{self, Kind};
use api_sync_engine::local::filter::Selection;
use api_sync_engine::local::scan;

use super::host;

/// A folder with more entries is not examined.
const WALKED_MAX: usize = 200_000;
/// The endings of unfinished downloads, temporary files and locks.
const TEMPORARY: [&str; 9] =
    [".crdownload", ".download", ".laccdb", ".lck", ".ldb", ".lock", ".part", ".partial", ".tmp"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    pub name: String,
    /// Only of a folder.
    pub identity: Option<String>,
    /// It is a file or a folder, and its name is valid Unicode.
    pub is_plain: bool,
    /// A system or an editor made it for its own use.
    pub is_litter: bool,
}

/// A summary of a file or of everything in a folder, which changes while a program writes there.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Contents {
    pub entries: usize,
    pub bytes: u64,
    pub changed: i64,
    /// It is one of the given folders, or has one inside.
    pub has_synced_folder: bool,
}

fn is_litter(name: &str) -> bool {
    let lower = name.to_lowercase();
    Selection::default().skipping_leftovers(true).is_leftover(name)
        || TEMPORARY.iter().any(|ending| lower.ends_with(ending))
        || scan::is_part(name)
        || scan::is_reserved(name)
        || [".localized", "Icon\r"].contains(&name)
}

/// Returns whether `sibling` shows that an editor has `name` open, or a browser is downloading it.
fn is_lock_of(sibling: &str, name: &str) -> bool {
    // Word replaces up to two characters of the name.
    let by_office = sibling.strip_prefix("~$").is_some_and(|rest| name.ends_with(rest));
    let is_backup = sibling.ends_with('~') || sibling.starts_with("._");
    by_office || (!is_backup && is_litter(sibling) && sibling.contains(name))
}

pub fn identity(path: &Path) -> Option<String> {
    host().identity(path).ok().flatten()
}

/// Returns whether two identities are known, and are those of one folder.
pub fn is_same(a: Option<&str>, b: Option<&str>) -> bool {
    a.zip(b).is_some_and(|(a, b)| disk::is_same(a, b))
}

pub fn is_empty_folder(path: &Path) -> bool {
    identity(path).is_some() && host().files().names(path).is_ok_and(|mut it| it.next().is_none())
}

/// Lists a folder by name.
///
/// # Errors
/// It cannot be read.
pub fn list(folder: &Path) -> io::Result<Vec<Item>> {
    let items = host().list(folder)?.into_iter().map(|entry| Item {
        identity: identity(&folder.join(&entry.shown)),
        is_plain: entry.name.is_some() && entry.kind.is_ok_and(|kind| kind != Kind::Other),
        is_litter: is_litter(&entry.shown),
        name: entry.shown,
    });
    let mut items: Vec<Item> = items.collect();
    items.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(items)
}

fn walk(top: &Path, mut visit: impl FnMut(&Path, Stat)) -> io::Result<()> {
    let (files, mut open, mut count) = (host().files(), vec![top.to_owned()], 0);
    while let Some(path) = open.pop() {
        let stat = files.stat(&path)?;
        visit(&path, stat);
        if stat.file_type == FileType::Folder {
            for entry in files.names(&path)? {
                open.push(path.join(entry?.0));
                count += 1;
                if count > WALKED_MAX {
                    return Err(io::ErrorKind::FileTooLarge.into());
                }
            }
        }
    }
    Ok(())
}

/// Summarizes an item. `synced` has the identities of the synced folders.
///
/// # Errors
/// A part of it cannot be read or has just vanished, or it has too many entries.
pub fn contents(path: &Path, synced: &[String]) -> io::Result<Contents> {
    let mut all = Contents::default();
    walk(path, |path, stat| {
        all.entries += 1;
        all.changed = all.changed.wrapping_add(stat.changed.unwrap_or(stat.modified));
        if stat.file_type == FileType::Folder {
            let found = identity(path);
            all.has_synced_folder |= synced.iter().any(|it| is_same(Some(it), found.as_deref()));
        } else {
            all.bytes = all.bytes.saturating_add(stat.size);
        }
    })?;
    Ok(all)
}

/// Returns the path that an item, or something in it, had in another synced folder than `target`.
///
/// # Errors
/// As [`contents`], or the state of the synced folders cannot be read.
pub fn origin(path: &Path, target: &KnownFolder) -> Result<Option<PathBuf>, Failure> {
    let mut entries = Vec::new();
    walk(path, |path, stat| entries.push((path.to_owned(), stat)))
        .map_err(|error| Failure::file("reading", path, &error))?;
    origin_of(host(), target, &entries)
}

/// Returns whether a program writes to an item of `folder`, or would save it at this path again.
///
/// # Errors
/// As [`contents`].
pub fn is_in_use(folder: &Path, name: &str) -> io::Result<bool> {
    let mut is_used = host().list(folder)?.iter().any(|it| is_lock_of(&it.shown, name));
    walk(&folder.join(name), |path, stat| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        is_used = is_used
            || name.starts_with("~$")
            || name.starts_with(".~lock.")
            || (stat.file_type == FileType::File && host().files().is_open_for_writing(path));
    })?;
    Ok(is_used)
}

#[cfg(test)]
mod tests {
    use super::{is_litter, is_lock_of};

    #[test]
    fn litter_and_locks_are_recognized() {
        for (sibling, litter, lock) in [
            (".DS_Store", true, false),
            ("Desktop.ini", true, false),
            (".~lock.report.docx#", true, true),
            ("~$port.docx", true, true),
            (".report.docx.swp", true, true),
            ("report.docx.crdownload", true, true),
            ("report.docx~", true, false),
            ("._report.docx", true, false),
            ("~$other.docx", true, false),
            ("report.docx", false, false),
            ("old report.docx", false, false),
        ] {
            let found = (is_litter(sibling), is_lock_of(sibling, "report.docx"));
            assert_eq!(found, (litter, lock), "{sibling}");
        }
    }
}
