//! Upload sessions: resumable writes whose chunks arrive in separate requests, in any order.

use bytes::Bytes;
use node_base::{FileId, Sha256, ShareId, UploadId};
use raft_meta::command::output::CommitResult;
use raft_meta::command::upload::{Abort, Create, Declare};
use raft_meta::command::{ChunkSpec, FileDestination};
use raft_meta::outcome::{Expired, ResourceKind, UploadOutput};
use raft_meta::query::item;
use raft_meta::query::upload::{self, Status};
use raft_meta::table::attribute::AttributePatch;
use raft_meta::table::item::ItemId;
use raft_meta::table::upload::UploadState;
use raft_meta::{Reader, Refusal};

use super::{FileDetails, Files, Operation};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::upload::{ChunkBatch, StoredIndex};

/// The parameters of a new upload session.
#[derive(Debug, Clone, PartialEq)]
pub struct NewUpload {
    /// The share that the caller expects a replaced file to be in.
    pub share: ShareId,
    pub destination: FileDestination,
    /// The file's size in bytes.
    pub size: u64,
    /// The size of every chunk but the last. `None` for content-defined chunks, which are declared.
    pub chunk_size: Option<u32>,
    /// The first content-defined chunks.
    pub chunks: Vec<ChunkSpec>,
    /// The expected SHA-256 of the whole file.
    pub checksum: Option<Sha256>,
    pub details: FileDetails,
}

impl Files<'_> {
    /// Creates an upload session, and returns which of the declared chunks must be sent.
    pub async fn create_upload(&self, upload: NewUpload) -> Result<UploadOutput, OpError> {
        let NewUpload { share, destination, size, chunk_size, chunks, checksum, details } = upload;
        let replaced = match destination {
            FileDestination::Replace { file, .. } => Some(file),
            FileDestination::New { .. } => None,
        };
        let FileDetails { mime_type, client_modified_at, executable, .. } = details;
        let command = Create {
            destination,
            size,
            chunk_size,
            chunks,
            mime_type,
            checksum,
            client_modified_at,
            executable,
        };
        let create = async {
            if let Some(file) = replaced
                && !self.is_in_share(file, share).await?
            {
                let refusal = OpError::from(Refusal::NotFound(ResourceKind::File));
                return self.ops.stored_output_or(self.call, refusal).await;
            }
            self.ops.propose(self.call, command).await
        };
        self.run(Operation::CreateUpload, create).await
    }

    async fn is_in_share(&self, file: FileId, share: ShareId) -> Result<bool, OpError> {
        let (tenant, id) = (self.call.tenant(), ItemId::File(file));
        let check = move |tables: &dyn Reader| item::is_in_share(tables, tenant, id, share);
        // The local replica may lag, so a rejection needs a linearizable read.
        Ok(self.ops.read_local(check).await? || self.ops.read_linearizable(check).await?)
    }

    /// Appends chunks to a session's manifest, and returns which of them must be sent.
    pub async fn declare_chunks(
        &self,
        upload: UploadId,
        chunks: Vec<ChunkSpec>,
    ) -> Result<UploadOutput, OpError> {
        let command = Declare { upload, first: None, chunks };
        self.run(Operation::DeclareChunks, self.ops.propose(self.call, command)).await
    }

    /// Returns an open or completed session with at most `missing_max` missing chunk indexes.
    pub async fn upload_status(
        &self,
        upload: UploadId,
        missing_max: usize,
    ) -> Result<Status, OpError> {
        let status = async {
            let status = self.ops.session_status(self.call, upload, missing_max).await?;
            match status.upload.state {
                UploadState::Aborted | UploadState::Expired => {
                    Err(Refusal::Expired(Expired::Upload).into())
                }
                _ => Ok(status),
            }
        };
        self.run(Operation::UploadStatus, status).await
    }

    /// Stores one chunk of a session. `declared` is the hash that the bytes must have.
    pub async fn put_chunk(
        &self,
        upload: UploadId,
        index: u64,
        bytes: Bytes,
        declared: Option<Sha256>,
    ) -> Result<StoredIndex, OpError> {
        let call = self.without_idempotency_key();
        let stored = self.ops.put_chunk(&call, upload, index, bytes, declared);
        self.run(Operation::PutChunks, stored).await
    }

    /// Starts storing many chunks of a session, which are committed together.
    pub async fn put_chunks(&self, upload: UploadId) -> Result<ChunkBatch, OpError> {
        let call = self.without_idempotency_key();
        self.run(Operation::PutChunks, async { Ok(self.ops.chunk_batch(&call, upload)) }).await
    }

    /// Commits a session's chunks as a file. `checksum` is the expected SHA-256 of the whole file.
    pub async fn complete_upload(
        &self,
        upload: UploadId,
        checksum: Option<Sha256>,
        attributes: AttributePatch,
    ) -> Result<CommitResult, OpError> {
        let commit = self.ops.complete_upload(self.call, upload, checksum, attributes);
        Ok(self.run(Operation::CompleteUpload, commit).await?.result)
    }

    /// Aborts a session and releases its chunks.
    pub async fn abort_upload(&self, upload: UploadId) -> Result<(), OpError> {
        self.run(Operation::AbortUpload, self.ops.propose(self.call, Abort { upload })).await
    }

    /// Sending a chunk twice is harmless, so its result is not stored.
    fn without_idempotency_key(&self) -> Call {
        Call { idempotency_key: None, ..self.call.clone() }
    }
}

impl Ops {
    /// Returns the actor's session in any state.
    pub(crate) async fn session_status(
        &self,
        call: &Call,
        id: UploadId,
        missing_max: usize,
    ) -> Result<Status, OpError> {
        self.query(call, move |tables, viewer| {
            let owner = (viewer.tenant(), viewer.user());
            let status = upload::status(tables, viewer.now(), owner, id, 0, missing_max)?;
            match status {
                Some(it) if upload::is_within_limit(tables, viewer, &it.upload)? => Ok(it),
                _ => Err(Refusal::NotFound(ResourceKind::Upload).into()),
            }
        })
        .await
    }
}
