//! Permission, role and `If-Match` checks for commands. A `Chain` is a resource (an item or share)
//! with its ancestors, and a verdict holds the caller's permissions on it.
//!
//! A caller without any permission gets `NotFound`, and every admin override of an ACL is audited.

use node_base::{PartnerId, Permission};
use raft_meta::access::{Verdict, id_text, resource_kind};
use raft_meta::query;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::permission::OverrideScope;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::people::AdminRole;
use raft_schema::table::{self, Table};

use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, import};

pub(crate) fn require(
    txn: &mut Txn<'_>,
    chain: &Chain,
    permission: Permission,
) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    let mut verdict = viewer.verdict(txn.reader(), chain)?;
    if permission == Permission::Delete
        && crate::rules::save::scratch::is_removable(txn, chain, verdict.listed)?
    {
        verdict.listed = verdict.listed | permission.into();
    }
    require_verdict(txn, verdict, chain, permission)?;
    crate::rules::lock::require_unlocked(txn, chain, permission)
}

/// Like [`require`] for a known verdict, without the check of file locks.
pub(crate) fn require_verdict(
    txn: &mut Txn<'_>,
    verdict: Verdict,
    chain: &Chain,
    permission: Permission,
) -> Result<(), Abort> {
    if verdict.mask().is_empty() {
        return Err(Refusal::NotFound(resource_kind(chain.target())).into());
    }
    if !verdict.mask().contains(permission) {
        return Err(match (verdict.uncapped().contains(permission), permission) {
            (false, _) => crate::rules::permission::mirrored::denial(txn, chain, permission)?,
            (true, _) if txn.user().is_err() => Refusal::PermissionDenied,
            (true, _) if txn.viewer()?.limit_lacks(permission) => Refusal::TokenLimited,
            (true, Permission::Read) => Refusal::ScopeMissing(Scope::FilesRead),
            (true, _) => Refusal::ScopeMissing(Scope::FilesWrite),
        }
        .into());
    }
    if permission == Permission::Delete {
        require_not_token_root(txn, chain)?;
    }
    if !matches!(permission, Permission::Read | Permission::Share)
        && query::job::is_locked(txn.reader(), txn.author()?.0, chain)?
    {
        return Err(Refusal::Locked.into());
    }
    if verdict.is_override(permission) {
        audit_override(txn, chain, permission, OverrideScope::Itself)?;
    }
    Ok(())
}

/// A token that is limited to a subtree must not move, rename or delete that subtree's root.
pub(crate) fn require_not_token_root(txn: &Txn<'_>, chain: &Chain) -> Result<(), Refusal> {
    let root = txn.user().ok().and_then(|user| user.limit?.root);
    if root == Some(chain.target()) { Err(Refusal::TokenRoot) } else { Ok(()) }
}

/// Requires and audits an admin override of the ACLs of all descendants.
pub(crate) fn require_below(
    txn: &mut Txn<'_>,
    chain: &Chain,
    permission: Permission,
) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    if !viewer.bypasses_acls() || !viewer.cap().contains(permission) {
        return Err(Refusal::PermissionDenied.into());
    }
    audit_override(txn, chain, permission, OverrideScope::Below)
}

fn audit_override(
    txn: &mut Txn<'_>,
    chain: &Chain,
    permission: Permission,
    extent: OverrideScope,
) -> Result<(), Abort> {
    // An import changes a share's items by the thousand, so one event stands for the whole share.
    let (target, extent) = if import::is_active(txn) && permission != Permission::Read {
        if !import::note_override(txn, chain, permission)? {
            return Ok(());
        }
        (Target::Share(chain.share_id), OverrideScope::Below)
    } else {
        (chain.target(), extent)
    };
    let extent = match extent {
        OverrideScope::Itself => "itself",
        OverrideScope::Below => "below",
    };
    let draft = Draft {
        category: Category::Authorization,
        severity: Severity::Warning,
        action: "permission.overridden",
        resource: Some(id_text(target)),
        payload: vec![("permission", permission.name().to_owned()), ("extent", extent.to_owned())],
    };
    audit::record(txn, txn.author()?.0, draft)
}

fn require_role(txn: &Txn<'_>, scope: Scope, role_min: AdminRole) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    Ok(viewer.require_role(scope, role_min)?)
}

pub(crate) fn require_admin(txn: &Txn<'_>) -> Result<(), Abort> {
    require_role(txn, Scope::TenantAdmin, AdminRole::TenantAdmin)
}

pub(crate) fn require_provisioner(txn: &Txn<'_>) -> Result<(), Abort> {
    let may_provision = query::credential::may_provision(txn.reader(), &txn.viewer()?)?;
    if may_provision { Ok(()) } else { require_admin(txn) }
}

/// Requires an administrator of this partner (a reseller of tenants), or with `None` of all.
pub(crate) fn require_partner_admin(
    txn: &Txn<'_>,
    partner: Option<PartnerId>,
) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    Ok(query::people::require_partner_admin(txn.reader(), &viewer, partner)??)
}

/// Checks `If-Match`, if the request has it.
pub(crate) fn require_revision(txn: &Txn<'_>, revision: u64) -> Result<(), Refusal> {
    match txn.if_revision {
        Some(revisions) if !revisions.contains(&revision) => Err(Refusal::PreconditionFailed),
        _ => Ok(()),
    }
}

/// Checks `If-Match` against the hash of a row that has no revision.
pub(crate) fn require_row<T: Table>(txn: &Txn<'_>, row: &T::Row) -> Result<(), Abort> {
    Ok(require_revision(txn, table::etag::<T>(row)?)?)
}
