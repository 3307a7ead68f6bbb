//! Where items lie: what every change of a tree checks and keeps.
//!
//! Siblings are told apart by their row in `Children`: its key is the folded name, and, in a share
//! that tells case apart, the name itself behind it. Both forms live side by side, so that a share
//! may change its policy: an old name keeps its row, and a new one meets the old ones.
//!
//! How deep a folder's content reaches is kept in `Extents`, so that moving a folder of a million
//! files reads one row. It may err high; then a bounded walk finds out.

use node_base::{FolderId, Name, NamePolicy, Permission, TenantId, limits};
use raft_meta::query::children;
use raft_meta::query::tree::{contents, holder};
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{Invalid, Noun, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::item::{
    Body, Child, Children, Extent, Extents, Item, ItemId, ItemState, Items, Trash, TrashByAge,
    Trashed, TrashedChildren,
};
use raft_schema::tables::{Reader, TableError};

use super::{depth, index};
use crate::rules::audit::{self, Draft};
use crate::rules::{Step, Stop, authorize};

/// Items that one command moves to another share, copies, or looks at one by one.
pub(crate) const ITEMS_MAX: usize = 10_000;

pub(crate) fn noun(item: ItemId) -> Noun {
    match item {
        ItemId::Folder(_) => Noun::Folder,
        ItemId::File(_) => Noun::File,
    }
}

/// The text of the item's id.
pub(crate) fn text(item: ItemId) -> String {
    match item {
        ItemId::Folder(folder) => folder.to_string(),
        ItemId::File(file) => file.to_string(),
    }
}

/// An item that the caller has the permission on, wherever it lies.
pub(crate) fn permitted(
    step: &mut Step<'_>,
    item: ItemId,
    permission: Permission,
) -> Result<Chain, Stop> {
    let (tenant, _) = step.who()?;
    let chain = Chain::of(step.reader(), tenant, item)?.ok_or(Refusal::NotFound(noun(item)))?;
    authorize::require(step, &chain, permission)?;
    Ok(chain)
}

/// An item that the caller has the permission on and that is not in the trash.
pub(crate) fn live(
    step: &mut Step<'_>,
    item: ItemId,
    permission: Permission,
) -> Result<Chain, Stop> {
    let chain = permitted(step, item, permission)?;
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// The folder, or the share's root, that something is put into: CREATE on it.
pub(crate) fn target(step: &mut Step<'_>, place: ParentRef) -> Result<Chain, Stop> {
    let (tenant, _) = step.who()?;
    let chain = match place.parent {
        None => Chain::root(step.reader(), tenant, place.share)?,
        Some(folder) => Chain::of(step.reader(), tenant, ItemId::Folder(folder))?
            .filter(|chain| chain.share_id == place.share),
    };
    let missing = if place.parent.is_none() { Noun::Share } else { Noun::Folder };
    let chain = chain.ok_or(Refusal::NotFound(missing))?;
    authorize::require(step, &chain, Permission::Create)?;
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// The item at the bottom of a chain, with its id.
pub(crate) fn bottom(chain: &Chain) -> Result<(ItemId, Item), Stop> {
    let found = chain.items.first().cloned();
    Ok(found.ok_or(TableError::Invariant("an item's chain is empty"))?)
}

/// The name that a text is under the share's policy.
pub(crate) fn name(text: &str, chain: &Chain) -> Result<Name, Refusal> {
    Name::new(text, policy(chain)).map_err(|error| Refusal::invalid("name", error))
}

/// Refused when somebody other than `item` has the name. The refusal names them only to a caller
/// who may READ them.
pub(crate) fn require_free(
    step: &mut Step<'_>,
    folder: &Chain,
    name: &Name,
    item: Option<ItemId>,
) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    match holder(step.reader(), tenant, folder, name, item)? {
        Some(other) => Err(taken(step, other)?.into()),
        None => Ok(()),
    }
}

/// The refusal that says a name is taken by this item.
pub(crate) fn taken(step: &Step<'_>, by: ItemId) -> Result<Refusal, Stop> {
    let viewer = step.viewer()?;
    let chain = Chain::of(step.reader(), viewer.tenant(), by)?;
    let shown = match chain {
        Some(chain) => viewer.mask(step.reader(), &chain)?.contains(Permission::Read),
        None => false,
    };
    Ok(Refusal::NameConflict { item: shown.then_some(by) })
}

/// Bytes of the path of what is at the bottom of a chain, a separator before each name.
fn path_bytes(chain: &Chain) -> usize {
    chain.items.iter().map(|(_, item)| item.name.as_str().len() + 1).sum()
}

/// Refused when something of this name and extent would lie too deep in the folder at the bottom of
/// the chain, or its longest path be too long.
pub(crate) fn require_room(
    step: &mut Step<'_>,
    folder: &Chain,
    name: &Name,
    item: Option<ItemId>,
) -> Result<(), Stop> {
    let extent = match item {
        Some(ItemId::Folder(id)) => {
            let (tenant, _) = step.who()?;
            let known = extent_of(step.reader(), tenant, id)?;
            let extent = match overflow(folder, name, known) {
                None => known,
                Some(_) => recount(step, tenant, id)?.unwrap_or(known),
            };
            depth::check_subtree(step, tenant, folder, (id, extent.levels))?;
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

/// A folder that [`recount`] came upon.
struct Found {
    id: FolderId,
    name: Name,
    /// Where the folder that it lies in stands in the row of those found.
    above: usize,
    extent: Extent,
}

/// The true extent of a folder, if it can be found by looking at a bounded number of items.
///
/// What is known of the folders below is put right with it: were one left too high, [`grow`] would
/// end there, and this one would stay too low when something is put further down.
fn recount(
    step: &mut Step<'_>,
    tenant: TenantId,
    top: FolderId,
) -> Result<Option<Extent>, TableError> {
    let row = table::get::<Items>(step.reader(), &(tenant, ItemId::Folder(top)))?;
    let row = row.ok_or(TableError::Invariant("a folder is not there"))?;
    let (share, mut seen, mut at) = (row.share, 0, 0);
    let mut found = vec![Found { id: top, name: row.name, above: 0, extent: Extent::default() }];
    // Giving up would refuse a move that fits, only because the folder is large.
    let most = if step.level()? >= 2 { usize::MAX } else { ITEMS_MAX };
    while let Some(folder) = found.get(at).map(|folder| folder.id) {
        for id in contents(step.reader(), tenant, share, Some(folder), most)? {
            seen += 1;
            if seen > most {
                return Ok(None);
            }
            let Some(item) = table::get::<Items>(step.reader(), &(tenant, id))? else { continue };
            let extent = Extent::default();
            match id {
                ItemId::Folder(id) => found.push(Found { id, name: item.name, above: at, extent }),
                ItemId::File(_) => found[at].reach(&item.name, extent),
            }
        }
        at += 1;
    }
    let mut extent = Extent::default();
    while let Some(folder) = found.pop() {
        extent = folder.extent;
        if extent_of(step.reader(), tenant, folder.id)? != extent {
            table::put::<Extents>(step.tables, &(tenant, folder.id), &extent)?;
        }
        if let Some(above) = found.get_mut(folder.above) {
            above.reach(&folder.name, extent);
        }
    }
    Ok(Some(extent))
}

impl Found {
    /// Notes what lies in it and how far down that reaches.
    fn reach(&mut self, name: &Name, extent: Extent) {
        self.extent = longer(self.extent, beyond(name.as_str(), extent));
    }
}

fn beyond(name: &str, extent: Extent) -> Extent {
    Extent { levels: extent.levels + 1, bytes: extent.bytes + 1 + name.len() as u32 }
}

fn longer(a: Extent, b: Extent) -> Extent {
    Extent { levels: a.levels.max(b.levels), bytes: a.bytes.max(b.bytes) }
}

/// Notes in the folders above how far down something reaches that was put into the first of them.
fn grow(
    step: &mut Step<'_>,
    tenant: TenantId,
    item: &Item,
    mut extent: Extent,
) -> Result<(), TableError> {
    let (mut name, mut parent) = (item.name.clone(), item.parent);
    while let Some(folder) = parent {
        let known = extent_of(step.reader(), tenant, folder)?;
        let grown = longer(known, beyond(name.as_str(), extent));
        if grown == known {
            return Ok(());
        }
        table::put::<Extents>(step.tables, &(tenant, folder), &grown)?;
        let row = table::get::<Items>(step.reader(), &(tenant, ItemId::Folder(folder)))?;
        let row = row.ok_or(TableError::Invariant("an item's folder is not there"))?;
        (name, parent, extent) = (row.name, row.parent, grown);
    }
    Ok(())
}

/// Writes an item that changed, under a new revision.
pub(crate) fn save(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &mut Item,
) -> Result<(), TableError> {
    item.revision = step.index;
    index::put(step, tenant, id, item)
}

/// Notes that the caller changed the item's content or name.
pub(crate) fn touch(step: &Step<'_>, item: &mut Item) -> Result<(), Refusal> {
    (item.modified_at, item.modified_by) = (step.now, step.who()?.1);
    Ok(())
}

/// Lists an item under its name in its folder.
pub(crate) fn list(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    policy: NamePolicy,
) -> Result<(), TableError> {
    enter(step, tenant, id, item, policy)?;
    let extent = match id {
        ItemId::Folder(folder) => extent_of(step.reader(), tenant, folder)?,
        ItemId::File(_) => Extent::default(),
    };
    grow(step, tenant, item, extent)
}

/// The same for an item that was just made: nothing lies below it.
pub(crate) fn list_new(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    policy: NamePolicy,
) -> Result<(), TableError> {
    enter(step, tenant, id, item, policy)?;
    grow(step, tenant, item, Extent::default())
}

fn enter(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    policy: NamePolicy,
) -> Result<(), TableError> {
    let key = (tenant, item.share, item.parent, children::key(&item.name, policy));
    let child = Child { item: id, own_permissions: item.has_own_entries || !item.inherits };
    table::put::<Children>(step.tables, &key, &child)
}

/// Takes an item out of the list of its folder.
pub(crate) fn unlist(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<(), TableError> {
    for policy in [NamePolicy::Portable, NamePolicy::Any] {
        let key = (tenant, item.share, item.parent, children::key(&item.name, policy));
        let child = table::get::<Children>(step.reader(), &key)?;
        if child.is_some_and(|child| child.item == id) {
            return table::delete::<Children>(step.tables, &key);
        }
    }
    Err(TableError::Invariant("an item is not listed in its folder"))
}

/// Notes an item in the trash.
pub(crate) fn discard(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    trashed: Trashed,
) -> Result<(), TableError> {
    table::put::<Trash>(step.tables, &(tenant, item.share, id), &trashed)?;
    table::put::<TrashByAge>(step.tables, &(tenant, item.share, trashed.at, id), &())?;
    table::put::<TrashedChildren>(step.tables, &(tenant, item.share, item.parent, id), &())
}

/// Takes an item that was itself deleted out of the trash's lists.
pub(crate) fn undiscard(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    trashed: Trashed,
) -> Result<(), TableError> {
    table::delete::<Trash>(step.tables, &(tenant, item.share, id))?;
    table::delete::<TrashByAge>(step.tables, &(tenant, item.share, trashed.at, id))?;
    table::delete::<TrashedChildren>(step.tables, &(tenant, item.share, item.parent, id))
}

/// A new item of the caller's.
pub(crate) fn new_item(
    step: &Step<'_>,
    folder: &Chain,
    name: Name,
    body: Body,
) -> Result<Item, Refusal> {
    let (_, user) = step.who()?;
    Ok(Item {
        share: folder.share_id,
        parent: parent_of(folder),
        name,
        owner: user,
        created_by: user,
        created_at: step.now,
        modified_by: user,
        modified_at: step.now,
        revision: step.index,
        state: ItemState::Live,
        has_own_entries: false,
        inherits: true,
        body,
    })
}

/// Records an audit event about an item. The item's name, path and share are added to the payload.
pub(crate) fn record(
    step: &mut Step<'_>,
    tenant: TenantId,
    action: &'static str,
    id: ItemId,
    mut payload: Vec<(&'static str, String)>,
) -> Result<(), Stop> {
    payload.extend(crate::rules::link::audit_detail(step));
    audit::record(step, tenant, Draft::info(Category::FileModification, action, text(id), payload))
}

/// Like [`record`] for a folder that was just created, without reading it and its ancestors again.
pub(super) fn record_new_folder(
    step: &mut Step<'_>,
    tenant: TenantId,
    (id, item): (ItemId, &Item),
    above: &Chain,
) -> Result<(), Stop> {
    let names = above.items.iter().rev().map(|(_, folder)| &folder.name).chain([&item.name]);
    let mut path = String::with_capacity(path_bytes(above) + 1 + item.name.as_str().len());
    path.extend(names.flat_map(|name| ["/", name.as_str()]));
    let name = item.name.as_str().to_owned();
    let details = [("name", name), ("path", path), ("share_id", item.share.to_string())];
    let payload = Vec::from_iter(crate::rules::link::audit_detail(step));
    let payload = audit::with_details(step, payload, details)?;
    let draft = Draft::info(Category::FileModification, "folder.created", text(id), payload);
    audit::record(step, tenant, draft)
}

/// Like [`record`], with the old values of what has changed since `before` was read.
pub(crate) fn record_change(
    step: &mut Step<'_>,
    action: &'static str,
    before: &Chain,
    mut payload: audit::Payload,
) -> Result<(), Stop> {
    let ((tenant, _), (id, old)) = (step.who()?, bottom(before)?);
    if let Some(new) = table::get::<Items>(step.reader(), &(tenant, id))? {
        if (old.share, old.parent, &old.name) != (new.share, new.parent, &new.name) {
            let path = audit::path(step.reader(), tenant, &old)?;
            payload = audit::with_details(step, payload, [("old_path", path)])?;
            payload = audit::with_changes(step, payload, Some(&old), Some(&new))?;
        }
        if let (Body::File(old), Body::File(new)) = (&old.body, &new.body) {
            payload = audit::with_details(step, payload, [("size", new.size.to_string())])?;
            payload = audit::with_changes(step, payload, Some(old), Some(new))?;
        }
    }
    record(step, tenant, action, id, payload)
}

/// A change row about an item where it lies now.
pub(crate) fn change(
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
