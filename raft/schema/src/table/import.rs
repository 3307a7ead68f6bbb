//! What an import from another system leaves beside the ordinary rows. Needs feature level 6.

use node_base::{PermissionSet, ShareId, TenantId, Timestamp, UserId, VersionId};
use serde::{Deserialize, Serialize};

use super::item::{ItemId, Items};
use super::people::Users;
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
}

/// The permissions for which an importing administrator's override in a share has an audit event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedOverrides {
    pub since: Timestamp,
    pub permissions: PermissionSet,
}
