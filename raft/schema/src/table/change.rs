//! The change logs that sync clients follow: one per share, numbered without gaps, and an index
//! that orders all changes of a tenant.
//!
//! A permission change stores the ACL that it replaced, so that the feed can work out for each
//! reader what appeared or disappeared.

use node_base::{
    ChangeId, DeviceId, GroupId, Name, ShareId, TenantId, Timestamp, UserId, VersionId,
};
use serde::{Deserialize, Serialize};

use super::acl::{Entry, Target, Trustee};
use super::item::{ItemId, Items, Parent};
use super::people::{Principal, Users};
use super::share::Shares;
use super::tables;

tables! {
    Changes(50, "changes"): (TenantId, ShareId, u64) => Change,
        owner Tenant, tenant_archive Exported, expires Swept(Changes);
    /// The tenant's order over the changes of all its shares.
    TenantChanges(51, "tenant_changes"): (TenantId, u64) => (ShareId, u64),
        owner Tenant, tenant_archive Exported;
    ShareFeeds(52, "share_feeds"): (TenantId, ShareId) => Feed,
        owner Tenant, tenant_archive Exported, where deleted_with Shares[0, 1];
    TenantFeeds(53, "tenant_feeds"): (TenantId,) => Feed, owner Tenant, tenant_archive Exported;
    /// The last changes that may have altered who can read a target or its contents.
    VisibilityChanges(54, "turns"): (TenantId, ShareId, Target) => LastChanges,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore BuiltIn;
    /// For an item from another share: the number of the change that moved it or its folder here.
    Arrivals(55, "arrivals"): (TenantId, ItemId) => u64,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing,
        where deleted_with Items[0, 1];
    /// The name of the AI assistant that made a change for its user.
    ChangeAssistants(810, "change_assistants"): (TenantId, ShareId, u64) => String,
        owner Tenant, tenant_archive Exported, where child_of Changes[0, 1, 2];
    /// The position in the tenant's order from which [`GroupLogs`] are kept: that of the first
    /// change at their feature level whose former ACL names a group.
    GroupLogStarts(1020, "group_log_starts"): (TenantId,) => u64,
        owner Tenant, tenant_archive Omitted;
    GroupLogs(1021, "group_logs"): (TenantId, UserId) => GroupLog,
        owner Tenant, tenant_archive Omitted, where deleted_with Users[0, 1];
}

/// The groups that a user recently joined or left. They give the user's groups at an older change.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct GroupLog {
    /// The user's groups are unknown for the changes up to this position.
    pub forgotten: u64,
    /// Each group, with the last position of the tenant's order at that time. Oldest first.
    pub entries: Vec<(u64, GroupId)>,
}

/// The number of the last change to each [`AccessFactor`], or 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LastChanges {
    pub acl: u64,
    pub location: u64,
    pub members: u64,
    /// The item's owner, or the members of a group that has access.
    pub principals: u64,
}

/// One of the inputs that decide who can read an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccessFactor {
    Acl,
    Location,
    Members,
    Principals,
}

impl LastChanges {
    pub fn note(&mut self, factor: AccessFactor, number: u64) {
        *match factor {
            AccessFactor::Acl => &mut self.acl,
            AccessFactor::Location => &mut self.location,
            AccessFactor::Members => &mut self.members,
            AccessFactor::Principals => &mut self.principals,
        } = number;
    }

    pub fn last(self) -> u64 {
        self.acl.max(self.location).max(self.members).max(self.principals)
    }

    /// Returns the last change that a log row about `factor` cannot undo. A row stores the entire
    /// previous ACL or location, but only one membership.
    pub fn last_except(mut self, factor: AccessFactor) -> u64 {
        match factor {
            AccessFactor::Acl => self.acl = 0,
            AccessFactor::Location => self.location = 0,
            AccessFactor::Members | AccessFactor::Principals => {}
        }
        self.last()
    }
}

/// The range of changes that a log holds. Numbers start at 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Feed {
    /// The changes up to this number have been trimmed.
    pub forgotten: u64,
    pub last: u64,
    /// Rises with a restore from a backup, which expires cursors. A share's is in the share's row.
    pub incarnation: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ChangeKind {
    Created,
    Updated,
    Deleted,
    Moved,
    Renamed,
    Restored,
    Permissions,
    /// Only the item's attributes changed. Needs feature level 4. From level 7, a new state of a
    /// file's virus scan has this kind too.
    Attributes,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub id: ChangeId,
    pub target: Target,
    pub kind: ChangeKind,
    /// `None` for maintenance.
    pub by: Option<UserId>,
    pub device: Option<DeviceId>,
    pub at: Timestamp,
    /// Where it is, or was when it was deleted.
    pub parent: Parent,
    pub name: Option<Name>,
    /// The location before a move or rename. Readers derive the paths.
    pub old: Option<(Parent, Name)>,
    pub version: Option<VersionId>,
    /// The version's number.
    pub number: Option<u32>,
    pub size: Option<u64>,
    /// The folder arrived with contents, so clients must fetch its snapshot. For a deletion: a
    /// descendant had its own ACL.
    pub subtree: bool,
    /// The item's ACL before a permission change. A deletion stores it too, because the item's row
    /// may be gone when the feed is read.
    pub before: Option<PreviousAcl>,
}

impl Change {
    /// Returns whether the former ACL has [named groups](PreviousAcl::named_groups).
    pub fn names_group(&self) -> bool {
        self.before.as_ref().is_some_and(|before| before.named_groups().next().is_some())
    }
}

/// The permissions of one target before a change.
///
/// For a share's root, an entry with a `membership` has what that membership granted, which is
/// empty if it did not exist. Other memberships are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PreviousAcl {
    pub entries: Vec<Entry>,
    pub inherits: bool,
    /// The previous owner, if the owner changed.
    pub owner: Option<UserId>,
    pub group_change: Option<GroupChange>,
}

impl PreviousAcl {
    pub fn factor(&self) -> AccessFactor {
        if self.owner.is_some() || self.group_change.is_some() {
            AccessFactor::Principals
        } else if self.member().is_some() {
            AccessFactor::Members
        } else {
            AccessFactor::Acl
        }
    }

    /// Returns the groups whose last entry or membership in the share the change may have ended.
    /// Joining or leaving such a group afterwards writes no change there.
    pub fn named_groups(&self) -> impl Iterator<Item = GroupId> {
        let entries = self.entries.iter().filter(|_| self.group_change.is_none());
        entries.filter_map(|entry| match entry.trustee {
            Trustee::Group(group) => Some(group),
            _ => None,
        })
    }

    /// Returns whose membership changed. `Some(None)` means the share's public access.
    pub fn member(&self) -> Option<Option<Principal>> {
        // The changed membership is the last entry, at layer 0. Copied ones have higher layers.
        let last = self.entries.last().filter(|entry| entry.layer == 0);
        last.and_then(|entry| entry.membership).map(|membership| membership.principal)
    }
}

/// A user that joined or left a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupChange {
    pub user: UserId,
    pub group: GroupId,
    pub was_in: bool,
}
