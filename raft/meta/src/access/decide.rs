//! Evaluates one ACL for one caller (the viewer), without reading the metadata store.
//!
//! The first matching entry that names a permission decides it. Results compose from the item up
//! through its ancestors, so a nearer ACL always wins over an inherited one.

use node_base::plant::{self, Bug};
use node_base::{Permission, PermissionSet};
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Trustee};

use super::{ShareAccess, Viewer};

/// What the owner limits leave of the viewer's rights as an owner. The strictest one counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum OwnerRights {
    #[default]
    Unlimited,
    WhileReading,
    Ended,
}

/// The permissions that are decided so far, and which of them are allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Decision {
    pub(super) allowed: PermissionSet,
    decided: PermissionSet,
    owner_rights: OwnerRights,
}

impl Decision {
    fn record(&mut self, permissions: PermissionSet, effect: Effect) {
        if effect == Effect::Allow {
            self.allowed = self.allowed | (permissions & !self.decided);
        }
        self.decided = self.decided | permissions;
    }

    /// Lets a farther ACL decide the permissions that are still undecided.
    pub(super) fn then(self, farther: Self) -> Self {
        Self {
            allowed: self.allowed | (farther.allowed & !self.decided),
            decided: self.decided | farther.decided,
            owner_rights: self.owner_rights.max(farther.owner_rights),
        }
    }

    pub(super) fn bits(self) -> [u8; 3] {
        [self.allowed.bits(), self.decided.bits(), self.owner_rights as u8]
    }

    /// Returns whether owning the item would give the viewer rights beyond the ACLs.
    pub(super) fn honours_ownership(self) -> bool {
        match self.owner_rights {
            OwnerRights::Unlimited => true,
            OwnerRights::WhileReading => self.allowed.contains(Permission::Read),
            OwnerRights::Ended => false,
        }
    }

    pub(super) fn is_undecided(self, permissions: PermissionSet) -> bool {
        !(permissions & !self.decided).is_empty()
    }
}

/// The position of an ACL relative to the item that is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    Own,
    /// On an ancestor. `is_owner` is whether the viewer owns the checked item.
    Above {
        is_owner: bool,
    },
}

/// Sorts entries for evaluation: by layer (own entries before those copied from ancestors), then
/// deny before allow. The other fields only make the order deterministic.
pub fn sort(entries: &mut [Entry]) {
    entries.sort_by_key(|e| (e.layer, e.effect, e.trustee, e.applies_to, e.membership, e.id));
}

pub(super) fn applies(entry: &Entry, viewer: &Viewer, level: Level) -> bool {
    let reaches = match (level, entry.applies_to) {
        (_, AppliesTo::ThisAndChildren) => true,
        (Level::Own, AppliesTo::ThisOnly) | (Level::Above { .. }, AppliesTo::ChildrenOnly) => true,
        (Level::Own, AppliesTo::ChildrenOnly) | (Level::Above { .. }, AppliesTo::ThisOnly) => false,
    };
    reaches
        && match entry.trustee {
            Trustee::User(user) => user == viewer.user(),
            Trustee::Group(group) => viewer.groups.binary_search(&group).is_ok(),
            Trustee::Everyone | Trustee::CreatorOwner
                if viewer.is_guest && entry.effect == Effect::Allow =>
            {
                entry.trustee == Trustee::Everyone && plant::on(Bug::GuestInEveryone)
            }
            Trustee::Everyone => true,
            Trustee::CreatorOwner => level == Level::Above { is_owner: true },
            Trustee::OwnersExcept(_) => false,
        }
}

/// An entry that was copied from a share membership follows the member's current role.
pub(super) fn permissions_of(entry: &Entry, access: &ShareAccess) -> PermissionSet {
    entry.membership.map_or(entry.permissions, |membership| access.granted_by(membership))
}

/// `entries` must be sorted.
pub(super) fn decide(
    entries: &[Entry],
    viewer: &Viewer,
    access: &ShareAccess,
    level: Level,
) -> Decision {
    let mut decision = Decision::default();
    decision.record(access.withheld, Effect::Deny);
    for entry in entries {
        if let Trustee::OwnersExcept(user) = entry.trustee {
            let is_exempt = user == viewer.user();
            let left = if is_exempt { OwnerRights::WhileReading } else { OwnerRights::Ended };
            decision.owner_rights = decision.owner_rights.max(left);
        } else if applies(entry, viewer, level) {
            decision.record(permissions_of(entry, access), entry.effect);
        }
    }
    decision
}

/// Returns what entries allow on their item, and on a child that the viewer does not own. They are
/// taken in the given order, and with the permissions that they state.
pub fn allowed_by(entries: &[Entry], viewer: &Viewer) -> [PermissionSet; 2] {
    [Level::Own, Level::Above { is_owner: false }].map(|level| {
        let mut decision = Decision::default();
        for entry in entries.iter().filter(|entry| applies(entry, viewer, level)) {
            decision.record(entry.permissions, entry.effect);
        }
        decision.allowed
    })
}

/// Returns what memberships and public access allow at the share's root.
pub(super) fn decide_membership(access: &ShareAccess) -> Decision {
    let mut decision = Decision::default();
    for (_, permissions) in &access.memberships {
        decision.record(*permissions, Effect::Allow);
    }
    if access.is_public {
        decision.record(PermissionSet::READ, Effect::Allow);
    }
    decision
}
