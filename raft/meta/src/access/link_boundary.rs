//! Ends a link on a folder or share at the restricted items below it: those that do not inherit,
//! or that deny READ.
//!
//! A connector may import such an ACL for every item. In its target, an item is therefore only
//! restricted if it denies READ where the linked folder does not, or leaves out one of its readers.
//! Entries are compared instead of users, so joining a group reveals nothing.
//!
//! A folder that loses a reader would thus reveal the items that left out only that reader. Every
//! such change compares the link's [`HiddenItems`] before and after, and gives those items a link
//! mark ([`Entry::link_mark`]), which keeps them hidden.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use node_base::{LinkId, Permission, PermissionSet, ShareId, TenantId, Timestamp, feature};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Target, Trustee};
use raft_schema::table::connector::{ConnectorTargets, Connectors, FormerTargets};
use raft_schema::table::guest::{Guests, is_guest};
use raft_schema::table::item::{Child, Children, ItemId, Items, Parent, TrashedChildren};
use raft_schema::table::link::{Link, Links};
use raft_schema::table::people::{DeletedUsers, GroupMembers, UserGroups, Users};
use raft_schema::table::second_stage::RetainedByAge;
use raft_schema::table::share::{MemberExpiries, Members};
use raft_schema::table::sharing::LimitedRole;
use raft_schema::tables::{Reader, TableError};
use serde::Serialize;

use super::decide::Decision;
use super::filter::AclReader;
use super::{Viewer, is_live, link_visitor};

/// What a link leaves out of one folder that it shows.
#[derive(Debug, Clone)]
pub(super) struct LinkBoundary {
    linked: Arc<LinkedFolder>,
    /// Whether a child needs entries of its own for all readers of the linked folder.
    pub(super) hides_inheriting: bool,
}

#[derive(Debug)]
struct LinkedFolder {
    target: Target,
    /// False if its entries apply only to itself, as those of a Unix file server do.
    passes_access_down: bool,
    /// Read when the first restriction is met. `None` unless its permissions are imported.
    readers: OnceLock<Option<Readers>>,
    digest: OnceLock<[u8; 32]>,
}

impl LinkBoundary {
    /// Returns `None` unless the viewer visits a link on `target`, which passes down `decisions`.
    pub(super) fn start(
        acls: &AclReader<'_>,
        target: Target,
        decisions: [Decision; 2],
    ) -> Result<Option<Self>, TableError> {
        if acls.viewer.link().is_none_or(|link| link.root != target)
            || table::level::active(acls.tables)? < feature::LINK_BOUNDARY
        {
            return Ok(None);
        }
        let passes_access_down =
            decisions.iter().any(|it| !(it.allowed & acls.viewer.cap()).is_empty());
        Ok(Some(Self::new(target, passes_access_down)))
    }

    fn new(target: Target, passes_access_down: bool) -> Self {
        let (readers, digest) = (OnceLock::new(), OnceLock::new());
        let linked = Arc::new(LinkedFolder { target, passes_access_down, readers, digest });
        Self { linked, hides_inheriting: !passes_access_down }
    }

    /// Returns whether the link leaves out a child with this ACL, and everything in it.
    pub(super) fn hides(
        &self,
        acls: &AclReader<'_>,
        entries: &[Entry],
        inherits: bool,
    ) -> Result<bool, TableError> {
        for mark in entries.iter().filter(|entry| entry.is_link_mark()) {
            let times = created_at(acls)?.zip(mark.grant);
            if times.is_none_or(|(created_at, grant)| created_at <= grant.granted_at) {
                return Ok(true);
            }
        }
        self.is_restricted(acls, entries, inherits, AppliesTo::ChildrenOnly)
    }

    /// Returns the boundary in a subfolder with this ACL, or `None` if the link ends before it.
    pub(super) fn descend(
        &self,
        acls: &AclReader<'_>,
        entries: &[Entry],
        inherits: bool,
    ) -> Result<Option<Self>, TableError> {
        if self.hides(acls, entries, inherits)? {
            return Ok(None);
        }
        let hides_inheriting = self.is_restricted(acls, entries, inherits, AppliesTo::ThisOnly)?;
        Ok(Some(Self { linked: Arc::clone(&self.linked), hides_inheriting }))
    }

