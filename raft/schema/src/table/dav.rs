//! What path-based protocols store beside the tree: folder stamps, client-defined properties, and
//! the parts of unfinished uploads. Needs feature level 2.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{
    Duration, FolderId, Sha256, ShareId, TenantId, Timestamp, UploadId, UserId, feature,
};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::item::{ChunkRef, ItemId, Items};
use super::people::Users;
use super::share::Shares;
use super::tables;
use crate::format::{Initial, Upgrade, Upgraded};

/// The most dead properties on one file or folder.
pub const PROPERTIES_MAX: usize = 128;
/// The most bytes in the names and values of one item's dead properties.
pub const PROPERTY_BYTES_MAX: usize = 64 << 10;
/// The most unfinished multipart uploads of one user.
pub const MULTIPART_UPLOADS_MAX: usize = 1_000;
pub const PARTS_MAX: u32 = 100_000;
/// The most chunks in one part: 2 GiB at the minimum chunk size, 8 GiB on average.
pub const PART_CHUNKS_MAX: usize = 32_768;
/// The most bytes in the name of an upload or a part.
pub const UPLOAD_NAME_MAX: usize = 255;
/// How long a multipart upload is kept after its last part arrived.
pub const MULTIPART_IDLE_MAX: Duration = node_base::limits::UPLOAD_IDLE_MAX;
/// The most stored names of one user's shared items. Further items have their id in their name.
pub const SHARED_NAMES_MAX: usize = 5_000;
/// The most former names that stay reserved for one user. The oldest become free first.
pub const FORMER_NAMES_MAX: usize = 1_000;

tables! {
    /// The last change anywhere below a folder. Without a row, there was none at level 2.
    FolderStamps(172, "folder_stamps"): (TenantId, FolderId) => FolderStamp,
        owner Tenant, tenant_archive Exported, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where deleted_with Items[0, 1];
    ItemProperties(173, "item_properties"): (TenantId, Target) => Properties,
        owner Tenant, tenant_archive Exported,
        on_item copy Run(Properties), move Nothing, restore Run(Properties),
        where deleted_with Items[0, 1], deleted_with Shares[0, 1];
    /// By the name that the client chose.
    MultipartUploads(174, "multipart_uploads"): (TenantId, UserId, String) => MultipartUpload,
        owner Tenant, tenant_archive Omitted;
    UploadParts(175, "upload_parts"): (TenantId, UploadId, String) => UploadPart,
        owner Tenant, tenant_archive Omitted;
    /// When to check an upload next: to expire it, or to release the parts of one that has ended.
    MultipartDue(176, "multipart_due"): (Timestamp, TenantId, UploadId) => (UserId, String),
        owner Row(|key, _| key.1), tenant_archive Omitted,
        expires Swept(MultipartUploads) from MultipartUploads;
    /// The folders under which a user's clients know their shares (feature level 3).
    MountNames(177, "mount_names"): (TenantId, UserId) => BTreeMap<ShareId, MountName>,
        owner Tenant, tenant_archive Exported, where child_of Users[0, 1];
    /// When the cluster left level 2, at which folder names were not stored.
    MountNamesSince(178, "mount_names_since"): () => Timestamp,
        owner Cluster, tenant_archive Omitted;
    /// The names under which a user's clients know the user's shared items (feature level 4).
    SharedFolders(760, "shared_folders"): (TenantId, UserId) => SharedFolder,
        in Upgraded<SharedFolder>,
        owner Tenant, tenant_archive Exported, where child_of Users[0, 1];
}

/// One user's folder "Shared with me".
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedFolder {
    /// In the root that lists only shares.
    pub name: String,
    /// In the root that is the personal share, whose own items may have taken `name`.
    pub home_name: String,
    pub created_at: Timestamp,
    /// A name is kept until its item is purged, also while the user has no access.
    pub items: BTreeMap<ItemId, String>,
    /// When a program that mirrors a tree was last refused a deletion in the folder.
    pub refused_at: Option<Timestamp>,
    /// The items whose names the user chose.
    pub renamed: BTreeSet<ItemId>,
    /// Earlier names, oldest first. A client may still use one, and must not reach another item.
    pub former: Vec<(ItemId, String)>,
}

impl SharedFolder {
    /// Returns the name that the user chose for an item.
    pub fn own_name(&self, item: ItemId) -> Option<String> {
        self.items.get(&item).filter(|_| self.renamed.contains(&item)).cloned()
    }
}

/// [`SharedFolder`] at feature level 4.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedFolderV1 {
    name: String,
    home_name: String,
    created_at: Timestamp,
    items: BTreeMap<ItemId, String>,
    refused_at: Option<Timestamp>,
}

impl Upgrade for SharedFolder {
    type Previous = Initial<SharedFolderV1>;
    const LEVEL: u32 = feature::OWN_NAMES;

    fn upgrade(old: SharedFolderV1) -> Self {
        let SharedFolderV1 { name, home_name, created_at, items, refused_at } = old;
        let (renamed, former) = (BTreeSet::new(), Vec::new());
        Self { name, home_name, created_at, items, refused_at, renamed, former }
    }

    fn downgrade(&self) -> Option<SharedFolderV1> {
        (self.renamed.is_empty() && self.former.is_empty()).then(|| {
            let Self { name, home_name, created_at, items, refused_at, .. } = self.clone();
            SharedFolderV1 { name, home_name, created_at, items, refused_at }
        })
    }
}

/// A share's folder name for one user. It is kept until the share is renamed or purged, also while
/// the user has no access, so that it never leads to another share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MountName {
    /// The share's name without a suffix.
    pub plain: String,
    /// In the root that lists only shares.
    pub folder: String,
    /// In the root that is the personal share, whose own items may have taken `folder`.
    pub home_folder: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FolderStamp {
    /// The log index of the change.
    pub index: u64,
    pub at: Timestamp,
}

/// What clients store on a file or folder. The server does not interpret it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Properties {
    /// Dead properties (RFC 4918), ordered by name.
    pub dead: Vec<(PropertyName, String)>,
    pub checksum: Option<ClientChecksum>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PropertyName {
    pub namespace: String,
    pub local: String,
}

/// A checksum in an algorithm that a client chose, such as `SHA1:…`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientChecksum {
    /// The content that it describes. It does not apply once the file has another.
    pub content: Sha256,
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MultipartUpload {
    pub id: UploadId,
    pub parts: u32,
    /// The total size of the parts.
    pub bytes: u64,
    pub active_at: Timestamp,
}

impl MultipartUpload {
    pub fn expires_at(&self) -> Timestamp {
        self.active_at.after(MULTIPART_IDLE_MAX)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UploadPart {
    pub received_at: Timestamp,
    /// The row holds one reference to each. They count toward no share.
    pub chunks: Vec<ChunkRef>,
}

impl UploadPart {
    pub fn size(&self) -> u64 {
        self.chunks.iter().map(|chunk| u64::from(chunk.size)).sum()
    }
}
