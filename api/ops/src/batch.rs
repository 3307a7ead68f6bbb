//! Many small files in one request and one commit.

use std::collections::BTreeMap;
use std::sync::Arc;

use node_base::{Permission, Sha256, ShareId, UploadId, limits};
use raft_meta::access::Viewer;
use raft_meta::chain::Chain;
use raft_meta::command::output::{BatchOutput, CommitOutput};
use raft_meta::command::{
    BatchFile, BatchTarget, Computed, Declared, FileDestination, NewContent, NewFile, ParentRef,
    Received,
};
use raft_meta::outcome::{BatchResult, BatchStatus, Invalid, Noun};
use raft_meta::query::Denied;
use raft_meta::table::item::ItemId;
use raft_meta::table::people::Tenants;
use raft_meta::{Reader, Refusal, command, table};

use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::lease::Ticket;
use crate::write::{FileWriter, Finished, Unnamed};

/// A file of a batch, before its content comes.
#[derive(Debug, Clone, PartialEq)]
pub struct BatchItem {
    pub client_ref: String,
    pub target: BatchTarget,
    pub details: FileDetails,
}

/// What a file is beside its content.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct FileDetails {
    pub mime_type: Option<String>,
    pub client_modified_at: Option<node_base::Timestamp>,
    pub executable: bool,
}

fn content(finished: Finished, details: &FileDetails) -> NewContent {
    NewContent {
        size: finished.size,
        checksum: Some(finished.sha256),
        mime_type: details.mime_type.clone(),
        client_modified_at: details.client_modified_at,
        executable: details.executable,
        chunks: finished.chunks,
    }
}

/// Files of one request, written one after the other and committed together.
pub struct FileBatch {
    ops: Ops,
    call: Call,
    share: ShareId,
    ticket: Ticket,
    files: Vec<BatchFile>,
    unnamed: Vec<Arc<Unnamed>>,
    rejected: BTreeMap<usize, BatchResult>,
}

/// The largest file of a batch: one whose manifest fits its version's row however it is cut.
pub const BATCH_FILE_MAX: u64 = (limits::MANIFEST_PAGE * limits::CDC_MIN) as u64;

impl Ops {
    /// Starts a batch of files in a share.
    pub fn file_batch(&self, call: &Call, share: ShareId) -> FileBatch {
        FileBatch {
            ops: self.clone(),
            call: call.clone(),
            share,
            ticket: self.lease.ticket(),
            files: Vec::new(),
            unnamed: Vec::new(),
            rejected: BTreeMap::new(),
        }
    }

    /// Starts writing a file that comes in one request.
    pub fn file_writer(&self, call: &Call) -> FileWriter {
        FileWriter::new(self, call.tenant(), self.lease.ticket())
    }

    /// Commits a file that came in one request.
    ///
    /// # Errors
    /// The refusal, or why nothing could be agreed.
    pub async fn commit_file(
        &self,
        call: &Call,
        destination: FileDestination,
        details: FileDetails,
        finished: Finished,
    ) -> Result<CommitOutput, OpError> {
        // Who asks again under a key is answered as before, and what came is not needed.
        if let Some(answer) = self.recalled(call).await? {
            return Ok(answer);
        }
        let (ops, asked) = (self.clone(), call.clone());
        let commit = async move { ops.commit(&asked, destination, &details, finished).await };
        self.see_through(call, commit).await
    }

    async fn commit(
        &self,
        call: &Call,
        destination: FileDestination,
        details: &FileDetails,
        finished: Finished,
    ) -> Result<CommitOutput, OpError> {
        // Kept until the commit is answered.
        let ticket = finished.ticket.clone();
        let answer = if finished.chunks.len() <= limits::MANIFEST_PAGE {
            let copies = finished.unnamed.take();
            let file = NewFile { destination, content: content(finished, details) };
            let answer = self.propose(call, command::item::CommitFile { file }).await;
            if matches!(answer, Err(OpError::Refused(_))) {
                self.drop_refused(call.tenant(), copies).await;
            }
            answer?
        } else {
            self.commit_long(call, destination, details, &finished).await?
        };
        drop(ticket);
        self.drop_superfluous(call.tenant(), &answer.redundant.0);
        Ok(answer)
    }

