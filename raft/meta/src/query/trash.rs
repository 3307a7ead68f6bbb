//! Lists a share's trash for one viewer. The share's admins also see its *second stage*: items that
//! other users have purged or moved away, which are retained so that admins can restore them.

use node_base::{Name, NamePolicy, Permission, ShareId, TenantId, UserId, feature};
use raft_schema::chain::Chain;
use raft_schema::outcome::{ItemView, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Body, Checksum, File, Item, ItemId, Trash, TrashByAge};
use raft_schema::table::second_stage::{LeftTrash, RemovalCause, RetainedByAge, RetainedItems};
use raft_schema::tables::{Reader, TableError};

use super::feed::{ReaderAccess, Visibility};
use super::page::{Page, Pager};
use super::{Denied, item, second_stage};
use crate::access::{self, FilterCache, Viewer};

#[derive(Debug, Clone, PartialEq)]
pub struct TrashItem {
    pub view: ItemView,
    /// Present for an item in the second stage.
    pub cause: Option<RemovalCause>,
    /// The viewer can restore the item but not read it, so the view is a placeholder.
    pub is_restricted: bool,
}

/// Like [`entries`], with only the views.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
    offset: u64,
    limit: u32,
) -> Result<Page<ItemView>, Denied> {
    let Page { items, total } = entries(tables, viewer, share, offset, limit)?;
    Ok(Page { items: items.into_iter().map(|item| item.view).collect(), total })
}

/// Returns a page of what was itself deleted and the viewer may read, most recent first. The
/// share's admins also get everything that other users have removed.
///
/// # Errors
/// Refused when the viewer can read nothing in the share.
pub fn entries(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
    offset: u64,
    limit: u32,
) -> Result<Page<TrashItem>, Denied> {
    let tenant = viewer.tenant();
    let root = Chain::root(tables, tenant, share)?.ok_or(Refusal::NotFound(ResourceKind::Share))?;
    if ReaderAccess::new(tables, viewer).root(&root)?.visibility == Visibility::Nothing {
        return Err(Refusal::NotFound(ResourceKind::Share).into());
    }
    let is_admin = access::administers_share(tables, viewer, &root)?
        && table::level::active(tables)? >= feature::SECOND_STAGE;
    let (mut memo, mut keys) = (FilterCache::new(viewer), Vec::new());
    if is_admin {
        keys = table::some::<RetainedByAge>(tables, &(tenant, share), usize::MAX)?;
    }
    let is_undoable = |id| -> Result<bool, TableError> {
        let deletion = table::get::<Trash>(tables, &(tenant, share, id))?;
        deletion.map_or(Ok(false), |it| second_stage::is_undoable(tables, viewer, &root, it.by))
    };
    for key in table::some::<TrashByAge>(tables, &(tenant, share), usize::MAX)? {
        if let Some(mask) = memo.mask(tables, key.3)?
            && (mask.contains(Permission::Read) || (is_admin && is_undoable(key.3)?))
        {
            keys.push(key);
        }
    }
    keys.sort_unstable();
    let mut pager = Pager::new(offset, limit);
    keys.into_iter().rev().for_each(|key| pager.push(key.3));
    let Page { items, total } = pager.page();
    let items = items.into_iter().map(|id| entry(tables, viewer, id)).collect::<Result<_, _>>()?;
    Ok(Page { items, total })
}

/// Returns an item's revision, unless a moved folder has left it, or a folder above it, behind.
/// It checks no permission.
pub fn revision_unless_left_behind(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
) -> Result<Option<u64>, TableError> {
    let Some(chain) = Chain::of(tables, tenant, id)? else { return Ok(None) };
    for (id, _) in &chain.items {
        if table::has::<LeftTrash>(tables, &(tenant, *id))? {
            return Ok(None);
        }
    }
    Ok(chain.item().map(|item| item.revision))
}

fn entry(tables: &dyn Reader, viewer: &Viewer, id: ItemId) -> Result<TrashItem, TableError> {
    let found = second_stage::chain_as_trashed(tables, viewer, id)?;
    let (chain, may_read) = found.ok_or(TableError::Invariant("a trashed item is missing"))?;
    if viewer.bypasses_acls() && viewer.verdict(tables, &chain)?.is_override(Permission::Read) {
        viewer.note_below(Target::Share(chain.share_id));
    }
    let view = match may_read {
        true => item::view(tables, viewer, &chain)?,
        false => placeholder(id, &chain.items[0].1),
    };
    let cause = table::get::<RetainedItems>(tables, &(viewer.tenant(), id))?.map(|row| row.cause);
    Ok(TrashItem { view, cause, is_restricted: !may_read })
}

/// Returns a view that says nothing about an item's name, folder, authors or content.
fn placeholder(id: ItemId, row: &Item) -> ItemView {
    let name = Name::new("Restricted item", NamePolicy::Any).expect("the name is valid");
    let body = match id {
        ItemId::Folder(_) => Body::Folder,
        ItemId::File(_) => Body::File(File {
            mime_type: "application/octet-stream".to_owned(),
            version: 1,
            version_id: 0.into(),
            size: 0,
            checksum: Checksum::Unknown,
            client_modified_at: None,
            executable: false,
        }),
    };
    let (path, owner) = (vec![Some(name.as_str().to_owned())], UserId::from(0));
    let item =
        Item { parent: None, name, body, owner, created_by: owner, modified_by: owner, ..*row };
    ItemView { item: Some(item), path, ..ItemView::id_only(id, true) }
}
