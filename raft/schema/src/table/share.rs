//! Shares (folder trees with their own members, settings and trash), and invitations to them.

use node_base::{
    InvitationId, NamePolicy, PermissionSet, Role, ShareId, TenantId, Timestamp, UserId, feature,
};
use serde::{Deserialize, Serialize};

use super::item::Trashed;
use super::people::Principal;
use super::sharing::ShareV1;
use super::tables;
use crate::format::{Initial, Upgrade, Upgraded};

tables! {
    Shares(20, "shares"): (TenantId, ShareId) => Share, in Upgraded<Share>,
        owner Tenant, tenant_archive Exported;
    Members(21, "members"): (TenantId, ShareId, Principal) => Member,
        owner Tenant, tenant_archive Exported, where child_of Shares[0, 1];
    /// The reverse index of [`Members`].
    PrincipalShares(22, "principal_shares"): (TenantId, Principal, ShareId) => (),
        owner Tenant, tenant_archive Exported, where child_of Members[0, 2, 1];
    Invitations(23, "invitations"): (TenantId, ShareId, InvitationId) => Invitation,
        owner Tenant, tenant_archive Exported, expires Swept(Invitations),
        where child_of Shares[0, 1];
    /// By the invited address, folded to lower case.
    InvitationsByEmail(24, "invitations_by_email"): (TenantId, String, InvitationId) => ShareId,
        owner Tenant, tenant_archive Exported;
    /// The shares with [`Share::purging`] set. Maintenance deletes their rows in bounded steps.
    PurgedShares(25, "purged_shares"): (TenantId, ShareId) => (),
        owner Tenant, tenant_archive Rebuilt, where child_of Shares[0, 1];
    /// Memberships by expiry time, until the expiry is in the change feed (feature level 2).
    MemberExpiries(26, "member_expiries"): (Timestamp, TenantId, ShareId, Principal) => Role,
        owner Row(|key, _| key.1), tenant_archive Rebuilt,
        expires Swept(Memberships) from Members as |(tenant, share, principal), member, now|
            member.expires_at.filter(|end| *end > now)
                .map(|end| ((end, tenant, share, principal), member.role));
    ExpiryBackfills(27, "expiry_backfills"): () => ExpiryBackfill,
        owner Cluster, tenant_archive Omitted;
    /// The invited account, or `None` for the first account that gets the address. An invitation
    /// that was last sent below `feature::INVITEES` may have no row.
    Invitees(891, "invitees"): (TenantId, ShareId, InvitationId) => Option<UserId>,
        owner Tenant, tenant_archive Exported, where child_of Invitations[0, 1, 2];
}

/// Progress of adding the memberships written at feature level 1 to [`MemberExpiries`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExpiryBackfill {
    /// The key of the next membership to index.
    Next((TenantId, ShareId, Principal)),
    Done,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShareKind {
    Central,
    Personal,
    Project,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConflictStrategy {
    ServerWins,
    ClientWins,
    LastWriterWins,
    KeepBoth,
    Manual,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareSettings {
    pub name_policy: NamePolicy,
    pub conflict_resolution: ConflictStrategy,
    /// These three limits can only tighten the tenant's.
    pub trash_retention_days: Option<u32>,
    pub version_retention_days: Option<u32>,
    pub max_versions: Option<u32>,
}

impl Default for ShareSettings {
    fn default() -> Self {
        Self {
            name_policy: NamePolicy::Portable,
            conflict_resolution: ConflictStrategy::KeepBoth,
            trash_retention_days: None,
            version_retention_days: None,
            max_versions: None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    pub name: String,
    pub description: String,
    pub kind: ShareKind,
    pub owner: Principal,
    pub is_public: bool,
    pub trashed: Option<Trashed>,
    /// It is being permanently deleted, and no caller sees it any more.
    pub purging: bool,
    pub settings: ShareSettings,
    /// Its name policy is or was case-sensitive, so sibling names may differ only in case.
    pub was_case_sensitive: bool,
    pub created_by: UserId,
    pub created_at: Timestamp,
    pub modified_at: Timestamp,
    pub revision: u64,
    /// Part of every feed cursor. A restore from a backup changes it, which makes clients resync.
    pub incarnation: u64,
    /// Users who can read and write an item also have SHARE on it, and may give others access.
    pub contributors_can_share: bool,
}

impl Upgrade for Share {
    type Previous = Initial<ShareV1>;
    const LEVEL: u32 = feature::GRANTS;

    fn upgrade(previous: ShareV1) -> Self {
        previous.into()
    }

    fn downgrade(&self) -> Option<ShareV1> {
        (!self.contributors_can_share).then(|| self.clone().into())
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub role: Role,
    pub expires_at: Option<Timestamp>,
    pub added_by: UserId,
    pub added_at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum InvitationState {
    Pending,
    Accepted { at: Timestamp, by: UserId },
    Declined { at: Timestamp, by: UserId },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    pub email: String,
    pub role: Role,
    pub message: Option<String>,
    pub invited_by: UserId,
    pub created_at: Timestamp,
    pub sent_at: Timestamp,
    pub expires_at: Timestamp,
    pub state: InvitationState,
}

pub fn role_permissions(role: Option<Role>) -> PermissionSet {
    role.map_or(PermissionSet::NONE, Role::permissions)
}
