//! Converts change feed entries, already filtered for their reader, to API types.

use api_ops::meta::query::feed::FeedEntry;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::change::ChangeKind;
use api_ops::meta::table::item::ItemId;
use api_types::Time;
use api_types::v1::ResourceType;
use api_types::v1::sync::{Change, ChangeMetadata, ChangeType};
use node_base::TenantId;

use super::item::{checksum, item_id, item_type, media_type, path};

/// The author of a change that no user made.
const SYSTEM_AUTHOR: &str = "system";

pub fn change(tenant: TenantId, entry: &FeedEntry) -> Change {
    let (resource_type, resource_id) = resource(entry.target);
    Change {
        id: entry.id.to_string(),
        seq: entry.number,
        tenant_id: tenant.to_string(),
        share_id: entry.share.to_string(),
        resource_type,
        resource_id,
        change_type: change_type(entry.kind),
        changed_by: entry.by.map_or_else(|| SYSTEM_AUTHOR.to_owned(), |user| user.to_string()),
        device_id: entry.device.as_ref().map(ToString::to_string),
        changed_at: Time(entry.at),
        old_path: entry.old_path.as_deref().map(path),
        new_path: entry.new_path.as_deref().map(path),
        parent_id: entry.parent.map(|parent| parent.to_string()),
        name: entry.name.as_ref().map(|name| name.as_str().to_owned()),
        version_id: entry.version.map(|version| version.to_string()),
        metadata: metadata(entry),
        subtree: entry.subtree,
        attributes: super::attribute::attributes(entry.attributes.clone()),
        attributes_only: entry.kind == ChangeKind::Attributes,
    }
}

/// Returns the type and id of a share or item.
pub fn resource(target: Target) -> (ResourceType, String) {
    match target {
        Target::Share(share) => (ResourceType::Share, share.to_string()),
        Target::Item(id) => (item_type(id), item_id(id)),
    }
}

pub const fn change_type(kind: ChangeKind) -> ChangeType {
    match kind {
        ChangeKind::Created => ChangeType::Created,
        ChangeKind::Updated | ChangeKind::Attributes => ChangeType::Updated,
        ChangeKind::Deleted => ChangeType::Deleted,
        ChangeKind::Moved => ChangeType::Moved,
        ChangeKind::Renamed => ChangeType::Renamed,
        ChangeKind::Restored => ChangeType::Restored,
        ChangeKind::Permissions => ChangeType::Permissions,
    }
}

/// Returns `None` unless the entry is a file whose content the reader may see.
fn metadata(entry: &FeedEntry) -> Option<ChangeMetadata> {
    let Target::Item(ItemId::File(_)) = entry.target else { return None };
    let name = entry.name.as_ref().map_or("", |name| name.as_str());
    entry.version.map(|_| ChangeMetadata {
        size: entry.size,
        mime_type: entry.mime_type.as_deref().map(|stored| media_type(stored, name).to_owned()),
        checksum_sha256: entry.checksum.and_then(|known| checksum(known).0),
        client_modified_at: entry.client_modified_at.map(Time),
        executable: entry.executable,
    })
}
