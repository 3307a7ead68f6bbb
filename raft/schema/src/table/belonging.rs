//! Who set up each thing that acts with a user's authority. Needs feature level 4.

use node_base::{
    ConnectorId, CredentialId, InvitationId, ProviderId, SessionId, Sha256, ShareId, TenantId,
    UserId, WebhookId,
};
use serde::{Deserialize, Serialize};

use super::key::{KeyReader, Part};
use super::offboarding::Offboardings;
use super::tables;

/// The feature level from which belongings are recorded.
pub const BELONGINGS_LEVEL: u32 = 4;

tables! {
    /// The users who created or changed a belonging. They may be of another tenant.
    Sponsors(684, "sponsors"): (TenantId, Belonging) => Vec<UserId>, owner Tenant, archive Carried;
    ClusterSponsors(685, "cluster_sponsors"): (Belonging,) => Vec<UserId>,
        owner Cluster, archive Stays;
    /// The first belongings that an off-boarding acted on. The audit log has all of them.
    SettledBelongings(686, "settled_belongings"): (TenantId, UserId) => Vec<BelongingSummary>,
        owner Tenant, archive Carried, where child_of Offboardings[0, 1];
}

/// Something that keeps working after the user who set it up has left. Append new kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Belonging {
    /// Has no sponsor row: the session's key names its user.
    Device(SessionId),
    /// Has no sponsor row: the invitation names its sender.
    Invitation(ShareId, InvitationId),
    /// Another user's password, until that user changes it.
    Password(UserId),
    /// Another user's role or address, or their link to an identity provider.
    Account(UserId),
    ServiceAccount(UserId),
    /// A service account's key or external identity.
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
}

impl Belonging {
    /// Returns whether it belongs to the cluster and not to a tenant.
    pub const fn is_of_cluster(self) -> bool {
        matches!(self, Self::JoinToken(_) | Self::BackupSchedule)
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
