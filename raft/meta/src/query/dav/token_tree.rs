//! The tree of a token that is limited to a share, a folder or a file. Its root is that share or
//! folder, or a read-only folder that holds only the file.

use node_base::{Name, NamePolicy, Permission};
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::tables::{Reader, TableError};

use super::entry::{self, Entry, EntryKind, Location};
use super::tree::TreeEntry;
use crate::access::Viewer;
use crate::query::path::{self, Resolved};
use crate::query::{Denied, denied, item};

/// Returns what is at a path below `root`.
pub(super) fn locate(
    tables: &dyn Reader,
    viewer: &Viewer,
    root: Target,
    segments: &[String],
) -> Result<Location, Denied> {
    let mut location = Location { token_root: Some(root), ..Location::default() };
    let top = Chain::of_target(tables, viewer.tenant(), root)?;
    let Some(top) = top.filter(|top| !top.is_trashed()) else { return Ok(location) };
    let (share, mask) = (top.share_id, viewer.mask(tables, &top)?);
    let top_entry = || match (mask.contains(Permission::Read), root) {
        (false, _) => Ok(None),
        (true, Target::Share(_)) => {
            entry::share_entry(tables, viewer, &top, String::new()).map(Some)
        }
        (true, Target::Item(_)) => entry::chain_entry(tables, viewer, &top).map(Some),
    };
    let folder = match root {
        Target::Share(_) => None,
        Target::Item(ItemId::Folder(id)) => Some(id),
        Target::Item(ItemId::File(_)) => {
            return Ok(top_entry()?.map_or(location, |file| beside_file(file, segments)));
        }
    };
    let Some((_, above)) = segments.split_last() else {
        location.entry = top_entry()?;
        location.incarnation = Some(top.share.incarnation);
        return Ok(location);
    };
    let start = folder.map(ItemId::Folder);
    let find = |path: &[String]| -> Result<Option<ItemId>, Denied> {
        match path::resolve_below(tables, viewer, share, start, &path.join("/")) {
            Ok(Resolved::Item(view)) => Ok(Some(view.id)),
            Ok(Resolved::Root(_)) | Err(Denied::Refused(Refusal::NotFound(_))) => Ok(None),
            Err(other) => Err(other),
        }
    };
    if let Some(id) = find(segments)? {
        let found = denied::live(tables, viewer, id)?;
        location.parent = Some(ParentRef { share, parent: found.items[0].1.parent });
        location.entry = Some(entry::chain_entry(tables, viewer, &found)?);
    } else if above.is_empty() {
        // A token without READ can still upload here.
        location.parent = (!mask.is_empty()).then_some(ParentRef { share, parent: folder });
    } else if let Some(ItemId::Folder(id)) = find(above)? {
        location.parent = Some(ParentRef { share, parent: Some(id) });
    }
    Ok(location)
}

/// Returns what is at a path of the tree that holds only this file.
fn beside_file(file: Entry, segments: &[String]) -> Location {
    let mut location = Location { token_root: file.target, ..Location::default() };
    let is_its_name = |name: &str| {
        file.name == name
            || Name::new(name, NamePolicy::Portable).is_ok_and(|it| it.as_str() == file.name)
    };
    match segments {
        [] => {
            location.entry = Some(Entry {
                created_at: file.created_at,
                modified_at: file.modified_at,
                // The revision covers a new name.
                tag: file.tag.wrapping_add(u128::from(file.revision)),
                ..Entry::virtual_folder(EntryKind::Ordinary, String::new())
            });
            location.mounts = vec![file];
        }
        [name] if is_its_name(name) => location.entry = Some(file),
        _ => {}
    }
    location
}

/// Returns a target with its path, if listings of the tree lead to it.
pub(super) fn find(
    tables: &dyn Reader,
    viewer: &Viewer,
    root: Target,
    target: Target,
) -> Result<Option<TreeEntry>, TableError> {
    let chain = Chain::of_target(tables, viewer.tenant(), target)?;
    let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { return Ok(None) };
    if !viewer.mask(tables, &chain)?.contains(Permission::Read) {
        return Ok(None);
    }
    let path = match root {
        Target::Item(ItemId::File(_)) => chain.item().map(|file| vec![file.name.to_string()]),
        Target::Share(_) | Target::Item(ItemId::Folder(_)) => {
            let depth = chain.items.iter().take_while(|(id, _)| Target::Item(*id) != root).count();
            let names = item::path(tables, viewer, &chain)?;
            names[names.len().saturating_sub(depth)..].iter().cloned().collect()
        }
    };
    let Some(path) = path.filter(|path| !path.is_empty()) else { return Ok(None) };
    let entry = entry::chain_entry(tables, viewer, &chain)?;
    Ok(Some(TreeEntry { path, is_mounted: false, entry }))
}
