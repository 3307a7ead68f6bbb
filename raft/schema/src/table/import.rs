//! What an import from another system leaves beside the ordinary rows. Needs feature level 6.

use node_base::{
    ConnectorId, GroupId, PermissionSet, Sha256, ShareId, TenantId, Timestamp, UserId, VersionId,
};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::connector::Connectors;
use super::item::{ItemId, Items};
use super::people::{Groups, Users};
use super::share::Shares;
use super::tables;

tables! {
    /// The user name that a user had in another system. The names from directories and SCIM have
    /// their own tables, because an identity provider's token can claim an account by those.
    Logins(1000, "logins"): (TenantId, UserId) => String,
        owner Tenant, tenant_archive Exported, where child_of Users[0, 1];
    /// By user name, folded to lower case.
    UsersByLogin(1001, "users_by_login"): (TenantId, String) => UserId,
        owner Tenant, tenant_archive Exported;
    /// When a file's versions were written in another system. Only the list of versions shows these
    /// times: retention, expiry and restores count from a version's arrival.
    VersionDates(1002, "version_dates"): (TenantId, ItemId) => Vec<(VersionId, Timestamp)>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    ImportOverrides(1003, "import_overrides"): (TenantId, ShareId, UserId) => RecordedOverrides,
        owner Tenant, tenant_archive Omitted, where deleted_with Shares[0, 1];
    /// By a digest of the source's id. This and those below need feature level 7.
    ImportJournals(1200, "import_journals"): (TenantId, Sha256) => ImportJournal,
        owner Tenant, tenant_archive Exported;
    /// By number. Only the importer knows their format.
    ImportJournalParts(1201, "import_journal_parts"): (TenantId, Sha256, u64) => Vec<u8>,
        owner Tenant, tenant_archive Exported, where child_of ImportJournals[0, 1];
    /// The groups that an import has created for a name that the directory may bring later.
    AwaitedGroups(1202, "awaited_groups"): (TenantId, GroupId) => (),
        owner Tenant, tenant_archive Exported, where deleted_with Groups[0, 1];
    GroupBonds(1203, "group_bonds"): (TenantId, UserId) => Vec<GroupBond>,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    /// The connectors that move a file server in.
    MovingConnectors(1205, "moving_connectors"): (TenantId, ConnectorId) => (),
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
}

/// What an import has done so far, as a log of numbered parts. One *writer* at a time extends it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportJournal {
    /// The source's name.
    pub name: String,
    /// The log is the parts from `first` to before `end`. Earlier ones wait to be deleted.
    pub first: u64,
    pub end: u64,
    /// The parts from `end` to before `next` are a change that is not complete yet.
    pub next: u64,
    /// `None` between passes.
    pub writer: Option<String>,
    pub written_at: Timestamp,
}

/// Permissions that a user has on a target only while they are in one of these groups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupBond {
    pub target: Target,
    pub groups: Vec<GroupId>,
    pub permissions: PermissionSet,
}

/// The permissions for which an importing administrator's override in a share has an audit event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedOverrides {
    pub since: Timestamp,
    pub permissions: PermissionSet,
}
