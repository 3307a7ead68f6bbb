//! Finds the original of a conflict copy, whose permissions the copy gets at the source.
//!
//! The original can be renamed before the copy is written, and another file can take its name. The
//! share's conflict therefore identifies it. Only a copy without a conflict, such as one that a
//! desktop client made on its own disk, is matched by name.

use std::collections::{BTreeMap, BTreeSet};

use api_connectors_source::{Entry, EntryKind};
use api_ops::meta::table::conflict::{Conflicts, ShareConflicts};
use api_ops::meta::table::connector::{ConnectorKind, Direction, KeptBackReason};
use api_ops::meta::table::item::ItemId;
use api_ops::meta::{Reader, TableError, table};
use api_sync_core::{Step, is_within, join, split};
use node_base::{Name, NamePolicy, ShareId, TenantId, Timestamp};

use super::error::{Failure, Stop};
use super::pass::Pass;
use crate::lock;

/// Starts the mark in the name of a conflict copy in the share.
const COPY_MARK: &str = " (conflict of ";
/// Starts the mark in the name of a file that a run has renamed at the source.
const ASIDE_MARK: &str = " (conflict ";
const NO_ORIGINAL: &str = "This conflict copy stays in ScaiDrive, because its original is not in \
                           the same folder at the source. Delete the copy, or remove '(conflict \
                           of ...)' from its name to copy it with the folder's permissions.";

/// The files that had a conflict, by their name then. Each has the time that a copy's name shows.
type ConflictsByName = BTreeMap<String, Vec<(String, ItemId)>>;

/// `2026-11-23T14:05:09.000Z` becomes `2026-11-23 14.05.09`.
fn format_time(at: Timestamp) -> String {
    let time: String = at.to_string().chars().take(19).collect();
    time.replace('T', " ").replace(':', ".")
}

/// Returns what goes before the extension of a file that a run renames at the source.
pub(super) fn aside_mark(started_at: Timestamp) -> String {
    format!("{ASIDE_MARK}{})", format_time(started_at))
}

/// Returns the names that a copy's original may have had, and none for any other file.
pub(super) fn original_names(path: &str) -> Vec<String> {
    let Some((stem, rest)) = split(path).1.rsplit_once(COPY_MARK) else { return Vec::new() };
    // The device's name and the extension can hold parentheses too.
    rest.match_indices(')').map(|(end, _)| format!("{stem}{}", &rest[end + 1..])).collect()
}

fn read_conflicts(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    names: &BTreeSet<String>,
) -> Result<ConflictsByName, TableError> {
    let mut conflicts = ConflictsByName::new();
    for ((_, _, id), ()) in table::all::<ShareConflicts>(tables, &(tenant, share))? {
        let Some(row) = table::get::<Conflicts>(tables, &(tenant, id))? else { continue };
        let name = row.name.as_ref().unwrap_or(&row.item_name).as_str();
        if matches!(row.item, ItemId::File(_)) && names.contains(name) {
            let conflict = (format_time(row.created_at), row.item);
            conflicts.entry(name.to_owned()).or_default().push(conflict);
        }
    }
    Ok(conflicts)
}

