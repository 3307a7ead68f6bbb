//! Commands for shares, their members and invitations.

use node_base::{InvitationId, Role, ShareId, Timestamp};

use super::output::InvitationRef;
use super::{ShareSettingsChange, commands};
use crate::table::people::Principal;
use crate::table::share::ShareKind;

commands! {
    pub enum ShareCommand in Command::Share {
        Create {
            name: String,
            description: String,
            kind: ShareKind,
            owner: Principal,
            is_public: bool,
            quota_bytes: Option<u64>,
            settings: ShareSettingsChange,
        } -> ShareId, level 1, by User, delegates Nothing, tenant Caller;
        Update {
            share: ShareId,
            name: Option<String>,
            description: Option<String>,
            is_public: Option<bool>,
            settings: Option<ShareSettingsChange>,
            /// `Some(None)` takes the quota away. For administrators.
            quota_bytes: Option<Option<u64>>,
        } -> ShareId, level 1, by User, delegates Nothing, tenant Caller;
        Delete { share: ShareId } -> ShareId, level 1, by User, delegates Nothing, tenant Caller;
        Restore { share: ShareId } -> ShareId, level 1, by User, delegates Nothing, tenant Caller;
        /// Removes a deleted share for good.
        Purge { share: ShareId } -> (), level 1, by User, delegates Nothing, tenant Caller;
        AddMember {
            share: ShareId,
            principal: Principal,
            role: Role,
            expires_at: Option<Timestamp>,
        } -> (), level 1, by User, delegates Nothing, tenant Caller;
        UpdateMember {
            share: ShareId,
            principal: Principal,
            role: Option<Role>,
            expires_at: Option<Option<Timestamp>>,
        } -> (), level 1, by User, delegates Nothing, tenant Caller;
        RemoveMember { share: ShareId, principal: Principal } -> (), level 1, by User,
            delegates Nothing, tenant Caller;
        Invite {
            share: ShareId,
            email: String,
            role: Role,
            message: Option<String>,
            days: u32,
        } -> InvitationRef, level 1, by User, delegates Nothing, tenant Caller;
        ResendInvitation {
            share: ShareId,
            invitation: InvitationId,
        } -> InvitationRef, level 1, by User, delegates Nothing, tenant Caller;
        RevokeInvitation { share: ShareId, invitation: InvitationId } -> (), level 1, by User,
            delegates Nothing, tenant Caller;
        AnswerInvitation {
            invitation: InvitationId,
            accept: bool,
        } -> InvitationRef, level 1, by User, delegates Nothing, tenant Caller;
    }
}
