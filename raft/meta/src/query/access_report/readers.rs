//! Compares who can read the contents of two folders, so that a client can ask before a move.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use node_base::{Permission, UserId};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::table::range::RowCursor;
use raft_schema::tables::{Reader, TableError};

use super::classes::Classes;
use super::meter::Meter;
use super::sources::with_child;
use super::subtree::links_on;
use super::{Access, targets};
use crate::access::{self, ExposureCheck, Viewer};
use crate::query::Denied;
use crate::query::link::{self, LinkState};

/// The rows that one comparison reads. It then ends as uncertain.
const READS_MAX: u64 = 500_000;
const NAMES_MAX: usize = 5;

/// Those who can read the contents of only one of the folders.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReaderSet {
    pub has_users: bool,
    pub has_guests: bool,
    pub has_links: bool,
    /// The number of users and the first names, if the caller may see both ACLs.
    pub user_count: Option<u64>,
    pub names: Vec<String>,
}

/// The default means that the folders have the same readers and the same owner.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReaderDifference {
    pub gaining: ReaderSet,
    pub losing: ReaderSet,
    pub changes_owner: bool,
    /// The move enters a restricted folder, which disables links. It is set only if more differs.
    pub ends_links: bool,
    /// More may differ than the other fields say.
    pub is_uncertain: bool,
}

/// Returns what changes for an item without an ACL of its own that moves from the first folder or
/// share to the second. A guest or a limited or delegated token learns only whether anything does.
///
/// # Errors
/// Not found, unless the caller has a permission on both.
pub fn compare_readers(
    tables: &dyn Reader,
    caller: &Viewer,
    [from, to]: [Target; 2],
) -> Result<ReaderDifference, Denied> {
    let mut sees_acls = true;
    let mut open = |target: Target| -> Result<Chain, Denied> {
        let missing = || Refusal::NotFound(access::resource_kind(target));
        let chain = Chain::of_target(tables, caller.tenant(), target)?.ok_or_else(missing)?;
        let verdict = caller.verdict(tables, &chain)?;
        if verdict.mask().is_empty() {
            return Err(missing().into());
        }
        // An administrator's bypass of the ACLs would need an audit event.
        sees_acls &= (verdict.listed & verdict.cap).contains(Permission::ManagePermissions);
        Ok(chain)
    };
    let chains = [open(from)?, open(to)?];
    let meter = Meter::new(READS_MAX);
    let metered = meter.over(tables);
    let changes_owner = chains[0].share.owner != chains[1].share.owner;
    let mut found = ReaderDifference { changes_owner, ..ReaderDifference::default() };
    let result = found
        .add_links(&metered, caller, &chains)
        .and_then(|()| found.add_users(&metered, caller, &chains, sees_acls));
    if meter.is_exhausted() {
        found.is_uncertain = true;
    } else {
        result?;
    }
    found.ends_links = found != ReaderDifference::default()
        && link::enters_restriction(tables, caller.tenant(), &chains)?;
    if caller.is_guest() || caller.actor().is_narrowed() {
        let is_uncertain = found != ReaderDifference::default();
        found = ReaderDifference { is_uncertain, ..ReaderDifference::default() };
    }
    Ok(found)
}

impl ReaderDifference {
    /// Returns the set for someone who can read in only one of the folders.
    fn set_for(&mut self, can_read: [bool; 2]) -> Option<&mut ReaderSet> {
        match can_read {
            [false, true] => Some(&mut self.gaining),
            [true, false] => Some(&mut self.losing),
            _ => None,
        }
    }

    fn add_links(
        &mut self,
        tables: &dyn Reader,
        caller: &Viewer,
        chains: &[Chain; 2],
    ) -> Result<(), TableError> {
        let (tenant, now) = (caller.tenant(), caller.now());
        for target in chains.iter().flat_map(targets).collect::<BTreeSet<_>>() {
            for id in links_on(tables, tenant, target)? {
                let state = LinkState::read(tables, now, (tenant, id))?;
                let Some(state) = state.filter(|it| it.refusal().is_none()) else { continue };
                let visitor = Viewer::of_actor(tables, now, Actor::Link(state.visitor()))?;
                let [from, to] = chains.each_ref().map(|it| Access::of(tables, &visitor, it));
                let can_read = [from?, to?].map(|it| it.contents.contains(Permission::Read));
                if let Some(set) = self.set_for(can_read) {
                    set.has_links = true;
                }
            }
        }
        Ok(())
    }

    fn add_users(
        &mut self,
        tables: &dyn Reader,
        caller: &Viewer,
        chains: &[Chain; 2],
        sees_acls: bool,
    ) -> Result<(), TableError> {
        if ExposureCheck::has_same_acls(&chains[0], &chains[1]) {
            return Ok(());
        }
        let (tenant, now) = (caller.tenant(), caller.now());
        let mut classes = Classes::new(tenant);
        chains.iter().try_for_each(|chain| classes.add_chain(tables, chain))?;
        let (mut users, mut known) = (RowCursor::<Users>::new(&(tenant,)), BTreeMap::new());
        while let Some(((_, id), row)) = users.next(tables)? {
            if row.status == UserStatus::Deleted || (id == caller.user() && caller.bypasses_acls())
            {
                continue;
            }
            let user = Viewer::of_user(tables, now, tenant, id)?;
            let reads = |owner| can_read(tables, &user, chains, owner);
            let (others, own) = match known.entry(classes.of(&user)) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(new) => *new.insert((reads(UserId::from(0))?, reads(id)?)),
            };
            // The result then depends on who owns the moved items.
            self.is_uncertain |= own != others && own[0] != own[1];
            let Some(set) = self.set_for(others) else { continue };
            set.has_users = true;
            set.has_guests |= row.is_guest();
            if sees_acls {
                *set.user_count.get_or_insert(0) += 1;
                set.names.push(row.display_name);
                set.names.sort();
                set.names.truncate(NAMES_MAX);
            }
        }
        Ok(())
    }
}

/// Returns whether the user can read an item of `owner` in each folder. An administrator's override
/// does not count: a share that has an administrator as a member is not private.
fn can_read(
    tables: &dyn Reader,
    user: &Viewer,
    chains: &[Chain; 2],
    owner: UserId,
) -> Result<[bool; 2], TableError> {
    let [from, to] = chains.each_ref().map(|it| user.verdict(tables, &with_child(it, owner)));
    Ok([from?, to?].map(|verdict| verdict.listed.contains(Permission::Read)))
}
