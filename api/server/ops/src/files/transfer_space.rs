//! Refuses a copy, or a move to another share, that cannot fit, before it locks its source.
//!
//! The commit makes the binding check. This one never counts more than the commit would charge,
//! and leaves an operation that the actor has no permission for to the command.

use std::ops::ControlFlow;

use node_base::Permission;
use raft::Consistency;
use raft_meta::access::{FolderFilter, Viewer};
use raft_meta::chain::Chain;
use raft_meta::command::{ParentRef, SubtreeOperation};
use raft_meta::outcome::{QuotaLevel, QuotaUsage};
use raft_meta::query::{self, Denied, quota, visible_usage};
use raft_meta::table::acl::Target;
use raft_meta::table::item::{Body, Children, Item, ItemId, Items, Versions};
use raft_meta::table::people::{Principal, Tenants};
use raft_meta::table::quota::QuotaTarget;
use raft_meta::table::{self, guest};
use raft_meta::{Actor, Reader, TableError};

use super::Files;
use crate::call::Call;
use crate::error::{OpError, Shortfall};

/// Items that one check reads. What they add up to is then a lower bound.
const ITEMS_MAX: usize = 100_000;

impl Files<'_> {
    /// Fails with [`OpError::DoesNotFit`] if a quota would refuse the operation's commit.
    pub(super) async fn check_transfer_space(
        &self,
        operation: &SubtreeOperation,
    ) -> Result<(), OpError> {
        let (item, to, is_move) = match *operation {
            SubtreeOperation::Copy { item, to, .. } => (item, to, false),
            SubtreeOperation::Move { item, to, .. } => (item, to, true),
            SubtreeOperation::Delete { .. } | SubtreeOperation::Purge { .. } => return Ok(()),
        };
        if !matches!(self.call.actor, Actor::User(_)) {
            return Ok(());
        }
        let request = Request { item, to, is_move };
        // Most operations are far from any limit, and need no round trip to the leader.
        let local = Call { consistency: Consistency::Stale, ..Call::new(self.call.actor.clone()) };
        let is_tight = self
            .ops
            .query(&local, move |tables, viewer| Ok(request.plan(tables, viewer)?.is_some()));
        if !matches!(is_tight.await, Ok(true)) {
            return Ok(());
        }
        let current = Call::new(self.call.actor.clone());
        let found =
            self.ops.query(&current, move |tables, viewer| request.shortfall(tables, viewer));
        found.await?.map_or(Ok(()), |shortfall| Err(OpError::DoesNotFit(shortfall)))
    }
}

#[derive(Clone, Copy)]
struct Request {
    item: ItemId,
    to: ParentRef,
    is_move: bool,
}

/// A quota with less free space than the source's whole share uses.
struct Limit {
    target: QuotaTarget,
    filled: QuotaUsage,
    /// Up to where writes are accepted, which is above the limit during a grace period.
    ceiling: u64,
}

impl Request {
    /// Returns the source and the quotas that it might exceed, or `None` if there are none.
    fn plan(
        self,
        tables: &dyn Reader,
        viewer: &Viewer,
    ) -> Result<Option<(Chain, Vec<Limit>)>, TableError> {
        let (tenant, ParentRef { share, parent }) = (viewer.tenant(), self.to);
        let folder = parent.map_or(Target::Share(share), |id| Target::Item(ItemId::Folder(id)));
        let source = Chain::of(tables, tenant, self.item)?;
        let (Some(source), Some(folder)) = (source, Chain::of_target(tables, tenant, folder)?)
        else {
            return Ok(None);
        };
        if self.is_move && source.share_id == share {
            return Ok(None);
        }
        let most = quota::counted(tables, QuotaTarget::Share(tenant, source.share_id))?.used_bytes;
        let mut limits = Vec::new();
        for target in self.charged(tables, viewer, &source, &folder)? {
            let Some(quota) = quota::effective(tables, target)?.filter(|it| !it.exempt) else {
                continue;
            };
            let used_bytes = quota::counted(tables, target)?.used_bytes;
            let filled = QuotaUsage { used_bytes, limit_bytes: quota.limit_bytes };
            let ceiling = quota.ceiling(viewer.now());
            if most > ceiling.saturating_sub(used_bytes) {
                limits.push(Limit { target, filled, ceiling });
            }
        }
        if limits.is_empty() || source.is_trashed() || folder.is_trashed() {
            return Ok(None);
        }
        let root =
            Chain { items: Vec::new(), share_id: source.share_id, share: source.share.clone() };
        let may_leave = !self.is_move || viewer.mask(tables, &root)?.contains(Permission::Read);
        let may_create = viewer.mask(tables, &folder)?.contains(Permission::Create);
        Ok((may_leave && may_create).then_some((source, limits)))
    }

