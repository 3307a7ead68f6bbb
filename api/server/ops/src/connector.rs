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
use crate::files::{FileDetails, Files, Operation, StagedContent};
use crate::write::WrittenContent;

/// The largest file that is always a single chunk.
pub const SMALL_FILE_MAX: u64 = limits::CDC_MIN as u64;

/// The write access of one run, as the connector's account. Cheap to clone.
#[derive(Clone)]
pub struct ConnectorSession {
    ops: Ops,
    call: Call,
    lease: RunLease,
}

/// Durable content that no file references yet. Dropping it deletes its chunks.
pub struct StoredContent(WrittenContent);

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

impl StoredContent {
    /// Makes content from [`Files::stage`] durable.
    ///
    /// # Errors
    /// If a chunk cannot be stored.
    pub async fn finish(staged: StagedContent) -> Result<Self, OpError> {
        staged.finish().await.map(Self)
    }

    pub fn sha256(&self) -> node_base::Sha256 {
        self.0.sha256
    }
}

impl ConnectorSession {
    pub fn new(ops: Ops, view: &ConnectorView, lease: RunLease) -> Self {
        let call = Call::new(connector::actor(view.tenant, view.id, &view.state));
        Self { ops, call, lease }
    }

    /// Returns the ordinary file operations, with the connector as their actor.
    pub fn files(&self) -> Files<'_> {
        self.ops.files(&self.call)
    }

    /// Stores files of at most [`SMALL_FILE_MAX`] bytes with one flush of each drive.
    ///
    /// # Errors
    /// If any of them cannot be stored.
    pub async fn store_small(&self, files: Vec<Bytes>) -> Result<Vec<StoredContent>, OpError> {
        let (tenant, ticket) = (self.lease.tenant, self.ops.lease.ticket());
        let write = Box::pin(self.ops.write_small_files(tenant, ticket, files));
        let stored = self.files().run(Operation::WriteBatch, write).await?;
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
        let WrittenContent { size, sha256, chunks, .. } = &content.0;
        if chunks.len() > limits::MANIFEST_PAGE {
            let staged = self.ops.stage_upload(&self.call, destination, details, &content.0);
            let upload = self.files().run(Operation::CreateUpload, staged).await?;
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
        let commit = self.ops.run_to_completion(&self.call, Box::pin(session.commit(changes)));
        self.files().run(Operation::ApplyChanges, commit).await
    }

    async fn commit(
        self,
        pending: Vec<PendingChange>,
    ) -> Result<Vec<Result<AppliedChange, Refusal>>, OpError> {
        // The contents keep the node's lease open until the command has a result.
        let (changes, contents): (Vec<_>, Vec<_>) =
            pending.into_iter().map(|it| (it.change, it.content)).unzip();
        let (mut copies, mut uploads) = (Vec::new(), Vec::new());
        for (position, content) in contents.iter().enumerate() {
            copies.push(content.as_ref().map(|it| it.0.uncommitted.take()).unwrap_or_default());
            if let ChangeAction::CompleteUpload { upload, .. } = changes[position].action {
                uploads.push((position, upload));
            }
        }
        let output = self.ops.propose_as_node(ApplyChanges { run: self.lease, changes }).await;
        let refused = self
            .ops
            .drop_refused_files(self.lease.tenant, copies, &output, |output, position| {
                output.results.get(position).is_some_and(Result::is_err)
            })
            .await;
        for (position, upload) in uploads {
            if refused.contains(&position) {
                // If this fails, the session expires after a day.
                let _ = self.ops.propose(&self.call, Abort { upload }).await;
            }
        }
        let output = output?;
        self.ops.drop_redundant(self.lease.tenant, &output.redundant);
        Ok(output.results)
    }
}

impl Ops {
    /// Returns whether this node is the Raft leader, as far as it knows.
    pub fn leads(&self) -> bool {
        self.raft.status().is_leader
    }
}
