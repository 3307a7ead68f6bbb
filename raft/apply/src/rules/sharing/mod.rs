//! Sharing with people: a grant on an item is an ACL entry, and one on a share is a membership. A
//! limited role, such as uploader, consists of ACL entries on either.
//!
//! Users who manage permissions may give any access, until their own ends. An item's owner, and
//! contributors where a share's setting allows it, may give access within the limits in
//! `delegated`. Everyone may remove their own grant.

mod delegated;
pub(crate) mod request;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use node_base::{Permission, PermissionSet, Role, Timestamp, feature};
use raft_meta::query::grant::DirectGrant;
use raft_meta::{access, query};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::sharing::{Granted, RECIPIENTS_MAX, Recipient, SharingCommand};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Target, Trustee};
use raft_schema::table::expiry::due;
use raft_schema::table::notice::NoticeKind;
use raft_schema::table::people::{Principal, UserStatus, Users};
use raft_schema::table::share::Members;
use raft_schema::table::sharing::{
    AccessRequests, AccessRequestsByAge, GrantExpiries, LimitedRole, REQUEST_KEPT,
};
use raft_schema::{field, table};

use super::permission::grant::{self, Edit};
use super::permission::{self, expiry, own_end};
use super::{Abort, Txn, guest, notice, share};
use crate::rules::{authorize, history};

const DENIED: &str = "would get no access, because a deny entry on this item applies to them; \
                      first remove it under Advanced in the share dialog, or with \
                      `scaidrive acl remove ITEM WHO --deny`";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum GrantRole {
    Standard(Role),
    Limited(LimitedRole),
}

impl GrantRole {
    fn permissions(self) -> PermissionSet {
        match self {
            Self::Standard(role) => role.permissions(),
            Self::Limited(role) => role.permissions(),
        }
    }
}

pub(crate) fn run(txn: &mut Txn<'_>, command: &SharingCommand) -> Result<CommandOutput, Abort> {
    match *command {
        SharingCommand::ShareWith { target, ref recipients, role, ref message, expires_at } => {
            let (granter, terms) =
                (Granter::of(txn, target)?, (GrantRole::Standard(role), expires_at));
            return granter
                .share(txn, recipients, terms, message.as_deref())
                .map(CommandOutput::Granted);
        }
        SharingCommand::ShareWithLimitedRole {
            target,
            ref recipients,
            role,
            ref message,
            expires_at,
        } => {
            let (granter, terms) =
                (Granter::of(txn, target)?, (GrantRole::Limited(role), expires_at));
            return granter
                .share(txn, recipients, terms, message.as_deref())
                .map(CommandOutput::Granted);
        }
        SharingCommand::ChangeGrant { target, principal, role, expires_at } => {
            let role = role.map(GrantRole::Standard);
            Granter::of(txn, target)?.change(txn, principal, role, expires_at)?;
        }
        SharingCommand::SetLimitedRole { target, principal, role, expires_at } => {
            let role = Some(GrantRole::Limited(role));
            Granter::of(txn, target)?.change(txn, principal, role, expires_at)?;
        }
        SharingCommand::RemoveGrant { target, principal } => {
            if principal == Principal::User(txn.author()?.1) {
                leave(txn, target)?;
            } else {
                Granter::for_change(txn, target, true)?.remove(txn, principal)?;
            }
        }
        SharingCommand::SetGrantHistory { target, principal, is_included } => {
            Granter::of(txn, target)?.set_history(txn, principal, is_included)?;
        }
        SharingCommand::SetContributorSharing { share, enabled, own_file_links } => {
            return share::set_contributor_sharing(txn, share, enabled, own_file_links);
        }
        SharingCommand::RequestAccess { target, role, ref message } => {
            request::create(txn, target, role, message.as_deref())?;
        }
        SharingCommand::ApproveRequest { target, user, role, expires_at } => {
            request::approve(txn, (target, user), role, expires_at)?;
        }
        SharingCommand::DeclineRequest { target, user } => request::decline(txn, (target, user))?,
    }
    Ok(CommandOutput::Done)
}

