//! Stores and commits what a connector's run has read at its source.

use bytes::Bytes;
use node_base::{Timestamp, limits};
use raft_meta::Refusal;
use raft_meta::command::connector::{
    AppliedChange, ApplyChanges, ChangeAction, ConnectorChange, RunLease,
};
use raft_meta::command::upload::Abort;
use raft_meta::command::{FileDestination, NewFile};
use raft_meta::query::connector::{self, ConnectorView};

use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::files::FileDetails;
use crate::write::{FileWriter, Finished};

/// The largest file that is always a single chunk.
pub const SMALL_FILE_MAX: u64 = limits::CDC_MIN as u64;

/// The write access of one run, as the connector's account. Cheap to clone.
#[derive(Clone)]
pub struct ConnectorSession {
    ops: Ops,
    call: Call,
    lease: RunLease,
}

/// Streams one file's content to the drives.
pub struct ContentWriter(FileWriter);

/// Durable content that no file references yet. Dropping it deletes its chunks.
pub struct StoredContent(Finished);

/// A change, with the content that its action refers to.
pub struct PendingChange {
    pub change: ConnectorChange,
    pub content: Option<StoredContent>,
}

impl From<ConnectorChange> for PendingChange {
    fn from(change: ConnectorChange) -> Self {
        Self { change, content: None }
    }
}

impl ContentWriter {
    /// Appends bytes. Waits while too many are in flight to the drives.
    ///
    /// # Errors
    /// If a chunk cannot be stored.
    pub async fn push(&mut self, bytes: &[u8]) -> Result<(), OpError> {
        self.0.push(bytes).await
    }

    /// # Errors
    /// If a chunk cannot be stored.
    pub async fn finish(self) -> Result<StoredContent, OpError> {
        self.0.finish().await.map(StoredContent)
    }
}

impl StoredContent {
    pub fn sha256(&self) -> node_base::Sha256 {
        self.0.sha256
    }
}

impl ConnectorSession {
    pub fn new(ops: Ops, view: &ConnectorView, lease: RunLease) -> Self {
        let call = Call::new(connector::caller(view.tenant, view.id, &view.state));
        Self { ops, call, lease }
    }

    pub fn writer(&self) -> ContentWriter {
        ContentWriter(FileWriter::new(&self.ops, self.lease.tenant, self.ops.lease.ticket()))
    }

    /// Stores files of at most [`SMALL_FILE_MAX`] bytes with one flush of each drive.
    ///
    /// # Errors
    /// If any of them cannot be stored.
    pub async fn store_small(&self, files: Vec<Bytes>) -> Result<Vec<StoredContent>, OpError> {
        let (tenant, ticket) = (self.lease.tenant, self.ops.lease.ticket());
        let stored = Box::pin(self.ops.write_small_files(tenant, ticket, files)).await?;
        Ok(stored.into_iter().map(StoredContent).collect())
    }

    /// Returns the action that commits `content`. A long manifest is first staged in an upload
    /// session.
    ///
    /// # Errors
    /// If the session is refused, for example by a quota.
    pub async fn commit_action(
        &self,
        destination: FileDestination,
        modified: Timestamp,
        content: &StoredContent,
    ) -> Result<ChangeAction, OpError> {
        let details = FileDetails { client_modified_at: Some(modified), ..FileDetails::default() };
        let Finished { size, sha256, chunks, .. } = &content.0;
        if chunks.len() > limits::MANIFEST_PAGE {
            let staged = self.ops.stage_upload(&self.call, destination, details, &content.0);
            let upload = Box::pin(staged).await?;
            return Ok(ChangeAction::CompleteUpload { upload, sha256: *sha256 });
        }
        let content = raft_meta::command::NewContent {
            size: *size,
            checksum: Some(*sha256),
            mime_type: None,
            client_modified_at: details.client_modified_at,
            executable: false,
            chunks: chunks.clone(),
        };
        Ok(ChangeAction::CommitFile(Box::new(NewFile { destination, content })))
    }

    /// Commits changes in one command, and returns the result of each.
    ///
    /// # Errors
    /// If the lease is lost, the connector's account is suspended, or the cluster is unavailable.
    pub async fn apply(
        &self,
        changes: Vec<PendingChange>,
    ) -> Result<Vec<Result<AppliedChange, Refusal>>, OpError> {
        let session = self.clone();
        self.ops.see_through(&self.call, Box::pin(session.commit(changes))).await
    }

    async fn commit(
        self,
        pending: Vec<PendingChange>,
    ) -> Result<Vec<Result<AppliedChange, Refusal>>, OpError> {
        let (mut changes, mut contents) = (Vec::new(), Vec::new());
        for PendingChange { change, content } in pending {
            let upload = match change.action {
                ChangeAction::CompleteUpload { upload, .. } => Some(upload),
                _ => None,
            };
            let copies = content.as_ref().map(|content| content.0.unnamed.take());
            // The content keeps the node's lease open until the command has a result.
            contents.push((copies.unwrap_or_default(), upload, content));
            changes.push(change);
        }
        let output = self.ops.propose_as_node(ApplyChanges { run: self.lease, changes }).await;
        let mut refused = Vec::new();
        for (position, (copies, upload, _)) in contents.iter_mut().enumerate() {
            let is_refused = match &output {
                Ok(output) => output.results.get(position).is_some_and(Result::is_err),
                Err(error) => matches!(error, OpError::Refused(_)),
            };
            if is_refused {
                refused.append(copies);
            }
            if let Some(upload) = upload.filter(|_| is_refused) {
                // If this fails, the session expires after a day.
                let _ = self.ops.propose(&self.call, Abort { upload }).await;
            }
        }
        self.ops.drop_refused(self.lease.tenant, refused).await;
        let output = output?;
        self.ops.drop_superfluous(self.lease.tenant, &output.redundant);
        Ok(output.results)
    }
}

impl Ops {
    /// Returns whether this node is the Raft leader, as far as it knows.
    pub fn leads(&self) -> bool {
        self.raft.status().leads
    }
}
