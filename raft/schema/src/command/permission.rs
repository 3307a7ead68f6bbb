//! Commands for access control lists and ownership.

use node_base::{AceId, Permission, PermissionSet};
use serde::{Deserialize, Serialize};

use super::commands;
use crate::table::acl::{AppliesTo, Effect, Target, Trustee};
use crate::table::people::Principal;

commands! {
    pub enum PermissionCommand in Command::Permission {
        AddEntry {
            target: Target,
            trustee: Trustee,
            effect: Effect,
            permissions: PermissionSet,
            applies_to: AppliesTo,
        } -> AceId, feature_level 1, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        RemoveEntries { target: Target, which: EntryFilter } -> (), feature_level 1, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        SetInheritance {
            target: Target,
            inherit: bool,
            copy_inherited: bool,
            keep_caller: bool,
        } -> (), feature_level 1, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        /// An item's owner must be a user. A share's can also be a group.
        TransferOwnership { target: Target, new_owner: Principal } -> (), feature_level 1, by User,
            escalates_to WriteContent, outlives_caller Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        /// Writes audit events for reads in which an administrator bypassed the ACLs.
        RecordOverrides { overrides: Vec<AclOverride> } -> (), feature_level 1, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Gives items whose restrictions were carried over the permissions of their folders.
        ReleaseRestrictions { share: node_base::ShareId, items: Vec<crate::table::item::ItemId> }
            -> (), feature_level 6, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        /// Turns inheritance off if it is on, and adds an owner limit that exempts the caller.
        Restrict { target: Target, copy_inherited: bool, keep_caller: bool } -> (),
            feature_level 6, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryFilter {
    Id(AceId),
    Of(Trustee, Effect),
}

/// An access that the ACLs deny and only the administrator's role allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AclOverride {
    pub target: Target,
    pub permission: Permission,
    pub extent: OverrideScope,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum OverrideScope {
    Itself,
    /// A listing showed descendants of the target.
    Below,
}