impl Pass<'_> {
    /// Reading SharePoint's permissions needs a right that only `sync_permissions` asks for.
    pub(super) fn reads_permissions(&self) -> bool {
        self.run.view.row.source.kind() == ConnectorKind::Smb || self.run.permissions.is_some()
    }

    /// Fills `originals` and `successors` for the items that `steps` create at the source.
    pub(super) async fn find_originals(&mut self, steps: &[Step]) -> Result<(), Stop> {
        self.successors = Box::pin(self.find_successors(steps)).await?;
        let mut copies: Vec<&str> = Vec::new();
        for step in steps {
            let Step::Download { path, over: None, .. } = step else { continue };
            if let Some(aside) = self.find_aside(path) {
                self.originals.insert(path.clone(), Some(aside));
            } else if !original_names(path).is_empty() {
                copies.push(path.as_str());
            }
        }
        if copies.is_empty() {
            return Ok(());
        }
        let names: BTreeSet<String> = copies.iter().copied().flat_map(original_names).collect();
        let (run, key) = (self.run, (self.run.view.tenant, self.run.view.row.share));
        let read = run.ops().read_linearizable(move |tables| read_conflicts(tables, key, &names));
        let conflicts = read.await?;
        // A record has the path at the source, even if a move is stuck or the item is in the trash.
        let mut paths: BTreeMap<ItemId, &str> = BTreeMap::new();
        paths.extend(self.snapshot.items.iter().map(|(path, item)| (item.id, path.as_str())));
        paths.extend(self.snapshot.records.iter().map(|(path, (id, _))| (*id, path.as_str())));
        for copy in copies {
            let original = self.find_original(copy, &conflicts, &paths);
            self.originals.insert(copy.to_owned(), original);
        }
        Ok(())
    }

    /// A connector that only writes to the source renames the source's file before it writes its
    /// own. If that write has failed, this returns the newest file that was renamed from `path`.
    fn find_aside(&self, path: &str) -> Option<String> {
        let planner = &self.run.planner;
        if planner.direction != Direction::Export {
            return None;
        }
        let (folder, name) = split(path);
        let marked = Name::new(name, NamePolicy::Any).ok()?.marked(&planner.mark);
        let example = join(folder, marked.as_str());
        let (before, after) = example.rsplit_once(planner.mark.as_str())?;
        let (prefix, suffix) = (format!("{before}{ASIDE_MARK}"), format!("){after}"));
        let (tree, mut newest) = (lock(&self.run.tree), None);
        for (other, entry) in tree.entries.range(prefix.clone()..) {
            if !other.starts_with(&prefix) {
                break;
            }
            let is_file_beside = entry.kind == EntryKind::File && split(other).0 == folder;
            if is_file_beside && other.len() == example.len() && other.ends_with(&suffix) {
                newest = Some(other.clone());
            }
        }
        newest
    }

    /// Returns the path of a copy's original, if it is in the copy's folder and unambiguous.
    fn find_original(
        &self,
        copy: &str,
        conflicts: &ConflictsByName,
        paths: &BTreeMap<ItemId, &str>,
    ) -> Option<String> {
        let ((folder, name), names) = (split(copy), original_names(copy));
        let own = self.snapshot.items.get(copy)?.id;
        let mut ids = BTreeSet::new();
        for (time, id) in names.iter().filter_map(|name| conflicts.get(name)).flatten() {
            if *id != own && name.contains(time.as_str()) {
                ids.insert(*id);
            }
        }
        if ids.is_empty() {
            let exists =
                |path: &String| self.snapshot.items.contains_key(path) || self.entry(path).is_ok();
            return names.iter().map(|name| join(folder, name)).find(exists);
        }
        let known = ids.iter().filter_map(|id| paths.get(id).copied());
        let beside: Vec<&str> = known.filter(|path| split(path).0 == folder).collect();
        (beside.len() == 1).then(|| beside[0].to_owned())
    }

    /// Returns the file at the source whose permissions a new file gets, or `None` if it gets its
    /// folder's. Fails for a conflict copy whose original's permissions are unknown.
    pub(super) fn original_of(&self, path: &str) -> Result<Option<Entry>, Failure> {
        let Some(original) = self.originals.get(path) else { return Ok(None) };
        let unknown = || self.keep_back(path, KeptBackReason::ConflictCopy, NO_ORIGINAL);
        let original = original.as_deref().ok_or_else(unknown)?;
        match self.entry(original) {
            Ok(entry) if entry.kind == EntryKind::File => Ok(Some(entry)),
            // The original is about to get the folder's permissions too.
            Err(_) if self.is_only_in_share(original) => Ok(None),
            _ => Err(unknown()),
        }
    }

    fn is_only_in_share(&self, path: &str) -> bool {
        let tree = lock(&self.run.tree);
        self.snapshot.items.contains_key(path)
            && !self.snapshot.records.contains_key(path)
            && !is_within(&tree.excluded, path)
            && !tree.problems.contains_key(path)
    }
}
