//! External links: whether one works now, what a session has used of it, and its owners' lists. A
//! *drop zone* is an upload-only link.

mod control;
mod enclosed;
mod sender;

use std::ops::ControlFlow;

use node_base::{
    Duration, LinkId, Permission, ShareId, TenantId, Timestamp, UserId, VersionId, feature,
};

pub use self::control::LinkControl;
pub use self::enclosed::{enters_restriction, within};
pub use self::sender::{sender, sender_at, senders};
use raft_schema::actor::{Actor, LinkVisitor};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::link::SessionId;
use raft_schema::outcome::{ItemView, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::link::{
    Attempts, Link, LinkAccesses, LinkAttempts, LinkCutoffs, LinkGrants, LinkKeys, LinkKind,
    LinkPolicies, LinkPolicy, LinkQuestions, LinkRefusal, LinkUsage, LinkUsages, Links,
    LinksByCreator, LinksByTarget, LoggedAccess, days, view_grant,
};
use raft_schema::table::people::UserStatus;
use raft_schema::table::{self, range};
use raft_schema::tables::{Reader, TableError};

use super::page::{Page, Pager};
use super::{Denied, directory, item, path, people};
use crate::access::Viewer;

/// How long a revoked link and its access log are kept.
pub const REVOKED_KEPT: Duration = Duration::from_secs(90 * 86_400);

/// A link with everything that decides whether it works now.
#[derive(Debug, Clone)]
pub struct LinkState {
    pub tenant: TenantId,
    pub id: LinkId,
    pub link: Link,
    pub usage: LinkUsage,
    /// The linked item and its ancestors, unless it was purged.
    pub chain: Option<Chain>,
    /// The earlier of the link's own expiry and the end of the tenant's maximum lifetime.
    pub expires_at: Option<Timestamp>,
    /// Why the link refuses all visitors. Limits are not included: they depend on the session.
    pub blocked: Option<LinkRefusal>,
    /// Whether it is blocked by an inactive creator, until an administrator takes it over.
    pub is_paused: bool,
    /// Whether it is used up, but still serves the sessions that it has counted.
    pub is_finishing: bool,
}

/// Returns what a drop zone asks its visitors. Checks no permission.
pub fn question(
    tables: &dyn Reader,
    link: (TenantId, LinkId),
) -> Result<Option<String>, TableError> {
    table::get::<LinkQuestions>(tables, &link)
}

/// The status that a link's owner sees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkStatus {
    Active,
    Expired,
    Revoked,
    Disabled,
}

impl LinkState {
    /// Reads a link and evaluates it at `now`. Checks no permission of the caller.
    pub fn read(
        tables: &dyn Reader,
        now: Timestamp,
        (tenant, id): (TenantId, LinkId),
    ) -> Result<Option<Self>, TableError> {
        let Some(link) = table::get::<Links>(tables, &(tenant, id))? else { return Ok(None) };
        let lifetime = policy(tables, tenant)?.max_lifetime_days;
        let ends = [link.settings.expires_at, lifetime.map(|max| link.created_at.after(days(max)))];
        let mut state = Self {
            tenant,
            id,
            usage: table::get::<LinkUsages>(tables, &(tenant, id))?.unwrap_or_default(),
            chain: Chain::of_target(tables, tenant, link.root)?,
            expires_at: ends.into_iter().flatten().min(),
            blocked: None,
            is_paused: false,
            is_finishing: false,
            link,
        };
        state.blocked = state.find_block(tables, now)?;
        state.is_paused = state.blocked == Some(LinkRefusal::CreatorDenied)
            && super::source::is_paused(tables, tenant, table::belonging::Belonging::Link(id))?;
        state.is_finishing =
            state.blocked.is_none() && state.is_used_up() && state.has_sessions(tables, now)?;
        Ok(Some(state))
    }

    /// Returns whether a counted session can still read through this link, which is used up.
    fn has_sessions(&self, tables: &dyn Reader, now: Timestamp) -> Result<bool, TableError> {
        let key = (self.tenant, self.id);
        let latest = range::read::<LinkGrants>(tables, &key, None, true, 1)?;
        Ok(self.link.kind != LinkKind::Upload
            && latest.first().is_some_and(|(grant, _)| now < grant.2)
            && (table::has::<LinkCutoffs>(tables, &key)?
                || table::level::active(tables)? < feature::USED_UP_LINKS))
    }

