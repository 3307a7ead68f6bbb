//! Typed file operations that do not depend on a protocol.
//!
//! A protocol handler parses its request, calls one method of [`Files`] and converts the result:
//! `ops.files(&call).stat(item).await`. Permissions, quotas and name rules are enforced below, by
//! the commands and queries. Whatever must apply to every protocol belongs in `Files::run`, which
//! every operation passes, in the `Gate`, which decides on every delivery of content, or in the
//! `Meter`, which sees every byte of it.

mod archive;
mod attributes;
mod batch;
mod bulk;
mod dav;
mod delta;
mod edit;
mod item;
mod list;
mod lock;
mod multipart;
mod read_batch;
mod save;
mod session;
mod shared_items;
mod sync;
mod tool_change;
mod transfer;
mod transfer_space;
mod trash;
mod version;
mod write;

pub use crate::meter::{FileStats, Operation};
pub use archive::{Archive, ArchiveEntry, ArchivePart};
pub use batch::{BatchFileWrite, BatchItem, FileBatch};
pub use bulk::BulkProgress;
pub use dav::{DetailQuery, EntryDetails, EntryListing, Located, Purpose, WritePermit};
pub use delta::BaseSegment;
pub use edit::{Edit, EditResult};
pub use item::ItemUpdate;
pub use list::{FolderRef, ListOptions, SizeEffort};
pub use multipart::{Assembly, PartWrite};
pub use read_batch::{BATCH_READ_FILE_MAX, BatchRead, BatchReads};
pub use session::NewUpload;
pub use sync::AppliedChanges;
pub use transfer::Destination;
pub use write::{FileDetails, FileWrite, StagedContent};

use raft_meta::{Actor, Refusal, Scope};

use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::limits::RequestCost;
use crate::meter::Meter;

/// The file operations of one call.
///
/// Every method fails with [`OpError::Refused`] when a permission, precondition or rule forbids
/// it, and with another variant when the cluster cannot serve it. An item on which the actor has no
/// permission at all is reported as not found.
#[derive(Clone, Copy)]
pub struct Files<'a> {
    pub(crate) ops: &'a Ops,
    pub(crate) call: &'a Call,
}

impl Ops {
    /// Returns the file operations for the actor of `call`.
    pub fn files<'a>(&'a self, call: &'a Call) -> Files<'a> {
        Files { ops: self, call }
    }

    /// Returns the totals of file operations on this node since it started.
    pub fn file_stats(&self) -> FileStats {
        self.state::<Meter>().stats()
    }
}

impl Files<'_> {
    /// Runs one operation. Every public method passes here exactly once, before it reads or writes
    /// anything. The first operation of a call that its protocol has not admitted is limited here.
    pub(crate) fn run<T>(
        &self,
        operation: Operation,
        work: impl Future<Output = Result<T, OpError>>,
    ) -> impl Future<Output = Result<T, OpError>> {
        // Boxed, so that a handler's future does not grow with the operations that it calls.
        let work = Box::pin(work);
        async move {
            if !self.call.state.is_admitted() {
                Box::pin(self.ops.limits().admit(self.call, RequestCost::units(operation.units())))
                    .await?;
            }
            self.ops.state::<Meter>().count_operation(operation);
            // A session belongs to a user and has no ACL, through which a scope would apply.
            if let (Actor::User(user), true) = (&self.call.actor, operation.changes_session())
                && !user.scopes.contains(Scope::FilesWrite)
            {
                return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
            }
            // Once a response has started, a missing key could only abort it.
            if operation.needs_keys() {
                Box::pin(self.ops.keys().check_available()).await?;
            }
            work.await.inspect_err(|error| {
                let (operation, user) = (operation.name(), self.call.user());
                tracing::debug!(operation, %user, %error, "file operation failed");
            })
        }
    }
}
