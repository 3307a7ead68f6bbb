//! Multipart uploads: parts of any size that arrive on any node, and are then joined into a file.

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use raft_meta::Refusal;
use raft_meta::command::dav::{DiscardMultipart, PutPart, StartMultipart};
use raft_meta::command::output::CommitResult;
use raft_meta::command::{FileDestination, NewChunk};
use raft_meta::query::dav::{self, PartInfo};
use raft_meta::query::directory;

use super::{FileDetails, Files, Operation};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::file_checksum::FileChecksum;
use crate::gate::exempt;
use crate::write::{ChunkWriter, WrittenChunks, WrittenContent};

/// A part that is being written. Dropping it deletes the chunks written so far.
pub struct PartWrite {
    ops: Ops,
    call: Call,
    upload: String,
    part: String,
    size_max: u64,
    size: u64,
    /// The largest size that is known to fit the quotas.
    size_checked: u64,
    writer: ChunkWriter,
}

/// A file that is being joined from parts. Its content is read once, to compute its checksum, and
/// is not written again.
pub struct Assembly {
    ops: Ops,
    call: Call,
    upload: String,
    destination: FileDestination,
    details: FileDetails,
    chunks: Vec<NewChunk>,
    content: BoxStream<'static, Result<Bytes, OpError>>,
    checksum: FileChecksum,
}

impl Files<'_> {
    /// Starts a multipart upload under a name that the client chose.
    pub async fn start_multipart(&self, upload: String) -> Result<(), OpError> {
        let command = StartMultipart { upload };
        self.run(Operation::CreateUpload, self.ops.propose(self.call, command)).await
    }

    /// Returns the parts of the actor's upload, in order.
    pub async fn list_parts(&self, upload: String) -> Result<Vec<PartInfo>, OpError> {
        let parts =
            self.ops.query(self.call, move |tables, viewer| dav::parts(tables, viewer, &upload));
        self.run(Operation::UploadStatus, parts).await
    }

    /// Starts writing a part. Parts count toward no quota, but an upload must fit into what the
    /// user's and the tenant's quotas leave. It displaces the actor's other uploads if necessary.
    pub async fn write_part(
        &self,
        upload: String,
        part: String,
        expected_bytes: u64,
    ) -> Result<PartWrite, OpError> {
        let names = (upload.clone(), part.clone());
        let check = self.ops.query(self.call, move |tables, viewer| {
            dav::check_part(tables, viewer, (&names.0, &names.1), expected_bytes)?;
            let tenant = directory::tenant(tables, viewer.tenant())?;
            Ok(tenant.map_or(0, |tenant| tenant.settings.max_file_size_bytes))
        });
        let size_max = self.run(Operation::PutChunks, check).await?;
        let (ops, call) = (self.ops.clone(), self.call.clone());
        let writer = ChunkWriter::new(&ops, call.tenant(), ops.lease.ticket_for(call.user()));
        Ok(PartWrite {
            ops,
            call,
            upload,
            part,
            size_max,
            size: 0,
            size_checked: expected_bytes,
            writer,
        })
    }

    /// Discards one part, or the upload with all its parts.
    pub async fn discard_multipart(
        &self,
        upload: String,
        part: Option<String>,
    ) -> Result<(), OpError> {
        let command = DiscardMultipart { upload, part };
        self.run(Operation::AbortUpload, self.ops.propose(self.call, command)).await
    }

    /// Starts joining the parts that [`Self::list_parts`] returned, with the permissions of
    /// [`Self::write`].
    pub async fn assemble(
        &self,
        (upload, parts): (String, Vec<PartInfo>),
        destination: FileDestination,
        details: FileDetails,
    ) -> Result<Assembly, OpError> {
        self.run(Operation::CompleteUpload, self.check_write(destination.clone())).await?;
        let stored = parts.iter().flat_map(|part| &part.chunks);
        let chunks =
            stored.map(|chunk| NewChunk { hash: chunk.hash, size: chunk.size, written: None });
        let chunks: Vec<NewChunk> = chunks.collect();
        let (ops, call) = (self.ops.clone(), self.call.clone());
        let mut readers = Vec::new();
        for part in parts {
            readers.push(exempt::read_for_upload(&ops, call.tenant(), part.chunks).boxed());
        }
        let content = stream::iter(readers).flatten().boxed();
        let checksum = FileChecksum::new(&ops.world);
        Ok(Assembly { ops, call, upload, destination, details, chunks, content, checksum })
    }
}

