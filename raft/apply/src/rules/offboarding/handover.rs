//! The job that hands a departing user's shares, items and links to a successor. Each phase acts
//! only on what the leaver still has, so a cancelled or failed job is resumed by starting another.

use node_base::plant::{self, Bug};
use node_base::{ConflictId, LinkId, LockId, Permission, ShareId, TenantId, UserId};
use raft_meta::access::id_text;
use raft_meta::query;
use raft_meta::query::link::{LinkControl, LinkState};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::{AclsByTrustee, Effect, Target, Trustee};
use raft_schema::table::audit::Category;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::{Conflict, Conflicts};
use raft_schema::table::item::{Body, ItemId, Items};
use raft_schema::table::link::LinksByCreator;
use raft_schema::table::lock::Locks;
use raft_schema::table::offboarding::{FormerOwners, Offboarding, Phase, SkipReason};
use raft_schema::table::people::Principal;
use raft_schema::table::quota::QuotaTarget;
use raft_schema::table::share::{PrincipalShares, ShareKind};
use raft_schema::table::{self, Key, Rows, Table};
use raft_schema::tables::TableError;

use super::merge;
use crate::rules::audit::{self, Draft};
use crate::rules::job::restore::stop;
use crate::rules::permission::owner;
use crate::rules::permission::succession::Succession;
use crate::rules::quota::{self, Delta};
use crate::rules::{Abort, Txn, belonging, link, lock, notice, share, sync};

/// Items have no index by owner. Reading one is cheap, so a step reads this many times more items
/// than it changes.
const SCAN_FACTOR: usize = 10;
/// The skipped ids that an off-boarding lists.
const SKIPPED_MAX: usize = 100;

/// Rows, and the key of the row after them.
type Page<T> = (Rows<T>, Option<<T as Table>::Key>);

struct Handover<'a> {
    tenant: TenantId,
    leaver: UserId,
    succession: Succession,
    state: &'a mut Offboarding,
    rows: usize,
}

/// Does about `rows` rows of the current phase.
pub(in crate::rules) fn advance(
    txn: &mut Txn<'_>,
    (tenant, leaver): (TenantId, UserId),
    state: &mut Offboarding,
    rows: usize,
) -> Result<(), Abort> {
    query::offboarding::require_successor(txn.reader(), (tenant, state.successor)).map_err(stop)?;
    let succession = Succession::new(txn, tenant, (leaver, state.successor))?;
    let phase = state.phase;
    let mut job = Handover { tenant, leaver, succession, state, rows };
    job.state.phase = match phase {
        Phase::Devices if !belonging::settle(txn, (tenant, leaver), job.state.successor)? => phase,
        Phase::Devices => match sync::forget_user(txn, (tenant, leaver), rows)? {
            0 => Phase::Locks(None),
            _ => Phase::Devices,
        },
        Phase::Locks(from) => job.release_locks(txn, from)?,
        Phase::Shares(from) => job.transfer_shares(txn, from)?,
        Phase::CopyEntries(from) => {
            let next = job.edit_acls(txn, from, Succession::copy_entries)?;
            next.map_or(Phase::Items(None), |_| Phase::CopyEntries(next))
        }
        Phase::Items(from) => job.transfer_items(txn, from)?,
        Phase::Conflicts(from) => job.transfer_conflicts(txn, from)?,
        Phase::Links(from) => job.transfer_links(txn, from)?,
        Phase::RemoveEntries(from) => {
            let next = job.edit_acls(txn, from, Succession::remove_entries)?;
            next.map_or(Phase::RemoveMemberships(None), |_| Phase::RemoveEntries(next))
        }
        Phase::RemoveMemberships(from) => job.remove_memberships(txn, from)?,
        Phase::Done => return Ok(()),
        Phase::MergeDenials(from) => {
            let next = job.merge_acls(txn, from, Effect::Deny)?;
            next.map_or(Phase::MergeGroups, |_| Phase::MergeDenials(next))
        }
        Phase::MergeGroups => {
            merge::copy_groups(txn, (tenant, leaver), job.state.successor)?;
            Phase::MergeMemberships(None)
        }
        Phase::MergeMemberships(from) => job.merge_memberships(txn, from)?,
        Phase::MergeGrants(from) => {
            let next = job.merge_acls(txn, from, Effect::Allow)?;
            next.map_or(Phase::Devices, |_| Phase::MergeGrants(next))
        }
    };
    if job.state.phase == Phase::Done {
        job.record_completion(txn)?;
        notice::notify_successor(txn, (tenant, leaver), job.state)?;
    }
    Ok(())
}

