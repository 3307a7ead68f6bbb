//! Dispatches the commands on shares, their members and invitations. A share is a top-level folder
//! tree with its own members, quota and change feed. To users without access, it does not exist.

mod expiry;
pub(crate) mod invitation;
mod lifecycle;
mod member;
#[cfg(test)]
mod tests;

use node_base::{Permission, ShareId, TenantId};
use raft_meta::access::{self, id_text};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::ShareCommand;
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::people::Principal;

use super::audit::{self, Draft};
use super::{Abort, Txn, feed};
use crate::rules::authorize;

pub(crate) use expiry::{expire as expire_memberships, retract as retract_expiry};
pub(crate) use invitation::expire as expire_invitations;
pub(crate) use lifecycle::{create_personal, set_contributor_sharing};
pub(crate) use member::{
    drop_member, drop_member_row, end_limited_role, expel, put_member, set_member,
};

pub(crate) fn run(txn: &mut Txn<'_>, command: &ShareCommand) -> Result<CommandOutput, Abort> {
    match command {
        ShareCommand::Create {
            name,
            description,
            kind,
            owner,
            is_public,
            quota_bytes,
            settings,
        } => {
            let new = lifecycle::NewShare {
                name,
                description,
                kind: *kind,
                owner: *owner,
                is_public: *is_public,
                quota_bytes: *quota_bytes,
                settings,
            };
            lifecycle::create(txn, &new)
        }
        ShareCommand::Update { share, name, description, is_public, settings, quota_bytes } => {
            let update = lifecycle::Update {
                name: name.as_deref(),
                description: description.as_deref(),
                is_public: *is_public,
                settings: settings.as_ref(),
                quota_bytes: *quota_bytes,
            };
            lifecycle::update(txn, *share, &update)
        }
        ShareCommand::Delete { share } => lifecycle::trash(txn, *share),
        ShareCommand::Restore { share } => lifecycle::restore(txn, *share),
        ShareCommand::Purge { share } => lifecycle::purge(txn, *share),
        ShareCommand::AddMember { share, principal, role, expires_at } => {
            member::add(txn, *share, *principal, *role, *expires_at)
        }
        ShareCommand::UpdateMember { share, principal, role, expires_at } => {
            member::update(txn, *share, *principal, *role, *expires_at)
        }
        ShareCommand::RemoveMember { share, principal } => member::remove(txn, *share, *principal),
        ShareCommand::Invite { share, email, role, message, days } => {
            let invite =
                invitation::Invite { email, role: *role, message: message.as_deref(), days: *days };
            invitation::invite(txn, *share, &invite)
        }
        ShareCommand::ResendInvitation { share, invitation } => {
            invitation::resend(txn, *share, *invitation)
        }
        ShareCommand::RevokeInvitation { share, invitation } => {
            invitation::revoke(txn, *share, *invitation)
        }
        ShareCommand::AnswerInvitation { invitation, accept } => {
            invitation::respond(txn, *invitation, *accept)
        }
    }
}

fn load(txn: &Txn<'_>, share: ShareId) -> Result<(TenantId, Chain), Abort> {
    let (tenant, _) = txn.author()?;
    let chain = Chain::root(txn.reader(), tenant, share)?;
    Ok((tenant, chain.ok_or(Refusal::NotFound(ResourceKind::Share))?))
}

/// Loads a share outside the trash, and requires the right to manage its permissions.
fn manageable(txn: &mut Txn<'_>, share: ShareId) -> Result<(TenantId, Chain), Abort> {
    let (tenant, chain) = load(txn, share)?;
    authorize::require(txn, &chain, Permission::ManagePermissions)?;
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    Ok((tenant, chain))
}

/// Requires the resource's owner, or a tenant administrator, whose override is audited.
pub(crate) fn require_owner(
    txn: &mut Txn<'_>,
    chain: &Chain,
    owner: Principal,
) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    let verdict = viewer.verdict(txn.reader(), chain)?;
    if viewer.bypasses_acls() && viewer.administers() {
        if !viewer.is(owner) {
            let draft = Draft::warning(
                Category::Authorization,
                "permission.overridden",
                id_text(chain.target()),
                vec![("permission", "ownership".to_owned())],
            );
            audit::record(txn, viewer.tenant(), draft)?;
        }
        return Ok(());
    }
    if verdict.mask().is_empty() {
        return Err(Refusal::NotFound(access::resource_kind(chain.target())).into());
    }
    if !viewer.is(owner) {
        return Err(Refusal::OwnerOnly.into());
    }
    if !viewer.actor().scopes().contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    Ok(())
}

/// Appends a change of the share itself to its feed.
pub(crate) fn announce(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    kind: ChangeKind,
) -> Result<(), Abort> {
    let draft = feed::Draft {
        target: Target::Share(share),
        kind,
        parent: None,
        name: None,
        old: None,
        version: None,
        size: None,
        subtree: kind == ChangeKind::Restored,
        before: None,
    };
    feed::append(txn, tenant, share, draft)
}

fn record(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    action: &'static str,
    share: ShareId,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    audit::record(txn, tenant, Draft::info(Category::Sharing, action, share, payload))
}
