//! Writing one file from a stream of bytes.

use futures_util::future::try_join;
use node_base::{Permission, Sha256, Timestamp, UploadId, limits};
use node_world::Task;
use raft::Consistency;
use raft_meta::access::Viewer;
use raft_meta::chain::Chain;
use raft_meta::command::item::CommitFile;
use raft_meta::command::output::{CommitOutput, CommitResult};
use raft_meta::command::upload::{Abort, Create, Declare, Receive};
use raft_meta::command::{
    ChunkSpec, ComputedChecksum, FileDestination, NewContent, NewFile, ParentRef, ReceivedChunk,
    attribute,
};
use raft_meta::outcome::ResourceKind;
use raft_meta::query::{Denied, directory, item, lock};
use raft_meta::table::acl::Target;
use raft_meta::table::attribute::AttributePatch;
use raft_meta::table::item::{Body, ItemId};
use raft_meta::{IdempotencyKey, Reader, Refusal, Scope, media_type};

use super::{Files, Operation, WritePermit};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::write::{FileWriter, WrittenContent};

/// From this size, a commit without an idempotency key gets one. The node then repeats it after an
/// election, which spares the client sending the content again.
const KEYED_BYTES_MIN: u64 = 4 << 20;
/// The most content that is accepted on a check of this node's replica alone.
const UNCONFIRMED_BYTES_MAX: u64 = 1 << 20;

/// What a write says about a file other than its name and content.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct FileDetails {
    pub mime_type: Option<String>,
    pub client_modified_at: Option<Timestamp>,
    pub executable: bool,
    /// Merged in the commit. An upload session takes them when it is completed instead.
    pub attributes: AttributePatch,
}

impl FileDetails {
    pub(super) fn with_content(self, finished: WrittenContent) -> NewContent {
        NewContent {
            size: finished.size,
            checksum: Some(finished.sha256),
            mime_type: self.mime_type,
            client_modified_at: self.client_modified_at,
            executable: self.executable,
            chunks: finished.chunks,
        }
    }
}

/// A file that is being written. Nothing is visible until [`FileWrite::commit`]; dropping it
/// deletes the chunks written so far.
pub struct FileWrite {
    ops: Ops,
    call: Call,
    destination: FileDestination,
    details: FileDetails,
    /// The tenant's maximum file size in bytes.
    size_max: u64,
    /// Bytes pushed, including refused ones: a truncated file must not be committed.
    size: u64,
    writer: FileWriter,
    expected: Option<Sha256>,
    keeps_executable: bool,
    /// Ends when this node has every write that was acknowledged before this one began.
    catching_up: Option<CatchUp>,
}

type CatchUp = Task<Result<(), OpError>>;

/// Content whose destination is not known yet. Dropping it deletes the chunks written so far.
pub struct StagedContent {
    size_max: u64,
    size: u64,
    writer: FileWriter,
}

impl StagedContent {
    /// Checks a file's size, which a caller may know before it has the content.
    ///
    /// # Errors
    /// [`Refusal::FileTooLarge`] above the tenant's maximum file size.
    pub fn check_size(&self, size: u64) -> Result<(), OpError> {
        Ok(check_size(size, self.size_max)?)
    }

    /// Makes the content durable.
    pub(crate) async fn finish(self) -> Result<WrittenContent, OpError> {
        self.check_size(self.size)?;
        self.writer.finish().await
    }

    /// Like [`FileWrite::push`].
    ///
    /// # Errors
    /// [`Refusal::FileTooLarge`] above the tenant's maximum file size, or a storage failure.
    pub async fn push(&mut self, bytes: &[u8]) -> Result<(), OpError> {
        self.size += bytes.len() as u64;
        self.check_size(self.size)?;
        self.writer.push(bytes).await
    }
}

