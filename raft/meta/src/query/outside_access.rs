//! Whether guests or the visitors of a link can read a file, folder or share. A *chain* is an item
//! with its ancestors.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use node_base::{GroupId, Permission, PermissionSet, TenantId, Timestamp, UserId};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Target, Trustee};
use raft_schema::table::guest::{Guests, is_guest};
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkKind, Links, LinksByTarget};
use raft_schema::table::people::GroupMembers;
use raft_schema::table::share::Members;
use raft_schema::table::sharing::LimitedRole;
use raft_schema::tables::{Reader, TableError};

use super::link::{LinkState, LinkStatus};
use super::people;
use crate::access::{FolderFilter, Viewer};

/// The outsiders whose access to one target is evaluated. Any further ones count as readers.
const EVALUATED_MAX: usize = 200;

/// Which outsiders can read a target, or the items that are put into it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OutsideAccess {
    pub guests: bool,
    pub open_link: bool,
    /// A link that requires a password, a listed e-mail address or a listed network.
    pub restricted_link: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum OutsiderKind {
    Guest,
    OpenLink,
    RestrictedLink,
}

type Outsiders = Vec<(OutsiderKind, Viewer)>;

/// Evaluates the targets of one query, and reads the grants and links of each folder once.
pub(super) struct OutsideAccessCheck<'a> {
    tables: &'a dyn Reader,
    tenant: TenantId,
    now: Timestamp,
    has_guests: bool,
    outsiders: BTreeMap<Target, Outsiders>,
    group_guests: BTreeMap<GroupId, Vec<UserId>>,
}

impl<'a> OutsideAccessCheck<'a> {
    pub(super) fn new(tables: &'a dyn Reader, viewer: &Viewer) -> Result<Self, TableError> {
        Ok(Self {
            tables,
            tenant: viewer.tenant(),
            now: viewer.now(),
            has_guests: !table::some::<Guests>(tables, &(viewer.tenant(),), 1)?.is_empty(),
            outsiders: BTreeMap::new(),
            group_guests: BTreeMap::new(),
        })
    }

    /// Evaluates the chain's target. Checks no permission of the caller.
    pub(super) fn evaluate(&mut self, chain: &Chain) -> Result<OutsideAccess, TableError> {
        let (mut found, mut evaluated, mut is_inherited) = (BTreeSet::new(), 0, true);
        let items = chain.items.iter().map(|(id, item)| (Target::Item(*id), item.inherits));
        for (at, inherits) in items.chain([(Target::Share(chain.share_id), true)]) {
            let outsiders = match self.outsiders.remove(&at) {
                Some(known) => known,
                None => [self.visitors_at(at)?, self.guests_at(at)?].concat(),
            };
            for (kind, outsider) in &outsiders {
                // A link can reach an imported item that does not inherit.
                if found.contains(kind) || (*kind == OutsiderKind::Guest && !is_inherited) {
                    continue;
                }
                evaluated += 1;
                if evaluated > EVALUATED_MAX || can_read(self.tables, outsider, chain)? {
                    found.insert(*kind);
                }
            }
            self.outsiders.insert(at, outsiders);
            is_inherited &= inherits;
        }
        Ok(OutsideAccess {
            guests: found.contains(&OutsiderKind::Guest),
            open_link: found.contains(&OutsiderKind::OpenLink),
            restricted_link: found.contains(&OutsiderKind::RestrictedLink),
        })
    }

    /// Returns the trustee if it is a guest, or the guests in it if it is a group.
    pub(super) fn guests_in(&mut self, trustee: Trustee) -> Result<Vec<UserId>, TableError> {
        let (tables, tenant) = (self.tables, self.tenant);
        let group = match trustee {
            Trustee::User(user) if is_guest(tables, tenant, user)? => return Ok(vec![user]),
            Trustee::Group(group) if self.has_guests => group,
            _ => return Ok(Vec::new()),
        };
        let slot = match self.group_guests.entry(group) {
            Entry::Occupied(known) => return Ok(known.get().clone()),
            Entry::Vacant(slot) => slot,
        };
        let mut guests = Vec::new();
        for (_, _, user) in table::some::<GroupMembers>(tables, &(tenant, group), usize::MAX)? {
            guests.extend(is_guest(tables, tenant, user)?.then_some(user));
        }
        Ok(slot.insert(guests).clone())
    }

