//! Finds the items that no pattern matches, but that the user probably means to keep local: backups
//! of ignored items, hard links to ignored files, and what a pattern names in another case or by
//! its full path. These are guesses, so they apply only to new items, and callers report them.

use std::collections::BTreeSet;
use std::path::Path;

use api_sync_core::{Inode, is_within, join, split};
use node_base::save_names::{is_backup_of, is_temporary, original_stem, originals};

use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::{Selection, before_comment, normalised, respell};
use crate::local::ignore_files::IgnoreFiles;
use crate::local::index::CONFLICT_MARK;
use crate::local::regenerated::is_tool_folder;
use crate::local::scan::Scan;

/// Returns the patterns in their widest reading, to be matched against lowercase paths. `text` is
/// the root's ignore file.
pub(crate) fn loose_selection(
    host: &Host,
    root: &Path,
    exclude: &[String],
    text: &str,
    others: &IgnoreFiles,
) -> Selection {
    let mut exclude = Vec::from_iter(exclude.iter().flat_map(|it| readings(host, root, it)));
    exclude.retain(|it| globset::Glob::new(it.trim_end_matches('/')).is_ok());
    let loosen = |folder: &Path, text: &str| {
        let lines = text.trim_start_matches('\u{feff}').lines();
        let lines = lines.flat_map(|line| before_comment(line, " #").into_iter().chain([line]));
        Vec::from_iter(lines.flat_map(|line| readings(host, folder, line))).join("\n")
    };
    let mut files = IgnoreFiles::default();
    for (folder, text) in &others.within {
        files.within.insert(folder.to_lowercase(), loosen(&root.join(folder), text));
    }
    for (folder, file) in &others.unsynced {
        let mut file = file.clone();
        file.text = loosen(&root.join(folder), &file.text);
        files.unsynced.insert(folder.to_lowercase(), file);
    }
    for (below, text) in &others.above {
        let folder = root.ancestors().nth(Path::new(below).components().count());
        files.above.insert(below.to_lowercase(), loosen(folder.unwrap_or(root), text));
    }
    for (below, text) in &others.on_server {
        files.on_server.insert(below.to_lowercase(), loosen(Path::new(""), text));
    }
    let mut selection = Selection::new(&exclude, &[]).unwrap_or_default();
    selection.ignore(&loosen(root, text));
    selection.ignore_others(&files);
    selection
}

/// Returns a pattern in lowercase and, if it is a path through `folder`, its part below that.
fn readings(host: &Host, folder: &Path, pattern: &str) -> Vec<String> {
    // A range such as `[A-Z]` is about case.
    let is_range = pattern.contains('[') && pattern.contains('-') && !pattern.starts_with('!');
    let mut found = Vec::from_iter((!is_range).then(|| pattern.to_lowercase()));
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let path = format!("/{}", respell(pattern).unwrap_or_default().trim_start_matches('/'));
    let (lower, name) = (normalised(&path).to_lowercase(), normalised(&name).to_lowercase());
    let first = path.split('/').nth(1).unwrap_or_default();
    for (end, _) in lower.match_indices('/') {
        let (above, below) = lower.split_at(end);
        if !name.is_empty()
            && above.rsplit('/').next() == Some(name.as_str())
            && below != "/"
            && !above.contains('*')
            // A subfolder can have the name of its parent.
            && (above.matches('/').count() > 1 || host.follow(&folder.join(first)).is_none())
        {
            found.push(below.to_owned());
        }
    }
    found
}

/// Returns the inodes of the ignored files that have several names. It lists all of `root`.
pub(crate) fn ignored_links(host: &Host, root: &Path, selection: &Selection) -> BTreeSet<Inode> {
    let (mut found, mut open) = (BTreeSet::new(), vec![(String::new(), false)]);
    while let Some((folder, is_folder_ignored)) = open.pop() {
        for entry in host.list(&root.join(&folder)).unwrap_or_default() {
            let Ok(kind) = entry.kind else { continue };
            let path = join(&folder, &entry.shown);
            let is_folder = matches!(kind, Kind::Folder { .. });
            let is_ignored = is_folder_ignored || selection.is_ignored(&path, is_folder);
            if is_folder {
                // pnpm, Cargo and Git link ordinary files into their folders.
                open.extend((!is_tool_folder(&entry.shown)).then_some((path, is_ignored)));
            } else if is_ignored && entry.has_links && !is_temporary(&entry.shown) {
                // Some programs save by linking a temporary file to its final name.
                found.extend(kind.inode().filter(|inode| inode.number != 0));
            }
        }
    }
    found
}

/// Returns the names of which `name` may be a backup or a temporary copy.
fn backed_up_names(name: &str) -> Vec<String> {
    // `.env.example`, `id.key.pub` and `talk.key.mp4` are files in their own right.
    let has_own_extension = |original: &str| {
        let rest = name.split_once(original).and_then(|it| it.1.strip_prefix('.'));
        rest.is_some_and(|it| {
            it.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'.')
                || ["mp3", "mp4", "m4a", "m4v", "md5", "sha1", "sha256", "json5", "pdf", "jpg"]
                    .iter()
                    .any(|known| it.eq_ignore_ascii_case(known))
        })
    };
    let mut names = originals(name);
    names.retain(|it| {
        !name.contains(CONFLICT_MARK) && (is_backup_of(name, it) || !has_own_extension(it))
    });
    names
}

/// Returns the topmost lookalikes that `is_new` accepts.
pub(crate) fn find(
    scan: &Scan,
    (exact, loose): (&Selection, &Selection),
    links: &BTreeSet<Inode>,
    is_new: impl Fn(&str) -> bool,
) -> BTreeSet<String> {
    let excluded = BTreeSet::from_iter(scan.excluded.iter().map(|it| it.path.to_lowercase()));
    let ignored = scan.excluded.iter().filter(|it| exact.is_ignored(&it.path, false));
    let stems = BTreeSet::from_iter(ignored.filter_map(|it| {
        let (folder, name) = split(&it.path);
        Some((folder, name.rsplit_once('.')?.0))
    }));
    let mut found = BTreeSet::new();
    for (path, item) in scan.tree.iter().filter(|it| is_new(it.0)) {
        let ((folder, name), is_folder) = (split(path), item.is_folder());
        let is_ignored = |path: String| {
            !exact.unchecked.contains(&path)
                && (exact.is_ignored(&path, is_folder)
                    || loose.is_ignored(&path.to_lowercase(), is_folder))
        };
        let is_backup = backed_up_names(name).iter().any(|it| is_ignored(join(folder, it)))
            || original_stem(name).is_some_and(|stem| stems.contains(&(folder, stem)));
        // Excluding one of two names that differ only in case is how a user resolves their clash.
        let lower = path.to_lowercase();
        let is_meant = loose.is_ignored(&lower, is_folder) && !excluded.contains(&lower);
        if (is_backup || is_meant || links.contains(&item.inode()))
            && !exact.is_exception(path, is_folder)
            && !is_within(&found, path)
        {
            found.insert(path.clone());
        }
    }
    found
}
