//! The phases of an off-boarding job. Each acts only on what the leaver still has, so a job that
//! was cancelled or has failed is resumed by starting another.

use node_base::plant::{self, Bug};
use node_base::{ConflictId, LinkId, LockId, Permission, ShareId, TenantId, UserId};
use raft_meta::access::id_text;
use raft_meta::query;
use raft_meta::query::link::{LinkControl, LinkState};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::{Named, Target, Trustee};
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

use crate::rules::audit::{self, Draft};
use crate::rules::job::restore::stop;
use crate::rules::permission::owner;
use crate::rules::permission::succession::Succession;
use crate::rules::quota::{self, Delta};
use crate::rules::{Step, Stop, belonging, link, lock, share, sync};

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
    step: &mut Step<'_>,
    (tenant, leaver): (TenantId, UserId),
    state: &mut Offboarding,
    rows: usize,
) -> Result<(), Stop> {
    query::offboarding::require_successor(step.reader(), (tenant, state.successor))
        .map_err(stop)?;
    let succession = Succession::new(step, tenant, (leaver, state.successor))?;
    let phase = state.phase;
    let mut job = Handover { tenant, leaver, succession, state, rows };
    job.state.phase = match phase {
        Phase::Devices if !belonging::settle(step, (tenant, leaver), job.state.successor)? => phase,
        Phase::Devices => match sync::forget_user(step, (tenant, leaver), rows)? {
            0 => Phase::Locks(None),
            _ => Phase::Devices,
        },
        Phase::Locks(from) => job.release_locks(step, from)?,
        Phase::Shares(from) => job.transfer_shares(step, from)?,
        Phase::CopyEntries(from) => {
            let next = job.edit_acls(step, from, Succession::copy_entries)?;
            next.map_or(Phase::Items(None), |_| Phase::CopyEntries(next))
        }
        Phase::Items(from) => job.transfer_items(step, from)?,
        Phase::Conflicts(from) => job.transfer_conflicts(step, from)?,
        Phase::Links(from) => job.transfer_links(step, from)?,
        Phase::RemoveEntries(from) => {
            let next = job.edit_acls(step, from, Succession::remove_entries)?;
            next.map_or(Phase::RemoveMemberships(None), |_| Phase::RemoveEntries(next))
        }
        Phase::RemoveMemberships(from) => job.remove_memberships(step, from)?,
        Phase::Done => return Ok(()),
    };
    if job.state.phase == Phase::Done {
        job.record_completion(step)?;
    }
    Ok(())
}

fn read_page<T: Table>(
    step: &Step<'_>,
    prefix: &impl Key,
    start: Option<&T::Key>,
    limit: usize,
) -> Result<Page<T>, TableError> {
    let mut rows = table::range::read::<T>(step.reader(), prefix, start, false, limit + 1)?;
    let next = if rows.len() > limit { rows.pop().map(|(key, _)| key) } else { None };
    Ok((rows, next))
}