/// Removes the caller's own grant, which needs no particular permission.
fn leave(txn: &mut Txn<'_>, target: Target) -> Result<(), Abort> {
    let (viewer, gone) = (txn.viewer()?, Refusal::NotFound(access::resource_kind(target)));
    let chain = Chain::of_target(txn.reader(), viewer.tenant(), target)?;
    let chain = chain.ok_or_else(|| gone.clone())?;
    if viewer.mask(txn.reader(), &chain)?.is_empty() {
        return Err(gone.into());
    }
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    permission::check_trash(txn, &chain, true)?;
    let granter = Granter { chain: editable(txn, chain)?, manages: true, is_limited: false };
    let principal = Principal::User(viewer.user());
    if granter.present(txn, principal)?.is_none() {
        let rule = "has no grant of its own here: your access comes from a group, from access for \
                    everyone, or from a folder or share above; ask the owner to change that";
        return Err(field::rule("principal_id", rule).into());
    }
    granter.remove(txn, principal)
}

/// Checks that the grants can change, and removes those that have ended.
fn editable(txn: &mut Txn<'_>, chain: Chain) -> Result<Chain, Abort> {
    let (tenant, _) = txn.author()?;
    if query::job::is_locked(txn.reader(), tenant, &chain)? {
        return Err(Refusal::Locked.into());
    }
    expiry::remove_ended(txn, tenant, chain, txn.now)
}

/// A caller who may give access to a resource.
struct Granter {
    chain: Chain,
    /// False for a contributor.
    manages: bool,
    /// True for a contributor, and for a caller who manages the item only as its owner.
    is_limited: bool,
}

impl Granter {
    fn of(txn: &mut Txn<'_>, target: Target) -> Result<Self, Abort> {
        Self::for_change(txn, target, false)
    }

    fn for_change(txn: &mut Txn<'_>, target: Target, removes_grant: bool) -> Result<Self, Abort> {
        let viewer = txn.viewer()?;
        let tenant = viewer.tenant();
        let chain = Chain::of_target(txn.reader(), tenant, target)?;
        let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?;
        let held = viewer.verdict(txn.reader(), &chain)?.uncapped();
        let manages =
            held.contains(Permission::ManagePermissions) || !chain.share.contributors_can_share;
        let needed = if manages { Permission::ManagePermissions } else { Permission::Share };
        authorize::require(txn, &chain, needed)?;
        permission::check_trash(txn, &chain, removes_grant)?;
        let is_limited = query::grant::is_limited(txn.reader(), &viewer, &chain)?;
        Ok(Self { chain: editable(txn, chain)?, manages, is_limited })
    }

    fn share(
        &self,
        txn: &mut Txn<'_>,
        recipients: &[Recipient],
        (role, expires_at): (GrantRole, Option<Timestamp>),
        message: Option<&str>,
    ) -> Result<Vec<Granted>, Abort> {
        if recipients.is_empty() {
            return Err(Refusal::invalid("recipients", Invalid::Empty).into());
        }
        if recipients.len() > RECIPIENTS_MAX {
            let most = Invalid::TooMany { max: RECIPIENTS_MAX as u64 };
            return Err(Refusal::invalid("recipients", most).into());
        }
        let message = check_message(message)?;
        check_terms(txn, Some(role), expires_at)?;
        let permissions = role.permissions();
        let own = self.own_end(txn, permissions)?;
        let (mut granted, mut positions) = (Vec::<Granted>::new(), BTreeMap::new());
        for (index, recipient) in recipients.iter().enumerate() {
            let new = self.admit(txn, recipient, permissions).map_err(|stop| about(index, stop))?;
            let old = self.present(txn, new.principal)?;
            let wanted = expires_at.or(kept_end(txn, &self.chain, new.principal)?);
            let is_shortened = own_end::is_later(wanted, own);
            let expires_at = if is_shortened { own } else { wanted };
            if is_shortened && old.is_some_and(|old| own_end::is_later(old.expires_at, own)) {
                let rule = "has access that lasts longer than yours, which this would shorten; ask \
                            the share's owner";
                return Err(about(index, field::rule("principal_id", rule).into()));
            }
            if granted.iter().all(|known| known.principal != new.principal) {
                positions.insert(new.principal, index);
                granted.push(Granted { expires_at, ..new });
            }
        }
        for alike in granted.chunk_by(|a, b| a.expires_at == b.expires_at) {
            let principals: Vec<Principal> = alike.iter().map(|it| it.principal).collect();
            self.store(txn, &principals, role, alike[0].expires_at)?;
        }
        let (tenant, target) = (txn.author()?.0, self.chain.target());
        for &Granted { principal, expires_at, .. } in &granted {
            if is_denied(txn, target, principal)? {
                let index = positions.get(&principal).copied().unwrap_or_default();
                return Err(about(index, field::rule("principal_id", DENIED).into()));
            }
            if let Principal::User(user) = principal {
                request::remove(txn, (tenant, target, user))?;
            }
            notify(txn, principal, target, (permissions, expires_at), message.clone())?;
        }
        Ok(granted)
    }

