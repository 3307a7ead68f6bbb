//! Shows the effective permissions and the ACL of a share, folder or file. A viewer (the caller)
//! without any permission on it gets `NotFound`, which hides that it exists.

use node_base::{AceId, Permission, PermissionSet, UserId};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Entry, Membership, Target, Trustee};
use raft_schema::table::people::{Principal, UserStatus, Users};
use raft_schema::table::share::Members;
use raft_schema::tables::{Reader, TableError};

use super::page::Reply;
use super::share;
use crate::access::{self, Explained, Verdict, Viewer, explain};

pub fn verdict(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Reply<Verdict> {
    Ok(visible(tables, viewer, target)?.map(|(_, verdict)| verdict))
}

fn visible(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Reply<(Chain, Verdict)> {
    let not_found = Ok(Err(Refusal::NotFound(access::resource_kind(target))));
    let Some(chain) = Chain::of_target(tables, viewer.tenant(), target)? else { return not_found };
    let verdict = viewer.verdict(tables, &chain)?;
    if verdict.mask().is_empty() {
        return not_found;
    }
    Ok(Ok((chain, verdict)))
}

pub fn check(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
    permission: Permission,
) -> Reply<bool> {
    Ok(verdict(tables, viewer, target)?.map(|verdict| verdict.mask().contains(permission)))
}

/// A user's permissions on a target, with the reason for each.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Effective {
    pub mask: PermissionSet,
    pub explained: Vec<Explained>,
}

pub fn effective(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Reply<Effective> {
    let (chain, verdict) = match visible(tables, viewer, target)? {
        Ok(visible) => visible,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let explained = explain(tables, viewer, &chain)?;
    Ok(Ok(Effective { mask: verdict.mask(), explained }))
}

/// When an item's restrictions were carried over from another item.
#[derive(Debug, Clone, PartialEq)]
pub struct OriginView {
    pub at: node_base::Timestamp,
    /// `None` if it is unknown, purged, or hidden from the viewer.
    pub predecessor: Option<(table::item::ItemId, node_base::Name)>,
}

/// Returns where the restrictions of an item came from, if the server added them.
pub fn origin(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Reply<Option<OriginView>> {
    if let Err(refusal) = visible(tables, viewer, target)? {
        return Ok(Err(refusal));
    }
    let Target::Item(id) = target else { return Ok(Ok(None)) };
    let row = table::get::<table::save::RestrictionOrigins>(tables, &(viewer.tenant(), id))?;
    let Some(row) = row else { return Ok(Ok(None)) };
    let mut predecessor = None;
    if let Some(source) = row.predecessor
        && let Ok((chain, verdict)) = visible(tables, viewer, Target::Item(source))?
        && verdict.mask().contains(Permission::Read)
    {
        predecessor = chain.item().map(|item| (source, item.name.clone()));
    }
    Ok(Ok(Some(OriginView { at: row.at, predecessor })))
}

/// Returns another user's permissions, regardless of token scopes. Requires MANAGE_PERMISSIONS.
pub fn effective_of(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
    user: UserId,
) -> Reply<Effective> {
    let chain = match manageable(tables, viewer, target)? {
        Ok(chain) => chain,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let row = table::get::<Users>(tables, &(viewer.tenant(), user))?;
    if row.is_none_or(|row| row.status == UserStatus::Deleted) {
        return Ok(Err(Refusal::invalid("principal_id", Invalid::UnknownPrincipal)));
    }
    let other = Viewer::of_user(tables, viewer.now(), viewer.tenant(), user)?;
    let mask = other.mask(tables, &chain)?;
    Ok(Ok(Effective { mask, explained: explain(tables, &other, &chain)? }))
}

pub(super) fn manageable(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Reply<Chain> {
    Ok(match visible(tables, viewer, target)? {
        Ok((_, verdict)) if !verdict.mask().contains(Permission::ManagePermissions) => {
            Err(Refusal::PermissionDenied)
        }
        Ok((chain, _)) if chain.is_trashed() => Err(Refusal::Trashed),
        Ok((chain, verdict)) => {
            viewer.note_verdict(target, verdict, Permission::ManagePermissions);
            Ok(chain)
        }
        Err(refusal) => Err(refusal),
    })
}

/// A target's own and inherited entries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AclView {
    pub inherits: bool,
    /// In the order in which they are evaluated.
    pub entries: Vec<EntryView>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EntryView {
    /// `None` for a share membership, which is not edited through the ACL.
    pub id: Option<AceId>,
    pub trustee: Trustee,
    /// `None` unless the trustee is an existing user or group.
    pub name: Option<String>,
    pub effect: Effect,
    /// For a membership or a copy of one, those of the current role.
    pub permissions: PermissionSet,
    pub applies_to: AppliesTo,
    pub layer: u16,
    pub inherited_from: Option<Target>,
    /// The end of the entry itself. That of a membership is not shown here.
    pub expires_at: Option<node_base::Timestamp>,
}

/// Requires MANAGE_PERMISSIONS.
pub fn acl(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Reply<AclView> {
    let chain = match manageable(tables, viewer, target)? {
        Ok(chain) => chain,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let mut entries = Vec::new();
    let mut inherits_more = true;
    for (at, (id, item)) in chain.items.iter().enumerate() {
        let from = (at > 0).then_some(Target::Item(*id));
        add_entries(tables, viewer, &chain, Target::Item(*id), from, &mut entries)?;
        inherits_more = item.inherits;
        if !inherits_more {
            break;
        }
    }
    if inherits_more {
        let root = Target::Share(chain.share_id);
        let from = chain.item().map(|_| root);
        add_entries(tables, viewer, &chain, root, from, &mut entries)?;
        for membership in memberships(tables, viewer, &chain)? {
            entries.extend(membership_entry(tables, viewer, &chain, membership, from)?);
        }
    }
    let inherits = chain.item().is_some_and(|item| item.inherits);
    Ok(Ok(AclView { inherits, entries }))
}

/// Adds the unexpired entries of one ACL. Of an ancestor's, it adds only the inheritable ones.
fn add_entries(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    target: Target,
    inherited_from: Option<Target>,
    entries: &mut Vec<EntryView>,
) -> Result<(), TableError> {
    let list = table::get::<Acls>(tables, &(viewer.tenant(), target))?.unwrap_or_default();
    // Owner limits and link marks are not edited as entries.
    let reaches = |entry: &Entry| {
        !entry.is_owner_limit()
            && !entry.is_link_mark()
            && (inherited_from.is_none() || entry.applies_to != AppliesTo::ThisOnly)
    };
    for entry in list.into_iter().filter(reaches).filter(|entry| entry.is_live(viewer.now())) {
        let permissions = match entry.membership {
            Some(membership) => granted_by(tables, viewer, chain, membership)?,
            None => entry.permissions,
        };
        entries.push(EntryView {
            id: Some(entry.id),
            trustee: entry.trustee,
            name: name(tables, viewer, entry.trustee)?,
            effect: entry.effect,
            permissions,
            applies_to: entry.applies_to,
            layer: entry.layer,
            inherited_from,
            expires_at: entry.expires_at(),
        });
    }
    Ok(())
}

fn memberships(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Vec<Membership>, TableError> {
    let share = chain.share_id;
    let rows = table::all::<Members>(tables, &(viewer.tenant(), share))?;
    let principals = rows.into_iter().map(|((_, _, principal), _)| Some(principal));
    let public = chain.share.is_public.then_some(None);
    Ok(principals.chain(public).map(|principal| Membership { share, principal }).collect())
}

/// Returns `None` for an expired membership.
fn membership_entry(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    membership: Membership,
    inherited_from: Option<Target>,
) -> Result<Option<EntryView>, TableError> {
    let permissions = granted_by(tables, viewer, chain, membership)?;
    if permissions.is_empty() {
        return Ok(None);
    }
    let trustee = membership.principal.map_or(Trustee::Everyone, Trustee::from);
    Ok(Some(EntryView {
        id: None,
        trustee,
        name: name(tables, viewer, trustee)?,
        effect: Effect::Allow,
        permissions,
        applies_to: AppliesTo::ThisAndChildren,
        layer: 0,
        inherited_from,
        expires_at: None,
    }))
}

fn granted_by(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    membership: Membership,
) -> Result<PermissionSet, TableError> {
    if membership.share != chain.share_id {
        return Ok(PermissionSet::NONE);
    }
    let Some(principal) = membership.principal else {
        let public = chain.share.is_public;
        return Ok(if public { PermissionSet::READ } else { PermissionSet::NONE });
    };
    let row = table::get::<Members>(tables, &(viewer.tenant(), chain.share_id, principal))?;
    let live = row.filter(|member| access::is_live(member, viewer.now()));
    Ok(live.map_or(PermissionSet::NONE, |member| member.role.permissions()))
}

fn name(
    tables: &dyn Reader,
    viewer: &Viewer,
    trustee: Trustee,
) -> Result<Option<String>, TableError> {
    let principal = match trustee {
        Trustee::User(user) => Principal::User(user),
        Trustee::Group(group) => Principal::Group(group),
        Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => return Ok(None),
    };
    Ok(share::shown(tables, viewer, principal)?.map(|(name, _)| name))
}
