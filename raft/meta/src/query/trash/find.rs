//! Finds items in the trash by path, by text or by their deleted folder. That includes the items
//! that were deleted only together with a folder.

use std::cmp::Reverse;
use std::ops::ControlFlow;

use node_base::{FolderId, Name, NamePolicy, Permission, ShareId, TenantId, limits};
use raft_schema::chain::{Chain, policy};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Children, ItemId, Items, Parent, folder_of};
use raft_schema::table::listing::{Position, Section, Sort, SortedChildren};
use raft_schema::table::second_stage::RetainedByAge;
use raft_schema::tables::{Reader, TableError};

use super::by_age::{sees_second_stage, visible_root};
use super::{TrashItem, TrashPage, entry};
use crate::access::{FolderFilter, Viewer};
use crate::query::{Denied, children, denied, second_stage};

/// The matches that a search lists from one deleted folder.
const MATCHES_MAX: usize = 1_000;

/// Returns an item if it is in the trash and the viewer can read it.
pub(super) fn readable(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ItemId,
) -> Result<Option<TrashItem>, TableError> {
    match Chain::of(tables, viewer.tenant(), id)? {
        Some(chain)
            if chain.deletion().is_some()
                && viewer.mask(tables, &chain)?.contains(Permission::Read) =>
        {
            entry(tables, viewer, id).map(Some)
        }
        _ => Ok(None),
    }
}

/// Returns a page of a deleted folder's children. It is empty once the folder is restored.
pub(super) fn contents(
    tables: &dyn Reader,
    viewer: &Viewer,
    folder: FolderId,
    cursor: Option<&str>,
    limit: usize,
) -> Result<TrashPage, Denied> {
    let chain = denied::readable(tables, viewer, ItemId::Folder(folder))?;
    let mut page = TrashPage::default();
    if chain.deletion().is_none() {
        return Ok(page);
    }
    let filter = FolderFilter::of(tables, viewer, &chain)?;
    let prefix = (viewer.tenant(), chain.share_id, Some(folder));
    let mut after = cursor.map(str::to_owned);
    loop {
        let start = after.clone().map(|name| (prefix.0, prefix.1, prefix.2, name));
        let mut rows = table::range::read::<Children>(tables, &prefix, start.as_ref(), false, 256)?;
        rows.retain(|(key, _)| Some(&key.3) != after.as_ref());
        if rows.is_empty() {
            return Ok(page);
        }
        for ((.., name), child) in rows {
            if filter.may_read(tables, &child)? {
                if page.items.len() >= limit {
                    return Ok(page);
                }
                page.items.extend(readable(tables, viewer, child.item)?);
                // The cursor must not be the name of a hidden child.
                page.next_cursor = (page.items.len() >= limit).then(|| name.clone());
            }
            after = Some(name);
        }
    }
}

fn fold(text: &str) -> String {
    let fold_name = |name: &str| match Name::new(name, NamePolicy::Any) {
        Ok(name) => name.key(NamePolicy::Portable).into(),
        Err(_) => name.to_lowercase(),
    };
    text.split('/').map(fold_name).collect::<Vec<String>>().join("/")
}

/// Returns an item's path as the viewer sees it, folded for comparison.
fn folded_path(item: &TrashItem) -> String {
    let names = item.view.path.iter().flat_map(|name| ["/", name.as_deref().unwrap_or_default()]);
    fold(&names.collect::<String>())
}

/// Returns a deleted item if its path has the text, and otherwise the topmost items in it that do.
pub(super) fn matches(
    tables: &dyn Reader,
    viewer: &Viewer,
    top: TrashItem,
    text: &str,
) -> Result<Vec<TrashItem>, TableError> {
    let (text, path) = (fold(text), folded_path(&top));
    if path.contains(&text) {
        return Ok(vec![top]);
    }
    let is_open = top.cause.is_none() && !top.is_restricted;
    let (Some(folder), Some(row), true) = (folder_of(top.view.id), &top.view.item, is_open) else {
        return Ok(Vec::new());
    };
    let (mut open, mut found) = (vec![(folder, path)], Vec::new());
    while let Some((folder, above)) = open.pop().filter(|_| found.len() < MATCHES_MAX) {
        for (key, child) in
            table::all::<Children>(tables, &(viewer.tenant(), row.share, Some(folder)))?
        {
            let path = format!("{above}/{}", children::folded_name(&key.3));
            if !path.contains(&text) {
                open.extend(folder_of(child.item).map(|folder| (folder, path)));
            } else if found.len() < MATCHES_MAX {
                // The name of a hidden folder must not decide a match.
                let item = readable(tables, viewer, child.item)?;
                found.extend(item.filter(|item| folded_path(item).contains(&text)));
            }
        }
    }
    Ok(found)
}