    /// Checks that the caller may pass on these permissions, and returns until when.
    fn own_end(
        &self,
        txn: &Txn<'_>,
        permissions: PermissionSet,
    ) -> Result<Option<Timestamp>, Abort> {
        if self.is_limited {
            return delegated::check_granter(txn, &self.chain, permissions);
        }
        own_end::of(txn, &self.chain, permissions)
    }

    /// Finds or creates a recipient, and checks that the caller may give them these permissions.
    fn admit(
        &self,
        txn: &mut Txn<'_>,
        recipient: &Recipient,
        permissions: PermissionSet,
    ) -> Result<Granted, Abort> {
        let (tenant, _) = txn.author()?;
        let (principal, is_new) = match recipient {
            Recipient::Principal(principal) => (*principal, false),
            Recipient::Address(email) => {
                let found = guest::user_for_address(txn, email.trim())?;
                (Principal::User(found.user), found.is_new)
            }
        };
        permission::require_known(txn.reader(), tenant, principal)?;
        self.present(txn, principal)?;
        if self.is_limited {
            delegated::check_recipient(txn, &self.chain, principal, permissions)?;
            permission::item_owner::check_grant(txn, &self.chain, principal.into(), permissions)?;
        }
        guest::check_permissions(txn, principal, permissions)?;
        guest::check_grant(txn, &self.chain, principal)?;
        let is_guest = match principal {
            Principal::User(user) => table::guest::is_guest(txn.reader(), tenant, user)?,
            Principal::Group(_) => false,
        };
        require_active(txn, principal)?;
        Ok(Granted { principal, is_guest, is_new, expires_at: None })
    }

    /// Returns the principal's grant on the target. Refuses if the caller may not change it.
    fn present(&self, txn: &Txn<'_>, principal: Principal) -> Result<Option<DirectGrant>, Abort> {
        let (tenant, user) = txn.author()?;
        if self.chain.items.is_empty() && principal == self.chain.share.owner {
            return Err(field::rule("principal_id", "owns the share and keeps full access").into());
        }
        let found = query::grant::direct(txn.reader(), (tenant, txn.now), &self.chain, principal)?;
        if !self.manages && found.is_some_and(|grant| grant.granted_by != Some(user)) {
            let rule = "was given access by someone else; ask an admin of the share to change it";
            return Err(field::rule("principal_id", rule).into());
        }
        Ok(found)
    }

    fn existing(&self, txn: &Txn<'_>, principal: Principal) -> Result<DirectGrant, Abort> {
        let noun =
            if self.chain.items.is_empty() { ResourceKind::Member } else { ResourceKind::Entry };
        Ok(self.present(txn, principal)?.ok_or(Refusal::NotFound(noun))?)
    }

    fn store(
        &self,
        txn: &mut Txn<'_>,
        principals: &[Principal],
        role: GrantRole,
        expires_at: Option<Timestamp>,
    ) -> Result<(), Abort> {
        let is_share = self.chain.items.is_empty();
        match role {
            GrantRole::Standard(role) if is_share => {
                return principals.iter().try_for_each(|principal| {
                    share::set_member(txn, &self.chain, *principal, role, expires_at)
                });
            }
            GrantRole::Limited(role) if !role.applies_to(self.chain.target()) => {
                let rule = "cannot be uploader on a file; share a folder instead";
                return Err(field::rule("limited_role", rule).into());
            }
            GrantRole::Standard(_) | GrantRole::Limited(_) => {}
        }
        let edit = Edit::Replace(role.permissions(), expires_at);
        let edits: Vec<_> = principals.iter().map(|principal| (*principal, edit)).collect();
        grant::edit(txn, &self.chain, &edits)?;
        if is_share {
            for principal in principals {
                self.remove_membership(txn, *principal)?;
            }
        }
        Ok(())
    }