    fn find_block(
        &self,
        tables: &dyn Reader,
        now: Timestamp,
    ) -> Result<Option<LinkRefusal>, TableError> {
        let creator = directory::user(tables, self.tenant, self.link.creator)?;
        let has_creator = creator.is_some_and(|user| user.status != UserStatus::Deleted);
        let withdrawn = withdrawal(tables, self.tenant, &self.link)?;
        let chain = match &self.chain {
            _ if withdrawn == Some(LinkRefusal::Revoked) => return Ok(withdrawn),
            Some(chain) if has_creator => chain,
            _ => return Ok(Some(LinkRefusal::Deleted)),
        };
        if withdrawn.is_some() {
            return Ok(withdrawn);
        }
        if self.expires_at.is_some_and(|end| end <= now) {
            return Ok(Some(LinkRefusal::Expired));
        }
        let actor = Actor::Link(self.visitor());
        let visitor = Viewer::of_actor(tables, now, actor.clone())?;
        if chain.items.first().is_some_and(|(id, item)| visitor.is_cut_off(*id, item)) {
            return Ok(Some(LinkRefusal::LimitReached));
        }
        if people::admit_actor(tables, now, &actor)?.is_err()
            || visitor.mask(tables, chain)?.is_empty()
        {
            return Ok(Some(LinkRefusal::CreatorDenied));
        }
        Ok(chain.is_trashed().then_some(LinkRefusal::Trashed))
    }

    /// Returns an anonymous visitor of the link.
    pub fn visitor(&self) -> LinkVisitor {
        crate::access::link_visitor(self.tenant, self.id, &self.link)
    }

    /// Returns the share that holds the linked item now.
    pub fn share(&self) -> ShareId {
        self.chain.as_ref().map_or(self.link.share, |chain| chain.share_id)
    }

    /// Returns the name of the linked item or share.
    pub fn name(&self) -> Option<&str> {
        let chain = self.chain.as_ref()?;
        Some(chain.item().map_or(chain.share.name.as_str(), |item| item.name.as_str()))
    }

    pub fn views_left(&self) -> Option<u64> {
        self.link.settings.max_views.map(|max| max.saturating_sub(self.usage.views))
    }

    pub fn downloads_left(&self) -> Option<u64> {
        self.link.settings.max_downloads.map(|max| max.saturating_sub(self.usage.downloads))
    }

    pub fn uploads_left(&self) -> Option<u64> {
        self.link.settings.max_files.map(|max| max.saturating_sub(self.usage.uploads))
    }

    /// Returns whether a limit keeps new visitors out.
    pub fn is_used_up(&self) -> bool {
        [self.views_left(), self.downloads_left(), self.uploads_left()].contains(&Some(0))
    }

    /// Returns why a new visitor is refused, whatever its credentials.
    pub fn refusal(&self) -> Option<LinkRefusal> {
        self.blocked.or(self.is_used_up().then_some(LinkRefusal::LimitReached))
    }

    /// Returns whether anyone can use the link: a new visitor, or one that was already counted.
    pub fn is_open(&self) -> bool {
        self.refusal().is_none() || self.is_finishing
    }

    pub fn status(&self) -> LinkStatus {
        match self.refusal().filter(|_| !self.is_open()) {
            None => LinkStatus::Active,
            Some(LinkRefusal::Revoked | LinkRefusal::Deleted) => LinkStatus::Revoked,
            Some(LinkRefusal::Expired | LinkRefusal::LimitReached) => LinkStatus::Expired,
            Some(_) => LinkStatus::Disabled,
        }
    }
}

