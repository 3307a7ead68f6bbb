//! The entry points of `raft-apply`, for the packages that call rules without linking them.
//!
//! The node's assembly supplies them, so a changed rule recompiles no protocol or operation.

use node_base::{IdSeed, NodeId, Sha256, Timestamp};

use crate::archive::{ArchiveError, Destination, PreparedTenant, TenantRows};
use crate::caller::{Caller, Proposal};
use crate::command::ParentRef;
use crate::outcome::{Outcome, Refusal};
use crate::table::acl::Target;
use crate::table::cluster::{Authority, JoinToken};
use crate::table::item::ItemId;
use crate::tables::{TableError, Writer};

/// What is new about a recovered cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    /// The one node that goes on.
    pub survivor: NodeId,
    /// By the clock of whoever recovers.
    pub at: Timestamp,
    /// What certifies nodes from now on, where they have to prove who they are.
    pub authority: Option<Authority>,
    /// The hash of the secret with which others can join, and for how long they can.
    pub token: (Sha256, JoinToken),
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
    /// Validates a tenant's loaded rows, and leaves the rows to import in the tables.
    pub prepare_import:
        fn(TenantRows, &mut dyn Writer, Destination) -> Result<PreparedTenant, ArchiveError>,
    /// Makes the surviving node the only member of a cluster that has lost its quorum.
    pub take_over: fn(&mut dyn Writer, &Recovery) -> Result<(), TableError>,
}