    fn change(
        &self,
        txn: &mut Txn<'_>,
        principal: Principal,
        role: Option<GrantRole>,
        expires_at: Option<Option<Timestamp>>,
    ) -> Result<(), Abort> {
        let old = self.existing(txn, principal)?;
        let end = expires_at.unwrap_or(old.expires_at);
        check_terms(txn, role, end)?;
        let permissions = role.map_or(old.permissions, GrantRole::permissions);
        let is_wider =
            !(permissions & !old.permissions).is_empty() || own_end::is_later(end, old.expires_at);
        // Reducing access is always possible, also for a guest whom the policy now keeps out.
        // But a new role replaces copied entries with one that comes before copied denials.
        if is_wider || (role.is_some() && self.is_limited) {
            let own = self.own_end(txn, permissions)?;
            if is_wider {
                own_end::check_end(end, own)?;
            }
            self.admit(txn, &Recipient::Principal(principal), permissions)?;
        }
        match role.or(old.member_role.map(GrantRole::Standard)) {
            Some(role) => self.store(txn, &[principal], role, end),
            None => grant::edit(txn, &self.chain, &[(principal, Edit::SetEnd(end))]),
        }
    }

    fn set_history(
        &self,
        txn: &mut Txn<'_>,
        principal: Principal,
        is_included: bool,
    ) -> Result<(), Abort> {
        self.existing(txn, principal)?;
        if is_included && permission::item_owner::cannot_share(txn, &self.chain)? {
            return Err(Refusal::PermissionDenied.into());
        }
        let (tenant, target) = (txn.author()?.0, self.chain.target());
        history::set_included(txn, (tenant, target, principal), is_included)?;
        let principal = permission::trustee_text(principal.into());
        let payload = vec![("principal", principal), ("include_history", is_included.to_string())];
        permission::record(txn, tenant, "permission.history_set", target, payload)
    }

    fn remove(&self, txn: &mut Txn<'_>, principal: Principal) -> Result<(), Abort> {
        self.existing(txn, principal)?;
        if !self.chain.items.is_empty() {
            return grant::edit(txn, &self.chain, &[(principal, Edit::Remove)]);
        }
        share::end_limited_role(txn, &self.chain, principal)?;
        self.remove_membership(txn, principal)
    }

    fn remove_membership(&self, txn: &mut Txn<'_>, principal: Principal) -> Result<(), Abort> {
        let (tenant, _) = txn.author()?;
        if let Principal::User(user) = principal {
            share::invitation::withdraw(txn, tenant, self.chain.share_id, user)?;
        }
        if table::has::<Members>(txn.reader(), &(tenant, self.chain.share_id, principal))? {
            share::expel(txn, tenant, &self.chain, principal)?;
        }
        Ok(())
    }
}

/// Returns the end of a principal's present grant. Sharing again keeps it unless it names another.
pub(crate) fn kept_end(
    txn: &Txn<'_>,
    chain: &Chain,
    principal: Principal,
) -> Result<Option<Timestamp>, Abort> {
    if txn.level()? < feature::KEPT_END_DATES {
        return Ok(None);
    }
    let present = query::grant::direct(txn.reader(), (txn.author()?.0, txn.now), chain, principal)?;
    Ok(present.and_then(|grant| grant.expires_at).filter(|end| txn.now < *end))
}

