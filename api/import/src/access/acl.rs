//! The ACL entries that an import maintains on one item, and their three-way merge with what
//! people have changed on the server.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{PermissionSet, Timestamp};
use serde::{Deserialize, Serialize};

/// The kinds of entry that a user or group can have on an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Slot {
    /// On a share, this is a membership, and an entry for what the role lacks.
    Allow,
    Deny,
    /// A deny entry in layer 1. It overrides what is inherited, but not the item's allow entries.
    LateDeny,
    /// A temporary deny entry for a folder's contents, while a restricted item arrives there.
    Hold,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Terms {
    pub(super) permissions: PermissionSet,
    pub(super) end: Option<Timestamp>,
}

impl Terms {
    pub(super) fn lasting(permissions: PermissionSet) -> Self {
        Self { permissions, end: None }
    }

    pub(super) fn is_live(self, now: Timestamp) -> bool {
        !self.permissions.is_empty() && self.end.is_none_or(|end| now < end)
    }
}

pub(super) fn earlier(one: Option<Timestamp>, other: Option<Timestamp>) -> Option<Timestamp> {
    one.into_iter().chain(other).min()
}

pub(super) type Entries<P> = BTreeMap<(P, Slot), Terms>;
/// Entries by the server's ids of users and groups.
pub(super) type Acl = Entries<String>;
pub(super) type Key = (String, Slot);

/// Adds permissions to an entry, which then has the earlier of the two ends.
pub(super) fn add<P: Ord>(entries: &mut Entries<P>, key: (P, Slot), new: Terms) {
    if new.permissions.is_empty() {
        return;
    }
    let terms = entries.entry(key).or_insert(new);
    terms.permissions = terms.permissions | new.permissions;
    terms.end = earlier(terms.end, new.end);
}

/// Returns entries that give no more than either list does, whatever the item inherits.
pub(super) fn strictest<P: Ord + Clone>(old: &Entries<P>, new: &Entries<P>) -> Entries<P> {
    let mut entries = Entries::new();
    for (key, terms) in old.iter().chain(new) {
        if key.1 != Slot::Allow {
            add(&mut entries, key.clone(), *terms);
        } else if let (Some(old), Some(new)) = (old.get(key), new.get(key)) {
            let permissions = old.permissions & new.permissions;
            add(&mut entries, key.clone(), Terms { permissions, end: earlier(old.end, new.end) });
        }
    }
    entries
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Merge {
    /// What the server should have.
    pub(super) server: Acl,
    /// What the next merge compares with.
    pub(super) base: Acl,
    /// The principals whose grant has changed on both sides.
    pub(super) conflicts: Vec<String>,
}

/// Applies to `server` what has changed from `base` to `wanted`.
///
/// A grant that was changed on the server stays as it is. Its principal enters `kept`, because a
/// later `base` could equal it by chance. Deny entries are merged by single permissions.
pub(super) fn merge(base: &Acl, server: &Acl, wanted: &Acl, kept: &mut BTreeSet<String>) -> Merge {
    let mut merge = Merge { server: server.clone(), base: wanted.clone(), conflicts: Vec::new() };
    for key in base.keys().chain(wanted.keys()).collect::<BTreeSet<_>>() {
        let [old, present, new] = [base, server, wanted].map(|acl| acl.get(key).copied());
        if key.1 != Slot::Allow {
            let [old, present, new] =
                [old, present, new].map(|terms| terms.unwrap_or_default().permissions);
            let (added, removed) = (present & !old, old & !present);
            set(&mut merge.server, key, Some(Terms::lasting(added | (new & !removed))));
            set(&mut merge.base, key, Some(Terms::lasting(new & !added)));
        } else if old != new {
            if present == old && !kept.contains(&key.0) {
                set(&mut merge.server, key, new);
            } else {
                kept.insert(key.0.clone());
                merge.conflicts.extend((present != new).then(|| key.0.clone()));
            }
        }
    }
    merge
}

pub(super) fn set(acl: &mut Acl, key: &Key, terms: Option<Terms>) {
    match terms.filter(|terms| !terms.permissions.is_empty()) {
        Some(terms) => acl.insert(key.clone(), terms),
        None => acl.remove(key),
    };
}

#[cfg(test)]
mod tests {
    use super::{Acl, BTreeSet, PermissionSet, Slot, Terms, merge};

    fn acl(slot: Slot, bits: u8) -> Acl {
        let terms = Terms::lasting(PermissionSet::from_bits(bits).unwrap());
        (bits != 0).then(|| (("ann".to_owned(), slot), terms)).into_iter().collect()
    }

    /// The steps are what passes want, one after the other.
    fn check(slot: Slot, (base, server): (u8, u8), steps: &[u8], expected: u8) {
        let (mut base, mut server) = (acl(slot, base), acl(slot, server));
        let mut kept = BTreeSet::new();
        for wanted in steps {
            let merged = merge(&base, &server, &acl(slot, *wanted), &mut kept);
            (base, server) = (merged.base, merged.server);
        }
        assert_eq!(server, acl(slot, expected), "{slot:?} {steps:?}");
    }

    #[test]
    fn a_change_on_the_server_stays_and_one_at_the_source_arrives() {
        check(Slot::Allow, (1, 1), &[15], 15);
        check(Slot::Allow, (15, 15), &[0], 0);
        check(Slot::Allow, (1, 15), &[0], 15);
        check(Slot::Allow, (15, 0), &[15], 0);
        check(Slot::Allow, (15, 1), &[1, 31], 1);
        check(Slot::Deny, (0, 1), &[3], 3);
        check(Slot::Deny, (0, 1), &[3, 0], 1);
        check(Slot::Deny, (1, 0), &[3], 2);
    }
}