    /// Refuses early what the commit would refuse: a caller who may not make a file there need not
    /// send it. Answers how large a file may be.
    ///
    /// # Errors
    /// The refusal, or why nothing could be read.
    pub async fn may_create(&self, call: &Call, place: ParentRef) -> Result<u64, OpError> {
        let (largest, may) = self
            .query(call, move |tables, viewer| {
                let may = match require_create(tables, viewer, place) {
                    Err(Denied::Refused(refusal)) => Err(refusal),
                    may => Ok(may?),
                };
                let settings = table::get::<Tenants>(tables, &(viewer.tenant(),))?;
                let largest = settings.map(|tenant| tenant.settings.max_file_size_bytes);
                Ok((largest.unwrap_or(limits::FILE_MAX_DEFAULT), may))
            })
            .await?;
        let Err(refusal) = may else { return Ok(largest) };
        match self.withdraw(call).await {
            Ok(None) => Err(refusal.into()),
            // Who asks again under a key is answered as before, whatever has become of the folder;
            // once its content is here, which the key stands for as well.
            Ok(Some(_)) | Err(OpError::Refused(Refusal::KeyReused)) => Ok(largest),
            Err(error) => Err(error),
        }
    }

    async fn commit_batch(
        &self,
        call: &Call,
        command: command::item::CommitFiles,
        unnamed: &[Arc<Unnamed>],
    ) -> Result<Vec<BatchResult>, OpError> {
        let copies: Vec<_> = unnamed.iter().map(|unnamed| unnamed.take()).collect();
        let answer = self.propose(call, command).await;
        let is_refused = |at: usize| match &answer {
            Ok(BatchOutput { results, .. }) => {
                results.get(at).is_some_and(|row| matches!(row.status, BatchStatus::Rejected(_)))
            }
            Err(OpError::Refused(_)) => true,
            _ => false,
        };
        let refused = copies.into_iter().enumerate().filter(|(at, _)| is_refused(*at));
        let refused = refused.flat_map(|(_, copies)| copies).collect();
        self.drop_refused(call.tenant(), refused).await;
        let BatchOutput { results, redundant } = answer?;
        self.drop_superfluous(call.tenant(), &redundant.0);
        Ok(results)
    }

    /// A manifest too long for one commit is staged in a session of its own.
    async fn commit_long(
        &self,
        call: &Call,
        destination: FileDestination,
        details: &FileDetails,
        finished: &Finished,
    ) -> Result<CommitOutput, OpError> {
        let staging = Call { remember: None, if_revision: None, ..call.clone() };
        let create = command::upload::Create {
            destination,
            size: finished.size,
            chunk_size: None,
            chunks: Vec::new(),
            mime_type: details.mime_type.clone(),
            checksum: Some(finished.sha256),
            client_modified_at: details.client_modified_at,
            executable: details.executable,
        };
        let session = self.propose(&staging, create).await?;
        let upload = session.upload;
        // From here on the session may name them.
        finished.unnamed.take();
        let answer = self.fill_and_complete(call, &staging, upload, finished).await;
        if matches!(answer, Err(OpError::Refused(_))) {
            // Nobody knows of the session: it would hold its chunks for a day.
            let abort = command::upload::Abort { upload };
            let _ = self.propose(&staging, abort).await;
        }
        answer
    }

