//! Commands that share a file, folder or share with people, and requests for access. A *grant* is
//! one recipient's access, and a *guest* is an external user.

use node_base::{Role, ShareId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::commands;
use crate::table::acl::Target;
use crate::table::people::Principal;
use crate::table::sharing::LimitedRole;

pub const RECIPIENTS_MAX: usize = 100;

commands! {
    pub enum SharingCommand in Command::Sharing {
        /// Gives all recipients the role and notifies them, or changes nothing. It replaces the
        /// access that a recipient was given on this target before, and keeps its end unless
        /// `expires_at` is set.
        ShareWith {
            target: Target,
            recipients: Vec<Recipient>,
            role: Role,
            message: Option<String>,
            expires_at: Option<Timestamp>,
        } -> Vec<Granted>, feature_level 4, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        ChangeGrant {
            target: Target,
            principal: Principal,
            role: Option<Role>,
            /// `Some(None)` removes the end date.
            expires_at: Option<Option<Timestamp>>,
        } -> (), feature_level 4, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Every user may remove their own.
        RemoveGrant { target: Target, principal: Principal } -> (), feature_level 4, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens Refused;
        SetContributorSharing {
            share: ShareId,
            enabled: bool,
            /// Whether members can link to their own files. `None` keeps the setting.
            own_file_links: Option<bool>,
        } -> (), feature_level 4, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Its outcome does not depend on the target, which need not exist.
        RequestAccess { target: Target, role: Role, message: Option<String> } -> (),
            feature_level 4, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        ApproveRequest {
            target: Target,
            user: UserId,
            /// The requested role by default.
            role: Option<Role>,
            /// By default, the end of the user's present grant on the target, if it has one.
            expires_at: Option<Timestamp>,
        } -> (), feature_level 4, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        DeclineRequest { target: Target, user: UserId } -> (), feature_level 4, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens Refused;
        /// Sets whether guests see the history from before this grant to a guest or a group.
        SetGrantHistory { target: Target, principal: Principal, is_included: bool } -> (),
            feature_level 5, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// As `ShareWith`. On a share, it replaces the recipients' memberships.
        ShareWithLimitedRole {
            target: Target,
            recipients: Vec<Recipient>,
            role: LimitedRole,
            message: Option<String>,
            expires_at: Option<Timestamp>,
        } -> Vec<Granted>, feature_level 5, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// As `ChangeGrant`.
        SetLimitedRole {
            target: Target,
            principal: Principal,
            role: LimitedRole,
            expires_at: Option<Option<Timestamp>>,
        } -> (), feature_level 5, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recipient {
    Principal(Principal),
    /// The user with this e-mail address, or a new guest.
    Address(String),
}

/// A recipient who has been given access.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Granted {
    pub principal: Principal,
    pub is_guest: bool,
    /// Whether the command has created the guest's account.
    pub is_new: bool,
    /// Earlier than requested if the caller's own access ends earlier.
    pub expires_at: Option<Timestamp>,
}
