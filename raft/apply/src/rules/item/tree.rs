//! Checks and index updates that all changes to the folder tree share. A `Chain` is an item with
//! its ancestors, nearest first.
//!
//! `Children` keeps sibling names unique. Its key is the case-folded name, followed by the exact
//! name in a case-sensitive share. Both forms coexist, so a share can change its name policy.
//!
//! A folder's *extent* is an upper bound on the depth and path length below it, so that moving a
//! large folder reads one row. It is recomputed only if it would refuse the move.

use node_base::{FolderId, Name, NamePolicy, Permission, TenantId, feature, limits};
use raft_meta::query::children;
use raft_meta::query::tree::{contents, holder};
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::item::{
    Body, Child, Children, Extent, Extents, Item, ItemId, ItemState, Items, Trash, TrashByAge,
    Trashed, TrashedChildren,
};
use raft_schema::table::second_stage::LeftTrash;
use raft_schema::tables::{Reader, TableError};

use super::{depth, index};
use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, authorize};

/// The most items that one command copies, moves to another share or visits.
pub(crate) const ITEMS_MAX: usize = 10_000;

pub(crate) fn noun(item: ItemId) -> ResourceKind {
    match item {
        ItemId::Folder(_) => ResourceKind::Folder,
        ItemId::File(_) => ResourceKind::File,
    }
}

pub(crate) fn id_string(item: ItemId) -> String {
    match item {
        ItemId::Folder(folder) => folder.to_string(),
        ItemId::File(file) => file.to_string(),
    }
}

/// Loads an item, trashed or not, and requires a permission on it.
pub(crate) fn permitted(
    txn: &mut Txn<'_>,
    item: ItemId,
    permission: Permission,
) -> Result<Chain, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = Chain::of(txn.reader(), tenant, item)?.ok_or(Refusal::NotFound(noun(item)))?;
    authorize::require(txn, &chain, permission)?;
    Ok(chain)
}

