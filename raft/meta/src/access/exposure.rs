//! Finds out whether moving an item within its share would give it new readers. Only the users whom
//! the destination's ACLs and the share's memberships name are evaluated, and the links above it. A
//! *chain* is an item with its ancestors.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{LinkId, Permission, TenantId, Timestamp, UserId, feature};
use raft_schema::actor::{Actor, LinkVisitor};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Target, Trustee};
use raft_schema::table::change::PreviousAcl;
use raft_schema::table::item::{Item, ItemId, Parent};
use raft_schema::table::link::{Link, LinkKind, Links, LinksByTarget};
use raft_schema::table::people::{GroupMembers, UserStatus, Users};
use raft_schema::table::share::Members;
use raft_schema::tables::{Reader, TableError};

use super::{FolderFilter, Viewer};

/// Users that one check evaluates. With more possible readers, a move counts as exposing.
const READERS_MAX: usize = 20_000;

/// What a result depends on: the items with ACLs from the item up, the same from its destination
/// up, the owner if the item is a file, and whether the first ACL is the item's own.
type Move = (Vec<ItemId>, Vec<ItemId>, Option<UserId>, bool);

/// Checks moves in one share. It caches results, so it must not outlive a change of permissions.
pub struct ExposureCheck {
    tenant: TenantId,
    now: Timestamp,
    results: BTreeMap<Move, bool>,
}

impl ExposureCheck {
    pub fn new(tenant: TenantId, now: Timestamp) -> Self {
        Self { tenant, now, results: BTreeMap::new() }
    }

    /// Returns whether the same ACLs and members decide for both chains.
    pub fn has_same_acls(one: &Chain, other: &Chain) -> bool {
        one.share_id == other.share_id && with_acls(one) == with_acls(other)
    }

    /// Returns whether any user or link would gain READ on the chain's target, or on something in
    /// it, if it were in the folder `to`.
    pub fn exposes(
        &mut self,
        tables: &dyn Reader,
        chain: &Chain,
        to: Parent,
    ) -> Result<bool, TableError> {
        let moved = chain.items.first().filter(|(_, item)| item.parent != to);
        let Some((id, item)) = moved else { return Ok(false) };
        let to = to.map_or(Target::Share(chain.share_id), |id| Target::Item(ItemId::Folder(id)));
        let from = chain.parent();
        let to = Chain::of_target(tables, self.tenant, to)?;
        let Some(to) = to.filter(|to| to.share_id == from.share_id) else { return Ok(false) };
        if self.enters_link(tables, (*id, item), &from, &to)? {
            return Ok(true);
        }
        if !item.inherits || with_acls(&to) == with_acls(&from) {
            return Ok(false);
        }
        let owner = matches!(id, ItemId::File(_)).then_some(item.owner);
        let key = (with_acls(chain), with_acls(&to), owner, item.has_own_entries);
        if let Some(known) = self.results.get(&key) {
            return Ok(*known);
        }
        let result = self.evaluate(tables, (*id, item), &from, &to)?;
        self.results.insert(key, result);
        Ok(result)
    }

