//! The top of an archive whose items come from any folders.

use std::collections::{BTreeMap, BTreeSet};

use node_base::NamePolicy;
use raft_meta::access::Viewer;
use raft_meta::outcome::{ItemView, ResourceKind};
use raft_meta::query::{Denied, bulk, item};
use raft_meta::table::bulk::{BulkAction, BulkTask};
use raft_meta::table::item::ItemId;
use raft_meta::{Reader, Refusal};

use super::folder_name;
use crate::files::FolderRef;

/// The archive's name if its items have no folder in common.
const MIXED_NAME: &str = "Files";

pub(super) struct Selection {
    pub(super) name: String,
    /// The readable items, under names that differ in more than case.
    pub(super) views: Vec<ItemView>,
    /// All items that no selected folder stands for.
    pub(super) items: Vec<ItemId>,
}

fn readable(tables: &dyn Reader, viewer: &Viewer, id: ItemId) -> Result<Option<ItemView>, Denied> {
    match item::get(tables, viewer, id) {
        Ok(view) => Ok(Some(view)),
        Err(Denied::Refused(Refusal::ScopeMissing(scope))) => {
            Err(Refusal::ScopeMissing(scope).into())
        }
        Err(Denied::Refused(_)) => Ok(None),
        Err(failed) => Err(failed),
    }
}

pub(super) fn open(
    tables: &dyn Reader,
    viewer: &Viewer,
    selected: Vec<ItemId>,
) -> Result<Selection, Denied> {
    let tasks = selected.into_iter().map(BulkTask::of).collect();
    let tasks = bulk::arrange(tables, viewer, BulkAction::Copy, tasks)?;
    let items: Vec<_> =
        tasks.iter().filter(|task| !task.is_included).map(|task| task.item).collect();
    let mut views = Vec::with_capacity(items.len());
    for id in &items {
        views.extend(readable(tables, viewer, *id)?);
    }
    let rows = views.iter().filter_map(|view| view.item.as_ref());
    let mut parents = rows.map(|row| (row.share, row.parent));
    let first = parents.next().ok_or(Refusal::NotFound(ResourceKind::Path))?;
    let folder = first.1.map_or(FolderRef::Root(first.0), FolderRef::Folder);
    let common = parents.all(|parent| parent == first).then(|| folder_name(tables, viewer, folder));
    let name = common.and_then(Result::ok).unwrap_or_else(|| MIXED_NAME.to_owned());
    number_namesakes(&mut views);
    Ok(Selection { name, views, items })
}

/// Turns the second `report.pdf` into `report (2).pdf`, or the next such name that is free.
fn number_namesakes(views: &mut [ItemView]) {
    let rows = views.iter().filter_map(|view| view.item.as_ref());
    let mut taken: BTreeSet<String> =
        rows.map(|row| row.name.key(NamePolicy::Portable).into()).collect();
    let mut numbers = BTreeMap::<String, u32>::new();
    for row in views.iter_mut().filter_map(|view| view.item.as_mut()) {
        let number = numbers.entry(row.name.key(NamePolicy::Portable).into()).or_default();
        *number += 1;
        while *number > 1 {
            let name = row.name.marked(&format!(" ({number})"));
            if taken.insert(name.key(NamePolicy::Portable).into()) {
                row.name = name;
                break;
            }
            *number += 1;
        }
    }
}

pub(super) fn count_gone(
    tables: &dyn Reader,
    viewer: &Viewer,
    items: &[ItemId],
) -> Result<usize, Denied> {
    items
        .iter()
        .try_fold(0, |gone, id| Ok(gone + usize::from(readable(tables, viewer, *id)?.is_none())))
}
