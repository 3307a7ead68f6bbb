//! Replicated commands, one file per family.
//!
//! A command says what a caller wants, not how rows change: the state machine validates it against
//! the metadata at its log index. Time and randomness come from its proposal.
//!
//! The log stores [`Command`] as postcard, which is positional: append new families and variants,
//! and never change a released one.

pub mod access;
pub mod account;
pub mod antivirus;
pub mod attribute;
pub mod audit;
pub mod backup;
pub mod brand;
pub mod budget;
pub mod certificate;
pub mod clock;
pub mod cluster;
pub mod comment;
pub mod compliance;
pub mod connector;
pub mod content_rule;
pub mod conversion;
pub mod cors;
pub mod credential;
pub mod dav;
pub mod deletion;
pub mod derived;
pub mod directory_sync;
pub mod editor;
pub mod guest;
pub mod identity;
pub mod import;
pub mod item;
pub mod job;
pub mod keys;
pub mod link;
pub mod lock;
pub mod mail;
pub mod maintenance;
pub mod notice;
pub mod offline;
pub mod output;
pub mod partial_restore;
pub mod people;
pub mod permission;
pub mod provisioning;
pub mod quota;
mod rules;
pub mod save;
pub mod second_factor;
mod settings;
pub mod share;
pub mod sharing;
pub mod sign_in;
pub mod sync;
pub mod transfer;
mod typed;
pub mod upload;
pub mod vectorization;
pub mod webhook;

use node_base::{DeviceId, FIRST_LEVEL};
use serde::{Deserialize, Serialize};

pub use access::AccessCommand;
pub use cluster::ClusterCommand;
pub use derived::DerivedCommand;
pub use identity::IdentityCommand;
pub use item::{
    BatchFile, BatchTarget, FileDestination, ItemCommand, NewChunk, NewContent, NewFile, ParentRef,
    WrittenChunk,
};
pub use job::{JobCommand, JobLease, JobReport, LeaseStatus, SubtreeOperation, SubtreeOutput};
pub use link::LinkCommand;
pub use maintenance::{MaintenanceCommand, ReencodedChunk};
pub use output::TypedOutput;
pub use people::{DirectoryCommand, NewUser};
pub use permission::{EntryFilter, PermissionCommand};
pub use quota::QuotaCommand;
pub use settings::{ShareSettingsChange, TenantSettingsChange};
pub use share::ShareCommand;
pub use sync::{SyncChange, SyncCommand, SyncEdit, SyncParent};
pub use typed::{CallerKind, CommandSpec, TypedCommand};
pub use upload::{ChunkSpec, ComputedChecksum, ReceivedChunk, UploadCommand};
pub use vectorization::VectorizationCommand;

pub use rules::{
    BelongingRule, DelegationRule, GuestRule, RestrictedCallers, TenantRule, TokenRule,
};
pub(crate) use typed::commands;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Command {
    Directory(DirectoryCommand),
    Share(ShareCommand),
    Permission(PermissionCommand),
    Item(ItemCommand),
    Upload(UploadCommand),
    Sync(SyncCommand),
    Quota(QuotaCommand),
    Identity(IdentityCommand),
    Maintenance(MaintenanceCommand),
    Cluster(ClusterCommand),
    /// Cancels the attempts in flight under the caller's idempotency key. If one has already
    /// succeeded, returns its output.
    Withdraw,
    FeedConsumers(Retired),
    Job(JobCommand),
    Derived(DerivedCommand),
    Budget(budget::BudgetCommand),
    Mail(mail::MailCommand),
    Link(LinkCommand),
    Access(AccessCommand),
    Vectorization(VectorizationCommand),
    Provisioning(provisioning::ProvisioningCommand),
    Lock(lock::LockCommand),
    Audit(audit::AuditCommand),
    Webhook(webhook::WebhookCommand),
    ContentRule(content_rule::ContentRuleCommand),
    Connector(connector::ConnectorCommand),
    Dav(dav::DavCommand),
    Compliance(compliance::ComplianceCommand),
    Credential(credential::CredentialCommand),
    Editor(editor::EditorCommand),
    Save(save::SaveCommand),
    SecondFactor(second_factor::SecondFactorCommand),
    SignIn(sign_in::SignInCommand),
    DirectorySync(directory_sync::DirectorySyncCommand),
    Key(keys::KeyCommand),
    Conversion(conversion::ConversionCommand),
    Deletion(deletion::DeletionCommand),
    Backup(backup::BackupCommand),
    PartialRestore(partial_restore::PartialRestoreCommand),
    Transfer(transfer::TransferCommand),
    Clock(clock::ClockCommand),
    Certificate(certificate::CertificateCommand),
    Guest(guest::GuestCommand),
    Comment(comment::CommentCommand),
    Account(account::AccountCommand),
    Notice(notice::NoticeCommand),
    Sharing(sharing::SharingCommand),
    Cors(cors::CorsCommand),
    Attribute(attribute::AttributeCommand),
    Brand(brand::BrandCommand),
    Offline(offline::OfflineCommand),
    Import(import::ImportCommand),
    Antivirus(antivirus::AntivirusCommand),
}

