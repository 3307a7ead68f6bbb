//! Pairs the events of renames. A file's place is its watch and its name, because a watch follows
//! its folder, and learns the folder's new path only from the next scan.

use std::collections::BTreeMap;

use api_sync_core::{RenameLog, join, split};

use super::Watches;
use crate::host::{WatchEvent, WatchEventKind, WatchId};

/// A file that was renamed, with the paths of the last scan.
pub(crate) struct ReportedRename {
    /// Its key in the log.
    pub(super) place: String,
    /// `None` if its folder is no longer watched.
    pub(crate) now: Option<String>,
    /// Where it may be synced, earliest first.
    pub(crate) earlier: Vec<EarlierPlace>,
}

pub(crate) struct EarlierPlace {
    pub(super) place: String,
    pub(crate) path: String,
    /// Its folder is no longer watched, so another one may have that path.
    pub(crate) is_stale: bool,
}

#[derive(Default)]
pub(super) struct Renames {
    /// Its paths start with the number of a watch.
    pub(super) log: RenameLog,
    /// The path that each watch had when a file left it.
    sources: BTreeMap<WatchId, String>,
    /// The number and the old place of a rename whose second event is still to come.
    leaving: Option<(u32, String)>,
}

impl Renames {
    pub(super) fn follow(&mut self, watches: &dyn Watches, event: &WatchEvent) {
        if event.kind == WatchEventKind::Overflow {
            *self = Self::default();
        } else if event.rename != 0 && !event.is_folder {
            let names = event.name.iter().map(|name| name.to_str()).collect::<Option<Vec<_>>>();
            let place = names.map(|names| format!("{}/{}", event.folder.0, names.join("/")));
            match (self.leaving.take(), place) {
                (Some((number, from)), Some(to)) if number == event.rename => {
                    self.log.record(&from, &to);
                }
                (_, place) => {
                    if self.log.files().next().is_none() {
                        self.sources.clear();
                    }
                    let folder = watches.path_of(event).map(|path| split(&path).0.to_owned());
                    self.sources.extend(folder.map(|folder| (event.folder, folder)));
                    self.leaving = place.map(|place| (event.rename, place));
                }
            }
        }
    }

    pub(super) fn list(&mut self, watches: &dyn Watches) -> Vec<ReportedRename> {
        self.log.mark_seen();
        let resolve = |place: &String| {
            let from = event_at(place)?;
            let last = || Some(join(self.sources.get(&from.folder)?, from.name.to_str()?));
            let path = watches.path_of(&from);
            let (place, is_stale) = (place.clone(), path.is_none());
            Some(EarlierPlace { place, is_stale, path: path.or_else(last)? })
        };
        let report = |(now, earlier): (&str, &[String])| ReportedRename {
            place: now.to_owned(),
            now: event_at(now).and_then(|to| watches.path_of(&to)),
            earlier: earlier.iter().filter_map(resolve).collect(),
        };
        self.log.files().map(report).collect()
    }
}

fn event_at(place: &str) -> Option<WatchEvent> {
    let (watch, name) = place.split_once('/')?;
    let (folder, kind) = (WatchId(watch.parse().ok()?), WatchEventKind::MovedIn);
    Some(WatchEvent { folder, name: name.into(), is_folder: false, kind, rename: 0 })
}
