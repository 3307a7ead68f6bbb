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
        } -> AceId, level 1, by User, delegates Nothing, tenant Caller,
            guests Refused, tokens Refused;
        RemoveEntries { target: Target, which: EntryFilter } -> (), level 1, by User,
            delegates Nothing, tenant Caller, guests Refused, tokens Refused;
        SetInheritance {
            target: Target,
            inherit: bool,
            copy_inherited: bool,
            keep_caller: bool,
        } -> (), level 1, by User, delegates Nothing, tenant Caller, guests Refused, tokens Refused;
        /// Of an item to a user, or of a share to a user or group.
        TransferOwnership { target: Target, new_owner: Principal } -> (), level 1, by User,
            delegates WriteContent,
            leaves Nothing, tenant Caller, guests Refused, tokens Refused;
        /// Things were read that only the caller's stored role lets pass: it is recorded.
        NotePasses { passes: Vec<Pass> } -> (), level 1, by User, delegates Nothing, tenant Caller,
            guests Refused, tokens Refused;
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryFilter {
    Id(AceId),
    Of(Trustee, Effect),
}

/// Something that a stored role alone let pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Pass {
    pub target: Target,
    pub permission: Permission,
    pub extent: Extent,
}

/// How much of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Extent {
    Itself,
    /// Something below it, met by a listing.
    Below,
}
