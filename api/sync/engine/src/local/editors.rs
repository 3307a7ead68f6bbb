//! Finds the documents that are open in an editor, by the lock files beside them.
//!
//! An editor may close its document while it saves, so a writer alone shows too little.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use api_sync_core::{join, split};
use node_base::plant::{self, Bug};

use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::Selection;
use crate::local::scan::Excluded;

/// A lock file is stale after this time without a sign of its editor, in milliseconds.
pub(crate) const STALE_MS: i64 = 5 * 60_000;
/// Only the newest lock files are examined.
const LOCKS_MAX: usize = 256;

/// The path of each open document, with the place of its lock file.
pub(crate) type OpenDocuments = BTreeMap<String, PathBuf>;
/// When the editor of each lock file last had a file open, in milliseconds.
pub(crate) type LastSeen = BTreeMap<PathBuf, i64>;

enum LockFile<'a> {
    /// LibreOffice's `.~lock.x#`.
    Exact(&'a str),
    /// Microsoft Office's owner file `~$x`.
    Owner(&'a str),
    /// Vim's `.x.swp`, with its first dot. Vim has it open for as long as the document.
    Swap(&'a str),
}

impl<'a> LockFile<'a> {
    fn parse(name: &'a str) -> Option<Self> {
        let exact = || name.strip_prefix(".~lock.")?.strip_suffix('#').map(Self::Exact);
        let swap = || name.strip_suffix(".swp").filter(|it| it.starts_with('.')).map(Self::Swap);
        name.strip_prefix("~$").map(Self::Owner).or_else(exact).or_else(swap)
    }

    /// `siblings` returns the names in its folder.
    fn documents(&self, siblings: impl FnOnce() -> Vec<String>) -> Vec<String> {
        match *self {
            Self::Exact(name) => vec![name.to_owned()],
            Self::Owner(rest) => siblings().into_iter().filter(|it| is_owned(it, rest)).collect(),
            // Vim adds no second dot to the name of a hidden file.
            Self::Swap(name) => vec![name[1..].to_owned(), name.to_owned()],
        }
    }
}

/// Excel and PowerPoint put `~$` before the name. In Word, it replaces the first two characters of
/// a stem of eight or more, and the first of a stem of seven.
fn is_owned(document: &str, rest: &str) -> bool {
    let stem = document.rsplit_once('.').map_or(document, |it| it.0);
    let replaced = stem.chars().count().saturating_sub(6).min(2);
    !document.starts_with("~$")
        && (document == rest || document.chars().skip(replaced).eq(rest.chars()))
}

pub(crate) fn is_lock_file(name: &str) -> bool {
    LockFile::parse(name).is_some()
}

/// Returns whether Vim has the file open.
pub(crate) fn has_swap_writer(host: &Host, file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let swap = file.with_file_name(format!(".{}.swp", name.trim_start_matches('.')));
    host.seen(&swap).is_some() && host.files().has_known_writer(&swap)
}

fn modified_ms(item: &Excluded) -> Option<i64> {
    let Kind::File { seen, .. } = item.kind else { return None };
    Some(seen.stamp.modified / 1_000_000)
}

/// Examines the lock files among the `excluded` items. `siblings` returns the names of a folder's
/// synced items.
pub(crate) fn find<'a>(
    host: &Host,
    (excluded, selection): (impl Iterator<Item = &'a Excluded> + Clone, &Selection),
    siblings: impl Fn(&str) -> Vec<String>,
    (last_seen, now): (&mut LastSeen, i64),
) -> OpenDocuments {
    let is_recent = |at: i64| now.abs_diff(at) < STALE_MS.unsigned_abs();
    let locks = excluded.clone().filter(|_| !plant::on(Bug::IgnoreLockFile));
    let locks =
        locks.filter_map(|it| Some((LockFile::parse(split(&it.path).1)?, modified_ms(it)?, it)));
    let mut locks = Vec::from_iter(locks);
    locks.sort_by_key(|it| std::cmp::Reverse(it.1));
    let (earlier, mut open) = (std::mem::take(last_seen), OpenDocuments::new());
    for (lock, written, Excluded { path, disk, .. }) in locks.into_iter().take(LOCKS_MAX) {
        let folder = split(path).0;
        let mut names = lock.documents(|| siblings(folder));
        let has_writer = |name: &String| host.files().has_known_writer(&disk.with_file_name(name));
        let is_written = names.iter().any(has_writer);
        // `01 Minutes.docx` and `02 Minutes.docx` have the same owner file.
        names.retain(|name| !is_written || has_writer(name));
        let is_active = is_written || host.files().has_known_writer(disk);
        let seen = is_active.then_some(now).or_else(|| earlier.get(disk).copied());
        last_seen.extend(seen.map(|at| (disk.clone(), at)));
        let is_draft = |it: &Excluded| {
            it.path.ends_with(".tmp")
                && split(&it.path).0 == folder
                && modified_ms(it).is_some_and(is_recent)
        };
        // A lock file that is synced may be a colleague's.
        let is_fresh = || {
            !selection.takes(path, false) && (is_recent(written) || excluded.clone().any(is_draft))
        };
        if is_active
            || !matches!(lock, LockFile::Swap(_)) && (seen.is_some_and(is_recent) || is_fresh())
        {
            open.extend(names.iter().map(|name| (join(folder, name), disk.clone())));
        }
    }
    open
}

#[cfg(test)]
mod tests {
    use super::LockFile;

    /// Word's forms are those of Microsoft's article on its temporary files (KB 211632).
    #[test]
    fn a_lock_file_names_its_document() {
        let siblings = ["Document.doc", "Minutes.docx", "Pay.docx", "Accounts.xlsx", "a.docx"];
        for (lock, expected) in [
            ("~$cument.doc", &["Document.doc"][..]),
            ("~$inutes.docx", &["Minutes.docx"]),
            ("~$Pay.docx", &["Pay.docx"]),
            ("~$Accounts.xlsx", &["Accounts.xlsx"]),
            ("~$y.docx", &[]),
            (".~lock.plan.odt#", &["plan.odt"]),
            (".env.swp", &["env", ".env"]),
            ("notes.swp", &[]),
        ] {
            let found =
                LockFile::parse(lock).map(|it| it.documents(|| siblings.map(Into::into).into()));
            assert_eq!(found.unwrap_or_default(), expected, "{lock}");
        }
    }
}
