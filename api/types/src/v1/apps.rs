//! The installers of the desktop app, and the policy on the web app's offline files.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Whether the web app may keep a tenant's files in browsers. Sync clients ignore it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct OfflinePolicy {
    pub is_allowed: bool,
    /// The web app erases its offline files after this many days without contact to the server.
    #[schema(minimum = 1, maximum = 365)]
    pub expiry_days: u32,
}

impl OfflinePolicy {
    pub fn new(is_allowed: bool, expiry_days: u32) -> Self {
        Self { is_allowed, expiry_days }
    }
}

/// An installer of the desktop app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Installer {
    /// The file's name, which is the last segment of its download URL.
    pub name: String,
    /// `windows` or `linux`.
    pub platform: String,
    /// `x86_64` or `aarch64`.
    pub architecture: String,
    pub version: String,
    /// In bytes.
    pub size: u64,
}

/// The installers that a node offers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct InstallerList {
    /// The newest version for each platform and architecture.
    pub installers: Vec<Installer>,
    /// Where the node looks for installers. Null unless the caller is a super administrator.
    pub directory: Option<String>,
}