    /// Returns whether the item comes below a link, or leaves a restricted folder that hid it from
    /// one. A link that is only paused or used up counts too.
    fn enters_link(
        &self,
        tables: &dyn Reader,
        moved: (ItemId, &Item),
        from: &Chain,
        to: &Chain,
    ) -> Result<bool, TableError> {
        if table::level::active(tables)? < feature::LINK_READERS {
            return Ok(false);
        }
        let folders = to
            .items
            .iter()
            .map(|(id, _)| (Target::Item(*id), from.items.iter().all(|it| it.0 != *id)));
        for (target, is_entered) in folders.chain([(Target::Share(to.share_id), false)]) {
            let prefix = (self.tenant, target);
            for (_, _, id) in table::some::<LinksByTarget>(tables, &prefix, usize::MAX)? {
                if let Some(link) = table::get::<Links>(tables, &(self.tenant, id))?
                    && link.kind != LinkKind::Upload
                    && link.revoked_at.is_none()
                    && !link.settings.disabled
                    && link.settings.expires_at.is_none_or(|end| end > self.now)
                {
                    let visitor = Viewer::of_actor(
                        tables,
                        self.now,
                        Actor::Link(link_visitor(self.tenant, id, &link)),
                    )?;
                    if is_entered || gains_read(tables, &visitor, moved, from, to)? {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }

    fn evaluate(
        &self,
        tables: &dyn Reader,
        (id, item): (ItemId, &Item),
        from: &Chain,
        to: &Chain,
    ) -> Result<bool, TableError> {
        let Some(users) = self.possible_readers(tables, to, (id, item))? else { return Ok(true) };
        for user in users {
            let viewer = Viewer::of_user(tables, self.now, self.tenant, user)?;
            if gains_read(tables, &viewer, (id, item), from, to)?
                && table::get::<Users>(tables, &(self.tenant, user))?
                    .is_some_and(|row| row.status != UserStatus::Deleted)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the users to whom `folder` may pass on READ, or `None` if they are too many.
    fn possible_readers(
        &self,
        tables: &dyn Reader,
        folder: &Chain,
        (id, item): (ItemId, &Item),
    ) -> Result<Option<BTreeSet<UserId>>, TableError> {
        let (tenant, mut trustees) = (self.tenant, BTreeSet::new());
        let mut targets: Vec<Target> = with_acls(folder).into_iter().map(Target::Item).collect();
        if folder.items.iter().all(|(_, above)| above.inherits) {
            targets.push(Target::Share(folder.share_id));
            let members = table::all::<Members>(tables, &(tenant, folder.share_id))?;
            trustees.extend(members.into_iter().map(|(key, _)| Trustee::from(key.2)));
            trustees.extend(folder.share.is_public.then_some(Trustee::Everyone));
        }
        for target in targets {
            let entries = table::get::<Acls>(tables, &(tenant, target))?.unwrap_or_default();
            let allows = entries.iter().filter(|entry| entry.effect == Effect::Allow);
            trustees.extend(allows.map(|entry| entry.trustee));
        }
        let mut users = BTreeSet::new();
        for trustee in trustees {
            match (trustee, id) {
                (Trustee::User(user), _) => users.extend([user]),
                (Trustee::CreatorOwner, ItemId::File(_)) => users.extend([item.owner]),
                (Trustee::OwnersExcept(_), _) => {}
                (Trustee::Group(id), _) => {
                    let keys = table::some::<GroupMembers>(tables, &(tenant, id), READERS_MAX + 1)?;
                    users.extend(keys.into_iter().map(|key| key.2));
                }
                (Trustee::Everyone | Trustee::CreatorOwner, _) => {
                    let keys = table::some::<Users>(tables, &(tenant,), READERS_MAX + 1)?;
                    users.extend(keys.into_iter().map(|key| key.1));
                }
            }
            if users.len() > READERS_MAX {
                return Ok(None);
            }
        }
        Ok(Some(users))
    }
}

/// Returns whether a user can read the chain's item who could not while it had the ACL `before`.
/// With too many possible readers to tell, it returns false.
pub fn gains_reader(
    tables: &dyn Reader,
    (tenant, now): (TenantId, Timestamp),
    chain: &Chain,
    before: &PreviousAcl,
) -> Result<bool, TableError> {
    let Some((id, item)) = chain.items.first() else { return Ok(false) };
    let users = ExposureCheck::new(tenant, now).possible_readers(tables, chain, (*id, item))?;
    for user in users.into_iter().flatten() {
        let viewer = Viewer::of_user(tables, now, tenant, user)?;
        if viewer.mask(tables, chain)?.contains(Permission::Read)
            && !viewer.could_read(tables, chain, chain.target(), before)?
            && table::get::<Users>(tables, &(tenant, user))?
                .is_some_and(|row| row.status != UserStatus::Deleted)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns an anonymous visitor of a link.
pub(crate) fn link_visitor(tenant: TenantId, id: LinkId, link: &Link) -> LinkVisitor {
    LinkVisitor {
        tenant,
        link: id,
        creator: link.creator,
        root: link.root,
        mask: link.kind.permission().into(),
        ip: None,
        user_agent: None,
        email: None,
        name: None,
    }
}

/// Returns whether a move lets the viewer read an item, or what inherits from it.
fn gains_read(
    tables: &dyn Reader,
    viewer: &Viewer,
    (id, item): (ItemId, &Item),
    from: &Chain,
    to: &Chain,
) -> Result<bool, TableError> {
    let reads_in = |folder: &Chain| -> Result<[bool; 3], TableError> {
        let filter = FolderFilter::of(tables, viewer, folder)?;
        let mask = filter.mask(tables, id, item)?;
        let [others, own] = match id {
            ItemId::Folder(id) => filter.descend(tables, id, item)?.inherited_masks(),
            ItemId::File(_) => [mask; 2],
        };
        Ok([mask, others, own].map(|mask| mask.contains(Permission::Read)))
    };
    Ok(reads_in(from)?.into_iter().zip(reads_in(to)?).any(|(old, new)| new && !old))
}

/// Returns the items of a chain whose ACLs apply to its target.
fn with_acls(chain: &Chain) -> Vec<ItemId> {
    let last = chain.items.iter().position(|(_, item)| !item.inherits);
    let items = chain.items.iter().take(last.map_or(usize::MAX, |last| last + 1));
    items.filter(|(_, item)| item.has_own_entries || !item.inherits).map(|(id, _)| *id).collect()
}