/// Like [`permitted`], but refuses an item in the trash.
pub(crate) fn load_live(
    txn: &mut Txn<'_>,
    item: ItemId,
    permission: Permission,
) -> Result<Chain, Abort> {
    let chain = permitted(txn, item, permission)?;
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// Loads a destination folder or share root, and requires CREATE on it.
pub(crate) fn destination_of(txn: &mut Txn<'_>, place: ParentRef) -> Result<Chain, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = match place.parent {
        None => Chain::root(txn.reader(), tenant, place.share)?,
        Some(folder) => Chain::of(txn.reader(), tenant, ItemId::Folder(folder))?
            .filter(|chain| chain.share_id == place.share),
    };
    let missing = if place.parent.is_none() { ResourceKind::Share } else { ResourceKind::Folder };
    let chain = chain.ok_or(Refusal::NotFound(missing))?;
    authorize::require(txn, &chain, Permission::Create)?;
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

pub(crate) fn leaf(chain: &Chain) -> Result<(ItemId, Item), Abort> {
    let found = chain.items.first().cloned();
    Ok(found.ok_or(TableError::Invariant("an item's chain is empty"))?)
}

pub(crate) fn parse_name(text: &str, chain: &Chain) -> Result<Name, Refusal> {
    Name::new(text, policy(chain)).map_err(|error| Refusal::invalid("name", error))
}

/// Refuses a name that a sibling of `item` has.
pub(crate) fn require_free(
    txn: &mut Txn<'_>,
    folder: &Chain,
    name: &Name,
    item: Option<ItemId>,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    match holder(txn.reader(), tenant, folder, name, item)? {
        Some(other) => Err(name_conflict(txn, other)?.into()),
        None => Ok(()),
    }
}

/// The refusal identifies the other item only to a caller who may read it.
pub(crate) fn name_conflict(txn: &Txn<'_>, by: ItemId) -> Result<Refusal, Abort> {
    let viewer = txn.viewer()?;
    let chain = Chain::of(txn.reader(), viewer.tenant(), by)?;
    let shown = match chain {
        Some(chain) => viewer.mask(txn.reader(), &chain)?.contains(Permission::Read),
        None => false,
    };
    Ok(Refusal::NameConflict { item: shown.then_some(by) })
}

fn path_bytes(chain: &Chain) -> usize {
    chain.items.iter().map(|(_, item)| item.name.as_str().len() + 1).sum()
}

/// Checks the limits on depth and path length for putting an item into `folder`.
pub(crate) fn check_path(
    txn: &mut Txn<'_>,
    folder: &Chain,
    name: &Name,
    item: Option<ItemId>,
) -> Result<(), Abort> {
    let extent = match item {
        Some(ItemId::Folder(id)) => {
            let (tenant, _) = txn.author()?;
            let known = extent_of(txn.reader(), tenant, id)?;
            let extent = match overflow(folder, name, known) {
                None => known,
                Some(_) => recount(txn, tenant, id)?.unwrap_or(known),
            };
            depth::check_subtree(txn, tenant, folder, (id, extent.levels))?;
            extent
        }
        _ => Extent::default(),
    };
    overflow(folder, name, extent).map_or(Ok(()), |refusal| Err(refusal.into()))
}

fn overflow(folder: &Chain, name: &Name, extent: Extent) -> Option<Refusal> {
    if folder.items.len() + extent.levels as usize > limits::DEPTH_MAX {
        return Some(Refusal::invalid("parent_id", Invalid::TooDeep));
    }
    let bytes = path_bytes(folder) + 1 + name.as_str().len() + extent.bytes as usize;
    (bytes > limits::PATH_MAX).then(|| Refusal::invalid("name", Invalid::PathTooLong))
}

pub(super) fn extent_of(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: FolderId,
) -> Result<Extent, TableError> {
    Ok(table::get::<Extents>(tables, &(tenant, folder))?.unwrap_or_default())
}

struct Visited {
    id: FolderId,
    name: Name,
    /// The parent's index in the list of visited folders.
    above: usize,
    extent: Extent,
}

/// Computes a folder's exact extent, or `None` if it is too large. Subfolders are corrected too:
/// [`grow`] would stop at one that is too high, and leave this folder's extent too low.
fn recount(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    top: FolderId,
) -> Result<Option<Extent>, TableError> {
    let row = table::get::<Items>(txn.reader(), &(tenant, ItemId::Folder(top)))?;
    let row = row.ok_or(TableError::Invariant("a folder is missing"))?;
    let (share, mut seen, mut at) = (row.share, 0, 0);
    let mut found = vec![Visited { id: top, name: row.name, above: 0, extent: Extent::default() }];
    // Giving up would refuse a move that fits, only because the folder is large.
    let limit = if txn.level()? >= feature::LARGE_SUBTREES { usize::MAX } else { ITEMS_MAX };
    while let Some(folder) = found.get(at).map(|folder| folder.id) {
        for id in contents(txn.reader(), tenant, share, Some(folder), limit)? {
            seen += 1;
            if seen > limit {
                return Ok(None);
            }
            let Some(item) = table::get::<Items>(txn.reader(), &(tenant, id))? else { continue };
            let extent = Extent::default();
            match id {
                ItemId::Folder(id) => {
                    found.push(Visited { id, name: item.name, above: at, extent })
                }
                ItemId::File(_) => found[at].add_child(&item.name, extent),
            }
        }
        at += 1;
    }
    let mut extent = Extent::default();
    while let Some(folder) = found.pop() {
        extent = folder.extent;
        if extent_of(txn.reader(), tenant, folder.id)? != extent {
            table::put::<Extents>(txn.tables, &(tenant, folder.id), &extent)?;
        }
        if let Some(above) = found.get_mut(folder.above) {
            above.add_child(&folder.name, extent);
        }
    }
    Ok(Some(extent))
}

impl Visited {
    fn add_child(&mut self, name: &Name, extent: Extent) {
        self.extent = max_extent(self.extent, with_name(name.as_str(), extent));
    }
}

fn with_name(name: &str, extent: Extent) -> Extent {
    Extent { levels: extent.levels + 1, bytes: extent.bytes + 1 + name.len() as u32 }
}

fn max_extent(a: Extent, b: Extent) -> Extent {
    Extent { levels: a.levels.max(b.levels), bytes: a.bytes.max(b.bytes) }
}

/// Raises the extents of an item's ancestors to cover it.
fn grow(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    item: &Item,
    mut extent: Extent,
) -> Result<(), TableError> {
    let (mut name, mut parent) = (item.name.clone(), item.parent);
    while let Some(folder) = parent {
        let known = extent_of(txn.reader(), tenant, folder)?;
        let grown = max_extent(known, with_name(name.as_str(), extent));
        if grown == known {
            return Ok(());
        }
        table::put::<Extents>(txn.tables, &(tenant, folder), &grown)?;
        let row = table::get::<Items>(txn.reader(), &(tenant, ItemId::Folder(folder)))?;
        let row = row.ok_or(TableError::Invariant("an item's folder is missing"))?;
        (name, parent, extent) = (row.name, row.parent, grown);
    }
    Ok(())
}

pub(crate) fn save(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &mut Item,
) -> Result<(), TableError> {
    item.revision = txn.index;
    index::put(txn, tenant, id, item)
}

pub(crate) fn touch(txn: &Txn<'_>, item: &mut Item) -> Result<(), Refusal> {
    (item.modified_at, item.modified_by) = (txn.now, txn.author()?.1);
    Ok(())
}

/// Adds an item's directory entry.
pub(crate) fn list(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    policy: NamePolicy,
) -> Result<(), TableError> {
    put_child(txn, tenant, id, item, policy)?;
    let extent = match id {
        ItemId::Folder(folder) => extent_of(txn.reader(), tenant, folder)?,
        ItemId::File(_) => Extent::default(),
    };
    grow(txn, tenant, item, extent)
}

/// Like [`list`], for a new item, which has no descendants.
pub(crate) fn list_new(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    policy: NamePolicy,
) -> Result<(), TableError> {
    put_child(txn, tenant, id, item, policy)?;
    grow(txn, tenant, item, Extent::default())
}

fn put_child(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    policy: NamePolicy,
) -> Result<(), TableError> {
    let key = (tenant, item.share, item.parent, children::key(&item.name, policy));
    let child = Child { item: id, own_permissions: item.has_own_entries || !item.inherits };
    table::put::<Children>(txn.tables, &key, &child)
}

pub(crate) fn unlist(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<(), TableError> {
    for policy in [NamePolicy::Portable, NamePolicy::Any] {
        let key = (tenant, item.share, item.parent, children::key(&item.name, policy));
        let child = table::get::<Children>(txn.reader(), &key)?;
        if child.is_some_and(|child| child.item == id) {
            return table::delete::<Children>(txn.tables, &key);
        }
    }
    Err(TableError::Invariant("an item is not listed in its folder"))
}

pub(crate) fn index_trash(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    trashed: Trashed,
) -> Result<(), TableError> {
    table::put::<Trash>(txn.tables, &(tenant, item.share, id), &trashed)?;
    table::put::<TrashByAge>(txn.tables, &(tenant, item.share, trashed.at, id), &())?;
    table::put::<TrashedChildren>(txn.tables, &(tenant, item.share, item.parent, id), &())
}

pub(crate) fn unindex_trash(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    trashed: Trashed,
) -> Result<(), TableError> {
    if !table::some::<LeftTrash>(txn.reader(), &(tenant,), 1)?.is_empty() {
        table::delete::<LeftTrash>(txn.tables, &(tenant, id))?;
    }
    table::delete::<Trash>(txn.tables, &(tenant, item.share, id))?;
    table::delete::<TrashByAge>(txn.tables, &(tenant, item.share, trashed.at, id))?;
    table::delete::<TrashedChildren>(txn.tables, &(tenant, item.share, item.parent, id))
}

pub(crate) fn new_item(
    txn: &Txn<'_>,
    folder: &Chain,
    name: Name,
    body: Body,
) -> Result<Item, Refusal> {
    let (_, user) = txn.author()?;
    Ok(Item {
        share: folder.share_id,
        parent: parent_of(folder),
        name,
        owner: user,
        created_by: user,
        created_at: txn.now,
        modified_by: user,
        modified_at: txn.now,
        revision: txn.index,
        state: ItemState::Live,
        has_own_entries: false,
        inherits: true,
        body,
    })
}

/// Records an audit event about an item. The item's name, path and share are added to the payload.
pub(crate) fn record(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    action: &'static str,
    id: ItemId,
    mut payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    payload.extend(crate::rules::link::audit_detail(txn));
    audit::record(
        txn,
        tenant,
        Draft::info(Category::FileModification, action, id_string(id), payload),
    )
}

/// Names an item's folder or share. A restore from a backup learns from it where a purged item was.
fn parent_detail(txn: &Txn<'_>, item: &Item) -> Result<Option<(&'static str, String)>, TableError> {
    let parent = item.parent.map_or_else(|| item.share.to_string(), |folder| folder.to_string());
    Ok((txn.level()? >= node_base::feature::RECORDED_PARENTS).then_some(("parent_id", parent)))
}

/// Like [`record`] for a folder that was just created, without reading it and its ancestors again.
pub(super) fn record_new_folder(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (id, item): (ItemId, &Item),
    above: &Chain,
) -> Result<(), Abort> {
    let names = above.items.iter().rev().map(|(_, folder)| &folder.name).chain([&item.name]);
    let mut path = String::with_capacity(path_bytes(above) + 1 + item.name.as_str().len());
    path.extend(names.flat_map(|name| ["/", name.as_str()]));
    let name = item.name.as_str().to_owned();
    let details = [("name", name), ("path", path), ("share_id", item.share.to_string())];
    let payload = Vec::from_iter(crate::rules::link::audit_detail(txn));
    let mut payload = audit::with_details(txn, payload, details)?;
    payload.extend(parent_detail(txn, item)?);
    let draft = Draft::info(Category::FileModification, "folder.created", id_string(id), payload);
    audit::record(txn, tenant, draft)
}

/// Like [`record`], with the old values of what has changed since `before` was read.
pub(crate) fn record_change(
    txn: &mut Txn<'_>,
    action: &'static str,
    before: &Chain,
    mut payload: audit::Payload,
) -> Result<(), Abort> {
    let ((tenant, _), (id, old)) = (txn.author()?, leaf(before)?);
    if let Some(new) = table::get::<Items>(txn.reader(), &(tenant, id))? {
        if (old.share, old.parent, &old.name) != (new.share, new.parent, &new.name) {
            let path = audit::path(txn.reader(), tenant, &old)?;
            payload = audit::with_details(txn, payload, [("old_path", path)])?;
            payload = audit::with_changes(txn, payload, Some(&old), Some(&new))?;
        }
        if (old.share, old.parent) != (new.share, new.parent) {
            payload.extend(parent_detail(txn, &new)?);
        }
        if let (Body::File(old), Body::File(new)) = (&old.body, &new.body) {
            payload = audit::with_details(txn, payload, [("size", new.size.to_string())])?;
            payload = audit::with_changes(txn, payload, Some(old), Some(new))?;
        }
    }
    record(txn, tenant, action, id, payload)
}

pub(crate) fn feed_draft(
    id: ItemId,
    item: &Item,
    kind: raft_schema::table::change::ChangeKind,
) -> crate::rules::feed::Draft {
    let file = match &item.body {
        Body::File(file) => Some(file),
        Body::Folder => None,
    };
    crate::rules::feed::Draft {
        target: Target::Item(id),
        kind,
        parent: item.parent,
        name: Some(item.name.clone()),
        old: None,
        version: file.map(|file| file.version_id),
        size: file.map(|file| file.size),
        subtree: false,
        before: None,
    }
}