    async fn fill_and_complete(
        &self,
        call: &Call,
        staging: &Call,
        upload: UploadId,
        finished: &Finished,
    ) -> Result<CommitOutput, OpError> {
        let mut first = 0;
        for page in finished.chunks.chunks(limits::DECLARED_CHUNKS_MAX / 4) {
            let declared = page.iter().map(|chunk| Declared { hash: chunk.hash, size: chunk.size });
            let chunks = declared.collect();
            let declare = command::upload::Declare { upload, first: Some(first), chunks };
            self.propose(staging, declare).await?;
            let indexed = page.iter().zip(first..);
            let chunks = indexed.map(|(chunk, index)| Received { index, chunk: *chunk }).collect();
            let receive = command::upload::Receive { upload, chunks };
            let redundant = self.propose(staging, receive).await?;
            self.drop_superfluous(call.tenant(), &redundant.0);
            first += page.len() as u64;
        }
        let computed = Some(Computed { sha256: finished.sha256, replaced: 0 });
        let complete = command::upload::Complete { upload, computed, declared: None };
        self.propose(call, complete).await
    }
}

impl FileBatch {
    /// A writer for the next file's content.
    pub fn writer(&self) -> FileWriter {
        FileWriter::new(&self.ops, self.call.tenant(), self.ticket.clone())
    }

    /// Adds a file whose content is written.
    pub fn add(&mut self, item: BatchItem, finished: Finished) {
        self.unnamed.push(Arc::clone(&finished.unnamed));
        self.files.push(BatchFile {
            client_ref: item.client_ref,
            target: item.target,
            content: content(finished, &item.details),
        });
    }

    /// Adds a file that was refused before its content was looked at.
    pub fn reject(&mut self, client_ref: String, refusal: Refusal) {
        let at = self.files.len() + self.rejected.len();
        let status = BatchStatus::Rejected(refusal);
        self.rejected.insert(at, BatchResult { client_ref, status });
    }

    /// Adds a file that is too large for a batch.
    pub fn reject_too_large(&mut self, client_ref: String) {
        let most = Invalid::Rule(format!(
            "a file of more than {BATCH_FILE_MAX} bytes goes through an upload session"
        ));
        self.reject(client_ref, Refusal::invalid("content", most));
    }

    /// Commits all of them, each judged on its own; the results are in the order of adding. `said`
    /// is the digest of what the caller asked for: an idempotency key stands for that.
    ///
    /// # Errors
    /// Why nothing could be agreed.
    pub async fn commit(mut self, said: Sha256) -> Result<Vec<BatchResult>, OpError> {
        let mut results = Vec::new();
        if !self.files.is_empty() {
            let place = ParentRef { share: self.share, parent: None };
            let files = std::mem::take(&mut self.files);
            let command = command::item::CommitFiles { place, files };
            let call = self.call.clone().covering(said);
            let (ops, unnamed) = (self.ops.clone(), std::mem::take(&mut self.unnamed));
            let (asked, ticket) = (call.clone(), self.ticket.clone());
            let commit = async move {
                let committed = ops.commit_batch(&asked, command, &unnamed).await;
                drop(ticket);
                committed
            };
            results = self.ops.see_through(&call, commit).await?;
        }
        for (at, rejected) in self.rejected {
            results.insert(at.min(results.len()), rejected);
        }
        Ok(results)
    }
}

fn require_create(tables: &dyn Reader, viewer: &Viewer, place: ParentRef) -> Result<(), Denied> {
    let tenant = viewer.tenant();
    let (chain, noun) = match place.parent {
        None => (Chain::root(tables, tenant, place.share)?, Noun::Share),
        Some(folder) => (Chain::of(tables, tenant, ItemId::Folder(folder))?, Noun::Folder),
    };
    let chain = chain.filter(|chain| chain.share_id == place.share);
    let chain = chain.ok_or(Refusal::NotFound(noun))?;
    let mask = viewer.mask(tables, &chain)?;
    if mask.is_empty() {
        return Err(Refusal::NotFound(noun).into());
    }
    if !mask.contains(Permission::Create) {
        return Err(Refusal::PermissionDenied.into());
    }
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    Ok(())
}
