//! The sign-ins of users, so that each can be listed, revoked and wiped. Needs feature level 4. A
//! *wipe* tells a lost device to erase its synced files.

use node_base::{CredentialId, DeviceId, SessionId, Sha256, TenantId, Timestamp, UserId, sha256};
use serde::{Deserialize, Serialize};

use super::device::Devices;
use super::people::Users;
use super::tables;
use crate::command::audit::ClientInfo;

tables! {
    /// A row whose device can be wiped outlives the deletion of its user.
    Sessions(680, "sessions"): SessionKey => Session, owner Tenant, tenant_archive Exported;
    /// The sign-in with which a sync device last called, and the id of the token that it used.
    DeviceSessions(681, "device_sessions"): (TenantId, UserId, DeviceId) => (SessionId, SessionId),
        owner Tenant, tenant_archive Exported, where child_of Devices[0, 1, 2];
    /// Tokens that are rejected, each with a time by which it has expired.
    RevokedTokens(682, "revoked_tokens"): SessionKey => Timestamp,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    /// Finds an unfinished wipe by the id of a token. A revoked device cannot name its user.
    /// From `feature::MISSED_WIPES`, a revoked app password is listed before any wipe is ordered.
    OpenWipes(683, "open_wipes"): (TenantId, SessionId) => (UserId, SessionId),
        owner Tenant, tenant_archive Exported;
    /// App passwords that a Nextcloud desktop client has erased, so that it cannot ask for a wipe.
    /// A row is deleted with the session, which is stored at the latest on revocation.
    MissedWipes(910, "missed_wipes"): SessionKey => (), owner Tenant, tenant_archive Exported;
}

pub type SessionKey = (TenantId, UserId, SessionId);

/// Returns the id of the token, app password or refresh token family with this digest.
pub fn id_of(digest: Sha256) -> SessionId {
    SessionId::from_bytes(*digest.0.first_chunk().expect("a digest has 32 bytes"))
}

/// Returns a second id for an app password. It cannot be derived from the first, which is listed.
pub fn proof_of(digest: Sha256) -> SessionId {
    id_of(sha256(&digest.0))
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub kind: SessionKind,
    pub started_at: Timestamp,
    pub last_seen_at: Option<Timestamp>,
    pub client: ClientInfo,
    /// The sync client that uses it.
    pub device: Option<DeviceLabel>,
    /// The names of other computers that have used the same token or app password.
    pub other_devices: Vec<String>,
    /// The latest access tokens, oldest first, by which a device finds its wipe. Only an external
    /// provider's have their expiry. A revoked app password has its [`proof_of`] here.
    pub tokens: Vec<(SessionId, Timestamp)>,
    pub ended_at: Option<Timestamp>,
    pub wipe: Option<Wipe>,
}

impl Session {
    pub fn new(kind: SessionKind, started_at: Timestamp) -> Self {
        Self {
            kind,
            started_at,
            last_seen_at: None,
            client: ClientInfo::default(),
            device: None,
            other_devices: Vec::new(),
            tokens: Vec::new(),
            ended_at: None,
            wipe: None,
        }
    }

    /// Returns the name under which people know it.
    pub fn name(&self) -> String {
        let name = match (&self.device, &self.kind) {
            (Some(device), _) => &device.name,
            (None, SessionKind::AppPassword { name, .. }) => name,
            (None, _) => self.client.user_agent.as_deref().unwrap_or("Unknown client"),
        };
        self.other_devices.iter().fold(name.to_owned(), |names, other| names + ", " + other)
    }

    /// Returns whether its client may act on a wipe.
    pub fn is_wipeable(&self) -> bool {
        self.device.is_some() || matches!(self.kind, SessionKind::AppPassword { .. })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionKind {
    /// A family of the built-in issuer's refresh tokens. Its access tokens name the session.
    BuiltIn { family: Sha256 },
    /// An external provider's tokens. The refresh token is sealed together with the session's id.
    Provider,
    /// An access token that belongs to no recorded sign-in, such as one from the operator.
    Token,
    /// Has a row only once a sync device has used it, or it is revoked.
    AppPassword { id: CredentialId, name: String },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceLabel {
    pub name: String,
    pub platform: String,
    pub client_version: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wipe {
    Pending {
        /// Also admits clients that delete unsent changes.
        may_lose_data: bool,
        /// Of the computers that are done, while others that share the secret are not.
        reports: Vec<WipeReport>,
    },
    Done {
        at: Timestamp,
        report: Option<WipeReport>,
    },
}

impl Wipe {
    /// Returns whether the device has yet to report, or could not examine all its folders.
    pub fn is_open(&self) -> bool {
        match self {
            Self::Pending { .. } => true,
            Self::Done { report, .. } => report.as_ref().is_some_and(|report| !report.is_complete),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WipeReport {
    pub removed_files: u64,
    pub kept_files: u64,
    pub kept_paths: Vec<String>,
    pub is_complete: bool,
}