/// Returns whether a user may link to a file as its owner, which does not need SHARE.
pub fn may_link_as_owner(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<bool, TableError> {
    let is_owner = chain.item().is_some_and(|item| item.owner == viewer.user());
    if !is_owner || viewer.is_guest() || !viewer.actor().scopes().contains(Scope::FilesWrite) {
        return Ok(false);
    }
    let visitor = LinkVisitor {
        tenant: viewer.tenant(),
        link: LinkId::from(0),
        creator: viewer.user(),
        root: chain.target(),
        mask: Permission::Read.into(),
        ip: None,
        user_agent: None,
        email: None,
        name: None,
    };
    let visitor = Viewer::of_actor(tables, viewer.now(), Actor::Link(visitor))?;
    Ok(!visitor.mask(tables, chain)?.is_empty())
}

pub fn policy(tables: &dyn Reader, tenant: TenantId) -> Result<LinkPolicy, TableError> {
    Ok(table::get::<LinkPolicies>(tables, &(tenant,))?.unwrap_or_default())
}

/// Returns whether a tenant allows links.
pub fn is_enabled(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    Ok(directory::tenant(tables, tenant)?.is_some_and(|row| row.settings.external_sharing))
}

/// Returns how the owner or the tenant has withdrawn a link, if they have.
fn withdrawal(
    tables: &dyn Reader,
    tenant: TenantId,
    link: &Link,
) -> Result<Option<LinkRefusal>, TableError> {
    Ok(if link.revoked_at.is_some() {
        Some(LinkRefusal::Revoked)
    } else if !is_enabled(tables, tenant)? {
        Some(LinkRefusal::SharingOff)
    } else if link.settings.disabled {
        Some(LinkRefusal::Disabled)
    } else if link.settings.password.is_none() && policy(tables, tenant)?.password_required {
        Some(LinkRefusal::PasswordPolicy)
    } else {
        None
    })
}

/// The same for a visitor that was already admitted, so that revoking stops running transfers.
pub(super) fn withdrawal_for(
    tables: &dyn Reader,
    visitor: &LinkVisitor,
) -> Result<Option<LinkRefusal>, TableError> {
    let link = table::get::<Links>(tables, &(visitor.tenant, visitor.link))?;
    link.map_or(Ok(None), |link| withdrawal(tables, visitor.tenant, &link))
}

/// Returns the link that has this token or short code.
pub fn find(
    tables: &dyn Reader,
    now: Timestamp,
    key: &str,
) -> Result<Option<LinkState>, TableError> {
    let found = table::get::<LinkKeys>(tables, &(node_base::sha256(key.as_bytes()),))?;
    found.map_or(Ok(None), |ids| LinkState::read(tables, now, ids))
}

/// Returns a link's failed sign-ins and one-time codes that still count at `now`.
pub fn attempts(
    tables: &dyn Reader,
    now: Timestamp,
    key: (TenantId, LinkId),
) -> Result<Attempts, TableError> {
    let mut attempts = table::get::<LinkAttempts>(tables, &key)?.unwrap_or_default();
    attempts.expire(now);
    Ok(attempts)
}

/// Returns the bytes of a version that a session may still read without counting again.
pub fn grant(
    tables: &dyn Reader,
    (tenant, link): (TenantId, LinkId),
    session: SessionId,
    version: VersionId,
) -> Result<Option<u64>, TableError> {
    table::get::<LinkGrants>(tables, &(tenant, link, session.expires_at, session.number, version))
}

/// Returns whether a session was counted as a view.
pub fn has_viewed(
    tables: &dyn Reader,
    key: (TenantId, LinkId),
    session: Option<SessionId>,
) -> Result<bool, TableError> {
    session.map_or(Ok(false), |session| Ok(grant(tables, key, session, view_grant())?.is_some()))
}

/// Returns the item at a path below the linked item, or `None` for the root of a linked share.
///
/// # Errors
/// `Invalid` for a path with `..`, and `NotFound` for whatever the visitor may not read.
pub fn resolve(
    tables: &dyn Reader,
    viewer: &Viewer,
    root: Target,
    relative: &str,
) -> Result<Option<ItemView>, Denied> {
    let chain = Chain::of_target(tables, viewer.tenant(), root)?;
    let chain = chain.ok_or(Refusal::NotFound(ResourceKind::Path))?;
    let start = chain.items.first().map(|(id, _)| *id);
    // The only entry of a link to a file is listed under its name.
    let is_own_name = matches!(start, Some(table::item::ItemId::File(_)))
        && chain.item().is_some_and(|file| file.name.as_str() == relative.trim_matches('/'));
    let relative = if is_own_name { "" } else { relative };
    match path::resolve_below(tables, viewer, chain.share_id, start, relative)? {
        path::Resolved::Root(_) => Ok(None),
        path::Resolved::Item(view) => Ok(Some(view)),
    }
}

/// A link as a user who manages it sees it.
#[derive(Debug, Clone)]
pub struct ManagedLink {
    pub state: LinkState,
    /// The linked item's name, if the user may read it.
    pub name: Option<String>,
    /// Whether the user may see the URL and the log, and do more than disable and revoke the link.
    pub has_full_control: bool,
}

/// Returns a link to its creator, to the managers of its share and to tenant administrators.
///
/// # Errors
/// `NotFound` for everybody else.
pub fn get(tables: &dyn Reader, viewer: &Viewer, id: LinkId) -> Result<ManagedLink, Denied> {
    require_read_scope(viewer)?;
    let state = LinkState::read(tables, viewer.now(), (viewer.tenant(), id))?;
    match state {
        Some(state) if manages(tables, viewer, &state)? => {
            Ok(managed(tables, viewer, &mut LinkControl::new(tables, viewer), state)?)
        }
        _ => Err(Refusal::NotFound(ResourceKind::Link).into()),
    }
}

fn require_read_scope(viewer: &Viewer) -> Result<(), Refusal> {
    let is_allowed = viewer.actor().scopes().contains(Scope::FilesRead);
    if is_allowed { Ok(()) } else { Err(Refusal::ScopeMissing(Scope::FilesRead)) }
}

pub fn manages(
    tables: &dyn Reader,
    viewer: &Viewer,
    state: &LinkState,
) -> Result<bool, TableError> {
    // The token of a drop zone would let a read-only access token write.
    if state.link.kind == LinkKind::Upload && !viewer.actor().scopes().contains(Scope::FilesWrite) {
        return Ok(false);
    }
    if state.link.creator == viewer.user() || viewer.administers() {
        return Ok(true);
    }
    let Some(root) = Chain::root(tables, state.tenant, state.share())? else { return Ok(false) };
    Ok(viewer.verdict(tables, &root)?.listed.contains(Permission::ManagePermissions))
}

fn managed(
    tables: &dyn Reader,
    viewer: &Viewer,
    control: &mut LinkControl<'_>,
    state: LinkState,
) -> Result<ManagedLink, TableError> {
    let name = match &state.chain {
        Some(chain) if viewer.verdict(tables, chain)?.listed.contains(Permission::Read) => {
            state.name().map(str::to_owned)
        }
        _ => None,
    };
    Ok(ManagedLink { has_full_control: control.is_full(&state)?, state, name })
}

/// Which links to list. Without a share or target: the viewer's own, or an administrator's tenant.
#[derive(Debug, Clone, Copy, Default)]
pub struct LinkFilter {
    pub share: Option<ShareId>,
    pub target: Option<Target>,
    pub status: Option<LinkStatus>,
}

/// Returns a page of the links that the viewer manages, newest first.
///
/// A URL gives access to its item, so showing one through an administrator's bypass of the ACLs is
/// recorded. Only the list for one item does that. Other lists withhold such URLs.
///
/// # Errors
/// If the token may not read files.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    filter: LinkFilter,
    (offset, limit): (u64, u32),
) -> Result<Page<ManagedLink>, Denied> {
    require_read_scope(viewer)?;
    let mut pager = Pager::new(offset, limit);
    for id in candidates(tables, viewer, filter)?.into_iter().rev() {
        let state = LinkState::read(tables, viewer.now(), (viewer.tenant(), id))?;
        let Some(state) = state else { continue };
        if filter.share.is_none_or(|share| share == state.share())
            && filter.status.is_none_or(|status| status == state.status())
            && manages(tables, viewer, &state)?
        {
            pager.push(state);
        }
    }
    let Page { items, total } = pager.page();
    let mut control = LinkControl::new(tables, viewer);
    let items = items.into_iter().map(|state| -> Result<_, TableError> {
        if filter.target.is_none() && control.needs_override(&state)? {
            return Ok(ManagedLink { state, name: None, has_full_control: false });
        }
        managed(tables, viewer, &mut control, state)
    });
    Ok(Page { items: items.collect::<Result<_, _>>()?, total })
}

