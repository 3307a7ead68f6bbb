//! Converts stored files and folders to API types.

use api_ops::meta::outcome::ItemView;
use api_ops::meta::table::item::{Body, Checksum, File as FileRow, Item as Row, ItemId};
use api_ops::meta::table::people::Principal;
use api_ops::meta::table::share::Share;
use api_types::v1::attribute::Attributes;
use api_types::v1::files::{ChecksumStatus, File};
use api_types::v1::folders::{Folder, ROOT};
use api_types::v1::sync::{SnapshotFile, SnapshotFolder, SnapshotItem};
use api_types::v1::{Item, ResourceType};
use api_types::{Hash, Time};
use node_base::{ShareId, TenantId};

use super::attribute::attributes;

/// Replaces the names in a path that the caller may not read.
const HIDDEN: &str = "…";

pub fn item_id(id: ItemId) -> String {
    match id {
        ItemId::Folder(folder) => folder.to_string(),
        ItemId::File(file) => file.to_string(),
    }
}

pub const fn item_type(id: ItemId) -> ResourceType {
    match id {
        ItemId::Folder(_) => ResourceType::Folder,
        ItemId::File(_) => ResourceType::File,
    }
}

/// A path from the share's root, with a leading slash.
pub fn path(names: &[Option<String>]) -> String {
    let parts = names.iter().flat_map(|name| ["/", name.as_deref().unwrap_or(HIDDEN)]);
    let mut path = String::with_capacity(parts.clone().map(str::len).sum());
    path.extend(parts);
    if path.is_empty() { "/".to_owned() } else { path }
}

/// Returns a file's media type: the stored one or, if that says nothing, the one that its name
/// implies. Deriving it on every read also covers renamed files and those stored by older releases.
pub fn media_type<'a>(stored: &'a str, name: &str) -> &'a str {
    if stored != "application/octet-stream" {
        return stored;
    }
    mime_guess::from_path(name).first_raw().unwrap_or(stored)
}

pub fn checksum(checksum: Checksum) -> (Option<Hash>, ChecksumStatus) {
    match checksum {
        Checksum::Unknown => (None, ChecksumStatus::Pending),
        Checksum::Pending(hash) => (Some(Hash(hash)), ChecksumStatus::Pending),
        Checksum::Verified(hash) => (Some(Hash(hash)), ChecksumStatus::Verified),
        Checksum::Mismatch(hash) => (Some(Hash(hash)), ChecksumStatus::Mismatch),
    }
}

/// Returns `None` if the caller may not read the item, as in an upload-only folder.
pub fn item(tenant: TenantId, view: &ItemView) -> Option<Item> {
    let row = view.item.as_ref()?;
    Some(match &row.body {
        Body::Folder => Item::Folder(folder(tenant, view, row)),
        Body::File(body) => Item::File(file(tenant, view, row, body)),
    })
}

/// Like [`item`], with only the fields that a sync client needs.
pub fn snapshot_item(view: &ItemView) -> Option<SnapshotItem> {
    let row = view.item.as_ref()?;
    let (id, name) = (item_id(view.id), row.name.as_str().to_owned());
    let parent_id = row.parent.map(|parent| parent.to_string());
    Some(match &row.body {
        Body::Folder => SnapshotItem::Folder(SnapshotFolder { id, parent_id, name }),
        Body::File(body) => SnapshotItem::File(SnapshotFile {
            id,
            folder_id: parent_id,
            name,
            size: body.size,
            checksum_sha256: checksum(body.checksum).0,
            version: body.version,
            version_id: body.version_id.to_string(),
            created_by: row.created_by.to_string(),
            modified_by: row.modified_by.to_string(),
            client_modified_at: body.client_modified_at.map(Time),
            executable: body.executable,
        }),
    })
}

/// A share's root, presented as a folder with the share's name and owner.
pub fn root_folder(tenant: TenantId, id: ShareId, share: &Share) -> Folder {
    Folder {
        id: ROOT.to_owned(),
        tenant_id: tenant.to_string(),
        share_id: id.to_string(),
        parent_id: None,
        name: share.name.clone(),
        path: path(&[]),
        owner_id: principal_id(share.owner),
        created_by: share.created_by.to_string(),
        created_at: Time(share.created_at),
        modified_at: Time(share.modified_at),
        is_deleted: false,
        sender: None,
        attributes: Attributes::default(),
    }
}

fn folder(tenant: TenantId, view: &ItemView, row: &Row) -> Folder {
    Folder {
        id: item_id(view.id),
        tenant_id: tenant.to_string(),
        share_id: row.share.to_string(),
        parent_id: row.parent.map(|parent| parent.to_string()),
        name: row.name.as_str().to_owned(),
        path: path(&view.path),
        owner_id: row.owner.to_string(),
        created_by: row.created_by.to_string(),
        created_at: Time(row.created_at),
        modified_at: Time(row.modified_at),
        is_deleted: view.is_deleted,
        sender: None,
        attributes: attributes(view.attributes.clone()),
    }
}

fn file(tenant: TenantId, view: &ItemView, row: &Row, body: &FileRow) -> File {
    let (checksum_sha256, checksum_status) = checksum(body.checksum);
    File {
        id: item_id(view.id),
        tenant_id: tenant.to_string(),
        share_id: row.share.to_string(),
        folder_id: row.parent.map(|parent| parent.to_string()),
        name: row.name.as_str().to_owned(),
        path: path(&view.path),
        mime_type: media_type(&body.mime_type, row.name.as_str()).to_owned(),
        size: body.size,
        checksum_sha256,
        checksum_status,
        version: body.version,
        version_id: body.version_id.to_string(),
        owner_id: row.owner.to_string(),
        created_by: row.created_by.to_string(),
        created_at: Time(row.created_at),
        modified_by: row.modified_by.to_string(),
        modified_at: Time(row.modified_at),
        client_modified_at: body.client_modified_at.map(Time),
        executable: body.executable,
        is_deleted: view.is_deleted,
        vectorized_at: None,
        sender: None,
        attributes: attributes(view.attributes.clone()),
    }
}

pub fn principal_id(principal: Principal) -> String {
    match principal {
        Principal::User(user) => user.to_string(),
        Principal::Group(group) => group.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::path;

    #[test]
    fn a_path_hides_the_names_that_its_reader_may_not_know() {
        let name = |text: &str| Some(text.to_owned());
        assert_eq!(path(&[]), "/");
        assert_eq!(path(&[name("a"), None, name("c.txt")]), "/a/…/c.txt");
    }
}
