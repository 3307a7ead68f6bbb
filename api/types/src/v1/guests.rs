//! Guests: outsiders with an account that reaches only what was shared with them.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::Time;

/// Whether a guest can sign in, given that the tenant allows external sharing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum GuestStatus {
    Active,
    /// Blocked by an administrator. An invitation does not lift this.
    Suspended,
    /// The guest has lost its grants and sessions. A new invitation revives it.
    Expired,
}

/// A guest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Guest {
    /// The guest's user id. It stays the same after a conversion.
    pub id: String,
    /// The address that was invited.
    pub email: String,
    pub display_name: String,
    /// The state of the account.
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: GuestStatus,
    /// The user whose quota and budgets the guest uses.
    pub sponsor_id: String,
    /// The sponsor's address, or null if the sponsor was deleted.
    pub sponsor_email: Option<String>,
    /// The number of shares and items that are shared with the guest, counted up to 200.
    pub grant_count: u32,
    /// The size of the files that the guest owns, which counts against the sponsor's quota.
    pub used_bytes: u64,
    pub created_at: Time,
    /// The guest's latest request, to the hour. Null if there was none.
    pub last_active_at: Option<Time>,
    /// When an active guest expires unless something changes.
    pub expires_at: Option<Time>,
}

/// Filters and paging for the list of guests.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct GuestsQuery {
    /// Part of a name or e-mail address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<String>,
    /// Only the guests of this sponsor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sponsor_id: Option<String>,
    /// Only guests in this state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub status: Option<GuestStatus>,
    /// Maximum number of entries to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    /// Number of entries to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// One page of a tenant's guests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GuestList {
    /// The guests, oldest first.
    pub guests: Vec<Guest>,
    pub total: u64,
}

/// A change of a guest's sponsor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PatchGuest {
    /// The new sponsor: an active user who is no guest or service account.
    pub sponsor_id: String,
}

/// A tenant's limits for guests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GuestPolicy {
    /// A guest expires after this many days without a request or a new grant.
    #[schema(minimum = 1, maximum = 3650)]
    pub idle_days: u32,
    /// The guests that one user can create or revive in 24 hours.
    #[schema(maximum = 100_000)]
    pub invitations_per_sponsor: u32,
    /// The guests that all users together can create or revive in 24 hours.
    #[schema(maximum = 100_000)]
    pub invitations_per_tenant: u32,
}