/// Returns the links that may match, oldest first, from the narrowest index.
fn candidates(
    tables: &dyn Reader,
    viewer: &Viewer,
    filter: LinkFilter,
) -> Result<Vec<LinkId>, TableError> {
    let tenant = viewer.tenant();
    if let Some(target) = filter.target {
        let keys = table::some::<LinksByTarget>(tables, &(tenant, target), usize::MAX)?;
        return Ok(keys.into_iter().map(|(_, _, id)| id).collect());
    }
    if filter.share.is_none() && !viewer.administers() {
        let own: (TenantId, UserId) = (tenant, viewer.user());
        let keys = table::some::<LinksByCreator>(tables, &own, usize::MAX)?;
        return Ok(keys.into_iter().map(|(_, _, id)| id).collect());
    }
    let mut ids = Vec::new();
    for (_, target, id) in table::some::<LinksByTarget>(tables, &(tenant,), usize::MAX)? {
        let is_candidate = match (filter.share, target) {
            (None, _) => true,
            (Some(share), Target::Share(other)) => share == other,
            (Some(share), Target::Item(id)) => item::is_in_share(tables, tenant, id, share)?,
        };
        ids.extend(is_candidate.then_some(id));
    }
    ids.sort_unstable();
    Ok(ids)
}

/// Returns a page of a link's access log, newest first.
///
/// # Errors
/// As [`get`], and without full control of the link, because the log names files.
pub fn accesses(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: LinkId,
    (offset, limit): (u64, u32),
) -> Result<Page<LoggedAccess>, Denied> {
    if !get(tables, viewer, id)?.has_full_control {
        return Err(Refusal::PermissionDenied.into());
    }
    let mut all = Vec::new();
    table::scan_back::<LinkAccesses>(tables, &(viewer.tenant(), id), &mut |_, access| {
        all.push(access);
        ControlFlow::Continue(())
    })?;
    // Nodes write their entries in batches, so the order of arrival is not the order of time.
    all.sort_by_key(|row| std::cmp::Reverse(row.access.at));
    let mut pager = Pager::new(offset, limit);
    all.into_iter().for_each(|access| pager.push(access));
    Ok(pager.page())
}

