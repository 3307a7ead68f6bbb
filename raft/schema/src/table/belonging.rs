//! Records who set up what, so that no access outlasts a user who leaves (is *off-boarded*). A
//! *belonging* is lasting access, such as a key or a webhook, and its *sponsors* are the users who
//! set it up. Needs feature level 4.

use node_base::{
    ConnectorId, CredentialId, InvitationId, LinkId, ProviderId, RetentionPolicyId, SessionId,
    Sha256, ShareId, TenantId, UserId, WebhookId, feature,
};
use serde::{Deserialize, Serialize};

use super::key::{KeyReader, Part};
use super::offboarding::Offboardings;
use super::people::Users;
use super::tables;

/// Stands among the sponsors of an integration that an off-boarding has disabled, until an
/// administrator decides about it. No user has this id.
pub fn offboarding_mark() -> UserId {
    UserId::from(0)
}

/// The same for an integration that a tenant's import has disabled.
pub fn import_mark() -> UserId {
    UserId::from(1)
}

/// Returns whether a sponsor is one of the marks, and not a user.
pub fn is_mark(sponsor: UserId) -> bool {
    sponsor == offboarding_mark() || sponsor == import_mark()
}

/// Stands for the off-boarded users of `home` among the sponsors in other tenants. It is in
/// [`InactiveSources`] without an address. No user has this id.
pub fn former_staff(home: TenantId) -> UserId {
    UserId::from(!u128::from_be_bytes(home.to_bytes()))
}

tables! {
    /// The users who created or changed a belonging, and the sponsors of the credentials that they
    /// used for it. They may be of another tenant.
    Sponsors(684, "sponsors"): (TenantId, Belonging) => Vec<UserId>,
        owner Tenant, tenant_archive Exported;
    ClusterSponsors(685, "cluster_sponsors"): (Belonging,) => Vec<UserId>,
        owner Cluster, tenant_archive Omitted;
    /// The first belongings that an off-boarding acted on. The audit log has all of them.
    SettledBelongings(686, "settled_belongings"): (TenantId, UserId) => Vec<BelongingSummary>,
        owner Tenant, tenant_archive Exported, where child_of Offboardings[0, 1];
    /// The addresses of the users whose belongings in a tenant are paused. They may be of another
    /// tenant. Users who left below `feature::PAUSED_BELONGINGS` have no row, so an upgrade stops
    /// nothing.
    InactiveSources(860, "inactive_sources"): (TenantId, UserId) => String,
        owner Tenant, tenant_archive Exported;
    /// What another tenant's administrator last did with an account's password or keys.
    PartnerActions(900, "partner_actions"): (TenantId, UserId) => PartnerAction,
        owner Tenant, tenant_archive Exported, where child_of Users[0, 1];
}

/// Decides whether a reseller may recover a tenant. Unlike a sponsor, it is never handed over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PartnerAction {
    IssuedBy(UserId),
    Ended,
}

/// Something that keeps working after the user who set it up has left. Append new kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Belonging {
    /// Has no sponsor row: the session's key names its user.
    Device(SessionId),
    /// The invitation names its sender, so its sponsors are only those of the credential.
    Invitation(ShareId, InvitationId),
    /// Another user's password, until that user changes it.
    Password(UserId),
    /// Another user's role or address, or their link to an identity provider.
    Account(UserId),
    ServiceAccount(UserId),
    /// A service account's key or external identity, or an app password that was created under a
    /// password which someone else had set.
    Credential(UserId, CredentialId),
    JoinToken(Sha256),
    /// A webhook or a sink.
    Webhook(WebhookId),
    Connector(ConnectorId),
    EmbeddingProvider(ProviderId),
    IdentityProvider,
    DirectorySync,
    BackupSchedule,
    /// Has no sponsor row: the guest's row names its sponsor.
    Guest(UserId),
    /// The link names its creator, so its sponsors are only those of the credential.
    Link(LinkId),
    /// The unused links, passed on by hand, with which a user chooses a password.
    SetupLink(UserId),
    /// What was shared with another sponsor's guest.
    GuestAccess(UserId),
    /// The scheduled deletions that this tenant's administrators have requested.
    TenantDeletion,
    /// One that deletes files.
    RetentionPolicy(RetentionPolicyId),
    CorsOrigins,
    /// Needs feature level 5.
    MailServer,
}

impl Belonging {
    /// Returns whether it can pause and runs unattended, so that no user would notice that.
    pub const fn is_unattended(self) -> bool {
        matches!(
            self,
            Self::Credential(..)
                | Self::Webhook(_)
                | Self::Connector(_)
                | Self::EmbeddingProvider(_)
        )
    }

    /// Returns whether it stops while a sponsor is inactive. Stopping the others would lock users
    /// out, keep leavers in, or leave the data unprotected.
    pub const fn can_pause(self) -> bool {
        match self {
            Self::Invitation(..)
            | Self::Password(_)
            | Self::Credential(..)
            | Self::JoinToken(_)
            | Self::Webhook(_)
            | Self::Connector(_)
            | Self::EmbeddingProvider(_)
            | Self::Link(_)
            | Self::SetupLink(_) => true,
            Self::Device(_)
            | Self::Account(_)
            | Self::ServiceAccount(_)
            | Self::IdentityProvider
            | Self::DirectorySync
            | Self::MailServer
            | Self::BackupSchedule
            | Self::Guest(_)
            | Self::GuestAccess(_)
            | Self::TenantDeletion
            | Self::RetentionPolicy(_)
            | Self::CorsOrigins => false,
        }
    }

    /// Returns the feature level at which nodes can decode it.
    pub const fn level(self) -> u32 {
        match self {
            Self::Link(_)
            | Self::SetupLink(_)
            | Self::GuestAccess(_)
            | Self::TenantDeletion
            | Self::RetentionPolicy(_)
            | Self::CorsOrigins => feature::PAUSED_BELONGINGS,
            _ => feature::BELONGINGS,
        }
    }

    /// Returns the user as whom it signs in.
    pub const fn account(self) -> Option<UserId> {
        match self {
            Self::Password(user) | Self::SetupLink(user) | Self::Credential(user, _) => Some(user),
            _ => None,
        }
    }

    /// Returns whether it belongs to the cluster and not to a tenant.
    pub const fn is_of_cluster(self) -> bool {
        matches!(self, Self::JoinToken(_) | Self::BackupSchedule | Self::MailServer)
    }
}

/// It takes the rest of the key, so it must be the last part.
impl Part for Belonging {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend(postcard::to_allocvec(self).expect("ids are plain data"));
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        let (belonging, rest) = postcard::take_from_bytes(reader.rest()).ok()?;
        rest.is_empty().then_some(belonging)
    }
}

/// What an off-boarding does with a belonging.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Disposition {
    End,
    Pause,
    HandOver,
    /// Nothing, because it has no recorded sponsor.
    Review,
}

impl Disposition {
    /// Returns its name in the audit log.
    pub const fn name(self) -> &'static str {
        match self {
            Self::End => "end",
            Self::Pause => "pause",
            Self::HandOver => "hand_over",
            Self::Review => "review",
        }
    }
}

/// A belonging as people see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BelongingSummary {
    pub kind: String,
    pub id: String,
    pub name: String,
    pub disposition: Disposition,
}
