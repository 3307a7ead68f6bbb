//! Path lookup and listing, with the ETags by which clients find changes.
//!
//! A folder's tag must change whenever anything that the viewer sees below it changes. It is a hash
//! of the folder's stamp, which covers changes below it, and of a scope, which covers changes of
//! permissions above it. Being a hash, it reveals that something changed, but not how much.

use std::ops::ControlFlow;

use node_base::{Permission, PermissionSet, Sha256Hasher, ShareId, TenantId, Timestamp, UserId};
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::change::{Changes, ShareFeeds, TenantFeeds, VisibilityChanges};
use raft_schema::table::dav::{FolderStamps, ItemProperties, Properties, SharedFolder};
use raft_schema::table::item::{Body, Children, File, Item, ItemId, ItemState, Items};
use raft_schema::table::{self};
use raft_schema::tables::{Reader, TableError};

use super::mount::{Layout, Mount, Top, fold};
use super::shared_folder::{SHARED_FOLDER_NAME, SharedItems, stored_folder};
use crate::access::{FolderFilter, Viewer};
use crate::query::path::{self, Resolved};
use crate::query::{Denied, denied, restore, shared_item};

/// What an entry has to do with the folder "Shared with me".
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryKind {
    Ordinary,
    /// That folder itself.
    SharedFolder,
    /// An item directly in it. Clients cannot rename, move or delete it.
    SharedItem,
}

/// A file or folder in a user's tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub kind: EntryKind,
    /// `None` for a root that only lists shares, and for the folder of shared items.
    pub target: Option<Target>,
    pub share: Option<ShareId>,
    pub name: String,
    pub mask: PermissionSet,
    pub owner: Option<UserId>,
    pub created_at: Timestamp,
    /// For a file, the client's time if it sent one. For a folder, the last change below it.
    pub modified_at: Timestamp,
    /// Changes with a file's content, and with anything below a folder.
    pub tag: u128,
    /// The item's revision, for the precondition of a command. 0 for a share or the root.
    pub revision: u64,
    /// `None` for a folder.
    pub file: Option<File>,
    pub properties: Properties,
}

impl Entry {
    /// Returns a read-only folder that is in no share.
    pub(super) fn virtual_folder(kind: EntryKind, name: String) -> Self {
        Self {
            kind,
            target: None,
            share: None,
            name,
            mask: PermissionSet::READ,
            owner: None,
            created_at: Timestamp::default(),
            modified_at: Timestamp::default(),
            tag: 0,
            revision: 0,
            file: None,
            properties: Properties::default(),
        }
    }

    /// Returns the entry as the parent of its children, unless it is a file or is in no share.
    pub fn folder(&self) -> Option<ParentRef> {
        let parent = match self.target? {
            Target::Share(_) => None,
            Target::Item(ItemId::Folder(folder)) => Some(folder),
            Target::Item(ItemId::File(_)) => return None,
        };
        Some(ParentRef { share: self.share?, parent })
    }
}

/// What a path leads to.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Location {
    /// `None` if nothing is there that the viewer may read.
    pub entry: Option<Entry>,
    /// The folder that contains the path's last segment, if it exists and is in a share. A shared
    /// item has none, because its real folder is outside the tree.
    pub parent: Option<ParentRef>,
    /// The path's first segment, unless the path is in the root's own share.
    pub mount: Option<String>,
    /// The children that are not items of this folder: for the root, the shares and the folder of
    /// shared items, and for that folder, the shared items.
    pub mounts: Vec<Entry>,
    /// For the root, the entries in the folder of shared items.
    pub shared_items: Vec<Entry>,
    /// Whether the path is that of the folder of shared items, or below it.
    pub is_shared: bool,
    /// The shared item that the path leads to or through.
    pub shared_mount: Option<SharedMount>,
    /// Changes with a restore from a backup, and whenever the data may be an older copy. Every
    /// folder has one, because a client can sync any folder as its root.
    pub incarnation: Option<u64>,
    /// Whether a share's folder name is not stored yet.
    pub has_new_names: bool,
    /// The shared items whose names are not stored yet.
    pub unnamed_items: Vec<ItemId>,
    /// The share, folder or file to which the viewer's token is limited. The tree has no other.
    pub token_root: Option<Target>,
}

