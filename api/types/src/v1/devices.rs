//! The places where a user is signed in, and how to cut one off or wipe it.

use node_base::{Sha256, sha256};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// What a device authenticates with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeviceKind {
    /// A sign-in that renews its tokens, in a browser or a client.
    Session,
    /// An app password, or the consent to an assistant.
    AppPassword,
    /// A single access token, with which a sync client was set up.
    Token,
}

/// Whether a device still has access.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeviceStatus {
    Active,
    Revoked,
    /// Revoked. It is wiped when it next connects.
    WipePending,
    /// The device has reported its wipe.
    Wiped,
}

/// What a wipe would do on a device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WipeSupport {
    /// A ScaiDrive client. It removes only what the server has.
    KeepsUnsent,
    /// A browser or an app password. The web app and Nextcloud's clients remove all local files,
    /// including unsent changes. Other programs ignore the wipe.
    DeletesAll,
    /// A program that syncs no folder, or one that has missed an order to wipe.
    Unsupported,
}

/// What a device reports after a wipe.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WipeReport {
    /// Files that were removed.
    pub removed_files: u64,
    /// Files that remain, because the server lacks them or they could not be removed.
    pub kept_files: u64,
    /// The server stores the first 100 paths, and the first 512 bytes of each.
    #[serde(default)]
    pub kept_paths: Vec<String>,
    /// False if a synced folder could not be examined.
    pub is_complete: bool,
}

/// One sign-in of a user. All folders that a client syncs with it belong to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SignedInDevice {
    pub id: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub kind: DeviceKind,
    /// The name of the sync client's computer or of the app password, or else the user agent.
    pub name: String,
    pub platform: Option<String>,
    pub client_version: Option<String>,
    /// The address of the latest sign-in or renewal.
    pub ip: Option<String>,
    pub user_agent: Option<String>,
    pub created_at: Time,
    /// The latest renewal, sync or use.
    pub last_seen_at: Option<Time>,
    /// Whether this request was made with it.
    pub is_current: bool,
    pub status: DeviceStatus,
    pub revoked_at: Option<Time>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub wipe_support: WipeSupport,
    pub wiped_at: Option<Time>,
    /// Null until the wipe, and for Nextcloud's clients, which report no details.
    pub wipe_report: Option<WipeReport>,
}

/// A user's devices, the most recently seen first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SignedInDeviceList {
    pub devices: Vec<SignedInDevice>,
}

/// A request to cut a device off.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RevokeDevice {
    /// Also removes the synced files from the device when it next connects.
    #[serde(default)]
    pub wipe: bool,
    /// Required for a wipe whose `wipe_support` is `deletes_all`.
    #[serde(default)]
    pub accept_data_loss: bool,
}

/// The question whether a revoked device must be wiped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WipeCheck {
    /// The device's last access token, even if it has expired, or its app password. A client that
    /// has signed out sends a receipt instead: a JWT with an empty signature, or `sdw.` and the
    /// SHA-256 of an app password in hexadecimal.
    pub token: String,
}

impl WipeCheck {
    /// Starts a receipt that consists of a digest.
    pub const RECEIPT_PREFIX: &str = "sdw.";

    /// Returns a substitute for a token that finds its wipe order, but gives no access.
    pub fn receipt(token: &str) -> String {
        match token.split('.').collect::<Vec<_>>()[..] {
            [header, claims, _] if header.starts_with("ey") => format!("{header}.{claims}."),
            _ => format!("{}{}", Self::RECEIPT_PREFIX, Self::digest(token)),
        }
    }

    /// Hashes the part of a token that cannot be rewritten without invalidating it: what a JWT
    /// signs, the ciphertext of a sealed token, or all of an app password.
    pub fn digest(token: &str) -> Sha256 {
        let (start, end) = token.rsplit_once('.').unwrap_or((token, token));
        let is_sealed = token.starts_with("sd");
        sha256(if is_sealed { end } else { start }.as_bytes())
    }
}

/// Whether a device must be wiped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WipeOrder {
    pub wipe: bool,
}

/// The result of a wipe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReportWipe {
    /// The token of the check.
    pub token: String,
    pub report: WipeReport,
}

/// The versions that a device is about to remove.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WipeCandidates {
    /// The token of the check.
    pub token: String,
    /// At most 1,000.
    pub versions: Vec<SyncedVersion>,
}

impl WipeCandidates {
    /// The most versions in one request.
    pub const VERSIONS_MAX: usize = 1_000;
}

/// A version of which a device has a copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SyncedVersion {
    pub file_id: String,
    pub version_id: String,
}

/// Which versions the server has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StoredVersions {
    /// In the order of the request.
    pub stored: Vec<bool>,
}