impl Files<'_> {
    /// Starts writing content for a protocol that may name the destination after it.
    pub async fn stage(&self) -> Result<StagedContent, OpError> {
        let start = async {
            let size_max = self.ops.query(self.call, |tables, viewer| {
                if !viewer.actor().scopes().contains(Scope::FilesWrite) {
                    return Err(Refusal::PermissionDenied.into());
                }
                let tenant = directory::tenant(tables, viewer.tenant())?;
                Ok(tenant.map(|tenant| tenant.settings.max_file_size_bytes))
            });
            let size_max = size_max.await?.unwrap_or(limits::FILE_MAX_DEFAULT);
            let ticket = self.ops.lease.ticket_for(self.call.user());
            let writer = FileWriter::new(self.ops, self.call.tenant(), ticket);
            Ok(StagedContent { size_max, size: 0, writer })
        };
        self.run(Operation::Write, start).await
    }

    /// Like [`Self::write`], with content that was already received.
    pub async fn place(
        &self,
        content: StagedContent,
        destination: FileDestination,
        details: FileDetails,
    ) -> Result<FileWrite, OpError> {
        let write = self.write(destination, details).await?;
        Ok(FileWrite { size: content.size, writer: content.writer, ..write })
    }

    /// Starts writing a new file (requires CREATE) or a new version (requires WRITE).
    ///
    /// The permission is checked now, so that a client need not send content in vain, and again by
    /// the commit. If this node's replica allows the write, the first content is stored while the
    /// leader confirms that.
    pub async fn write(
        &self,
        destination: FileDestination,
        details: FileDetails,
    ) -> Result<FileWrite, OpError> {
        let start = async {
            media_type::check(details.mime_type.as_deref())?;
            let (size_max, catching_up) = self.begin_check(&destination, &details).await?;
            if !details.attributes.is_empty() {
                self.check_attributes(&destination, &details.attributes).await?;
            }
            Ok(FileWrite { catching_up, ..self.start_write(destination, details, size_max) })
        };
        self.run(Operation::Write, start).await
    }

    /// Like [`Self::write`], after the lookup of the destination has made its checks.
    pub async fn write_permitted(
        &self,
        permit: WritePermit,
        destination: FileDestination,
        details: FileDetails,
    ) -> Result<FileWrite, OpError> {
        let start = async {
            media_type::check(details.mime_type.as_deref())?;
            Ok(self.start_write(destination, details, permit.size_max))
        };
        self.run(Operation::Write, start).await
    }

    fn start_write(
        &self,
        destination: FileDestination,
        details: FileDetails,
        size_max: u64,
    ) -> FileWrite {
        let (ops, call) = (self.ops.clone(), self.call.clone());
        let writer = FileWriter::new(&ops, call.tenant(), ops.lease.ticket_for(call.user()));
        FileWrite {
            ops,
            call,
            destination,
            details,
            size_max,
            size: 0,
            writer,
            expected: None,
            keeps_executable: false,
            catching_up: None,
        }
    }

    async fn begin_check(
        &self,
        destination: &FileDestination,
        details: &FileDetails,
    ) -> Result<(u64, Option<CatchUp>), OpError> {
        if self.call.consistency == Consistency::Linearizable && details.attributes.is_empty() {
            let local = Box::new(self.call.local());
            if let Ok((size_max, None)) = self.ops.files(&local).verdict(destination.clone()).await
            {
                let ops = self.ops.clone();
                let catch_up = async move { ops.read_linearizable(|_| Ok(())).await };
                return Ok((size_max, Some(self.ops.world.spawn(catch_up))));
            }
        }
        Ok((self.check_write(destination.clone()).await?, None))
    }

    /// Returns the maximum file size, and the refusal that the commit would get.
    async fn verdict(
        &self,
        destination: FileDestination,
    ) -> Result<(u64, Option<Refusal>), OpError> {
        let check = self.ops.query(self.call, move |tables, viewer| {
            let refusal = match require_write(tables, viewer, &destination) {
                Ok(()) => None,
                Err(Denied::Refused(refusal)) => Some(refusal),
                Err(failed) => return Err(failed),
            };
            let tenant = directory::tenant(tables, viewer.tenant())?;
            let size_max = tenant.map(|tenant| tenant.settings.max_file_size_bytes);
            Ok((size_max.unwrap_or(limits::FILE_MAX_DEFAULT), refusal))
        });
        check.await
    }

    /// Returns the maximum file size, or the refusal that the commit would get.
    pub(super) async fn check_write(&self, destination: FileDestination) -> Result<u64, OpError> {
        let (size_max, refusal) = self.verdict(destination).await?;
        let Some(refusal) = refusal else { return Ok(size_max) };
        match self.ops.withdraw(self.call).await {
            Ok(None) => Err(refusal.into()),
            // A retry gets its first result even if the folder is gone. The idempotency key covers
            // the content, so the content has to be read first.
            Ok(Some(_)) | Err(OpError::Refused(Refusal::KeyReused)) => Ok(size_max),
            Err(error) => Err(error),
        }
    }
}

impl FileWrite {
    /// Makes the commit fail with [`Refusal::ChecksumMismatch`] unless the content has this hash.
    pub fn expect_sha256(&mut self, sha256: Sha256) {
        self.expected = Some(sha256);
    }

    /// Gives a new version the executable bit of the current one, if the caller may read that.
    pub fn keep_executable(&mut self) {
        self.keeps_executable = true;
    }