fn read_page<T: Table>(
    txn: &Txn<'_>,
    prefix: &impl Key,
    start: Option<&T::Key>,
    limit: usize,
) -> Result<Page<T>, TableError> {
    let mut rows = table::range::read::<T>(txn.reader(), prefix, start, false, limit + 1)?;
    let next = if rows.len() > limit { rows.pop().map(|(key, _)| key) } else { None };
    Ok((rows, next))
}

impl Handover<'_> {
    /// Loads a target that may be changed now, with its ancestors. `None` if it is being purged.
    fn load(&self, txn: &Txn<'_>, target: Target) -> Result<Option<Chain>, Abort> {
        match Chain::of_target(txn.reader(), self.tenant, target)? {
            Some(chain) if query::job::is_locked(txn.reader(), self.tenant, &chain)? => {
                Err(Refusal::Locked.into())
            }
            chain => Ok(chain),
        }
    }

    fn release_locks(
        &mut self,
        txn: &mut Txn<'_>,
        from: Option<(ShareId, Target, LockId)>,
    ) -> Result<Phase, Abort> {
        let start = from.map(|(share, target, id)| (self.tenant, share, target, id));
        let (locks, next) = read_page::<Locks>(txn, &(self.tenant,), start.as_ref(), self.rows)?;
        for (_, held) in locks {
            if held.is_held_by(self.leaver) && held.expires_at > txn.now {
                lock::release_for(txn, held, self.leaver)?;
                self.state.counts.locks += 1;
            }
        }
        Ok(next.map_or(Phase::Shares(None), |key| Phase::Locks(Some((key.1, key.2, key.3)))))
    }

    fn memberships(
        &self,
        txn: &Txn<'_>,
        from: Option<ShareId>,
    ) -> Result<Page<PrincipalShares>, TableError> {
        let prefix = (self.tenant, Principal::User(self.leaver));
        let start = from.map(|share| (prefix.0, prefix.1, share));
        read_page::<PrincipalShares>(txn, &prefix, start.as_ref(), self.rows)
    }

    fn transfer_shares(
        &mut self,
        txn: &mut Txn<'_>,
        from: Option<ShareId>,
    ) -> Result<Phase, Abort> {
        let (memberships, next) = self.memberships(txn, from)?;
        for ((tenant, leaver, id), ()) in memberships {
            let root = Chain::root(txn.reader(), tenant, id)?;
            let Some(mut root) = root.filter(|root| root.share.owner == leaver) else { continue };
            // Clients expect that a user owns one personal share.
            if root.share.kind == ShareKind::Personal {
                root.share.kind = ShareKind::Project;
            }
            self.record_transfer(txn, root.target())?;
            owner::transfer_share(txn, tenant, &root, Principal::User(self.state.successor))?;
            share::announce(txn, tenant, id, ChangeKind::Updated)?;
            self.state.counts.shares += 1;
        }
        Ok(next.map_or(Phase::CopyEntries(None), |key| Phase::Shares(Some(key.2))))
    }

    /// Returns a page of the targets whose ACLs name the leaver, and where the next page starts.
    fn named_in(
        &self,
        txn: &Txn<'_>,
        from: Option<Target>,
    ) -> Result<(Vec<Target>, Option<Target>), TableError> {
        let prefix = (self.tenant, Trustee::User(self.leaver));
        let start = from.map(|target| (prefix.0, prefix.1, target));
        // An edit can read other ACLs of the share.
        let limit = self.rows.div_ceil(SCAN_FACTOR);
        let (named, next) = read_page::<AclsByTrustee>(txn, &prefix, start.as_ref(), limit)?;
        Ok((named.into_iter().map(|(key, ())| key.2).collect(), next.map(|key| key.2)))
    }

    /// Edits a page of the ACLs that name the leaver, and returns where the next page starts.
    fn edit_acls(
        &self,
        txn: &mut Txn<'_>,
        from: Option<Target>,
        edit: fn(&Succession, &mut Txn<'_>, &Chain) -> Result<(), Abort>,
    ) -> Result<Option<Target>, Abort> {
        let (targets, next) = self.named_in(txn, from)?;
        for target in targets {
            if let Some(chain) = self.load(txn, target)? {
                // An externally synced or full ACL stays. What it hides is reported as skipped.
                let _ = txn.attempt(|txn| edit(&self.succession, txn, &chain))?;
            }
        }
        Ok(next)
    }

    /// Repeats a page of the leaver's entries for the successor. A denial that cannot be repeated
    /// fails the job, before the successor gets any access.
    fn merge_acls(
        &mut self,
        txn: &mut Txn<'_>,
        from: Option<Target>,
        effect: Effect,
    ) -> Result<Option<Target>, Abort> {
        let (targets, next) = self.named_in(txn, from)?;
        for target in targets {
            let Some(chain) = self.load(txn, target)? else { continue };
            match txn.attempt(|txn| self.succession.repeat_entries(txn, &chain, effect))? {
                Ok(()) => {}
                Err(refusal) if effect == Effect::Deny => return Err(refusal.into()),
                Err(refusal) => self.skip(txn, id_text(target), &refusal)?,
            }
        }
        Ok(next)
    }

    fn merge_memberships(
        &mut self,
        txn: &mut Txn<'_>,
        from: Option<ShareId>,
    ) -> Result<Phase, Abort> {
        let (memberships, next) = self.memberships(txn, from)?;
        let users = (self.leaver, self.state.successor);
        for ((tenant, _, id), ()) in memberships {
            if let Err(refusal) =
                txn.attempt(|it| merge::copy_membership(it, (tenant, id), users))?
            {
                self.skip(txn, id.to_string(), &refusal)?;
            }
        }
        Ok(next.map_or(Phase::MergeGrants(None), |key| Phase::MergeMemberships(Some(key.2))))
    }

    fn transfer_items(&mut self, txn: &mut Txn<'_>, from: Option<ItemId>) -> Result<Phase, Abort> {
        let left =
            query::usage::usage_of(txn.reader(), QuotaTarget::User(self.tenant, self.leaver))?;
        if left.file_count + left.folder_count == 0 {
            return Ok(Phase::Conflicts(None));
        }
        let (start, limit) = (from.map(|id| (self.tenant, id)), self.rows * SCAN_FACTOR);
        let (items, next) = read_page::<Items>(txn, &(self.tenant,), start.as_ref(), limit)?;
        let mut worked = 0;
        for ((_, id), item) in items {
            if worked >= self.rows {
                return Ok(Phase::Items(Some(id)));
            }
            if item.owner != self.leaver {
                continue;
            }
            worked += match &item.body {
                Body::File(file) => 1 + file.version as usize / SCAN_FACTOR,
                Body::Folder => 1,
            };
            let Some(chain) = self.load(txn, Target::Item(id))? else { continue };
            match (txn.attempt(|txn| self.transfer_item(txn, chain))?, id) {
                (Ok(()), ItemId::File(_)) => self.state.counts.files += 1,
                (Ok(()), ItemId::Folder(_)) => self.state.counts.folders += 1,
                (Err(refusal), _) => self.skip(txn, id_text(Target::Item(id)), &refusal)?,
            }
        }
        Ok(next.map_or(Phase::Conflicts(None), |key| Phase::Items(Some(key.1))))
    }

    fn transfer_item(&self, txn: &mut Txn<'_>, chain: Chain) -> Result<(), Abort> {
        let chain = self.succession.make_readable(txn, chain)?;
        let Some((id, item)) = chain.items.first().cloned() else { return Ok(()) };
        if !plant::on(Bug::KeepLeaverUsage) {
            let delta = owner::item_usage(txn.reader(), self.tenant, id, &item)?;
            quota::reassign(txn, self.tenant, (self.leaver, self.state.successor), delta)?;
        }
        self.record_transfer(txn, chain.target())?;
        owner::set_owner(txn, self.tenant, &chain, (id, item), self.state.successor)
    }

    /// Hands over the leaver's edits that exist only in an open conflict.
    fn transfer_conflicts(
        &mut self,
        txn: &mut Txn<'_>,
        from: Option<ConflictId>,
    ) -> Result<Phase, Abort> {
        let (tenant, successor) = (self.tenant, self.state.successor);
        let start = from.map(|id| (tenant, id));
        let (rows, next) = read_page::<Conflicts>(txn, &(tenant,), start.as_ref(), self.rows)?;
        for (key, row) in rows {
            let size = row.content.as_ref().map(|content| content.size);
            let Some(size) = size.filter(|_| row.user == self.leaver) else { continue };
            // The sender of a conflict gets access to its copy.
            if let Some(chain) = self.load(txn, Target::Item(row.item))?
                && !self.succession.successor_permissions(txn, &chain)?.contains(Permission::Read)
            {
                self.skip(txn, key.1.to_string(), &Refusal::PermissionDenied)?;
                continue;
            }
            let bytes = i64::try_from(size).unwrap_or(i64::MAX);
            let delta = Delta { bytes, ..Delta::default() };
            quota::reassign(txn, tenant, (self.leaver, successor), delta)?;
            let row = Conflict { user: successor, device: None, ..row };
            table::put::<Conflicts>(txn.tables, &key, &row)?;
            self.state.counts.conflicts += 1;
        }
        Ok(next.map_or(Phase::Links(None), |key| Phase::Conflicts(Some(key.1))))
    }

    fn transfer_links(&mut self, txn: &mut Txn<'_>, from: Option<LinkId>) -> Result<Phase, Abort> {
        let (prefix, successor) = ((self.tenant, self.leaver), self.state.successor);
        let start = from.map(|id| (prefix.0, prefix.1, id));
        // Checking a link can read all ACLs of its share.
        let limit = self.rows.div_ceil(SCAN_FACTOR);
        let (keys, next) = read_page::<LinksByCreator>(txn, &prefix, start.as_ref(), limit)?;
        let mut control = LinkControl::new(txn.reader(), &self.succession.leaver);
        let mut links = Vec::new();
        for ((tenant, _, id), ()) in keys {
            let state = LinkState::read(txn.reader(), txn.now, (tenant, id))?;
            if let Some(state) = state.filter(|state| state.link.revoked_at.is_none()) {
                links.push((self.must_disable(txn, &mut control, &state)?, state));
            }
        }
        for (disables, state) in links {
            let id = state.id;
            if self.state.revokes_links || state.chain.is_none() {
                link::revoke(txn, state)?;
                self.state.counts.revoked_links += 1;
            } else if let Err(refusal) =
                txn.attempt(|txn| link::transfer(txn, state, successor, disables))?
            {
                self.skip(txn, id.to_string(), &refusal)?;
            } else {
                self.state.counts.links += 1;
                self.state.counts.disabled_links += u64::from(disables);
            }
        }
        Ok(next.map_or(Phase::RemoveEntries(None), |key| Phase::Links(Some(key.2))))
    }

    /// A link acts as its creator, so with another one it could expose what it did not before.
    fn must_disable(
        &self,
        txn: &Txn<'_>,
        control: &mut LinkControl<'_>,
        state: &LinkState,
    ) -> Result<bool, TableError> {
        let Some(chain) = &state.chain else { return Ok(false) };
        if self.state.revokes_links || state.link.settings.disabled {
            return Ok(false);
        }
        let both = self.succession.leaver_permissions(txn, chain)?
            & self.succession.successor_permissions(txn, chain)?;
        let mut transferred = state.clone();
        transferred.link.creator = self.state.successor;
        Ok(self.succession.is_leaver_deleted
            || !both.contains(Permission::Share)
            || !control.is_full(&transferred)?)
    }

    fn remove_memberships(&self, txn: &mut Txn<'_>, from: Option<ShareId>) -> Result<Phase, Abort> {
        let (memberships, next) = self.memberships(txn, from)?;
        for ((tenant, leaver, id), ()) in memberships {
            let root = Chain::root(txn.reader(), tenant, id)?;
            if let Some(root) = root.filter(|root| root.share.owner != leaver) {
                share::expel(txn, tenant, &root, leaver)?;
            }
        }
        Ok(next.map_or(Phase::Done, |key| Phase::RemoveMemberships(Some(key.2))))
    }

    fn record_transfer(&self, txn: &mut Txn<'_>, target: Target) -> Result<(), Abort> {
        // A legal hold on a user does not cover what others keep in the user's folders.
        if !matches!(target, Target::Item(ItemId::Folder(_))) {
            let key = (self.tenant, target);
            let mut owners = table::get::<FormerOwners>(txn.reader(), &key)?.unwrap_or_default();
            owners.retain(|owner| *owner != self.leaver);
            owners.push(self.leaver);
            table::put::<FormerOwners>(txn.tables, &key, &owners)?;
        }
        let (from, to) = (self.leaver.to_string(), self.state.successor.to_string());
        let (action, payload) = ("ownership.transferred", vec![("from", from), ("to", to)]);
        let draft = Draft::info(Category::Authorization, action, id_text(target), payload);
        audit::record(txn, self.tenant, draft)
    }

    fn skip(&mut self, txn: &mut Txn<'_>, id: String, refusal: &Refusal) -> Result<(), Abort> {
        let reason = match refusal {
            Refusal::PermissionDenied | Refusal::DeletionMirrored => SkipReason::NoAccess,
            Refusal::PermissionsMirrored => SkipReason::MirroredPermissions,
            _ => SkipReason::LimitReached,
        };
        let payload =
            vec![("user_id", self.leaver.to_string()), ("reason", reason.name().to_owned())];
        let draft = Draft::warning(Category::Admin, "offboarding.skipped", &id, payload);
        self.state.counts.skipped += 1;
        if self.state.skipped.len() < SKIPPED_MAX {
            self.state.skipped.push((id, reason));
        }
        audit::record(txn, self.tenant, draft)
    }

    fn record_completion(&self, txn: &mut Txn<'_>) -> Result<(), Abort> {
        let counts = self.state.counts;
        let payload = vec![
            ("successor_id", self.state.successor.to_string()),
            ("shares", counts.shares.to_string()),
            ("folders", counts.folders.to_string()),
            ("files", counts.files.to_string()),
            ("links", counts.links.to_string()),
            ("skipped", counts.skipped.to_string()),
        ];
        let draft = Draft::info(Category::Admin, "offboarding.completed", self.leaver, payload);
        audit::record(txn, self.tenant, draft)
    }
}