impl PartWrite {
    /// Appends bytes. Waits while too many are in flight to the drives.
    ///
    /// # Errors
    /// [`Refusal::FileTooLarge`] above the tenant's maximum file size, a full quota, or a storage
    /// failure.
    pub async fn push(&mut self, bytes: &[u8]) -> Result<(), OpError> {
        self.size += bytes.len() as u64;
        if self.size > self.size_max {
            return Err(Refusal::FileTooLarge { limit: self.size_max }.into());
        }
        // A part of unknown length is checked again each time that it has doubled.
        if self.size / 2 > self.size_checked {
            self.check_quotas().await?;
        }
        self.writer.push(bytes).await.map(drop)
    }

    async fn check_quotas(&mut self) -> Result<(), OpError> {
        let (upload, part, size) = (self.upload.clone(), self.part.clone(), self.size);
        self.size_checked = size;
        let check = self.ops.query(&self.call, move |tables, viewer| {
            dav::check_part(tables, viewer, (&upload, &part), size)
        });
        Box::pin(check).await
    }

    /// Makes the part durable and adds it to its upload.
    ///
    /// # Errors
    /// The refusal, or why the part could not be stored or committed.
    pub async fn commit(mut self) -> Result<(), OpError> {
        if self.size > self.size_checked {
            self.check_quotas().await?;
        }
        let Self { ops, call, upload, part, writer, .. } = self;
        let WrittenChunks { chunks, uncommitted, ticket } = writer.finish().await?;
        let commit = {
            let (ops, call) = (ops.clone(), call.clone());
            async move {
                let copies = uncommitted.take();
                let output = ops.propose(&call, PutPart { upload, part, chunks }).await;
                if matches!(output, Err(OpError::Refused(_))) {
                    ops.drop_refused(call.tenant(), copies).await;
                }
                // The lease must stay open until the commit has a result.
                drop(ticket);
                output.map(|redundant| ops.drop_redundant(call.tenant(), &redundant.0))
            }
        };
        ops.run_to_completion(&call, commit).await
    }
}

impl Assembly {
    /// Returns the next bytes of the file, for a caller that verifies a checksum of its own.
    ///
    /// # Errors
    /// Why the bytes could not be read.
    pub async fn read(&mut self) -> Result<Option<Bytes>, OpError> {
        let bytes = self.content.try_next().await?;
        self.checksum.add(Vec::from_iter(bytes.clone())).await?;
        Ok(bytes)
    }

    /// Commits the file and discards the upload. After a failure the parts are kept.
    ///
    /// # Errors
    /// [`Refusal::ChecksumMismatch`] unless the file has the `expected` hash, another refusal, or
    /// why the file could not be read or committed.
    pub async fn commit(
        mut self,
        expected: Option<node_base::Sha256>,
    ) -> Result<CommitResult, OpError> {
        while self.read().await?.is_some() {}
        let sha256 = self.checksum.finish().await?;
        let Self { ops, call, upload, destination, details, chunks, .. } = self;
        if expected.is_some_and(|expected| expected != sha256) {
            return Err(Refusal::ChecksumMismatch.into());
        }
        let size = chunks.iter().map(|chunk| u64::from(chunk.size)).sum();
        let empty = ChunkWriter::new(&ops, call.tenant(), ops.lease.ticket());
        let WrittenChunks { uncommitted, ticket, .. } = empty.finish().await?;
        let finished = WrittenContent { size, sha256, chunks, uncommitted, ticket };
        let commit = {
            let (ops, call) = (ops.clone(), call.clone());
            async move {
                let result = ops.commit_file(&call, destination, details, finished).await?;
                // If this fails, the upload expires.
                let _ = ops.propose(&call, DiscardMultipart { upload, part: None }).await;
                Ok(result)
            }
        };
        ops.run_to_completion(&call, commit).await
    }
}