    /// Returns all that the results depend on, except for the ACLs of the items below.
    pub(super) fn fingerprint(&self, acls: &AclReader<'_>) -> Result<([u8; 32], bool), TableError> {
        if let Some(digest) = self.linked.digest.get() {
            return Ok((*digest, self.hides_inheriting));
        }
        let (readers, mut containing) = (self.readers(acls)?, Vec::new());
        if let Some(readers) = readers {
            for rule in &readers.rules {
                containing.push(readers.containing(acls.tables, rule.trustee)?);
            }
        }
        let inputs = (readers, containing, self.linked.passes_access_down, created_at(acls)?);
        let bytes = postcard::to_extend(&inputs, Vec::<u8>::new())
            .map_err(|_| TableError::Invariant("a folder's readers cannot be encoded"))?;
        let digest = self.linked.digest.get_or_init(|| blake3::hash(&bytes).into());
        Ok((*digest, self.hides_inheriting))
    }

    fn readers(&self, acls: &AclReader<'_>) -> Result<Option<&Readers>, TableError> {
        if let Some(readers) = self.linked.readers.get() {
            return Ok(readers.as_ref());
        }
        let readers = Readers::of(acls, self.linked.target)?;
        Ok(self.linked.readers.get_or_init(|| readers).as_ref())
    }

    /// Judges a child's ACL without the entries of scope `ignored`.
    fn is_restricted(
        &self,
        acls: &AclReader<'_>,
        entries: &[Entry],
        inherits: bool,
        ignored: AppliesTo,
    ) -> Result<bool, TableError> {
        let inherits_readers = inherits && !self.hides_inheriting;
        let denies = |it: &Entry| {
            it.effect == Effect::Deny
                && it.applies_to != ignored
                && it.permissions.contains(Permission::Read)
        };
        if entries.is_empty() || inherits_readers && !entries.iter().any(denies) {
            return Ok(!inherits_readers);
        }
        // No connector imports a membership.
        if entries.iter().any(|it| it.membership.is_some()) {
            return Ok(true);
        }
        let Some(readers) = self.readers(acls)? else { return Ok(true) };
        let own = readers.rules_in(entries, Some(ignored));
        let mut expected = readers.rules.clone();
        if ignored == AppliesTo::ThisOnly && self.linked.passes_access_down {
            expected.retain(|rule| rule.applies_to != ignored);
        }
        let mut allowed = BTreeSet::new();
        for rule in &own {
            if rule.effect == Effect::Allow {
                allowed.insert(rule.trustee);
                continue;
            }
            // A repeated denial must also repeat the exceptions that precede it.
            let is_same = |it: &Rule| it.effect == Effect::Deny && it.trustee == rule.trustee;
            let Some(at) = expected.iter().position(is_same) else { return Ok(true) };
            if readers.omits_any(acls.tables, &expected[..at], &allowed)? {
                return Ok(true);
            }
        }
        Ok(!inherits_readers
            && (readers.is_private(&own) || readers.omits_any(acls.tables, &expected, &allowed)?))
    }
}

/// Returns when the link that the viewer visits was created.
fn created_at(acls: &AclReader<'_>) -> Result<Option<Timestamp>, TableError> {
    let Some(visitor) = acls.viewer.link() else { return Ok(None) };
    table::get_part::<Links, _>(acls.tables, &(visitor.tenant, visitor.link), |it| it.created_at)
}

/// The topmost items at which a link on a folder or share ends. They do not depend on the
/// permissions of its creator, who can be replaced. Deleted items count, because they can return.
#[derive(Debug)]
pub struct HiddenItems {
    visitor: Viewer,
    root: Target,
    passes_access_down: bool,
    items: BTreeSet<ItemId>,
}