    /// Returns the quotas that grow, nearest first. A move keeps its owners and its tenant.
    fn charged(
        self,
        tables: &dyn Reader,
        viewer: &Viewer,
        source: &Chain,
        folder: &Chain,
    ) -> Result<Vec<QuotaTarget>, TableError> {
        let (tenant, user) = (viewer.tenant(), viewer.user());
        let mut targets = vec![QuotaTarget::Share(tenant, folder.share_id)];
        if !self.is_move {
            targets.push(QuotaTarget::User(tenant, user));
            let guest = guest::row(tables, tenant, user)?;
            targets.extend(guest.map(|guest| QuotaTarget::User(tenant, guest.sponsor)));
        }
        if let Principal::Group(group) = folder.share.owner
            && !(self.is_move && source.share.owner == folder.share.owner)
        {
            targets.push(QuotaTarget::Group(tenant, group));
        }
        if !self.is_move {
            targets.push(QuotaTarget::Tenant(tenant));
            let row = table::get::<Tenants>(tables, &(tenant,))?;
            targets.extend(row.map(|row| QuotaTarget::Partner(row.partner)));
        }
        Ok(targets)
    }

    fn shortfall(self, tables: &dyn Reader, viewer: &Viewer) -> Result<Option<Shortfall>, Denied> {
        let Some((source, limits)) = self.plan(tables, viewer)? else { return Ok(None) };
        let mut count = Count { tables, viewer, is_move: self.is_move, bytes: 0, left: ITEMS_MAX };
        if !count.add_tree(&source)? {
            return Ok(None);
        }
        let (needed_bytes, is_partial) = (count.bytes, count.left == 0);
        let after = |limit: &Limit| limit.filled.used_bytes.saturating_add(needed_bytes);
        let exceeded = limits.iter().find(|limit| needed_bytes > 0 && after(limit) > limit.ceiling);
        let Some(limit) = exceeded else { return Ok(None) };
        // Records an administrator's override, without which the size may be hidden.
        query::item::get(tables, viewer, self.item)?;
        let share_trash = match visible_usage::of_share(tables, viewer, self.to.share) {
            Ok(used) => (!viewer.is_guest()).then_some(used.trash_bytes),
            Err(Denied::Refused(_)) => None,
            Err(failed) => return Err(failed),
        };
        // Only the actor's own quota and that of a share which they can read have figures.
        let (level, trash) = match limit.target {
            QuotaTarget::Share(..) => (QuotaLevel::Share, share_trash),
            QuotaTarget::User(_, user) if user == viewer.user() => {
                (QuotaLevel::User, Some(quota::usage(tables, limit.target)?.trash_bytes))
            }
            QuotaTarget::User(..) => (QuotaLevel::Sponsor, None),
            other => (query::budget::level(other), None),
        };
        let trash_helps = match trash {
            Some(bytes) => after(limit).saturating_sub(bytes) <= limit.ceiling,
            None => share_trash.is_some_and(|bytes| bytes > 0),
        };
        let filled = trash.map(|_| limit.filled);
        Ok(Some(Shortfall { level, filled, needed_bytes, is_partial, trash_helps }))
    }
}

/// Adds up what an operation charges. Its methods return `false` at a missing permission.
struct Count<'a> {
    tables: &'a dyn Reader,
    viewer: &'a Viewer,
    is_move: bool,
    bytes: u64,
    /// How many more items may be read.
    left: usize,
}

impl Count<'_> {
    /// Adds an item and its descendants, except those that were deleted separately.
    fn add_tree(&mut self, top: &Chain) -> Result<bool, TableError> {
        let (tables, viewer) = (self.tables, self.viewer);
        let tenant = viewer.tenant();
        let Some((top_id, top_item)) = top.items.first() else { return Ok(false) };
        let above = FolderFilter::of(tables, viewer, &top.parent())?;
        let mut pending = vec![(above, vec![*top_id])];
        while let Some((filter, children)) = pending.pop() {
            for id in children {
                let Some(item) = table::get::<Items>(tables, &(tenant, id))? else { continue };
                let mask = filter.mask(tables, id, &item)?;
                if !self.is_move && id != *top_id && !mask.contains(Permission::Read) {
                    // A copy leaves it out.
                    continue;
                }
                if !mask.contains(Permission::Read)
                    || (self.is_move && !mask.contains(Permission::Delete))
                {
                    return Ok(false);
                }
                self.add_item(id, &item)?;
                let ItemId::Folder(folder) = id else { continue };
                let (prefix, mut below) = ((tenant, top_item.share, Some(folder)), Vec::new());
                table::scan::<Children>(tables, &prefix, &mut |_, child| {
                    below.push(child.item);
                    self.spend()
                })?;
                pending.push((filter.descend(tables, folder, &item)?, below));
                if self.left == 0 {
                    break;
                }
            }
        }
        Ok(true)
    }

    /// A copy charges a file's current version, and a move all of its versions.
    fn add_item(&mut self, id: ItemId, item: &Item) -> Result<(), TableError> {
        let (ItemId::File(id), Body::File(file)) = (id, &item.body) else { return Ok(()) };
        if !self.is_move {
            self.bytes = self.bytes.saturating_add(file.size);
            return Ok(());
        }
        let (tables, prefix) = (self.tables, (self.viewer.tenant(), id));
        table::scan::<Versions>(tables, &prefix, &mut |_, version| {
            self.bytes = self.bytes.saturating_add(version.size);
            ControlFlow::Continue(())
        })
    }

    fn spend(&mut self) -> ControlFlow<()> {
        self.left = self.left.saturating_sub(1);
        if self.left == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}
