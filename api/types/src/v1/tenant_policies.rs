//! A tenant with all its settings, including the link policy.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::admin::{DedupScope, Tenant, TenantSettings, TenantStatus};
use crate::{Patch, Time};

/// The settings of a tenant, including its link policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct TenantPolicies {
    #[serde(flatten)]
    pub general: TenantSettings,
    /// External links without a password cannot be created, and existing ones stop working.
    #[serde(default)]
    pub link_password_required: bool,
    /// External links expire this many days after their creation. Null means no limit.
    pub link_max_lifetime_days: Option<u32>,
}

/// A tenant with all its settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantDetails {
    pub id: String,
    pub partner_id: String,
    pub name: String,
    pub display_name: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: TenantStatus,
    pub created_at: Time,
    pub settings: TenantPolicies,
}

impl TenantDetails {
    /// Adds the link policy to a tenant.
    pub fn new(
        tenant: Tenant,
        link_password_required: bool,
        link_max_lifetime_days: Option<u32>,
    ) -> Self {
        let Tenant { id, partner_id, name, display_name, status, created_at, settings } = tenant;
        let settings =
            TenantPolicies { general: settings, link_password_required, link_max_lifetime_days };
        Self { id, partner_id, name, display_name, status, created_at, settings }
    }
}

/// Changes to the settings of a tenant. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PatchTenantPolicies {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = u64, required = false)]
    pub max_file_size_bytes: Patch<u64>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u64>)]
    pub default_share_quota_bytes: Patch<u64>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = u32, required = false)]
    pub trash_retention_days: Patch<u32>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = u32, required = false)]
    pub version_retention_days: Patch<u32>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u32>)]
    pub max_versions: Patch<u32>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub vectorization_enabled: Patch<bool>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = DedupScope, required = false)]
    pub dedup_scope: Patch<DedupScope>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub external_sharing: Patch<bool>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub link_password_required: Patch<bool>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u32>)]
    pub link_max_lifetime_days: Patch<u32>,
}

/// Changes to a tenant. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchTenantDetails {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub display_name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = PatchTenantPolicies, required = false)]
    pub settings: Patch<PatchTenantPolicies>,
}
