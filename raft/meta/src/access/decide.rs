//! The pure core: what a list of entries decides for one caller.

use node_base::PermissionSet;
use node_base::plant::{self, Bug};
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Trustee};

use super::{Footing, Viewer};

/// What has been decided so far, walking from near to far.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Decision {
    pub(super) allowed: PermissionSet,
    decided: PermissionSet,
}

impl Decision {
    fn note(&mut self, permissions: PermissionSet, effect: Effect) {
        if effect == Effect::Allow {
            self.allowed = self.allowed | (permissions & !self.decided);
        }
        self.decided = self.decided | permissions;
    }

    /// What comes of it when farther lists decide what is still open.
    pub(super) fn then(self, farther: Self) -> Self {
        Self {
            allowed: self.allowed | (farther.allowed & !self.decided),
            decided: self.decided | farther.decided,
        }
    }

    pub(super) fn bits(self) -> [u8; 2] {
        [self.allowed.bits(), self.decided.bits()]
    }

    pub(super) fn is_open(self, permissions: PermissionSet) -> bool {
        !(permissions & !self.decided).is_empty()
    }
}

/// Where an entry's list lies, seen from the item that is asked about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    /// It is the item's own.
    Own,
    /// It is handed down, to an item that the caller owns or not.
    Above { is_owner: bool },
}

/// Brings a list into the order in which it is evaluated: by layer, deny before allow. The rest of
/// the order only makes it one order.
pub fn sort(entries: &mut [Entry]) {
    entries.sort_by_key(|e| (e.layer, e.effect, e.trustee, e.applies_to, e.membership, e.id));
}

/// Whether an entry speaks of this caller, on an item at this level.
pub(super) fn bears(entry: &Entry, viewer: &Viewer, level: Level) -> bool {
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
        }
}

/// What an entry names: a copied membership gives what the membership gives now.
pub(super) fn names(entry: &Entry, footing: &Footing) -> PermissionSet {
    entry.membership.map_or(entry.permissions, |membership| footing.gives(membership))
}

/// What one list, in its order, decides.
pub(super) fn decide(
    entries: &[Entry],
    viewer: &Viewer,
    footing: &Footing,
    level: Level,
) -> Decision {
    let mut decision = Decision::default();
    decision.note(footing.withheld, Effect::Deny);
    for entry in entries.iter().filter(|entry| bears(entry, viewer, level)) {
        decision.note(names(entry, footing), entry.effect);
    }
    decision
}

/// Returns what entries allow on their item, and on a child that the viewer does not own. They are
/// taken in the given order, and with the permissions that they state.
pub fn allowed_by(entries: &[Entry], viewer: &Viewer) -> [PermissionSet; 2] {
    [Level::Own, Level::Above { is_owner: false }].map(|level| {
        let mut decision = Decision::default();
        for entry in entries.iter().filter(|entry| bears(entry, viewer, level)) {
            decision.note(entry.permissions, entry.effect);
        }
        decision.allowed
    })
}

/// What being a member, and the share's being public, decide at its root.
pub(super) fn decide_membership(footing: &Footing) -> Decision {
    let mut decision = Decision::default();
    for (_, permissions) in &footing.memberships {
        decision.note(*permissions, Effect::Allow);
    }
    if footing.is_public {
        decision.note(PermissionSet::READ, Effect::Allow);
    }
    decision
}