/// Where a shared item really is. Clients must not learn its depth.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedMount {
    pub item: ItemId,
    pub parent: ParentRef,
    pub name: String,
    /// The number of names in its path from the share's root.
    pub depth: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EntryPage {
    pub entries: Vec<Entry>,
    /// Where the next page starts. `None` on the last one.
    pub next: Option<EntryCursor>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EntryCursor {
    /// The key of the next child.
    name: String,
    /// The share's last change when the previous page was read.
    change: u64,
}

/// Returns what is at a path. Requires READ on it, but not on its ancestors.
///
/// # Errors
/// `Invalid` for a path that nothing can have.
pub fn locate(
    tables: &dyn Reader,
    viewer: &Viewer,
    layout: Layout,
    segments: &[String],
) -> Result<Location, Denied> {
    let mut location = match viewer.limit().and_then(|limit| limit.root) {
        Some(root) => super::token_tree::locate(tables, viewer, root, segments)?,
        None => locate_in_user_tree(tables, viewer, layout, segments)?,
    };
    let is_folder = location.entry.as_ref().is_some_and(|entry| entry.file.is_none());
    if is_folder && location.incarnation.is_none() {
        let feed = table::get::<TenantFeeds>(tables, &(viewer.tenant(),))?;
        location.incarnation = Some(feed.unwrap_or_default().incarnation);
    }
    if let Some(incarnation) = &mut location.incarnation {
        *incarnation ^= restore::history_salt(tables)?.unwrap_or(0);
    }
    Ok(location)
}

fn locate_in_user_tree(
    tables: &dyn Reader,
    viewer: &Viewer,
    layout: Layout,
    segments: &[String],
) -> Result<Location, Denied> {
    let top = Top::of(tables, viewer, layout)?;
    let Some((first, below)) = segments.split_first() else {
        return root(tables, viewer, layout, &top);
    };
    let mut location = Location { has_new_names: top.has_new_names, ..Location::default() };
    if top.find(first).is_none()
        && let Some(shared) = locate_shared(tables, viewer, layout, (first, below))?
    {
        return Ok(Location { has_new_names: top.has_new_names, ..shared });
    }
    let (share, path) = match (top.find(first), &top.home) {
        (Some(mount), _) => {
            location.mount = Some(first.clone());
            if below.is_empty() {
                location.entry = Some(mount_entry(tables, viewer, mount)?);
                return Ok(location);
            }
            (mount.root.share_id, below)
        }
        (None, Some(home)) => (home.share_id, segments),
        (None, None) => return Ok(location),
    };
    if let Some(Target::Item(id)) = find(tables, viewer, share, path)? {
        let chain = denied::live(tables, viewer, id)?;
        location.parent = Some(ParentRef { share, parent: chain.items[0].1.parent });
        location.entry = Some(chain_entry(tables, viewer, &chain)?);
        return Ok(location);
    }
    location.parent = match find(tables, viewer, share, &path[..path.len() - 1])? {
        Some(Target::Share(_)) => Some(ParentRef { share, parent: None }),
        Some(Target::Item(ItemId::Folder(id))) => Some(ParentRef { share, parent: Some(id) }),
        Some(Target::Item(ItemId::File(_))) | None => None,
    };
    Ok(location)
}

fn find(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
    path: &[String],
) -> Result<Option<Target>, Denied> {
    match path::resolve(tables, viewer, share, &path.join("/")) {
        Ok(Resolved::Root(_)) => Ok(Some(Target::Share(share))),
        Ok(Resolved::Item(view)) => Ok(Some(Target::Item(view.id))),
        Err(Denied::Refused(Refusal::NotFound(_))) => Ok(None),
        Err(other) => Err(other),
    }
}

/// Returns `None` unless `first` names the folder of shared items.
fn locate_shared(
    tables: &dyn Reader,
    viewer: &Viewer,
    layout: Layout,
    (first, below): (&String, &[String]),
) -> Result<Option<Location>, Denied> {
    let key = fold(first);
    if !key.starts_with(&fold(SHARED_FOLDER_NAME)) {
        return Ok(None);
    }
    let is_named = |folder: &SharedFolder| fold(folder_name(folder, layout)) == key;
    let mut location =
        Location { mount: Some(first.clone()), is_shared: true, ..Location::default() };
    let wanted = below.first().map(|name| fold(name));
    // Most requests are for an item whose name is stored, and need no search for the others.
    if let Some(folder) = stored_folder(tables, viewer)? {
        if !is_named(&folder) {
            return Ok(None);
        }
        let mut names = folder.items.into_iter();
        if let Some((id, name)) = names.find(|(_, name)| Some(fold(name)) == wanted) {
            if let Some(chain) = Chain::of(tables, viewer.tenant(), id)?
                && shared_item::is_topmost(tables, viewer, &chain)?
            {
                enter_shared_item(tables, viewer, (&name, &chain), &below[1..], &mut location)?;
            }
            return Ok(Some(location));
        }
    }
    let shared = SharedItems::in_tree(tables, viewer)?;
    let Some(shared) = shared.filter(|shared| is_named(&shared.folder)) else { return Ok(None) };
    if below.is_empty() {
        let (folder, items) = shared_entries(tables, viewer, layout, &shared)?;
        (location.entry, location.mounts) = (Some(folder), items);
    } else if let Some((name, chain)) = shared.items.iter().find(|it| Some(fold(&it.0)) == wanted) {
        enter_shared_item(tables, viewer, (name, chain), &below[1..], &mut location)?;
    }
    Ok(Some(Location { unnamed_items: shared.unnamed, ..location }))
}

/// Fills in what is at a path below a shared item, or the item itself if the path is empty.
fn enter_shared_item(
    tables: &dyn Reader,
    viewer: &Viewer,
    (name, chain): (&str, &Chain),
    path: &[String],
    location: &mut Location,
) -> Result<(), Denied> {
    let ((item, row), share, depth) = (&chain.items[0], chain.share_id, chain.items.len());
    let parent = ParentRef { share, parent: row.parent };
    location.shared_mount =
        Some(SharedMount { item: *item, parent, name: row.name.to_string(), depth });
    let Some((_, above)) = path.split_last() else {
        location.entry = Some(shared_item_entry(tables, viewer, name, chain)?);
        return Ok(());
    };
    let find = |path: &[String]| -> Result<Option<ItemId>, Denied> {
        match path::resolve_below(tables, viewer, share, Some(*item), &path.join("/")) {
            // What is behind an unreadable folder is a shared item of its own, and has no second
            // path.
            Ok(Resolved::Item(view)) => {
                Ok(view.path.iter().rev().take(path.len()).all(Option::is_some).then_some(view.id))
            }
            Ok(Resolved::Root(_)) | Err(Denied::Refused(Refusal::NotFound(_))) => Ok(None),
            Err(other) => Err(other),
        }
    };
    if let Some(id) = find(path)? {
        let found = denied::live(tables, viewer, id)?;
        location.parent = Some(ParentRef { share, parent: found.items[0].1.parent });
        location.entry = Some(chain_entry(tables, viewer, &found)?);
    } else if let Some(ItemId::Folder(id)) = find(above)? {
        location.parent = Some(ParentRef { share, parent: Some(id) });
    }
    Ok(())
}

fn folder_name(folder: &SharedFolder, layout: Layout) -> &str {
    if layout == Layout::Home { &folder.home_name } else { &folder.name }
}

/// Returns the entries of the folder of shared items, and of the items in it.
fn shared_entries(
    tables: &dyn Reader,
    viewer: &Viewer,
    layout: Layout,
    shared: &SharedItems,
) -> Result<(Entry, Vec<Entry>), TableError> {
    let name = folder_name(&shared.folder, layout).to_owned();
    let mut folder = Entry::virtual_folder(EntryKind::SharedFolder, name);
    let (mut hasher, mut items) = (Sha256Hasher::new(), Vec::new());
    for (name, chain) in &shared.items {
        let item = shared_item_entry(tables, viewer, name, chain)?;
        // A file's tag covers neither its time nor the viewer's permissions.
        let state = (item.target, name, item.tag, item.revision, item.mask);
        let state = postcard::to_extend(&state, Vec::new())
            .map_err(|_| TableError::Invariant("a shared item cannot be encoded"))?;
        hasher.update(&state);
        folder.modified_at = folder.modified_at.max(item.modified_at);
        items.push(item);
    }
    if items.is_empty() {
        // Nextcloud's client reports a time of zero as an error.
        folder.modified_at = shared.folder.created_at;
    }
    (folder.created_at, folder.tag) = (shared.folder.created_at, truncate(hasher));
    Ok((folder, items))
}

pub(super) fn shared_item_entry(
    tables: &dyn Reader,
    viewer: &Viewer,
    name: &str,
    chain: &Chain,
) -> Result<Entry, TableError> {
    let entry = chain_entry(tables, viewer, chain)?;
    Ok(Entry { kind: EntryKind::SharedItem, name: name.to_owned(), ..entry })
}

fn root(
    tables: &dyn Reader,
    viewer: &Viewer,
    layout: Layout,
    top: &Top,
) -> Result<Location, Denied> {
    let mut entry = match &top.home {
        Some(home) => share_entry(tables, viewer, home, String::new())?,
        None => Entry::virtual_folder(EntryKind::Ordinary, String::new()),
    };
    let mut location = Location { has_new_names: top.has_new_names, ..Location::default() };
    for mount in &top.mounts {
        location.mounts.push(mount_entry(tables, viewer, mount)?);
    }
    if let Some(shared) = SharedItems::in_tree(tables, viewer)? {
        let (folder, items) = shared_entries(tables, viewer, layout, &shared)?;
        location.mounts.push(folder);
        (location.shared_items, location.unnamed_items) = (items, shared.unnamed);
    }
    let mut hasher = Sha256Hasher::new();
    hasher.update(&entry.tag.to_be_bytes());
    for mount in &location.mounts {
        hasher.update(&mount.tag.to_be_bytes());
        hasher.update(mount.name.as_bytes());
        entry.modified_at = entry.modified_at.max(mount.modified_at);
    }
    entry.tag = truncate(hasher);
    let incarnation = top.home.as_ref().map(|home| home.share.incarnation);
    Ok(Location { entry: Some(entry), incarnation, ..location })
}

/// Returns the readable children among the next `limit` of a folder, in name order. Requires READ.
///
/// A page also has the children that were renamed since the previous one. They might otherwise be
/// on no page, and a sync client would delete them. The caller removes duplicates.
///
/// # Errors
/// Refused if the folder is gone, in the trash, or not readable.
pub fn children(
    tables: &dyn Reader,
    viewer: &Viewer,
    folder: ParentRef,
    (cursor, limit): (Option<EntryCursor>, usize),
    with_properties: bool,
) -> Result<EntryPage, Denied> {
    let chain = match folder.parent {
        Some(id) => denied::live(tables, viewer, ItemId::Folder(id))?,
        None => denied::readable_root(tables, viewer, folder.share)?,
    };
    if chain.share_id != folder.share || chain.is_trashed() {
        return Err(Refusal::NotFound(ResourceKind::Folder).into());
    }
    let tenant = viewer.tenant();
    let (filter, scope) =
        (FolderFilter::of(tables, viewer, &chain)?, scope(tables, viewer, &chain)?);
    let (ids, next) = page_ids(tables, tenant, folder, cursor, limit)?;
    let mut entries = Vec::with_capacity(ids.len());
    for id in ids {
        let item = table::get::<Items>(tables, &(tenant, id))?.filter(|item| {
            (item.share, item.parent, item.state) == (folder.share, folder.parent, ItemState::Live)
        });
        let Some(item) = item else { continue };
        let verdict = filter.verdict(tables, id, &item)?;
        if !verdict.mask().contains(Permission::Read) {
            continue;
        }
        if verdict.is_override(Permission::Read) {
            viewer.note_below(chain.target());
        }
        let (row, mask) = ((id, item), verdict.mask());
        entries.push(item_entry(tables, viewer, &scope, row, mask, with_properties)?);
    }
    Ok(EntryPage { entries, next })
}

fn page_ids(
    tables: &dyn Reader,
    tenant: TenantId,
    ParentRef { share, parent }: ParentRef,
    cursor: Option<EntryCursor>,
    limit: usize,
) -> Result<(Vec<ItemId>, Option<EntryCursor>), TableError> {
    let mut ids = Vec::new();
    if let Some(cursor) = &cursor {
        let from = (tenant, share, cursor.change + 1);
        table::scan_from::<Changes>(tables, &(tenant, share), &from, &mut |_, change| {
            if let Target::Item(id) = change.target
                && change.parent == parent
                && change.old.is_some()
            {
                ids.push(id);
            }
            ControlFlow::Continue(())
        })?;
    }
    let start = cursor.map(|cursor| (tenant, share, parent, cursor.name));
    let prefix = (tenant, share, parent);
    let mut rows =
        table::range::read::<Children>(tables, &prefix, start.as_ref(), false, limit + 1)?;
    let next = if rows.len() > limit { rows.pop() } else { None };
    ids.extend(rows.into_iter().map(|(_, child)| child.item));
    let change = table::get::<ShareFeeds>(tables, &(tenant, share))?.unwrap_or_default().last;
    Ok((ids, next.map(|(key, _)| EntryCursor { name: key.3, change })))
}

/// What decides, apart from the changes below a folder, what the viewer sees in it.
#[derive(Debug, Default)]
struct Scope {
    /// The share, its incarnation (changed by a restore), and the viewer's roles in it.
    context: Vec<u8>,
    /// The last change of permissions or location of the folder or an ancestor.
    access_changed: u64,
}

impl Scope {
    fn tag(&self, access_changed: u64, stamp: u64) -> u128 {
        let mut hasher = Sha256Hasher::new();
        hasher.update(&self.context);
        hasher.update(&self.access_changed.max(access_changed).to_be_bytes());
        hasher.update(&stamp.to_be_bytes());
        truncate(hasher)
    }
}

fn scope(tables: &dyn Reader, viewer: &Viewer, folder: &Chain) -> Result<Scope, TableError> {
    let (tenant, share) = (viewer.tenant(), folder.share_id);
    let mut context = share.to_bytes().to_vec();
    context.extend(folder.share.incarnation.to_be_bytes());
    // An older copy gives the stamps of its lost changes to other ones.
    context.extend(restore::history_salt(tables)?.into_iter().flat_map(u64::to_be_bytes));
    // Memberships expire, and roles and groups change, without a change in this share.
    let roles = crate::access::roles(tables, viewer, share)?;
    let principals: Vec<_> = viewer.principals().collect();
    let rights = (roles, principals, viewer.bypasses_acls(), viewer.actor().scopes());
    let context = postcard::to_extend(&rights, context)
        .map_err(|_| TableError::Invariant("a viewer's roles cannot be encoded"))?;
    let mut access_changed = 0;
    let ancestors = folder.items.iter().map(|(id, _)| Target::Item(*id));
    for target in ancestors.chain([Target::Share(share)]) {
        let row = table::get::<VisibilityChanges>(tables, &(tenant, share, target))?;
        access_changed = access_changed.max(row.unwrap_or_default().last());
    }
    Ok(Scope { context, access_changed })
}

/// Returns the entry of an item, given with its chain of ancestors.
pub(super) fn chain_entry(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Entry, TableError> {
    let (id, item) = chain.items[0].clone();
    let scope = match id {
        ItemId::Folder(_) => scope(tables, viewer, &chain.parent())?,
        ItemId::File(_) => Scope::default(),
    };
    item_entry(tables, viewer, &scope, (id, item), viewer.mask(tables, chain)?, true)
}

fn item_entry(
    tables: &dyn Reader,
    viewer: &Viewer,
    scope: &Scope,
    (id, item): (ItemId, Item),
    mask: PermissionSet,
    with_properties: bool,
) -> Result<Entry, TableError> {
    let (tenant, target) = (viewer.tenant(), Target::Item(id));
    let (tag, modified_at, file) = match (id, item.body) {
        (_, Body::File(file)) => {
            let tag = u128::from_be_bytes(file.version_id.to_bytes());
            (tag, file.client_modified_at.unwrap_or(item.modified_at), Some(file))
        }
        (ItemId::Folder(folder), Body::Folder) => {
            let stamp = table::get::<FolderStamps>(tables, &(tenant, folder))?.unwrap_or_default();
            let changes = table::get::<VisibilityChanges>(tables, &(tenant, item.share, target))?;
            let tag = scope.tag(changes.unwrap_or_default().last(), stamp.index);
            // With the id, a folder that replaces another never has the same tag.
            (tag ^ u128::from_be_bytes(folder.to_bytes()), stamp.at.max(item.modified_at), None)
        }
        (ItemId::File(_), Body::Folder) => {
            return Err(TableError::Invariant("a file's row is a folder's"));
        }
    };
    let properties = match with_properties {
        true => table::get::<ItemProperties>(tables, &(tenant, target))?.unwrap_or_default(),
        false => Properties::default(),
    };
    Ok(Entry {
        kind: EntryKind::Ordinary,
        target: Some(target),
        share: Some(item.share),
        name: item.name.as_str().to_owned(),
        mask,
        owner: Some(item.owner),
        created_at: item.created_at,
        modified_at,
        tag,
        revision: item.revision,
        file,
        properties,
    })
}

pub(super) fn mount_entry(
    tables: &dyn Reader,
    viewer: &Viewer,
    mount: &Mount,
) -> Result<Entry, TableError> {
    share_entry(tables, viewer, &mount.root, mount.name.clone())
}

pub(super) fn share_entry(
    tables: &dyn Reader,
    viewer: &Viewer,
    root: &Chain,
    name: String,
) -> Result<Entry, TableError> {
    let (tenant, share) = (viewer.tenant(), root.share_id);
    let feed = table::get::<ShareFeeds>(tables, &(tenant, share))?.unwrap_or_default();
    let last = table::get::<Changes>(tables, &(tenant, share, feed.last))?;
    let properties = table::get::<ItemProperties>(tables, &(tenant, root.target()))?;
    Ok(Entry {
        kind: EntryKind::Ordinary,
        target: Some(root.target()),
        share: Some(share),
        name,
        mask: viewer.mask(tables, root)?,
        owner: None,
        created_at: root.share.created_at,
        modified_at: last.map_or(root.share.modified_at, |change| change.at),
        tag: scope(tables, viewer, root)?.tag(0, feed.last),
        revision: 0,
        file: None,
        properties: properties.unwrap_or_default(),
    })
}

fn truncate(hasher: Sha256Hasher) -> u128 {
    let digest = hasher.finish().0;
    u128::from_be_bytes(*digest.first_chunk().expect("a digest has 32 bytes"))
}
