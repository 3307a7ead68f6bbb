//! The expiry of grants (ACL entries and share memberships), requests for access, and limited
//! roles.

use node_base::{Duration, Permission, PermissionSet, Role, TenantId, Timestamp, UserId};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::acl::{Acls, Target, ends};
use super::item::Trashed;
use super::people::{Principal, Users};
use super::share::{Share, ShareKind, ShareSettings};
use super::tables;

/// How long a request for access waits for an answer.
pub const REQUEST_KEPT: Duration = Duration::from_secs(30 * 86_400);

tables! {
    /// The ACLs that have an entry which ends at this time.
    GrantExpiries(700, "grant_expiries"): (Timestamp, TenantId, Target) => (),
        owner Row(|key, ()| key.1), tenant_archive Rebuilt,
        expires Swept(Grants) from Acls as |(tenant, target), entries, _|
            ends(&entries).into_iter().map(move |end| ((end, tenant, target), ())),
        on_item copy Nothing, move BuiltIn, restore BuiltIn;
    /// Unanswered requests. They expire by age, so they may outlive their item and their user.
    AccessRequests(701, "access_requests"): (TenantId, Target, UserId) => AccessRequest,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing;
    AccessRequestsByAge(702, "access_requests_by_age"): (Timestamp, TenantId, Target, UserId) => (),
        owner Row(|key, ()| key.1), tenant_archive Rebuilt,
        expires Swept(Grants) from AccessRequests as |(tenant, target, user), request, _|
            [((request.requested_at, tenant, target, user), ())],
        on_item copy Nothing, move Nothing, restore Nothing;
    /// When a user last asked for access, also to items that do not exist. Oldest first.
    AccessRequestTimes(703, "access_request_times"): (TenantId, UserId) => Vec<Timestamp>,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessRequest {
    pub role: Role,
    pub message: Option<String>,
    pub requested_at: Timestamp,
}

/// A role that no membership has. It consists of ACL entries, also on a share's root.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LimitedRole {
    /// A contributor who cannot delete or move.
    Editor,
    /// Adds to a folder without seeing its contents. A second entry gives READ on the folder alone,
    /// so that its holder can find and open it.
    Uploader,
}

impl LimitedRole {
    pub const ALL: [Self; 2] = [Self::Editor, Self::Uploader];

    /// Returns the permissions on a folder's contents.
    pub fn permissions(self) -> PermissionSet {
        match self {
            Self::Editor => {
                [Permission::Read, Permission::Write, Permission::Create].into_iter().collect()
            }
            Self::Uploader => Permission::Create.into(),
        }
    }

    /// Returns the role that has exactly these permissions.
    pub fn of(permissions: PermissionSet) -> Option<Self> {
        Self::ALL.into_iter().find(|role| role.permissions() == permissions)
    }

    pub fn applies_to(self, target: Target) -> bool {
        self == Self::Editor || !matches!(target, Target::Item(super::item::ItemId::File(_)))
    }
}

/// A [`Share`] as feature levels 1 to 3 store it. Never change it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ShareV1 {
    name: String,
    description: String,
    kind: ShareKind,
    owner: Principal,
    is_public: bool,
    trashed: Option<Trashed>,
    purging: bool,
    settings: ShareSettings,
    was_case_sensitive: bool,
    created_by: UserId,
    created_at: Timestamp,
    modified_at: Timestamp,
    revision: u64,
    incarnation: u64,
}

impl ShareV1 {
    /// Encodes a share that is part of a released command.
    pub fn write<S: Serializer>(share: &Share, to: S) -> Result<S::Ok, S::Error> {
        Self::from(share.clone()).serialize(to)
    }

    pub fn read<'de, D: Deserializer<'de>>(from: D) -> Result<Share, D::Error> {
        Self::deserialize(from).map(Share::from)
    }
}

impl From<Share> for ShareV1 {
    fn from(row: Share) -> Self {
        Self {
            name: row.name,
            description: row.description,
            kind: row.kind,
            owner: row.owner,
            is_public: row.is_public,
            trashed: row.trashed,
            purging: row.purging,
            settings: row.settings,
            was_case_sensitive: row.was_case_sensitive,
            created_by: row.created_by,
            created_at: row.created_at,
            modified_at: row.modified_at,
            revision: row.revision,
            incarnation: row.incarnation,
        }
    }
}

impl From<ShareV1> for Share {
    fn from(row: ShareV1) -> Self {
        Self {
            name: row.name,
            description: row.description,
            kind: row.kind,
            owner: row.owner,
            is_public: row.is_public,
            trashed: row.trashed,
            purging: row.purging,
            settings: row.settings,
            was_case_sensitive: row.was_case_sensitive,
            created_by: row.created_by,
            created_at: row.created_at,
            modified_at: row.modified_at,
            revision: row.revision,
            incarnation: row.incarnation,
            contributors_can_share: false,
        }
    }
}
