//! The items that an export leaves out on purpose, and reports.
//!
//! Recycle bins and snapshots hold copies of confidential folders, without those folders' rows in
//! the map.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_engine::Failure;

use super::map::{FolderMap, Mapping, fold};

/// As Windows, Samba, Synology, QNAP, macOS and Linux desktops name them.
const RECYCLE_BINS: [&str; 7] =
    ["$recycle.bin", "recycler", ".recycle", "#recycle", "@recycle", ".trash", ".trashes"];
/// As NetApp, Snapper, ZFS, Synology and QNAP name them.
const SNAPSHOTS: [&str; 6] =
    [".snapshot", "~snapshot", ".snapshots", ".zfs", "#snapshot", "@recently-snapshot"];
/// They hold previews or copies of other folders' files too.
const SYSTEM_FOLDERS: [&str; 5] =
    ["system volume information", "dfsrprivate", "@eadir", ".temporaryitems", "lost+found"];
const VIEW_SETTINGS: [&str; 3] = ["thumbs.db", "desktop.ini", ".ds_store"];
const ADVICE: &str = "; to import it, give it a row in the map";

#[derive(Default)]
pub(super) struct Omissions {
    /// The excluded folders by their folded keys, each with its row and whether it was listed.
    excluded: BTreeMap<String, (u64, bool)>,
    /// The folded keys of the folders that have a row. A row can name a recycle bin.
    mapped: BTreeSet<String>,
}

fn folded_key<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    names.into_iter().map(|name| fold(name) + "/").collect()
}

fn key_of(folder: &[String]) -> String {
    folded_key(folder.iter().map(String::as_str))
}

/// Returns why an item stays behind. `name` is the last part of a key, so that of a folder ends in
/// a slash.
pub(crate) fn system_reason(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_lowercase();
    let Some(name) = name.strip_suffix('/') else {
        let is_lock = name.starts_with("~$") || name.starts_with(".~lock.") && name.ends_with('#');
        let settings = VIEW_SETTINGS.contains(&&*name).then_some("it is a file manager's cache");
        return is_lock.then_some("it is the lock file of an open document").or(settings);
    };
    let is_numbered = |start: &str| {
        name.strip_prefix(start).is_some_and(|it| it.starts_with(|it: char| it.is_ascii_digit()))
    };
    if RECYCLE_BINS.contains(&name) || is_numbered(".trash-") {
        Some("it is a recycle bin")
    } else if SNAPSHOTS.contains(&name) || is_numbered("@gmt-") {
        Some("it holds snapshots")
    } else {
        SYSTEM_FOLDERS.contains(&name).then_some("it belongs to the file server")
    }
}

/// Returns a connector's patterns for the items that [`system_reason`] knows.
pub(crate) fn system_patterns() -> impl Iterator<Item = &'static str> {
    let names = RECYCLE_BINS.into_iter().chain(SNAPSHOTS).chain(SYSTEM_FOLDERS);
    names.chain(VIEW_SETTINGS).chain([".trash-[0-9]*", "@gmt-[0-9]*", "~$*", ".~lock.*#"])
}

impl Omissions {
    pub(super) fn new(map: &FolderMap) -> Self {
        Self {
            excluded: map.excluded.iter().map(|it| (key_of(&it.folder), (it.row, false))).collect(),
            mapped: map.mappings.iter().map(|it| key_of(&it.folder)).collect(),
        }
    }

    /// Returns the omitted item at or above `key`, and the reason. `top` is the mapped folder that
    /// is being listed.
    pub(super) fn find<'k>(&mut self, top: &str, key: &'k str) -> Option<(&'k str, String)> {
        let mut end = top.len();
        for name in key.get(end..)?.split_inclusive('/') {
            end += name.len();
            let (item, reason) = (&key[..end], system_reason(name));
            if reason.is_none() && (self.excluded.is_empty() || !name.ends_with('/')) {
                continue;
            }
            let folded = folded_key(item.split_terminator('/'));
            if let Some((row, is_listed)) = self.excluded.get_mut(&folded) {
                *is_listed = true;
                return Some((item, format!("row {row} of the map excludes it")));
            } else if let Some(reason) = reason.filter(|_| !self.mapped.contains(&folded)) {
                let advice = if name.ends_with('/') { ADVICE } else { "" };
                return Some((item, format!("{reason}{advice}")));
            }
        }
        None
    }

    /// Fails for an excluded folder that is missing from one of the `found` ones. Under another
    /// name, its files would go to the members of that share.
    pub(super) fn check(&self, found: &BTreeMap<String, &Mapping>) -> Result<(), Failure> {
        let is_within_listed = |key: &str| {
            self.excluded.iter().any(|(outer, it)| it.1 && key.starts_with(outer.as_str()))
        };
        for (key, (row, _)) in self.excluded.iter().filter(|it| !it.1.1 && !is_within_listed(it.0))
        {
            if let Some(outer) = found.values().rfind(|it| key.starts_with(&key_of(&it.folder))) {
                return Err(Failure::not_found(format!(
                    "row {row} of the map: the source has no such folder to exclude, and its files \
                     could end up in {}",
                    outer.shown_share()
                ))
                .hint("correct the row, or remove it if the folder is gone"));
            }
        }
        Ok(())
    }
}