    /// Keeps the content, to give it another destination with [`Files::place`].
    pub fn into_staged(self) -> StagedContent {
        StagedContent { size_max: self.size_max, size: self.size, writer: self.writer }
    }

    /// Appends bytes. Waits while too many are in flight to the drives.
    ///
    /// # Errors
    /// [`Refusal::FileTooLarge`] above the tenant's maximum file size, or a storage failure.
    pub async fn push(&mut self, bytes: &[u8]) -> Result<(), OpError> {
        self.size += bytes.len() as u64;
        if self.size > self.size_max.min(UNCONFIRMED_BYTES_MAX)
            && let Some(catching_up) = self.catching_up.take()
        {
            let confirm = self.ops.confirm_write(&self.call, &self.destination, catching_up);
            self.size_max = Box::pin(confirm).await?;
        }
        check_size(self.size, self.size_max)?;
        self.writer.push(bytes).await
    }

    /// Makes the content durable and commits it. The commit finishes even if the caller goes away.
    ///
    /// The call's idempotency key covers the content and `request`: any parameters that the
    /// protocol read after it created the call.
    ///
    /// # Errors
    /// The refusal, or why the content could not be stored or committed.
    pub async fn commit(self, request: &[u8]) -> Result<CommitResult, OpError> {
        let Self { ops, call, destination, mut details, writer, expected, catching_up, .. } = self;
        let finished = if let Some(catching_up) = catching_up {
            let confirm = async {
                let size_max = ops.confirm_write(&call, &destination, catching_up).await?;
                Ok::<_, OpError>(check_size(self.size, size_max)?)
            };
            Box::pin(try_join(confirm, writer.finish())).await?.1
        } else {
            check_size(self.size, self.size_max)?;
            writer.finish().await?
        };
        if expected.is_some_and(|expected| expected != finished.sha256) {
            return Err(Refusal::ChecksumMismatch.into());
        }
        let call =
            call.with_body_digest(node_base::sha256(&[request, &finished.sha256.0].concat()));
        // This node has caught up since the request began. The commit finds any later output.
        let local = Box::new(call.local());
        if let Some(first) = ops.stored_output::<CommitOutput>(&local).await? {
            return Ok(first.result);
        }
        if let (true, FileDestination::Replace { file, .. }) = (self.keeps_executable, &destination)
        {
            details.executable = ops.is_executable(&local, ItemId::File(*file)).await?;
        }
        let commit = {
            let (ops, call) = (ops.clone(), call.clone());
            async move { ops.commit_file(&call, destination, details, finished).await }
        };
        ops.run_to_completion(&call, commit).await
    }
}

fn check_size(size: u64, limit: u64) -> Result<(), Refusal> {
    if size > limit { Err(Refusal::FileTooLarge { limit }) } else { Ok(()) }
}

impl Ops {
    /// Repeats the check of a write once this node has caught up. Returns the maximum file size.
    async fn confirm_write(
        &self,
        call: &Call,
        destination: &FileDestination,
        catching_up: CatchUp,
    ) -> Result<u64, OpError> {
        catching_up.await.map_err(|_| OpError::unavailable())??;
        self.files(&call.local()).check_write(destination.clone()).await
    }

    async fn is_executable(&self, call: &Call, file: ItemId) -> Result<bool, OpError> {
        match self.query(call, move |tables, viewer| item::get(tables, viewer, file)).await {
            // A caller who may write but not read gets no metadata.
            Err(OpError::Refused(_)) => Ok(false),
            view => Ok(view?
                .item
                .is_some_and(|item| matches!(item.body, Body::File(file) if file.executable))),
        }
    }

    pub(super) async fn commit_file(
        &self,
        call: &Call,
        destination: FileDestination,
        mut details: FileDetails,
        finished: WrittenContent,
    ) -> Result<CommitResult, OpError> {
        // The lease must stay open until the commit has a result.
        let ticket = finished.ticket.clone();
        let keyed =
            (call.idempotency_key.is_none() && finished.size >= KEYED_BYTES_MIN).then(|| {
                let key = format!("{:032x}", self.world.random());
                Box::new(Call {
                    idempotency_key: Some(IdempotencyKey::new(key, finished.sha256)),
                    ..call.clone()
                })
            });
        let call = keyed.as_deref().unwrap_or(call);
        let output = if finished.chunks.len() <= limits::MANIFEST_PAGE {
            let copies = finished.uncommitted.take();
            let patch = std::mem::take(&mut details.attributes);
            let file = NewFile { destination, content: details.with_content(finished) };
            let output = if patch.is_empty() {
                self.propose(call, CommitFile { file }).await
            } else {
                Box::pin(self.propose_attributes(call, attribute::CommitFile { file, patch })).await
            };
            if matches!(output, Err(OpError::Refused(_))) {
                self.drop_refused(call.tenant(), copies).await;
            }
            output?
        } else {
            Box::pin(self.commit_staged(call, destination, details, &finished)).await?
        };
        drop(ticket);
        self.drop_redundant(call.tenant(), &output.redundant.0);
        Ok(output.result)
    }