impl Handover<'_> {
    /// Returns a chain that may be changed now, or `None` if its target is being purged.
    fn load(&self, step: &Step<'_>, target: Target) -> Result<Option<Chain>, Stop> {
        match Chain::of_target(step.reader(), self.tenant, target)? {
            Some(chain) if query::job::is_locked(step.reader(), self.tenant, &chain)? => {
                Err(Refusal::Locked.into())
            }
            chain => Ok(chain),
        }
    }

    fn release_locks(
        &mut self,
        step: &mut Step<'_>,
        from: Option<(ShareId, Target, LockId)>,
    ) -> Result<Phase, Stop> {
        let start = from.map(|(share, target, id)| (self.tenant, share, target, id));
        let (locks, next) = read_page::<Locks>(step, &(self.tenant,), start.as_ref(), self.rows)?;
        for (_, held) in locks {
            if held.is_held_by(self.leaver) && held.expires_at > step.now {
                lock::release_for(step, held, self.leaver)?;
                self.state.counts.locks += 1;
            }
        }
        Ok(next.map_or(Phase::Shares(None), |key| Phase::Locks(Some((key.1, key.2, key.3)))))
    }

    fn memberships(
        &self,
        step: &Step<'_>,
        from: Option<ShareId>,
    ) -> Result<Page<PrincipalShares>, TableError> {
        let prefix = (self.tenant, Principal::User(self.leaver));
        let start = from.map(|share| (prefix.0, prefix.1, share));
        read_page::<PrincipalShares>(step, &prefix, start.as_ref(), self.rows)
    }

    fn transfer_shares(
        &mut self,
        step: &mut Step<'_>,
        from: Option<ShareId>,
    ) -> Result<Phase, Stop> {
        let (memberships, next) = self.memberships(step, from)?;
        for ((tenant, leaver, id), ()) in memberships {
            let root = Chain::root(step.reader(), tenant, id)?;
            let Some(mut root) = root.filter(|root| root.share.owner == leaver) else { continue };
            // Clients expect that a user owns one personal share.
            if root.share.kind == ShareKind::Personal {
                root.share.kind = ShareKind::Project;
            }
            self.record_transfer(step, root.target())?;
            owner::transfer_share(step, tenant, &root, Principal::User(self.state.successor))?;
            share::tell(step, tenant, id, ChangeKind::Updated)?;
            self.state.counts.shares += 1;
        }
        Ok(next.map_or(Phase::CopyEntries(None), |key| Phase::Shares(Some(key.2))))
    }

    /// Edits a page of the ACLs that name the leaver, and returns where the next page starts.
    fn edit_acls(
        &self,
        step: &mut Step<'_>,
        from: Option<Target>,
        edit: fn(&Succession, &mut Step<'_>, &Chain) -> Result<(), Stop>,
    ) -> Result<Option<Target>, Stop> {
        let prefix = (self.tenant, Trustee::User(self.leaver));
        let start = from.map(|target| (prefix.0, prefix.1, target));
        // An edit can read other ACLs of the share.
        let limit = self.rows.div_ceil(SCAN_FACTOR);
        let (named, next) = read_page::<Named>(step, &prefix, start.as_ref(), limit)?;
        for ((_, _, target), ()) in named {
            if let Some(chain) = self.load(step, target)? {
                // A mirrored or full ACL stays. The items that it hides are reported as skipped.
                let _ = step.attempt(|step| edit(&self.succession, step, &chain))?;
            }
        }
        Ok(next.map(|key| key.2))
    }

    fn transfer_items(&mut self, step: &mut Step<'_>, from: Option<ItemId>) -> Result<Phase, Stop> {
        let left =
            query::usage::usage_of(step.reader(), QuotaTarget::User(self.tenant, self.leaver))?;
        if left.file_count + left.folder_count == 0 {
            return Ok(Phase::Conflicts(None));
        }
        let (start, limit) = (from.map(|id| (self.tenant, id)), self.rows * SCAN_FACTOR);
        let (items, next) = read_page::<Items>(step, &(self.tenant,), start.as_ref(), limit)?;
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
            let Some(chain) = self.load(step, Target::Item(id))? else { continue };
            match (step.attempt(|step| self.transfer_item(step, chain))?, id) {
                (Ok(()), ItemId::File(_)) => self.state.counts.files += 1,
                (Ok(()), ItemId::Folder(_)) => self.state.counts.folders += 1,
                (Err(refusal), _) => self.skip(step, id_text(Target::Item(id)), &refusal)?,
            }
        }
        Ok(next.map_or(Phase::Conflicts(None), |key| Phase::Items(Some(key.1))))
    }

    fn transfer_item(&self, step: &mut Step<'_>, chain: Chain) -> Result<(), Stop> {
        let chain = self.succession.make_readable(step, chain)?;
        let Some((id, item)) = chain.items.first().cloned() else { return Ok(()) };
        if !plant::on(Bug::KeepLeaverUsage) {
            let delta = owner::counted(step.reader(), self.tenant, id, &item)?;
            quota::reassign(step, self.tenant, (self.leaver, self.state.successor), delta)?;
        }
        self.record_transfer(step, chain.target())?;
        owner::set_owner(step, self.tenant, &chain, (id, item), self.state.successor)
    }

    /// Hands over the leaver's edits that exist only in an open conflict.
    fn transfer_conflicts(
        &mut self,
        step: &mut Step<'_>,
        from: Option<ConflictId>,
    ) -> Result<Phase, Stop> {
        let (tenant, successor) = (self.tenant, self.state.successor);
        let start = from.map(|id| (tenant, id));
        let (rows, next) = read_page::<Conflicts>(step, &(tenant,), start.as_ref(), self.rows)?;
        for (key, row) in rows {
            let size = row.content.as_ref().map(|content| content.size);
            let Some(size) = size.filter(|_| row.user == self.leaver) else { continue };
            // The sender of a conflict gets access to its copy.
            if let Some(chain) = self.load(step, Target::Item(row.item))?
                && !self.succession.successor_permissions(step, &chain)?.contains(Permission::Read)
            {
                self.skip(step, key.1.to_string(), &Refusal::PermissionDenied)?;
                continue;
            }
            let bytes = i64::try_from(size).unwrap_or(i64::MAX);
            let delta = Delta { bytes, ..Delta::default() };
            quota::reassign(step, tenant, (self.leaver, successor), delta)?;
            let row = Conflict { user: successor, device: None, ..row };
            table::put::<Conflicts>(step.tables, &key, &row)?;
            self.state.counts.conflicts += 1;
        }
        Ok(next.map_or(Phase::Links(None), |key| Phase::Conflicts(Some(key.1))))
    }

    fn transfer_links(&mut self, step: &mut Step<'_>, from: Option<LinkId>) -> Result<Phase, Stop> {
        let (prefix, successor) = ((self.tenant, self.leaver), self.state.successor);
        let start = from.map(|id| (prefix.0, prefix.1, id));
        // Checking a link can read all ACLs of its share.
        let limit = self.rows.div_ceil(SCAN_FACTOR);
        let (keys, next) = read_page::<LinksByCreator>(step, &prefix, start.as_ref(), limit)?;
        let mut control = LinkControl::new(step.reader(), &self.succession.leaver);
        let mut links = Vec::new();
        for ((tenant, _, id), ()) in keys {
            let state = LinkState::read(step.reader(), step.now, (tenant, id))?;
            if let Some(state) = state.filter(|state| state.link.revoked_at.is_none()) {
                links.push((self.must_disable(step, &mut control, &state)?, state));
            }
        }
        for (disables, state) in links {
            let id = state.id;
            if self.state.revokes_links || state.chain.is_none() {
                link::revoke(step, state)?;
                self.state.counts.revoked_links += 1;
            } else if let Err(refusal) =
                step.attempt(|step| link::transfer(step, state, successor, disables))?
            {
                self.skip(step, id.to_string(), &refusal)?;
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
        step: &Step<'_>,
        control: &mut LinkControl<'_>,
        state: &LinkState,
    ) -> Result<bool, TableError> {
        let Some(chain) = &state.chain else { return Ok(false) };
        if self.state.revokes_links || state.link.settings.disabled {
            return Ok(false);
        }
        let both = self.succession.leaver_permissions(step, chain)?
            & self.succession.successor_permissions(step, chain)?;
        let mut transferred = state.clone();
        transferred.link.creator = self.state.successor;
        Ok(self.succession.is_leaver_deleted
            || !both.contains(Permission::Share)
            || !control.is_full(&transferred)?)
    }

    fn remove_memberships(
        &self,
        step: &mut Step<'_>,
        from: Option<ShareId>,
    ) -> Result<Phase, Stop> {
        let (memberships, next) = self.memberships(step, from)?;
        for ((tenant, leaver, id), ()) in memberships {
            let root = Chain::root(step.reader(), tenant, id)?;
            if let Some(root) = root.filter(|root| root.share.owner != leaver) {
                share::expel(step, tenant, &root, leaver)?;
            }
        }
        Ok(next.map_or(Phase::Done, |key| Phase::RemoveMemberships(Some(key.2))))
    }

    fn record_transfer(&self, step: &mut Step<'_>, target: Target) -> Result<(), Stop> {
        // A hold on a user does not cover what others keep in the user's folders.
        if !matches!(target, Target::Item(ItemId::Folder(_))) {
            let key = (self.tenant, target);
            let mut owners = table::get::<FormerOwners>(step.reader(), &key)?.unwrap_or_default();
            owners.retain(|owner| *owner != self.leaver);
            owners.push(self.leaver);
            table::put::<FormerOwners>(step.tables, &key, &owners)?;
        }
        let (from, to) = (self.leaver.to_string(), self.state.successor.to_string());
        let (action, payload) = ("ownership.transferred", vec![("from", from), ("to", to)]);
        let draft = Draft::info(Category::Authorization, action, id_text(target), payload);
        audit::record(step, self.tenant, draft)
    }

    fn skip(&mut self, step: &mut Step<'_>, id: String, refusal: &Refusal) -> Result<(), Stop> {
        let reason = match refusal {
            Refusal::PermissionDenied => SkipReason::NoAccess,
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
        audit::record(step, self.tenant, draft)
    }

    fn record_completion(&self, step: &mut Step<'_>) -> Result<(), Stop> {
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
        audit::record(step, self.tenant, draft)
    }
}
