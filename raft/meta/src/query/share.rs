//! Lists shares (folder trees with their own members), their members and their invitations, as far
//! as the viewer (the caller) may see them.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{
    InvitationId, Permission, PermissionSet, Role, ShareId, TenantId, UserId, feature,
};
use raft_schema::chain::Chain;
use raft_schema::field::folded;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::account_link::DeletedAddresses;
use raft_schema::table::acl::{AclsByTrustee, Target, Trustee};
use raft_schema::table::people::{Groups, Principal, Users};
use raft_schema::table::quota::{QuotaTarget, Quotas, Usages};
use raft_schema::table::share::{
    Invitation, InvitationState, Invitations, InvitationsByEmail, Invitees, Member, Members,
    PrincipalShares, Share, Shares,
};
use raft_schema::table::sharing::LimitedRole;
use raft_schema::tables::{Reader, TableError};

use super::page::{Page, Pager, Reply};
use crate::access::{self, Viewer};

/// A share, with the viewer's access to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareView {
    pub id: ShareId,
    pub share: Share,
    /// The highest of the viewer's direct and group memberships.
    pub role: Option<Role>,
    /// Set if the viewer's access to the root amounts to such a role.
    pub limited_role: Option<LimitedRole>,
    /// What the viewer may do at the root.
    pub mask: PermissionSet,
    pub used_bytes: u64,
    pub quota_bytes: Option<u64>,
}

impl ShareView {
    fn of(tables: &dyn Reader, viewer: &Viewer, chain: Chain) -> Result<Self, TableError> {
        let target = QuotaTarget::Share(viewer.tenant(), chain.share_id);
        let roles = access::roles(tables, viewer, chain.share_id)?;
        // The usage includes what a guest may not see.
        let (usage, quota) = match viewer.is_guest() {
            true => (None, None),
            false => (
                table::get::<Usages>(tables, &(target,))?,
                table::get::<Quotas>(tables, &(target,))?,
            ),
        };
        let mask = viewer.mask(tables, &chain)?;
        let limited_role =
            if mask.contains(Permission::Create) && !mask.contains(Permission::Delete) {
                super::grant::limited::held(tables, viewer, &chain)?
            } else {
                None
            };
        Ok(Self {
            id: chain.share_id,
            role: roles.into_iter().map(|(_, role)| role).max().filter(|_| viewer.covers(&chain)),
            limited_role,
            mask,
            used_bytes: usage.map_or(0, |usage| usage.used_bytes),
            quota_bytes: quota.map(|quota| quota.limit_bytes),
            share: chain.share,
        })
    }

    fn may_read(&self) -> bool {
        self.mask.contains(Permission::Read)
    }
}

/// Returns `None` if the viewer has no permission on the share. It may be trashed or unreadable.
pub fn share(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
) -> Result<Option<ShareView>, TableError> {
    let Some(chain) = Chain::root(tables, viewer.tenant(), share)? else { return Ok(None) };
    // Administrators manage all shares, and their list of shares has the same facts.
    if !viewer.administers() {
        viewer.note(tables, &chain, Permission::Read)?;
    }
    let view = ShareView::of(tables, viewer, chain)?;
    Ok(Some(view).filter(|view| !view.mask.is_empty() || viewer.administers()))
}

/// Returns the shares with a readable root, oldest first. An administrator gets all.
pub fn visible(
    tables: &dyn Reader,
    viewer: &Viewer,
    include_trashed: bool,
    offset: u64,
    limit: u32,
) -> Result<Page<ShareView>, TableError> {
    let tenant = viewer.tenant();
    let sees_all = viewer.administers() && viewer.bypasses_acls();
    let mut candidates = BTreeSet::new();
    if sees_all {
        table::scan::<Shares>(tables, &(tenant,), &mut |(_, share), _| {
            candidates.insert(share);
            ControlFlow::Continue(())
        })?;
    } else {
        candidates = candidate_shares(tables, viewer)?;
    }
    let mut pager = Pager::new(offset, limit);
    for share in candidates {
        let chain = Chain::root(tables, tenant, share)?;
        let shown = |chain: &Chain| include_trashed || !chain.is_trashed();
        let Some(chain) = chain.filter(shown) else { continue };
        let view = ShareView::of(tables, viewer, chain)?;
        if sees_all || view.may_read() {
            pager.push(view);
        }
    }
    Ok(pager.page())
}

