//! Guests: outsiders with an account that reaches only what was shared with them. Needs feature
//! level 4.

use node_base::{Duration, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::people::Users;
use super::tables;
use crate::table;
use crate::tables::{Reader, TableError};

tables! {
    /// One row for each guest that is neither deleted nor converted.
    Guests(710, "guests"): (TenantId, UserId) => Guest,
        owner Tenant, tenant_archive Exported, expires Swept(Guests),
        where deleted_with Users[0, 1];
    GuestPolicies(711, "guest_policies"): (TenantId,) => GuestPolicy,
        owner Tenant, tenant_archive Exported;
    /// The guests that a user has recently invited.
    SponsorInvitations(712, "sponsor_invitations"): (TenantId, UserId) => InvitationCount,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    TenantInvitations(713, "tenant_invitations"): (TenantId,) => InvitationCount,
        owner Tenant, tenant_archive Exported;
    GuestSweeps(714, "guest_sweeps"): () => GuestSweep, owner Cluster, tenant_archive Omitted;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Guest {
    /// The full user whose storage quota and usage caps the guest's activity counts against.
    pub sponsor: UserId,
    /// The latest invitation, grant or activation. It restarts the idle period.
    pub renewed_at: Timestamp,
    /// The latest request, to the hour.
    pub used_at: Option<Timestamp>,
    /// Since when the guest has had no grant, or no sponsor.
    pub abandoned_at: Option<Timestamp>,
    /// Whether grants from before an expiry are still to be removed.
    pub has_stale_grants: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuestPolicy {
    /// A guest expires after this many days without use.
    pub idle_days: u32,
    /// The guests that one user can create or revive in a day.
    pub invitations_per_sponsor: u32,
    pub invitations_per_tenant: u32,
}

impl Default for GuestPolicy {
    fn default() -> Self {
        Self { idle_days: 90, invitations_per_sponsor: 100, invitations_per_tenant: 1_000 }
    }
}

impl GuestPolicy {
    pub fn idle_period(self) -> Duration {
        Duration::from_secs(u64::from(self.idle_days) * 24 * 3_600)
    }
}

/// The invitations of the 24 hours from `since`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InvitationCount {
    pub since: Timestamp,
    pub count: u32,
}

/// The progress of the search for guests that have expired.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuestSweep {
    pub started_at: Timestamp,
    /// `None` once the round is complete.
    pub next: Option<(TenantId, UserId)>,
}

/// Why a guest's request is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum GuestRefusal {
    #[error("the tenant has turned off external sharing")]
    SharingOff,
    #[error("the guest account has expired")]
    Expired,
    #[error("a guest cannot do this")]
    NotAllowed,
    #[error("a content rule withholds the file from guests")]
    ContentBlocked,
}

/// Replaces the first two of an id's ten random bytes.
const ID_TAG: [u8; 2] = [0x67, 0x75];

/// Returns the id for a new guest. Its tag lets a commit count usage for the owner's sponsor
/// without reading a row for the owners that never were guests.
pub fn tag_id(id: UserId) -> UserId {
    let mut bytes = id.to_bytes();
    bytes[6..8].copy_from_slice(&ID_TAG);
    UserId::from_bytes(bytes)
}

/// Returns whether a user may be a guest. Converted guests have the tag too, and others by chance.
pub(crate) fn is_tagged(id: UserId) -> bool {
    id.to_bytes()[6..8] == ID_TAG
}

pub fn is_guest(tables: &dyn Reader, tenant: TenantId, user: UserId) -> Result<bool, TableError> {
    Ok(row(tables, tenant, user)?.is_some())
}

/// Returns `None` for a user who is not a guest, nearly always without reading a row.
pub fn row(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<Option<Guest>, TableError> {
    if is_tagged(user) { table::get::<Guests>(tables, &(tenant, user)) } else { Ok(None) }
}