impl HiddenItems {
    /// Reads every folder that the link shows. Its root must exist.
    pub fn of(
        tables: &dyn Reader,
        now: Timestamp,
        (tenant, id): (TenantId, LinkId),
        link: &Link,
    ) -> Result<Self, TableError> {
        let visitor = Viewer::of_actor(tables, now, Actor::Link(link_visitor(tenant, id, link)))?;
        let is_passed =
            |it: &Rule| it.effect == Effect::Allow && it.applies_to != AppliesTo::ThisOnly;
        let readers = Readers::of(&AclReader::now(tables, &visitor), link.root)?;
        let passes_access_down = readers.is_none_or(|it| it.rules.iter().any(is_passed));
        let empty = Self { visitor, root: link.root, passes_access_down, items: BTreeSet::new() };
        Ok(Self { items: empty.find(tables)?, ..empty })
    }

    /// Returns those at which the link no longer ends.
    pub fn revealed(&self, tables: &dyn Reader) -> Result<Vec<ItemId>, TableError> {
        if self.items.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.items.difference(&self.find(tables)?).copied().collect())
    }

    fn find(&self, tables: &dyn Reader) -> Result<BTreeSet<ItemId>, TableError> {
        let (tenant, acls) = (self.visitor.tenant(), AclReader::now(tables, &self.visitor));
        let mut hidden = BTreeSet::new();
        let Some(chain) = Chain::of_target(tables, tenant, self.root)? else { return Ok(hidden) };
        let top = match self.root {
            Target::Share(_) => None,
            Target::Item(ItemId::Folder(folder)) => Some(folder),
            Target::Item(ItemId::File(_)) => return Ok(hidden),
        };
        let mut open = vec![(top, LinkBoundary::new(self.root, self.passes_access_down))];
        let counts_deleted = table::level::active(tables)? >= feature::TRASHED_LINK_MARKS;
        let mut retained = match counts_deleted {
            true => retained_children(tables, tenant, chain.share_id)?,
            false => BTreeMap::new(),
        };
        while let Some((folder, boundary)) = open.pop() {
            let key = (tenant, chain.share_id, folder);
            let mut deleted = retained.remove(&folder).unwrap_or_default();
            if counts_deleted {
                let trashed = table::some::<TrashedChildren>(tables, &key, usize::MAX)?;
                deleted.extend(trashed.into_iter().map(|key| key.3));
            }
            let live = table::all::<Children>(tables, &key)?.into_iter().map(|row| row.1);
            let deleted = deleted.into_iter().map(|item| Child { item, own_permissions: true });
            for child in live.chain(deleted) {
                let (entries, inherits) = if child.own_permissions {
                    let item = table::get::<Items>(tables, &(tenant, child.item))?;
                    let item = item.ok_or(TableError::Invariant("a listed item is missing"))?;
                    acls.of_item(child.item, &item)?
                } else {
                    (Vec::new(), true)
                };
                if boundary.hides(&acls, &entries, inherits)? {
                    hidden.insert(child.item);
                } else if let ItemId::Folder(below) = child.item {
                    let inner = boundary.descend(&acls, &entries, inherits)?;
                    open.extend(inner.map(|inner| (Some(below), inner)));
                }
            }
        }
        Ok(hidden)
    }
}

/// Returns the items in a share's second-stage trash, by the folder that they were in.
fn retained_children(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
) -> Result<BTreeMap<Parent, Vec<ItemId>>, TableError> {
    let mut children = BTreeMap::<Parent, Vec<ItemId>>::new();
    for (.., id) in table::some::<RetainedByAge>(tables, &(tenant, share), usize::MAX)? {
        if let Some(parent) = table::get_part::<Items, _>(tables, &(tenant, id), |it| it.parent)? {
            children.entry(parent).or_default().push(id);
        }
    }
    Ok(children)
}

