//! Lists the trash for one viewer. A share's admins also see its *second stage*: items that other
//! users have purged or moved away, which are retained so that admins can restore them.

mod by_age;
mod find;

use std::collections::BTreeSet;

use node_base::{
    Duration, FolderId, Name, NamePolicy, Permission, ShareId, TenantId, Timestamp, UserId, limits,
};
use raft_schema::chain::Chain;
use raft_schema::outcome::ItemView;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{
    Body, Checksum, File, Item, ItemId, ItemState, Items, Parent, Trashed,
};
use raft_schema::table::people::Tenants;
use raft_schema::table::second_stage::{LeftTrash, RemovalCause, RetainedItems};
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use self::by_age::ByAge;
use super::page::{Page, Pager};
use super::{Denied, item, second_stage};
use crate::access::Viewer;

#[derive(Debug, Clone, PartialEq)]
pub struct TrashItem {
    pub view: ItemView,
    /// Present for an item in the second stage.
    pub cause: Option<RemovalCause>,
    /// The viewer can restore the item but not read it, so the view is a placeholder.
    pub is_restricted: bool,
    /// Its own deletion, or that of the folder with which it was deleted.
    pub removal: Trashed,
    /// A legal hold or a retention policy can keep it longer.
    pub kept_until: Timestamp,
}

/// What a listing covers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrashScope {
    /// What was itself deleted, most recent first, in one share or in all of the viewer's. With a
    /// text, the items whose paths have it, also those in deleted folders.
    Deleted {
        share: Option<ShareId>,
        text: Option<String>,
    },
    /// What was deleted together with this folder, by name.
    Contents(FolderId),
    /// The items that have this path below a folder or a share's root, most recent first.
    Path {
        share: ShareId,
        start: Parent,
        path: String,
    },
    Item(ItemId),
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct TrashPage {
    pub items: Vec<TrashItem>,
    pub next_cursor: Option<String>,
}

/// Returns the page of about `limit` items that follows a cursor. Its cost does not depend on the
/// size of the trash, except in a search.
///
/// # Errors
/// Refused when the viewer can read nothing in the share or folder, or the cursor is malformed.
pub fn page(
    tables: &dyn Reader,
    viewer: &Viewer,
    scope: &TrashScope,
    cursor: Option<&str>,
    limit: usize,
) -> Result<TrashPage, Denied> {
    let whole = |items| TrashPage { items, next_cursor: None };
    match scope {
        TrashScope::Deleted { share, text } => {
            let shares = share.map(|share| vec![share]);
            let mut scan = ByAge::new(tables, viewer, shares.as_deref(), cursor)?;
            let mut page = TrashPage::default();
            while let Some(listed) = scan.next()? {
                if page.items.len() >= limit {
                    return Ok(page);
                }
                page.next_cursor = Some(listed.cursor());
                let found = entry(tables, viewer, listed.id)?;
                match text {
                    Some(text) => page.items.extend(find::matches(tables, viewer, found, text)?),
                    None => page.items.push(found),
                }
            }
            Ok(whole(page.items))
        }
        TrashScope::Contents(folder) => find::contents(tables, viewer, *folder, cursor, limit),
        TrashScope::Path { share, start, path } => {
            Ok(whole(find::at_path(tables, viewer, (*share, *start), path)?))
        }
        TrashScope::Item(id) => Ok(whole(Vec::from_iter(find::readable(tables, viewer, *id)?))),
    }
}

/// Like [`page`] for one share, by offset and with a total, for which it reads the whole trash.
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
    let mut scan = ByAge::new(tables, viewer, Some(&[share]), None)?;
    let mut pager = Pager::new(offset, limit);
    while let Some(listed) = scan.next()? {
        pager.push(listed.id);
    }
    let Page { items, total } = pager.page();
    let items = items.into_iter().map(|id| entry(tables, viewer, id)).collect::<Result<_, _>>()?;
    Ok(Page { items, total })
}

/// What emptying the trash deletes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Purgeable {
    /// The first [`limits::SELECTION_MAX`] of them.
    pub items: Vec<ItemId>,
    pub total: u64,
    pub deleted_by_others: u64,
    pub retained: u64,
    pub shares: BTreeSet<ShareId>,
    /// The latest revision among them. What is deleted from now on has a later one.
    pub revision: u64,
}

/// Returns the listed items that the viewer may delete, except those with a later `revision`.
///
/// # Errors
/// Refused when the viewer can read nothing in one of the shares.
pub fn purgeable(
    tables: &dyn Reader,
    viewer: &Viewer,
    shares: Option<&[ShareId]>,
    revision: Option<u64>,
) -> Result<Purgeable, Denied> {
    let (mut scan, mut found) = (ByAge::new(tables, viewer, shares, None)?, Purgeable::default());
    while let Some(listed) = scan.next()? {
        let key = (viewer.tenant(), listed.id);
        let row = table::get_part::<Items, _>(tables, &key, |row| (row.revision, row.state))?;
        let is_due = |row: &(u64, ItemState)| revision.is_none_or(|last| row.0 <= last);
        let Some((revision, state)) = row.filter(|row| listed.may_purge && is_due(row)) else {
            continue;
        };
        let remover = match state {
            ItemState::Trashed(trashed) => Some(trashed.by),
            _ => table::get::<RetainedItems>(tables, &key)?.map(|row| row.removal.by),
        };
        found.items.extend((found.items.len() < limits::SELECTION_MAX).then_some(listed.id));
        found.total += 1;
        found.deleted_by_others += u64::from(remover != Some(viewer.user()));
        found.retained += u64::from(state == ItemState::Purging);
        found.shares.insert(listed.share);
        found.revision = found.revision.max(revision);
    }
    Ok(found)
}

/// Returns how long a share keeps deleted items.
pub fn period(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
) -> Result<Duration, TableError> {
    let days =
        table::get_part::<Tenants, _>(tables, &(tenant,), |row| row.settings.trash_retention_days)?;
    let days = days.ok_or(TableError::Invariant("a share's tenant is missing"))?;
    let own = table::get_part::<Shares, _>(tables, &(tenant, share), |row| {
        row.settings.trash_retention_days
    })?;
    let days = own.flatten().into_iter().fold(days, u32::min);
    Ok(Duration::from_secs(u64::from(days) * 24 * 3600))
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
    let removal = chain.deletion().ok_or(TableError::Invariant("an item is not in the trash"))?;
    let kept_until = removal.at.after(period(tables, viewer.tenant(), chain.share_id)?);
    Ok(TrashItem { view, cause, is_restricted: !may_read, removal, kept_until })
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