    /// Returns the active guests that the target's own allow entries or memberships name.
    fn guests_at(&mut self, at: Target) -> Result<Outsiders, TableError> {
        let (tables, tenant, mut found) = (self.tables, self.tenant, Vec::new());
        if !self.has_guests {
            return Ok(found);
        }
        let entries = table::get::<Acls>(tables, &(tenant, at))?.unwrap_or_default();
        let allows = entries.iter().filter(|entry| entry.effect == Effect::Allow);
        let mut trustees: BTreeSet<Trustee> = allows.map(|entry| entry.trustee).collect();
        if let Target::Share(share) = at {
            let members = table::some::<Members>(tables, &(tenant, share), usize::MAX)?;
            trustees.extend(members.into_iter().map(|key| Trustee::from(key.2)));
        }
        let mut guests = BTreeSet::new();
        for trustee in trustees {
            guests.extend(self.guests_in(trustee)?);
        }
        for guest in guests {
            if found.len() <= EVALUATED_MAX && people::admit_user(tables, tenant, guest)?.is_ok() {
                let viewer = Viewer::of_user(tables, self.now, tenant, guest)?;
                found.push((OutsiderKind::Guest, viewer));
            }
        }
        Ok(found)
    }

    /// Returns one visitor for each kind and creator of the target's own active links.
    fn visitors_at(&self, at: Target) -> Result<Outsiders, TableError> {
        let (tables, tenant) = (self.tables, self.tenant);
        let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
        for (_, _, id) in table::some::<LinksByTarget>(tables, &(tenant, at), usize::MAX)? {
            let Some(link) = table::get::<Links>(tables, &(tenant, id))? else { continue };
            let is_open = link.settings.password.is_none()
                && link.settings.allowed_emails.is_empty()
                && link.settings.allowed_ips.is_empty();
            let kind = if is_open { OutsiderKind::OpenLink } else { OutsiderKind::RestrictedLink };
            if link.kind != LinkKind::Upload
                && link.revoked_at.is_none()
                && !seen.contains(&(kind, link.creator))
                && let Some(state) = LinkState::read(tables, self.now, (tenant, id))?
                && state.status() == LinkStatus::Active
            {
                seen.insert((kind, link.creator));
                let visitor = Actor::Link(state.visitor());
                found.push((kind, Viewer::of_actor(tables, self.now, visitor)?));
            }
        }
        Ok(found)
    }
}

fn can_read(tables: &dyn Reader, outsider: &Viewer, chain: &Chain) -> Result<bool, TableError> {
    if outsider.mask(tables, chain)?.contains(Permission::Read) {
        // An uploader can open the folder, but nothing in it.
        let held = outsider.verdict(tables, chain)?.listed;
        if !outsider.is_guest()
            || held != (LimitedRole::Uploader.permissions() | PermissionSet::READ)
            || !LimitedRole::Uploader.applies_to(chain.target())
        {
            return Ok(true);
        }
    }
    if matches!(chain.target(), Target::Item(ItemId::File(_))) {
        return Ok(false);
    }
    let [inherited, _] = FolderFilter::of(tables, outsider, chain)?.inherited_masks();
    Ok(inherited.contains(Permission::Read))
}

/// Returns the targets that outsiders can read, of those on which the viewer has any permission. A
/// guest gets none, and an administrator's bypass of the ACLs does not apply.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    targets: &[Target],
) -> Result<Vec<(Target, OutsideAccess)>, TableError> {
    let (mut check, mut found) = (OutsideAccessCheck::new(tables, viewer)?, Vec::new());
    let has_links = !table::some::<LinksByTarget>(tables, &(viewer.tenant(),), 1)?.is_empty();
    if viewer.is_guest() || !(check.has_guests || has_links) {
        return Ok(found);
    }
    for &target in targets {
        let chain = Chain::of_target(tables, viewer.tenant(), target)?;
        let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { continue };
        let verdict = viewer.verdict(tables, &chain)?;
        if !(verdict.listed & verdict.cap).is_empty() {
            let access = check.evaluate(&chain)?;
            found.extend((access != OutsideAccess::default()).then_some((target, access)));
        }
    }
    Ok(found)
}