/// Returns whether a folder is in a target into which a connector imports permissions, or did.
pub fn is_imported(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
) -> Result<bool, TableError> {
    let root = Target::Share(chain.share_id);
    let folders: Vec<_> = chain.items.iter().map(|it| Target::Item(it.0)).chain([root]).collect();
    for (key, row) in table::all::<Connectors>(tables, &(tenant,))? {
        if row.share == chain.share_id && row.rules.permissions {
            let is_inside = match table::get::<ConnectorTargets>(tables, &key)? {
                Some(folder) => folders.contains(&Target::Item(ItemId::Folder(folder))),
                None => row.target_path.split('/').all(str::is_empty),
            };
            if is_inside {
                return Ok(true);
            }
        }
    }
    // After a migration, only the connector's account remains.
    for (_, item) in chain.items.iter().filter(|(_, item)| !item.inherits) {
        let creator = table::get::<Users>(tables, &(tenant, item.created_by))?;
        if creator
            .is_some_and(|it| it.is_service_account && it.email.ends_with("@connector.invalid"))
        {
            return Ok(true);
        }
    }
    let former = table::all::<FormerTargets>(tables, &(tenant,))?;
    Ok(former.iter().any(|(key, _)| folders.contains(&key.1)))
}

/// An entry or a share membership that decides READ.
#[derive(Debug, Clone, Copy, Serialize)]
struct Rule {
    trustee: Trustee,
    effect: Effect,
    applies_to: AppliesTo,
    is_membership: bool,
}

/// Who can read a linked folder, or what inherits from it. From feature level 6, an expired reader
/// counts until a command has handled the expiry, and with it the link marks.
#[derive(Debug, Serialize)]
struct Readers {
    tenant: TenantId,
    share: ShareId,
    /// The share's members, and everyone if it is public.
    members: BTreeSet<Trustee>,
    /// The deleted users whose entries are still being removed, one ACL after the other.
    deleted: BTreeSet<Trustee>,
    /// In the order of evaluation.
    rules: Vec<Rule>,
    /// The trustees of the rules that allow.
    allowed: BTreeSet<Trustee>,
}

impl Readers {
    fn of(acls: &AclReader<'_>, target: Target) -> Result<Option<Self>, TableError> {
        let tenant = acls.viewer.tenant();
        let chain = Chain::of_target(acls.tables, tenant, target)?;
        let chain = chain.ok_or(TableError::Invariant("a linked folder is missing"))?;
        if !is_imported(acls.tables, tenant, &chain)? {
            return Ok(None);
        }
        let (share, mut members) = (chain.share_id, BTreeSet::new());
        let has_marks = table::level::active(acls.tables)? >= feature::LINK_MARKS;
        for ((_, _, who), member) in table::all::<Members>(acls.tables, &(tenant, share))? {
            let mut counts = is_live(&member, acls.viewer.now());
            if let Some(end) = member.expires_at.filter(|_| has_marks && !counts) {
                counts = table::has::<MemberExpiries>(acls.tables, &(end, tenant, share, who))?;
            }
            members.extend(counts.then_some(Trustee::from(who)));
        }
        members.extend(chain.share.is_public.then_some(Trustee::Everyone));
        let (mut viewer, mut deleted) = (acls.viewer.clone(), BTreeSet::new());
        if has_marks {
            viewer.now = Timestamp::MIN;
            let keys = table::some::<DeletedUsers>(acls.tables, &(tenant,), usize::MAX)?;
            deleted.extend(keys.into_iter().map(|key| Trustee::User(key.1)));
        }
        let (rules, allowed) = (Vec::new(), BTreeSet::new());
        let readers = Self { tenant, share, members, deleted, rules, allowed };
        let acls = AclReader { tables: acls.tables, viewer: &viewer, before: acls.before };
        let rules = readers.rules_at(&acls, &chain)?;
        let allows = rules.iter().filter(|rule| rule.effect == Effect::Allow);
        let allowed = allows.map(|rule| rule.trustee).collect();
        Ok(Some(Self { rules, allowed, ..readers }))
    }

    fn rules_at(&self, acls: &AclReader<'_>, chain: &Chain) -> Result<Vec<Rule>, TableError> {
        let (mut rules, mut ignored) = (Vec::new(), None);
        for (id, item) in &chain.items {
            let (entries, inherits) = acls.of_item(*id, item)?;
            rules.extend(self.rules_in(&entries, ignored));
            if !inherits {
                return Ok(rules);
            }
            ignored = Some(AppliesTo::ThisOnly);
        }
        rules.extend(self.rules_in(&acls.of_share(self.share)?, ignored));
        rules.extend(self.members.iter().map(|&trustee| Rule {
            trustee,
            effect: Effect::Allow,
            applies_to: AppliesTo::ThisAndChildren,
            is_membership: true,
        }));
        Ok(rules)
    }