/// Returns the deleted children of a folder whose names differ from `name` at most in case.
fn trashed_children(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: Target,
    name: &Name,
) -> Result<Vec<ItemId>, TableError> {
    let folded = String::from(name.key(NamePolicy::Portable));
    let first = Position { value: 0, name: folded.clone(), item: ItemId::Folder(0.into()) };
    let prefix = (tenant, folder, Section::Trashed, Sort::Name);
    let from = (tenant, folder, Section::Trashed, Sort::Name, first);
    let mut found = Vec::new();
    table::scan_from::<SortedChildren>(tables, &prefix, &from, &mut |(.., position), _| {
        if position.name != folded {
            return ControlFlow::Break(());
        }
        found.push(position.item);
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// Returns the items in the trash that have a path, most recently deleted first. The second stage
/// is searched only if there is no other.
pub(super) fn at_path(
    tables: &dyn Reader,
    viewer: &Viewer,
    (share, start): (ShareId, Parent),
    path: &str,
) -> Result<Vec<TrashItem>, Denied> {
    let (tenant, root) = (viewer.tenant(), visible_root(tables, viewer, share)?);
    let names = path.split('/').filter(|name| !name.is_empty()).take(limits::DEPTH_MAX + 2);
    let names: Result<Vec<_>, _> = names.map(|name| Name::new(name, NamePolicy::Any)).collect();
    let names = names.unwrap_or_default();
    let (mut parents, mut reached) = (vec![start], Vec::new());
    for name in &names {
        reached.clear();
        for parent in parents {
            let folder = parent.map_or(Target::Share(share), |id| Target::Item(ItemId::Folder(id)));
            reached.extend(children::find(
                tables,
                (tenant, share, parent),
                name,
                &root.share,
                None,
            )?);
            reached.extend(trashed_children(tables, tenant, folder, name)?);
        }
        parents = reached.iter().filter_map(|id| folder_of(*id)).map(Some).collect();
    }
    // Each name must be one that the viewer can read.
    let has_names = |item: &TrashItem| {
        let is_same = |(shown, name): (&Option<String>, &Name)| {
            let shown = shown.as_deref().and_then(|text| Name::new(text, NamePolicy::Any).ok());
            shown.is_some_and(|shown| shown.key(policy(&root)) == name.key(policy(&root)))
        };
        item.view.path.len() >= names.len()
            && item.view.path.iter().rev().zip(names.iter().rev()).all(is_same)
    };
    let mut found = Vec::new();
    for id in reached {
        found.extend(readable(tables, viewer, id)?.filter(has_names));
    }
    if found.is_empty() && sees_second_stage(tables, viewer, &root)? {
        for id in retained_at(tables, (tenant, share), start, &names)? {
            found.extend(Some(entry(tables, viewer, id)?).filter(has_names));
        }
    }
    found.sort_by_key(|item| Reverse((item.removal.at, item.view.id)));
    Ok(found)
}

/// Returns the retained items that have the last of the names, and their depth below `start`.
fn retained_at(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    start: Parent,
    names: &[Name],
) -> Result<Vec<ItemId>, TableError> {
    let Some(wanted) = names.last().map(|name| name.key(NamePolicy::Portable)) else {
        return Ok(Vec::new());
    };
    let mut found = Vec::new();
    for (.., id) in table::some::<RetainedByAge>(tables, &(tenant, share), usize::MAX)? {
        let name = table::get_part::<Items, _>(tables, &(tenant, id), |row| row.name.clone())?;
        if name.is_some_and(|name| name.key(NamePolicy::Portable) == wanted)
            && let Some(chain) = second_stage::chain(tables, tenant, id)?
            && chain.items.get(names.len()).and_then(|(id, _)| folder_of(*id)) == start
        {
            found.push(id);
        }
    }
    Ok(found)
}