/// Returns the shares in which the viewer has a membership, even if an ACL denies their root, and
/// those whose root an ACL entry lets them read.
pub fn memberships(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<ShareView>, TableError> {
    let mut views = Vec::new();
    for share in candidate_shares(tables, viewer)? {
        let chain = Chain::root(tables, viewer.tenant(), share)?;
        let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { continue };
        let view = ShareView::of(tables, viewer, chain.clone())?;
        if view.role.is_some()
            || viewer.without_override().mask(tables, &chain)?.contains(Permission::Read)
        {
            views.push(view);
        }
    }
    Ok(views)
}

/// Like [`member_shares`], with the shares whose root ACL names the viewer.
pub(super) fn candidate_shares(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<BTreeSet<ShareId>, TableError> {
    let tenant = viewer.tenant();
    let mut candidates = member_shares(tables, viewer)?;
    for trustee in trustees(viewer).filter(|trustee| *trustee != Trustee::CreatorOwner) {
        let roots = (tenant, trustee, Target::Share(ShareId::from(0)));
        table::scan_from::<AclsByTrustee>(tables, &(tenant, trustee), &roots, &mut |key, ()| {
            if let Target::Share(share) = key.2 {
                candidates.insert(share);
            }
            ControlFlow::Continue(())
        })?;
    }
    Ok(candidates)
}

/// Includes expired memberships.
fn member_shares(tables: &dyn Reader, viewer: &Viewer) -> Result<BTreeSet<ShareId>, TableError> {
    let mut shares = BTreeSet::new();
    for principal in viewer.principals() {
        let prefix = (viewer.tenant(), principal);
        table::scan::<PrincipalShares>(tables, &prefix, &mut |(_, _, share), ()| {
            shares.insert(share);
            ControlFlow::Continue(())
        })?;
    }
    Ok(shares)
}

pub(super) fn is_member_anywhere(tables: &dyn Reader, viewer: &Viewer) -> Result<bool, TableError> {
    for share in member_shares(tables, viewer)? {
        if !access::roles(tables, viewer, share)?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the trustees that can match the viewer.
fn trustees(viewer: &Viewer) -> impl Iterator<Item = Trustee> {
    let named = viewer.principals().map(Trustee::from);
    named.chain([Trustee::Everyone, Trustee::CreatorOwner])
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberView {
    pub principal: Principal,
    pub name: String,
    pub email: Option<String>,
    pub member: Member,
    pub is_expired: bool,
}

/// Requires a membership, MANAGE_PERMISSIONS or an administrator.
pub fn members(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
    offset: u64,
    limit: u32,
) -> Reply<Page<MemberView>> {
    let view = match self::share(tables, viewer, share)? {
        Some(view) => view,
        None => return Ok(Err(Refusal::NotFound(ResourceKind::Share))),
    };
    if let Err(refusal) = super::guest::refuse(viewer) {
        return Ok(Err(refusal));
    }
    let manages = view.mask.contains(Permission::ManagePermissions);
    if view.role.is_none() && !manages && !viewer.administers() {
        return Ok(Err(Refusal::PermissionDenied));
    }
    let mut pager = Pager::new(offset, limit);
    let prefix = (viewer.tenant(), share);
    table::scan::<Members>(tables, &prefix, &mut |(_, _, principal), member| {
        pager.push((principal, member));
        ControlFlow::Continue(())
    })?;
    let Page { items, total } = pager.page();
    let mut views = Vec::with_capacity(items.len());
    for (principal, member) in items {
        let (name, email) = shown(tables, viewer, principal)?.unwrap_or_default();
        let is_expired = !access::is_live(&member, viewer.now());
        views.push(MemberView { principal, name, email, member, is_expired });
    }
    Ok(Ok(Page { items: views, total }))
}

/// Returns a principal's display name and, for a user, the e-mail address.
pub(super) fn shown(
    tables: &dyn Reader,
    viewer: &Viewer,
    principal: Principal,
) -> Result<Option<(String, Option<String>)>, TableError> {
    let tenant = viewer.tenant();
    Ok(match principal {
        Principal::User(user) => table::get::<Users>(tables, &(tenant, user))?
            .map(|user| (user.display_name, Some(user.email))),
        Principal::Group(group) => {
            table::get::<Groups>(tables, &(tenant, group))?.map(|group| (group.name, None))
        }
    })
}

/// Lists a share's invitations, oldest first. Requires MANAGE_PERMISSIONS.
pub fn invitations(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
    offset: u64,
    limit: u32,
) -> Reply<Page<(InvitationId, Invitation)>> {
    match self::share(tables, viewer, share)? {
        None => return Ok(Err(Refusal::NotFound(ResourceKind::Share))),
        Some(view) if !view.mask.contains(Permission::ManagePermissions) => {
            return Ok(Err(Refusal::PermissionDenied));
        }
        Some(_) => {}
    }
    let mut pager = Pager::new(offset, limit);
    let prefix = (viewer.tenant(), share);
    table::scan::<Invitations>(tables, &prefix, &mut |(_, _, id), row| {
        pager.push((id, row));
        ControlFlow::Continue(())
    })?;
    Ok(Ok(pager.page()))
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MyInvitation {
    pub id: InvitationId,
    pub share: ShareId,
    pub share_name: String,
    pub invitation: Invitation,
}

/// Returns whether an invitation belongs to `user`, who has the invited address.
pub fn is_invitee(
    tables: &dyn Reader,
    key: (TenantId, ShareId, InvitationId),
    row: &Invitation,
    user: UserId,
) -> Result<bool, TableError> {
    if table::level::active(tables)? < feature::INVITEES {
        return Ok(true);
    }
    if let Some(invitee) = table::get::<Invitees>(tables, &key)? {
        return Ok(invitee.is_none_or(|invitee| invitee == user));
    }
    // Older releases recorded neither the account nor changes of address, so a younger account may
    // have taken the address over.
    let deleted_at = table::get::<DeletedAddresses>(tables, &(key.0, folded(&row.email)))?;
    let account = table::get::<Users>(tables, &(key.0, user))?;
    Ok(deleted_at.is_none_or(|at| at < row.sent_at)
        && account.is_some_and(|account| account.created_at <= row.sent_at))
}

/// Returns the viewer's invitations that wait for an answer.
pub fn my_invitations(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<Vec<MyInvitation>, TableError> {
    let tenant = viewer.tenant();
    let me = table::get::<Users>(tables, &(tenant, viewer.user()))?;
    let Some(me) = me.filter(|_| viewer.limit().is_none()) else {
        return Ok(Vec::new());
    };
    let mut found = Vec::new();
    let prefix = (tenant, folded(&me.email));
    for ((_, _, id), share) in table::all::<InvitationsByEmail>(tables, &prefix)? {
        let row = table::get::<Invitations>(tables, &(tenant, share, id))?;
        let is_open = |row: &Invitation| {
            row.state == InvitationState::Pending && viewer.now() < row.expires_at
        };
        let chain = Chain::root(tables, tenant, share)?.filter(|chain| !chain.is_trashed());
        if let (Some(invitation), Some(chain)) = (row.filter(is_open), chain)
            && is_invitee(tables, (tenant, share, id), &invitation, viewer.user())?
        {
            let share_name = chain.share.name;
            found.push(MyInvitation { id, share, share_name, invitation });
        }
    }
    Ok(found)
}