/// Reserves the number of a family that no release ever proposed. It has no values, so such a
/// command can be neither built nor decoded.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Retired {}

impl Command {
    /// Returns the sync device that made the changes.
    pub fn device(&self) -> Option<&DeviceId> {
        match self {
            Self::Sync(SyncCommand::Apply { device, .. }) => Some(device),
            _ => None,
        }
    }

    /// Returns what the command's declaration says about its level, callers, output and rules.
    pub fn spec(&self) -> CommandSpec<'_> {
        match self {
            Self::Directory(command) => command.spec(),
            Self::Provisioning(command) => command.spec(),
            Self::DirectorySync(command) => command.spec(),
            Self::Share(command) => command.spec(),
            Self::Sharing(command) => command.spec(),
            Self::Permission(command) => command.spec(),
            Self::Item(command) => command.spec(),
            Self::Upload(command) => command.spec(),
            Self::Sync(command) => command.spec(),
            Self::Quota(command) => command.spec(),
            Self::Budget(command) => command.spec(),
            Self::Mail(command) => command.spec(),
            Self::Guest(command) => command.spec(),
            Self::Notice(command) => command.spec(),
            Self::Offline(command) => command.spec(),
            Self::Identity(command) => command.spec(),
            Self::Import(command) => command.spec(),
            Self::Connector(command) => command.spec(),
            Self::Credential(command) => command.spec(),
            Self::Conversion(command) => command.spec(),
            Self::Brand(command) => command.spec(),
            Self::Cors(command) => command.spec(),
            Self::Save(command) => command.spec(),
            Self::SignIn(command) => command.spec(),
            Self::SecondFactor(command) => command.spec(),
            Self::Dav(command) => command.spec(),
            Self::Editor(command) => command.spec(),
            Self::Deletion(command) => command.spec(),
            Self::Derived(command) => command.spec(),
            Self::Access(command) => command.spec(),
            Self::Account(command) => command.spec(),
            Self::Antivirus(command) => command.spec(),
            Self::Attribute(command) => command.spec(),
            Self::Audit(command) => command.spec(),
            Self::Webhook(command) => command.spec(),
            Self::ContentRule(command) => command.spec(),
            Self::Maintenance(command) => command.spec(),
            Self::Clock(command) => command.spec(),
            Self::Certificate(command) => command.spec(),
            Self::Cluster(command) => command.spec(),
            Self::Comment(command) => command.spec(),
            Self::Compliance(command) => command.spec(),
            Self::FeedConsumers(retired) => match *retired {},
            Self::Backup(command) => command.spec(),
            Self::PartialRestore(command) => command.spec(),
            Self::Job(command) => command.spec(),
            Self::Key(command) => command.spec(),
            Self::Link(command) => command.spec(),
            Self::Lock(command) => command.spec(),
            Self::Vectorization(command) => command.spec(),
            Self::Transfer(command) => command.spec(),
            Self::Withdraw => CommandSpec {
                level: FIRST_LEVEL,
                callers: &[CallerKind::User],
                is_output: |_| true,
                delegation: DelegationRule::Nothing,
                belonging: BelongingRule::Nothing,
                tenant: TenantRule::ViaCaller,
                restricted: RestrictedCallers {
                    guests: GuestRule::IfPermitted,
                    tokens: TokenRule::IfPermitted,
                },
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Command, job};
    use crate::command::TypedCommand;

    #[test]
    fn a_retired_family_keeps_its_number() {
        let number = |command: Command| postcard::to_stdvec(&command).unwrap()[0];
        let start = job::Start { kind: String::new(), tenant: None, checkpoint: Vec::new() };
        assert_eq!((number(Command::Withdraw), number(start.into_command())), (10, 12));
        assert!(postcard::from_bytes::<Command>(&[11, 2, 1, b'a']).is_err());
    }
}
