//! Upload sessions and writer leases: the right to write bytes that a later commit will name.

use node_base::{
    ConflictId, FileId, Name, NodeId, Sha256, ShareId, TenantId, Timestamp, UploadId, UserId,
    VersionId, limits,
};
use serde::{Deserialize, Serialize};

use super::item::{Manifests, Parent};
use super::tables;

tables! {
    Uploads(60, "uploads"): (TenantId, UploadId) => Upload, owner Tenant, archive Stays;
    /// Chunks that a session named and that have not arrived.
    Wants(61, "wants"): (TenantId, UploadId, Sha256) => Want, owner Tenant, archive Stays;
    /// Write ids that are open, by their agreed number. A number that is not here is closed.
    Writers(62, "writers"): (u64,) => Writer, owner Row(|_, row| row.tenant()), archive Stays;
    /// When a session is to be looked at next: to expire it, or to forget one that has ended. It
    /// may have been active meanwhile; then the row moves on.
    UploadsDue(63, "uploads_due"): (Timestamp, TenantId, UploadId) => (),
        owner Row(|key, ()| key.1), archive Stays, expires Swept(Uploads) from Uploads;
    /// Manifests that nobody holds any more, with the wants of a session that gave up: to be
    /// released page by page.
    Dropped(64, "dropped"): (TenantId, UploadId) => (),
        owner Tenant, archive Stays, where child_of Manifests[0, 1];
    /// A user's sessions that are open, and what they may come to: no quota counts them yet.
    OpenUploads(65, "open_uploads"): (TenantId, UserId, UploadId) => Promised,
        owner Tenant, archive Stays, where child_of Uploads[0, 2];
}

/// Bytes that a session may add, and whose they would be.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promised {
    pub share: ShareId,
    pub owner: UserId,
    pub size: u64,
}

/// A session. Its pages are those of the manifest with the same id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    /// The agreed number of the session as a writer.
    pub writer: u64,
    pub user: UserId,
    pub share: ShareId,
    pub destination: Destination,
    pub size: u64,
    pub cutting: Cutting,
    /// What has been declared (by content) or has arrived (fixed): chunks and their bytes.
    pub chunks: u64,
    pub bytes: u64,
    /// How many are still wanted: different chunks (by content), or indexes (fixed).
    pub wanted: u64,
    /// How many chunks came in the place of others: only where all have a fixed size.
    pub replaced: u64,
    pub mime_type: Option<String>,
    /// The whole file's, as the client gave it.
    pub checksum: Option<Sha256>,
    pub client_modified_at: Option<Timestamp>,
    pub executable: bool,
    pub created_at: Timestamp,
    /// When chunks were last declared or came, or the session ended.
    pub active_at: Timestamp,
    pub state: UploadState,
}

impl Upload {
    /// When it expires if nothing more comes, or is forgotten if it has ended.
    pub fn expires_at(&self) -> Timestamp {
        self.active_at.after(limits::UPLOAD_IDLE_MAX)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Destination {
    New { parent: Parent, name: Name },
    Replace { file: FileId, base: Option<VersionId> },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cutting {
    /// The client cuts by content and declares each chunk.
    Content,
    /// Every chunk but the last has this size.
    Fixed(u32),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UploadState {
    Open,
    /// Its content was taken for something else than a version of a file: it is used up.
    Taken,
    Completed {
        file: FileId,
        version: VersionId,
        number: u32,
    },
    /// Its content is a conflict's.
    Conflicted {
        conflict: ConflictId,
    },
    Aborted,
    Expired,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Want {
    pub size: u32,
    /// Where in the file it stands first.
    pub first: u64,
    /// How many places of the file wait for it: so many references it gets when it comes. Places
    /// that were named while it was here have theirs, and do not wait.
    pub count: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Writer {
    Upload(TenantId, UploadId),
    /// A node's own, for files that come in one request.
    Lease {
        node: NodeId,
        opened_at: Timestamp,
    },
}

impl Writer {
    fn tenant(&self) -> Option<TenantId> {
        match self {
            Self::Upload(tenant, _) => Some(*tenant),
            Self::Lease { .. } => None,
        }
    }
}