/// The links among a bounded number that have rows to clean up.
#[derive(Debug, Clone, Default)]
pub struct SweepBatch {
    pub due: Vec<(TenantId, LinkId)>,
    /// Where the next batch starts; `None` after the last link.
    pub next: Option<(TenantId, LinkId)>,
}

/// Examines up to `limit` links, beginning at `start`.
pub fn sweep_batch(
    tables: &dyn Reader,
    now: Timestamp,
    start: Option<(TenantId, LinkId)>,
    limit: usize,
) -> Result<SweepBatch, TableError> {
    if super::restore::is_expiry_paused(tables)? {
        return Ok(SweepBatch::default());
    }
    let rows = range::read::<Links>(tables, &(), start.as_ref(), false, limit + 1)?;
    let mut batch = SweepBatch { due: Vec::new(), next: rows.get(limit).map(|(key, _)| *key) };
    for (key, link) in rows.into_iter().take(limit) {
        let oldest_grant = table::some::<LinkGrants>(tables, &key, 1)?;
        let is_due = oldest_grant.first().is_some_and(|grant| grant.2 <= now)
            || match link.revoked_at {
                Some(at) => super::clock::confirmed_time(tables, now)?.since(at) >= REVOKED_KEPT,
                None => LinkState::read(tables, now, key)?
                    .is_some_and(|state| state.blocked == Some(LinkRefusal::Deleted)),
            };
        if is_due && !super::restore::is_expiry_paused_in(tables, key.0)? {
            batch.due.push(key);
        }
    }
    Ok(batch)
}
