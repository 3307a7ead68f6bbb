//! The file tree: items (files and folders), versions, manifests (lists of chunks) and the trash.
//!
//! An item stores only its parent, so moving or trashing a folder rewrites no descendant.

use node_base::{
    FileId, FolderId, Name, Sha256, ShareId, TenantId, Timestamp, UploadId, UserId, VersionId,
};
use serde::{Deserialize, Serialize};

use super::key::{KeyReader, Part};
use super::share::Shares;
use super::tables;

tables! {
    Items(30, "items"): (TenantId, ItemId) => Item,
        owner Tenant, tenant_archive Exported, on_item copy BuiltIn, move BuiltIn, restore BuiltIn;
    /// A folder's live children by case-folded name. Orders listings, and keeps names unique.
    Children(31, "children"): (TenantId, ShareId, Parent, String) => Child,
        owner Tenant, tenant_archive Exported, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where child_of Shares[0, 1];
    /// By number, oldest first.
    Versions(32, "versions"): (TenantId, FileId, u32) => Version,
        owner Tenant, tenant_archive Exported, on_item copy BuiltIn, move Nothing, restore BuiltIn,
        where child_of Items[0, 1];
    /// The deleted items, without their descendants.
    Trash(33, "trash"): (TenantId, ShareId, ItemId) => Trashed,
        owner Tenant, tenant_archive Rebuilt, on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of Shares[0, 1], child_of Items[0, 2];
    /// Subtrees that are being permanently deleted, in bounded steps.
    Purges(34, "purges"): (TenantId, ItemId) => (),
        owner Tenant, tenant_archive Rebuilt, on_item copy Nothing, move Nothing, restore Nothing,
        where child_of Items[0, 1];
    /// Manifests too long for a version's row, shared by reference count.
    Manifests(35, "manifests"): (TenantId, UploadId) => Manifest,
        owner Tenant, tenant_archive Exported;
    ManifestPages(36, "manifest_pages"): (TenantId, UploadId, u32) => ManifestPage,
        owner Tenant, tenant_archive Exported, where child_of Manifests[0, 1];
    /// Children that are in the trash, by the folder they were in: `include_deleted` lists them.
    TrashedChildren(37, "trashed_children"): (TenantId, ShareId, Parent, ItemId) => (),
        owner Tenant, tenant_archive Rebuilt, on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of Shares[0, 1], child_of Items[0, 3];
    /// Lets a move check the limits on depth and path length without a walk. An upper bound, which
    /// grows with each addition. A folder that was always empty has no row.
    Extents(38, "extents"): (TenantId, FolderId) => Extent,
        owner Tenant, tenant_archive Exported, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where deleted_with Items[0, 1];
    TrashByAge(39, "trash_by_age"): (TenantId, ShareId, Timestamp, ItemId) => (),
        owner Tenant, tenant_archive Rebuilt, expires Swept(Trash) from Items,
        on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of Shares[0, 1], child_of Items[0, 3];
    /// Old versions, by the time at which they were replaced.
    VersionsByAge(45, "versions_by_age"): (TenantId, ShareId, Timestamp, FileId, u32) => (),
        owner Tenant, tenant_archive Rebuilt, expires Swept(Versions) from Versions,
        on_item copy Nothing, move BuiltIn, restore BuiltIn,
        where child_of Shares[0, 1], child_of Versions[0, 3, 4];
    /// Versions whose checksum is still to be computed or verified. A row may outlive its version.
    UnverifiedVersions(47, "unverified"): (TenantId, FileId, u32) => (),
        owner Tenant, tenant_archive Exported, on_item copy BuiltIn, move Nothing, restore BuiltIn;
    /// The share at which each maintenance sweep continues.
    Sweeps(46, "sweeps"): (u8,) => (TenantId, ShareId),
        owner Row(|_, row| row.0), tenant_archive Omitted;
}

/// The longest path below a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Extent {
    /// Includes this folder.
    pub levels: u32,
    /// The length of the names below this folder, each with a separator.
    pub bytes: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ItemId {
    Folder(FolderId),
    File(FileId),
}

