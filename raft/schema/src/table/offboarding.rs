//! Off-boarding ends the access of a user (the *leaver*), and a job then hands their files, shares
//! and links to a successor. Needs feature level 3.

use node_base::{ConflictId, JobId, LinkId, LockId, ShareId, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::item::{ItemId, Items};
use super::share::Shares;
use super::tables;
use crate::caller::UserCaller;

tables! {
    /// A user's latest off-boarding. Like the user's row, it outlives the user's deletion. Only an
    /// administrator who activates the user removes it.
    Offboardings(365, "offboardings"): (TenantId, UserId) => Offboarding,
        owner Tenant, tenant_archive Exported;
    /// The leavers who owned a file or share. A legal hold on one of them covers it.
    FormerOwners(366, "former_owners"): (TenantId, Target) => Vec<UserId>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1], deleted_with Shares[0, 1];
    /// The account that took over, if a user's latest off-boarding is a merge. Needs level 7.
    MergedUsers(1204, "merged_users"): (TenantId, UserId) => UserId,
        owner Tenant, tenant_archive Exported, where child_of Offboardings[0, 1];
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offboarding {
    /// The administrator to whom the job's changes are attributed.
    pub caller: UserCaller,
    pub successor: UserId,
    pub revokes_links: bool,
    pub started_at: Timestamp,
    pub job: JobId,
    pub phase: Phase,
    pub counts: HandoverCounts,
    /// The first of the ids that stayed with the leaver. The audit log has all of them.
    pub skipped: Vec<(String, SkipReason)>,
}

/// The phases in their order, each with the key at which it continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    Devices,
    Locks(Option<(ShareId, Target, LockId)>),
    Shares(Option<ShareId>),
    CopyEntries(Option<Target>),
    Items(Option<ItemId>),
    Conflicts(Option<ConflictId>),
    Links(Option<LinkId>),
    /// The leaver's permissions go last, because they limit what the successor receives.
    RemoveEntries(Option<Target>),
    RemoveMemberships(Option<ShareId>),
    Done,
    /// A merge has these phases before [`Self::Devices`]. Restrictions come first.
    MergeDenials(Option<Target>),
    MergeGroups,
    MergeMemberships(Option<ShareId>),
    MergeGrants(Option<Target>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct HandoverCounts {
    pub locks: u64,
    pub shares: u64,
    pub folders: u64,
    pub files: u64,
    pub conflicts: u64,
    pub links: u64,
    /// Of `links`, those that the job disabled.
    pub disabled_links: u64,
    pub revoked_links: u64,
    pub skipped: u64,
}

/// Why something stayed with the leaver.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SkipReason {
    /// The successor cannot read it, and is denied or has no permission to take over.
    NoAccess,
    MirroredPermissions,
    /// An ACL is full, or the successor has too many links.
    LimitReached,
}

impl SkipReason {
    /// Returns its name in the API and the audit log.
    pub const fn name(self) -> &'static str {
        match self {
            Self::NoAccess => "no_access",
            Self::MirroredPermissions => "mirrored_permissions",
            Self::LimitReached => "limit_reached",
        }
    }
}
