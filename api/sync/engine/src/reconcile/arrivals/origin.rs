//! Finds the synced folder that an item outside all synced folders was taken from.

use std::io;
use std::path::{Path, PathBuf};

use api_sync_core::{Local, LocalFile, Stamp, split};

use super::trace::{Link, NewItem, Search, Trace};
use crate::host::{FileType, Host, Stat};
use crate::state::ledger::Ledger;

/// Returns the former path of the first of `entries` that came from another synced folder than the
/// one at `root`, whose ledger is `own`. Ledgers keep removed entries, so it does not matter
/// whether that folder has synced since.
pub(crate) fn find_origin(
    own: Ledger,
    root: &Path,
    entries: &[(PathBuf, Stat)],
) -> io::Result<Option<PathBuf>> {
    let key = |path: &Path| path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/");
    let items = entries.iter().filter_map(|(disk, stat)| {
        let stamp = Stamp { size: stat.size, modified: stat.modified, inode: stat.inode };
        let local = match stat.file_type {
            FileType::Folder => Local::Folder(stat.inode),
            FileType::File => Local::File(LocalFile {
                stamp,
                executable: stat.executable,
                same_as_base: None,
                same_as_remote: None,
            }),
            FileType::Other => return None,
        };
        Some(NewItem { path: key(disk), disk: disk.clone(), local })
    });
    let search = Search { own, root: root.to_owned(), items: items.collect(), names_since: None };
    let ((traces, _), host) = (search.run()?, &search.own.host);
    Ok(search.items.iter().find_map(|item| {
        let trace = traces.get(&item.path)?.iter().find(|trace| is_taken(host, item, trace))?;
        (!trace.is_own).then(|| former_path(trace))
    }))
}

fn former_path(trace: &Trace) -> PathBuf {
    Path::new(&trace.owner.root).join(&trace.row.path)
}

fn is_taken(host: &Host, item: &NewItem, trace: &Trace) -> bool {
    let has_name = split(&trace.row.path).1 == split(&item.path).1;
    match trace.link {
        Link::Moved | Link::Inode => true,
        // From another disk, this may also be a copy whose original is still in place.
        Link::Content => has_name && host.files().stat(&former_path(trace)).is_err(),
        Link::Suspected | Link::Returned => false,
    }
}