impl Part for ItemId {
    const NAMES_ITEM: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Folder(folder) => (bytes.push(0), bytes.extend(folder.to_bytes())),
            Self::File(file) => (bytes.push(1), bytes.extend(file.to_bytes())),
        };
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        match (reader.array()?, reader.array()?) {
            ([0], id) => Some(Self::Folder(FolderId::from_bytes(id))),
            ([1], id) => Some(Self::File(FileId::from_bytes(id))),
            _ => None,
        }
    }
}

/// `None` is the share's root.
pub type Parent = Option<FolderId>;

impl Part for Parent {
    const NAMES_ITEM: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        // No folder has the id zero: an id starts with the time it was made.
        bytes.extend(self.map_or([0; 16], FolderId::to_bytes));
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        let bytes = reader.array()?;
        Some((bytes != [0; 16]).then(|| FolderId::from_bytes(bytes)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    pub share: ShareId,
    pub parent: Parent,
    pub name: Name,
    pub owner: UserId,
    pub created_by: UserId,
    pub created_at: Timestamp,
    pub modified_by: UserId,
    /// Changes with the content or the name.
    pub modified_at: Timestamp,
    /// The log index of the last change of any kind: the `ETag` of metadata.
    pub revision: u64,
    pub state: ItemState,
    /// Whether it has entries of its own in [`super::acl::Acls`].
    pub has_own_entries: bool,
    pub inherits: bool,
    pub body: Body,
}

impl Item {
    /// Returns whether its permissions may differ from those of its siblings.
    pub fn has_own_acl(&self) -> bool {
        self.has_own_entries || !self.inherits
    }

    /// Returns the time that users see: a file's own if it has one, or else `modified_at`.
    pub fn client_time(&self) -> Timestamp {
        match &self.body {
            Body::File(file) => file.client_modified_at.unwrap_or(self.modified_at),
            Body::Folder => self.modified_at,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ItemState {
    Live,
    /// Its descendants stay `Live`, and count as trashed through it.
    Trashed(Trashed),
    /// Gone for every caller. It is being deleted, or is in the
    /// [second-stage trash](super::second_stage).
    Purging,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trashed {
    pub at: Timestamp,
    pub by: UserId,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    Folder,
    File(File),
}

/// A summary of the current version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct File {
    pub mime_type: String,
    pub version: u32,
    pub version_id: VersionId,
    pub size: u64,
    pub checksum: Checksum,
    pub client_modified_at: Option<Timestamp>,
    pub executable: bool,
}

/// The SHA-256 of an entire file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Checksum {
    /// The client sent none, and it has not been computed yet.
    Unknown,
    /// From the client, and not verified yet.
    Pending(Sha256),
    Verified(Sha256),
    /// The computed checksum, which differs from the client's.
    Mismatch(Sha256),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Child {
    pub item: ItemId,
    /// Whether it has its own ACL or does not inherit. A listing evaluates only such children.
    pub own_permissions: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub id: VersionId,
    pub size: u64,
    pub checksum: Checksum,
    pub mime_type: String,
    pub created_by: UserId,
    pub created_at: Timestamp,
    pub client_modified_at: Option<Timestamp>,
    pub executable: bool,
    /// The start of its retention period.
    pub superseded_at: Option<Timestamp>,
    pub content: Content,
}

/// The chunks of a version, in order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    /// At most [`node_base::limits::MANIFEST_PAGE`] of them.
    Inline(Vec<ChunkRef>),
    /// A manifest has the id of the upload session that built it.
    Paged(UploadId),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkRef {
    pub hash: Sha256,
    pub size: u32,
}

/// A paged list of chunks. It holds one reference for each occurrence of a chunk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// The versions, conflicts and sessions that reference it. At zero, its pages are released.
    pub holders: u64,
    pub share: ShareId,
    pub chunks: u64,
    pub size: u64,
    pub pages: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestPage {
    /// Where in the file the page's first chunk begins.
    pub offset: u64,
    /// `None` for a fixed-size chunk that has not arrived.
    pub chunks: Vec<Option<ChunkRef>>,
}

/// Returns `None` for a file.
pub fn folder_of(id: ItemId) -> Parent {
    match id {
        ItemId::Folder(folder) => Some(folder),
        ItemId::File(_) => None,
    }
}
