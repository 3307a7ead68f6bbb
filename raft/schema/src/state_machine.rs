//! The entry points of the Raft state machine (`raft-apply`), as function pointers.
//!
//! The node supplies them at startup. Their callers do not link `raft-apply`, and so are not
//! recompiled when the logic of a command changes.

use node_base::{IdSeed, NodeId, Sha256, Timestamp};

use crate::archive::{ArchiveError, Destination, PreparedTenant, TenantRows};
use crate::caller::{Caller, Proposal};
use crate::command::ParentRef;
use crate::outcome::{Outcome, Refusal};
use crate::table::acl::Target;
use crate::table::cluster::{Authority, JoinToken};
use crate::table::item::ItemId;
use crate::tables::{TableError, Writer};

/// The parameters for recovering a cluster that has lost its quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    pub survivor: NodeId,
    /// The wall clock of the recovering process.
    pub at: Timestamp,
    /// The new cluster CA, if nodes authenticate each other.
    pub authority: Option<Authority>,
    /// A join token for replacement nodes, with the digest of its secret.
    pub token: (Sha256, JoinToken),
    /// Set if the node's data was rolled back, which counts as a restore with this id.
    pub restore_id: Option<u64>,
}

/// A move for [`StateMachine::try_move`].
pub struct TrialMove<'a> {
    pub item: ItemId,
    pub to: ParentRef,
    pub name: Option<&'a str>,
    /// Whether permissions on the item's descendants are required.
    pub checks_descendants: bool,
    /// To another share, only these items and the folders above them follow, and no content does,
    /// so that a tree of any size can be tried.
    pub below: Vec<Target>,
}

/// What a trial takes in place of a log entry.
pub struct TrialEntry<'a> {
    pub index: u64,
    pub at: Timestamp,
    pub seed: IdSeed,
    pub caller: &'a Caller,
}

/// Applies an encoded proposal at a log index, and returns the encoded outcome.
pub type ApplyEncoded = fn(&mut dyn Writer, u64, &[u8]) -> Result<Vec<u8>, TableError>;
type TryMove =
    fn(&mut dyn Writer, TrialEntry<'_>, TrialMove<'_>) -> Result<Result<(), Refusal>, TableError>;

pub struct StateMachine {
    /// Applies a proposal at a log index.
    pub apply: fn(&mut dyn Writer, u64, &Proposal) -> Result<Outcome, TableError>,
    pub apply_encoded: ApplyEncoded,
    /// Moves an item with the steps that a command or job takes, for a preview of access.
    pub try_move: TryMove,
    /// Validates a tenant's loaded rows, and leaves the rows to import in the store.
    pub prepare_import:
        fn(TenantRows, &mut dyn Writer, Destination) -> Result<PreparedTenant, ArchiveError>,
    /// Makes the surviving node the only member of a cluster that has lost its quorum.
    pub take_over: fn(&mut dyn Writer, &Recovery) -> Result<(), TableError>,
}
