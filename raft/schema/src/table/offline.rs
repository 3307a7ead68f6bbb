//! Whether the web app may keep a tenant's files in browsers. Needs feature level 6.

use node_base::TenantId;
use serde::{Deserialize, Serialize};

use super::people::Tenants;
use super::tables;
use crate::field;
use crate::outcome::Refusal;

/// The longest expiry of offline files, in days.
pub const EXPIRY_DAYS_MAX: u32 = 365;

tables! {
    /// A tenant with the default policy has no row.
    OfflinePolicies(990, "offline_policies"): (TenantId,) => OfflinePolicy,
        owner Tenant, tenant_archive Exported, where child_of Tenants[0];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfflinePolicy {
    pub is_allowed: bool,
    /// The web app erases its offline files after this many days without contact to the server.
    pub expiry_days: u32,
}

impl Default for OfflinePolicy {
    fn default() -> Self {
        Self { is_allowed: true, expiry_days: 30 }
    }
}

impl OfflinePolicy {
    pub fn check(self) -> Result<(), Refusal> {
        field::within("expiry_days", self.expiry_days.into(), 1, EXPIRY_DAYS_MAX.into())
    }
}