    /// Leaves out what is allowed to owners, who differ from item to item, and to uploaders.
    fn rules_in(&self, entries: &[Entry], ignored: Option<AppliesTo>) -> Vec<Rule> {
        let mut rules = Vec::new();
        let opens = (Effect::Allow, AppliesTo::ThisOnly, PermissionSet::READ);
        let uploads =
            (Effect::Allow, AppliesTo::ThisAndChildren, LimitedRole::Uploader.permissions());
        let is_uploader = |who: Trustee| {
            entries.iter().any(|it| {
                it.trustee == who && (it.effect, it.applies_to, it.permissions) == uploads
            })
        };
        for &Entry { trustee, effect, permissions, applies_to, membership, .. } in entries {
            let decides = match membership {
                Some(of) => {
                    let member = of.principal.map_or(Trustee::Everyone, Trustee::from);
                    of.share == self.share && self.members.contains(&member)
                }
                None if self.deleted.contains(&trustee) => false,
                None if (effect, applies_to, permissions) == opens => !is_uploader(trustee),
                None => permissions.contains(Permission::Read),
            };
            if decides
                && Some(applies_to) != ignored
                && (trustee, effect) != (Trustee::CreatorOwner, Effect::Allow)
            {
                let is_membership = membership.is_some();
                rules.push(Rule { trustee, effect, applies_to, is_membership });
            }
        }
        rules
    }

    /// Returns whether an ACL replaces the folder's memberships with a list of its own. The item is
    /// then private even if the list names every current member, as it does in a personal share.
    fn is_private(&self, own: &[Rule]) -> bool {
        let is_shared = |rule: &Rule| match rule.trustee {
            Trustee::User(_) | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => false,
            Trustee::Group(_) => self.allowed.contains(&rule.trustee),
            Trustee::Everyone => true,
        };
        self.rules.iter().any(|rule| rule.is_membership)
            && !own.iter().any(|rule| rule.effect == Effect::Allow && is_shared(rule))
    }

    /// Returns whether `allowed` leaves out a trustee that the `expected` rules allow.
    fn omits_any(
        &self,
        tables: &dyn Reader,
        expected: &[Rule],
        allowed: &BTreeSet<Trustee>,
    ) -> Result<bool, TableError> {
        let mut denied = BTreeSet::new();
        for &Rule { trustee, effect, .. } in expected {
            if effect == Effect::Deny {
                denied.insert(trustee);
            } else if !allowed.contains(&trustee)
                && !denied.contains(&trustee)
                && !denied.contains(&Trustee::Everyone)
                && !self.containing(tables, trustee)?.iter().any(|it| allowed.contains(it))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the trustees that can stand for this one: a user's groups among the folder's
    /// readers, and everyone unless that would leave out a guest.
    fn containing(
        &self,
        tables: &dyn Reader,
        trustee: Trustee,
    ) -> Result<Vec<Trustee>, TableError> {
        let (tenant, mut found) = (self.tenant, Vec::new());
        match trustee {
            Trustee::User(user) => {
                let keys = table::some::<UserGroups>(tables, &(tenant, user), usize::MAX)?;
                let groups = keys.into_iter().map(|key| Trustee::Group(key.2));
                found.extend(groups.filter(|group| self.allowed.contains(group)));
                found.extend((!is_guest(tables, tenant, user)?).then_some(Trustee::Everyone));
            }
            Trustee::Group(group) => {
                for (_, guest) in table::some::<Guests>(tables, &(tenant,), usize::MAX)? {
                    if table::has::<GroupMembers>(tables, &(tenant, group, guest))? {
                        return Ok(found);
                    }
                }
                found.push(Trustee::Everyone);
            }
            Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => {}
        }
        Ok(found)
    }
}
