//! Passes base entries from one folder's database to another, once their item has moved.
//!
//! The intent is in the source's ledger before the move is made. The destination commits first, so
//! a crash leaves the entries in both, and the open intent then removes them from the source.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use api_sync_core::{Base, Inode, join, split};
use serde::{Deserialize, Serialize};

use super::IN_TRANSIT_MS;
use crate::reconcile::filters::inclusion;
use crate::reconcile::pair::Pair;
use crate::state::{Edit, State, StateError};

const HANDOVERS: &str = "handovers";

/// The intent to pass an item's base entries on.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(in crate::reconcile) struct Handover {
    /// In milliseconds.
    pub(in crate::reconcile) at: i64,
    pub(in crate::reconcile) id: String,
    /// The name of the destination's ledger.
    pub(in crate::reconcile) destination: String,
    /// The paths in the two bases, when it was planned.
    pub(in crate::reconcile) from: String,
    pub(in crate::reconcile) to: String,
    /// The id of the folder of `to`.
    pub(in crate::reconcile) folder_id: String,
    /// The local item, and where it is after the move.
    pub(in crate::reconcile) inode: Inode,
    pub(in crate::reconcile) disk: OsString,
    pub(in crate::reconcile) effect: Effect,
    /// What is missing locally was not deleted for everybody, and is downloaded again.
    pub(in crate::reconcile) restores_missing: bool,
}

/// The move that a handover waits for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(in crate::reconcile) enum Effect {
    None,
    Local,
    Remote { parent: Option<String> },
}

pub(in crate::reconcile) fn load(source: &State) -> Result<Vec<Handover>, StateError> {
    Ok(source.ledger().load(HANDOVERS)?.unwrap_or_default())
}

/// Changes a folder's open intents, durably.
pub(in crate::reconcile) fn edit(
    source: &State,
    change: impl FnOnce(&mut Vec<Handover>),
) -> Result<(), StateError> {
    let stored = load(source)?;
    let mut open = stored.clone();
    change(&mut open);
    if open == stored { Ok(()) } else { source.ledger().store(HANDOVERS, &open) }
}

impl Handover {
    /// Returns whether its move may still take place.
    pub(in crate::reconcile) fn is_pending(&self, now: i64) -> bool {
        matches!(self.effect, Effect::Remote { .. }) && (now - self.at).abs() < IN_TRANSIT_MS
    }

    pub(in crate::reconcile) fn has_moved(&self, to: &State) -> Result<bool, StateError> {
        let (view, disk) = (to.view()?, Path::new(&self.disk));
        Ok(match &self.effect {
            Effect::None => true,
            Effect::Local => {
                let is_there = to.host.inode_and_mtime(disk).is_some_and(|it| it.0 == self.inode);
                // The base must not be ahead of the disk after a power loss.
                is_there && to.host.sync_folder(disk.parent().unwrap_or(disk)).is_ok()
            }
            Effect::Remote { parent } => {
                view.nodes.get(&self.id)?.is_some_and(|it| it.parent == *parent)
            }
        })
    }

    /// Returns the item's path in the source's base, and the edits that add it to the destination.
    pub(in crate::reconcile) fn edits(
        &self,
        source: &State,
        (pair, state): (&Pair, &State),
    ) -> Result<Option<(String, Vec<Edit>)>, StateError> {
        let (old, new) = (source.view()?, state.view()?);
        let mut excluded = old.excluded_subtree(&self.from)?;
        let mut from = self.from.clone();
        if excluded.first().is_none_or(|it| it.1.0.id() != self.id) {
            let Some(found) = old.base_path("", &self.id, &from)? else { return Ok(None) };
            (excluded, from) = (old.excluded_subtree(&found)?, found);
        }
        let (folder, name) = split(&self.to);
        let folder = new.base_path(pair.root_id(), &self.folder_id, folder)?;
        let mut to = folder.map_or_else(|| self.id.clone(), |folder| join(&folder, name));
        match new.base(&to)? {
            Some(it) if it.id() != self.id => to.clone_from(&self.id),
            Some(_) => return Ok((!std::ptr::eq(source, state)).then(|| (from, Vec::new()))),
            None => {}
        }

        let moved = |path: &str| format!("{to}{}", &path[from.len()..]);
        let (mut entries, mut edits) = (BTreeMap::new(), Vec::new());
        for (path, mut base) in old.base_subtree(&from)? {
            let settled = old.summary(split(&path).0)?.map_or(0, |it| it.changed_at);
            self.update(state, &path[from.len()..], &mut base, settled);
            entries.insert(moved(&path), (base, source.chunks(&path)?));
        }
        if self.restores_missing || !excluded.is_empty() {
            let mut all = entries.clone();
            all.extend(excluded.into_iter().map(|(path, entry)| (moved(&path), entry)));
            let absent = all.iter().filter(|(path, (was, _))| {
                state
                    .host
                    .inode_and_mtime(&self.disk(&path[to.len()..]))
                    .is_none_or(|it| it.0 != was.inode())
            });
            let absent = absent.map(|(path, it)| (path.clone(), it.0.clone())).collect();
            let leaving = entries.values().map(|it| it.0.inode()).collect();
            let taken = inclusion::find_absent(state, &pair.root, absent, &leaving)?;
            edits = inclusion::present(&state.host, &to, self.disk(""), all, &taken);
        }
        let entries = entries.into_iter().filter(|_| !self.restores_missing);
        edits.extend(entries.map(|(path, (base, chunks))| Edit::Base { path, base, chunks }));
        Ok(Some((from, edits)))
    }

    /// `below` is empty, or begins with a slash.
    fn disk(&self, below: &str) -> PathBuf {
        let mut disk = PathBuf::from(&self.disk);
        disk.extend(below.split('/').skip(1));
        disk
    }

    /// Ties the top entry to the local item that the planner took for it. As in a scan, a file
    /// that has changed since its folder was `settled` has its content compared.
    fn update(&self, state: &State, below: &str, base: &mut Base, settled: i64) {
        match base {
            Base::Folder { inode, .. } if below.is_empty() => *inode = self.inode,
            Base::Folder { .. } => {}
            Base::File(file) => {
                if below.is_empty() {
                    file.stamp.inode = self.inode;
                }
                let seen = state.host.seen(&self.disk(below));
                let is_unsure =
                    seen.is_some_and(|it| it.stamp == file.stamp && it.ctime_ms > settled);
                file.stamp.modified = file.stamp.modified.wrapping_add(is_unsure.into());
            }
        }
    }
}
