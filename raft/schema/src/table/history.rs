//! The times from which guests can see an item's versions, comments, activity and trash. A guest is
//! an external user, and by default sees nothing from before it was given access.

use node_base::{TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::item::Items;
use super::people::{Principal, Users};
use super::share::Shares;
use super::tables;

tables! {
    /// Since when the ACL or a membership has let a guest or a group read the target. A grant from
    /// an earlier feature level has no row, and includes the history.
    AccessStarts(850, "access_starts"): (TenantId, Target, Principal) => AccessStart,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore BuiltIn,
        where deleted_with Items[0, 1], deleted_with Shares[0, 1];
    /// When the grants above an item may last have begun to reach it, as after a move.
    HistoryBarriers(851, "history_barriers"): (TenantId, Target) => Timestamp,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore BuiltIn,
        where deleted_with Items[0, 1], deleted_with Shares[0, 1];
    /// When a guest last joined or left a group.
    GuestGroupChanges(852, "guest_group_changes"): (TenantId, UserId) => Timestamp,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessStart {
    pub at: Timestamp,
    /// When the sharer chose to include the history of what the target contained then.
    pub history_included_at: Option<Timestamp>,
}