    /// Commits a manifest that is too long for one command through an upload session.
    async fn commit_staged(
        &self,
        call: &Call,
        destination: FileDestination,
        mut details: FileDetails,
        finished: &WrittenContent,
    ) -> Result<CommitOutput, OpError> {
        let patch = std::mem::take(&mut details.attributes);
        let staging = Call { idempotency_key: None, if_revision: None, ..call.clone() };
        let upload = self.stage_upload(&staging, destination, details, finished).await?;
        let computed = Some(ComputedChecksum { sha256: finished.sha256, replaced: 0 });
        let output = self.propose_completion(call, upload, computed, None, patch).await;
        self.abort_if_refused(&staging, upload, output).await
    }

    /// Returns an upload session that has received all chunks and only needs to be completed.
    pub(crate) async fn stage_upload(
        &self,
        staging: &Call,
        destination: FileDestination,
        details: FileDetails,
        finished: &WrittenContent,
    ) -> Result<UploadId, OpError> {
        let create = Create {
            destination,
            size: finished.size,
            chunk_size: None,
            chunks: Vec::new(),
            mime_type: details.mime_type,
            checksum: Some(finished.sha256),
            client_modified_at: details.client_modified_at,
            executable: details.executable,
        };
        let upload = self.propose(staging, create).await?.upload;
        // From here on the session may reference the chunks.
        finished.uncommitted.take();
        let filled = self.fill_upload(staging, upload, finished).await;
        self.abort_if_refused(staging, upload, filled).await.map(|()| upload)
    }

    pub(super) async fn abort_if_refused<T>(
        &self,
        staging: &Call,
        upload: UploadId,
        result: Result<T, OpError>,
    ) -> Result<T, OpError> {
        if matches!(result, Err(OpError::Refused(_))) {
            // No client knows the session. If this fails too, the session expires after a day.
            let _ = self.propose(staging, Abort { upload }).await;
        }
        result
    }

    pub(super) async fn fill_upload(
        &self,
        staging: &Call,
        upload: UploadId,
        finished: &WrittenContent,
    ) -> Result<(), OpError> {
        let mut first = 0;
        for page in finished.chunks.chunks(limits::DECLARED_CHUNKS_MAX / 4) {
            let declared =
                page.iter().map(|chunk| ChunkSpec { hash: chunk.hash, size: chunk.size });
            let chunks = declared.collect();
            self.propose(staging, Declare { upload, first: Some(first), chunks }).await?;
            let indexed = page.iter().zip(first..);
            let chunks =
                indexed.map(|(chunk, index)| ReceivedChunk { index, chunk: *chunk }).collect();
            let redundant = self.propose(staging, Receive { upload, chunks }).await?;
            self.drop_redundant(staging.tenant(), &redundant.0);
            first += page.len() as u64;
        }
        Ok(())
    }
}

pub(super) fn require_write(
    tables: &dyn Reader,
    viewer: &Viewer,
    destination: &FileDestination,
) -> Result<(), Denied> {
    let (target, share, noun, permission) = match *destination {
        FileDestination::New { place: ParentRef { share, parent: None }, .. } => {
            (Target::Share(share), Some(share), ResourceKind::Share, Permission::Create)
        }
        FileDestination::New { place: ParentRef { share, parent: Some(folder) }, .. } => (
            Target::Item(ItemId::Folder(folder)),
            Some(share),
            ResourceKind::Folder,
            Permission::Create,
        ),
        FileDestination::Replace { file, .. } => {
            (Target::Item(ItemId::File(file)), None, ResourceKind::File, Permission::Write)
        }
    };
    let chain = Chain::of_target(tables, viewer.tenant(), target)?;
    let chain = chain.filter(|chain| share.is_none_or(|share| chain.share_id == share));
    let chain = chain.ok_or(Refusal::NotFound(noun))?;
    let mask = viewer.mask(tables, &chain)?;
    if mask.is_empty() {
        return Err(Refusal::NotFound(noun).into());
    }
    if !mask.contains(permission) {
        return Err(Refusal::PermissionDenied.into());
    }
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    lock::write_refusal(tables, viewer, &chain)?.map_or(Ok(()), |refusal| Err(refusal.into()))
}
