//! Converts the untyped [`CommandOutput`] of the state machine into the type that each command
//! declares, so that callers need not match on variants that cannot occur.

use node_base::{
    AceId, ConflictId, DeviceId, Generation, GroupId, InvitationId, JobId, NodeId, PartnerId,
    ProviderId, Sha256, ShareId, TenantId, UserId, VectorPolicyId,
};

use super::LeaseStatus;
use crate::outcome::{BatchResult, CommandOutput, ItemView, JoinRefusal, SyncResult, UploadOutput};
use crate::table::audit::SavedResponse;
use crate::table::conflict::Conflict;
use crate::table::identity::Grant;

/// What a command returns when it succeeds.
pub trait TypedOutput: Sized {
    /// Returns `None` for another variant.
    fn from_output(stored: CommandOutput) -> Option<Self>;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InvitationRef {
    pub share: ShareId,
    pub invitation: InvitationId,
}

/// Chunk copies that deduplication made unnecessary. Their writer deletes them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RedundantCopies(pub Vec<(Sha256, Generation)>);

#[derive(Debug, Clone, PartialEq)]
pub struct CommitOutput {
    pub result: CommitResult,
    pub redundant: RedundantCopies,
}

#[derive(Debug, Clone, PartialEq)]
pub enum CommitResult {
    /// It is the current version of this file.
    Committed(Box<ItemView>),
    /// The base version was not current. The conflict keeps the content.
    Conflicted(ConflictId, Box<Conflict>),
}

#[derive(Debug, Clone, PartialEq)]
pub struct BatchOutput {
    /// In the order of the command's files.
    pub results: Vec<BatchResult>,
    pub redundant: RedundantCopies,
}

#[derive(Debug, Clone, PartialEq)]
pub struct SyncOutput {
    /// In the order of the command's changes.
    pub results: Vec<SyncResult>,
    /// The share's incarnation and feed position after the changes.
    pub incarnation: u64,
    pub position: u64,
}

impl TypedOutput for CommandOutput {
    fn from_output(stored: CommandOutput) -> Option<Self> {
        Some(stored)
    }
}

/// Implements [`TypedOutput`]: `Type { pattern => value, ... }`.
macro_rules! outputs {
    ($($output:ty { $($pattern:pat => $value:expr),+ $(,)? })*) => {$(
        impl TypedOutput for $output {
            fn from_output(stored: CommandOutput) -> Option<Self> {
                match stored {
                    $($pattern => Some($value),)+
                    _ => None,
                }
            }
        }
    )*};
}

outputs! {
    () { CommandOutput::Done => () }
    u32 { CommandOutput::Processed(rows) => rows }
    u64 { CommandOutput::Lease(number) => number }
    PartnerId { CommandOutput::Partner(id) => id }
    TenantId { CommandOutput::Tenant(id) => id }
    UserId { CommandOutput::User { user, .. } => user }
    GroupId { CommandOutput::Group(id) => id }
    ShareId { CommandOutput::Share(id) => id }
    ProviderId { CommandOutput::Provider(id) => id }
    VectorPolicyId { CommandOutput::VectorPolicy(id) => id }
    node_base::WebhookId { CommandOutput::Webhook(id) => id }
    node_base::ContentRuleId { CommandOutput::ContentRule(id) => id }
    node_base::LegalHoldId { CommandOutput::LegalHold(id) => id }
    node_base::HoldItemId { CommandOutput::HoldItem(id) => id }
    node_base::RetentionPolicyId { CommandOutput::RetentionPolicy(id) => id }
    node_base::ExportId { CommandOutput::Export(id) => id }
    Vec<super::save::DeclarationStatus> { CommandOutput::Declarations(statuses) => statuses }
    super::second_factor::CodeVerdict { CommandOutput::Code(verdict) => verdict }
    super::account::CodeOutcome { CommandOutput::AccountCode(outcome) => outcome }
    Vec<super::account::RowOutcome> { CommandOutput::ImportedUsers(rows) => rows }
    AceId { CommandOutput::Entry(id) => id }
    Vec<super::antivirus::ScanTask> { CommandOutput::Scans(tasks) => tasks }
    super::import::ImportOutcome { CommandOutput::Import(outcome) => outcome }
    Vec<super::sharing::Granted> { CommandOutput::Granted(granted) => granted }
    DeviceId { CommandOutput::Device(id) => id }
    ConflictId { CommandOutput::Conflict(id) => id }
    node_base::CredentialId { CommandOutput::Credential(id) => id }
    JobId { CommandOutput::Job(id) => id }
    LeaseStatus { CommandOutput::JobLease(status) => status }
    node_base::LinkId { CommandOutput::Link(id) => id }
    super::link::VisitOutcome { CommandOutput::LinkVisit(outcome) => outcome }
    ItemView { CommandOutput::Item(view) => view }
    crate::command::lock::LockView { CommandOutput::Lock(view) => *view }
    super::comment::WrittenComment { CommandOutput::Comment(written) => *written }
    UploadOutput { CommandOutput::Upload(upload) => upload }
    InvitationRef { CommandOutput::Invitation { share, invitation } => Self { share, invitation } }
    Option<Grant> {
        CommandOutput::Grant(grant) => Some(grant),
        CommandOutput::GrantRevoked => None,
    }
    Option<SavedResponse> {
        CommandOutput::FirstResponse(first) => Some(first),
        CommandOutput::Done => None,
    }
    Result<NodeId, JoinRefusal> { CommandOutput::Joined(joined) => joined }
    RedundantCopies {
        CommandOutput::Received { redundant } => Self(redundant),
        CommandOutput::Done => Self::default(),
    }
    CommitOutput {
        CommandOutput::Item(view) => Self {
            result: CommitResult::Committed(Box::new(view)),
            redundant: RedundantCopies::default(),
        },
        CommandOutput::Committed { view, redundant } => Self {
            result: CommitResult::Committed(Box::new(view)),
            redundant: RedundantCopies(redundant),
        },
        CommandOutput::Conflicted { conflict, row, redundant } => Self {
            result: CommitResult::Conflicted(conflict, Box::new(row)),
            redundant: RedundantCopies(redundant),
        },
    }
    BatchOutput {
        CommandOutput::Batch(results) => Self { results, redundant: RedundantCopies::default() },
        CommandOutput::CommittedBatch { results, redundant } => {
            Self { results, redundant: RedundantCopies(redundant) }
        },
    }
    SyncOutput {
        CommandOutput::Sync { results, incarnation, position } =>
            Self { results, incarnation, position },
    }
}
