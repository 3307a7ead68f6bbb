//! Converts items for responses. A caller who may write an item but not read it, as in an
//! upload-only folder, gets only its id.

use api_ops::meta::outcome::ItemView;
use api_ops::meta::query::version::NumberedVersion;
use api_types::Time;
use api_types::v1::Item;
use api_types::v1::files::File;
use api_types::v1::folders::Folder;
use api_types::v1::versions::Version;
use node_base::TenantId;
use serde::Serialize;
use utoipa::ToSchema;

use super::item::{checksum, item, item_id};

/// An item, or only its id if the caller lacks READ.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
#[serde(untagged)]
pub enum Seen<T> {
    Whole(T),
    Only { id: String },
}

pub fn folder(tenant: TenantId, view: &ItemView) -> Seen<Folder> {
    match item(tenant, view) {
        Some(Item::Folder(folder)) => Seen::Whole(folder),
        _ => Seen::Only { id: item_id(view.id) },
    }
}

pub fn file(tenant: TenantId, view: &ItemView) -> Seen<File> {
    match item(tenant, view) {
        Some(Item::File(file)) => Seen::Whole(file),
        _ => Seen::Only { id: item_id(view.id) },
    }
}

pub fn any(tenant: TenantId, view: &ItemView) -> Seen<Item> {
    item(tenant, view).map_or_else(|| Seen::Only { id: item_id(view.id) }, Seen::Whole)
}

/// Returns the revision for the ETag, or 0 if the caller may not read the item.
pub fn revision(view: &ItemView) -> u64 {
    view.item.as_ref().map_or(0, |item| item.revision)
}

pub fn version(NumberedVersion { number, version, .. }: &NumberedVersion) -> Version {
    Version {
        id: version.id.to_string(),
        version_number: *number,
        size: version.size,
        checksum_sha256: checksum(version.checksum).0,
        created_by: version.created_by.to_string(),
        created_at: Time(version.created_at),
        sender: None,
    }
}