/// Returns whether a deny entry keeps a principal from opening the target that it has just been
/// given. Only the target's own entries come before that grant.
fn is_denied(txn: &Txn<'_>, target: Target, principal: Principal) -> Result<bool, Abort> {
    if txn.level()? < feature::DENIED_GRANTS {
        return Ok(false);
    }
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let mut denials = table::get::<Acls>(tables, &(tenant, target))?.unwrap_or_default();
    denials.retain(|entry| {
        entry.effect == Effect::Deny
            && entry.permissions.contains(Permission::Read)
            && entry.applies_to != AppliesTo::ChildrenOnly
    });
    if denials.is_empty() {
        return Ok(false);
    }
    let Principal::User(user) = principal else {
        let trustees = [Trustee::from(principal), Trustee::Everyone];
        let is_share = matches!(target, Target::Share(_));
        return Ok(denials
            .iter()
            .any(|entry| trustees.contains(&entry.trustee) && (entry.layer == 0 || is_share)));
    };
    let Some(chain) = Chain::of_target(tables, tenant, target)? else { return Ok(false) };
    let recipient = access::Viewer::of_user(tables, txn.now, tenant, user)?;
    Ok(!recipient.verdict(tables, &chain)?.listed.contains(Permission::Read))
}

/// Refuses a user who cannot sign in. A guest whose account has expired is renewed by a grant.
fn require_active(txn: &Txn<'_>, principal: Principal) -> Result<(), Abort> {
    let Principal::User(user) = principal else { return Ok(()) };
    let row = table::get::<Users>(txn.reader(), &(txn.author()?.0, user))?;
    let is_active = row.is_some_and(|row| match row.status {
        UserStatus::Active | UserStatus::Pending => true,
        UserStatus::Inactive => row.is_guest(),
        UserStatus::Suspended | UserStatus::Deleted => false,
    });
    if is_active {
        return Ok(());
    }
    let rule = "is suspended or has left, and cannot sign in; ask an administrator";
    Err(field::rule("principal_id", rule).into())
}

fn check_terms(
    txn: &Txn<'_>,
    role: Option<GrantRole>,
    end: Option<Timestamp>,
) -> Result<(), Refusal> {
    if role == Some(GrantRole::Standard(Role::Owner)) {
        return Err(field::rule("role", "must be reader, contributor or admin"));
    }
    if end.is_some_and(|end| end <= txn.now) {
        return Err(field::rule("expires_at", "must be in the future"));
    }
    Ok(())
}

/// Returns a message without the space around it, unless it is empty.
fn check_message(message: Option<&str>) -> Result<Option<String>, Refusal> {
    let text = message.unwrap_or_default().trim();
    field::description("message", text)?;
    Ok((!text.is_empty()).then(|| text.to_owned()))
}

/// Points an invalid value at the recipient with this index.
fn about(index: usize, stop: Abort) -> Abort {
    match stop {
        Abort::Refused(Refusal::Invalid { field, reason }) if field != ["role"] => {
            let field = vec!["recipients".to_owned(), index.to_string()];
            Refusal::Invalid { field, reason }.into()
        }
        other => other,
    }
}

/// Notifies a user or group that the caller has given them access.
pub(crate) fn notify(
    txn: &mut Txn<'_>,
    recipient: Principal,
    target: Target,
    (permissions, expires_at): (PermissionSet, Option<Timestamp>),
    message: Option<String>,
) -> Result<(), Abort> {
    notice::send(txn, recipient, target, NoticeKind::Shared { permissions, message, expires_at })
}

/// Removes up to `limit` ended grants and as many old requests, and returns their number. Removal
/// cannot be undone, so it waits while a jump of the clock is unconfirmed.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    let now = query::clock::confirmed_time(txn.reader(), txn.now)?;
    let acls = due::<GrantExpiries>(txn.reader(), limit, |key| key.0 <= now)?;
    let requests =
        due::<AccessRequestsByAge>(txn.reader(), limit, |key| now.since(key.0) >= REQUEST_KEPT)?;
    for (key, ()) in &acls {
        table::delete::<GrantExpiries>(txn.tables, key)?;
        if let Some(chain) = Chain::of_target(txn.reader(), key.1, key.2)? {
            expiry::remove_ended(txn, key.1, chain, now)?;
        }
    }
    for (key, ()) in &requests {
        table::delete::<AccessRequestsByAge>(txn.tables, key)?;
        table::delete::<AccessRequests>(txn.tables, &(key.1, key.2, key.3))?;
    }
    Ok(u32::try_from(acls.len() + requests.len()).unwrap_or(u32::MAX))
}
