//! Turns Unix modes into ACLs that folders pass on, for a move.
//!
//! On Unix, a folder guards all that is in it. A mirror repeats that in each item's ACL, which is
//! right only while runs update it. So here an item inherits its readers wherever that gives the
//! same ones, and has entries only for the other rights in which it differs from its folder. A
//! change of a folder's ACL or group then reaches its contents, and its users can open new items.

use std::collections::BTreeMap;
use std::sync::Arc;

use api_connectors_source::{Acl, AclEntry, Rights};
use api_ops::meta::table::acl::Trustee;

use super::audience::Memberships;

type Entry = AclEntry<Trustee>;
type Shared = Arc<Acl<Trustee>>;
/// An item's ACL, and whether it is a folder.
type Item = (Shared, bool);
/// A complete ACL, and whether authors need an entry in order to use what they create.
type Folded = (Shared, bool);

/// An owner who could change the ACL would keep that right after losing access to the folder.
const CARRIED: u8 = Rights::ALL & !Rights::MANAGE_PERMISSIONS;
const USE: u8 = Rights::READ | Rights::WRITE;

/// The results so far. Most items have one of few ACLs.
#[derive(Default)]
pub(super) struct Folds(BTreeMap<(Item, Option<Shared>), Folded>);

impl Folds {
    /// `parent` is the complete ACL that the item's folder has in the share.
    pub(super) fn get(&mut self, item: Item, parent: Option<Shared>, all: &Memberships) -> Folded {
        let compute = |((acl, is_folder), parent): &(Item, Option<Shared>)| {
            let folded = fold(acl, *is_folder, parent.as_deref(), all);
            let below = handed_down(&folded.entries, false);
            let is_unusable =
                |[own, below]: [u8; 2]| own & Rights::CREATE != 0 && below & USE != USE;
            let needs_creator = *is_folder && all.compare([&folded, &below]).any(is_unusable);
            (Arc::new(folded), needs_creator)
        };
        self.0.entry((item, parent)).or_insert_with_key(compute).clone()
    }
}

/// Returns what an entry of a folder's mode gives on new items. Who may write a folder may delete
/// its items, and who may not list it gets nothing.
const fn passed_on(entry: &Entry) -> u8 {
    let rights = entry.rights.0 & !Rights::DELETE;
    match (entry.allow && rights & Rights::READ == 0, rights & Rights::CREATE != 0) {
        (true, _) => 0,
        (false, true) => rights | Rights::DELETE,
        (false, false) => rights,
    }
}

/// Returns an item's entries, with those that a folder passes on. A default ACL says which.
fn own_entries(acl: &Acl<Trustee>, is_folder: bool) -> Vec<Entry> {
    let (has_default, mut entries) = (acl.entries.iter().any(|it| it.children), Vec::new());
    for entry in &acl.entries {
        let own = if entry.this { entry.rights.0 } else { 0 };
        let below = match (is_folder, has_default) {
            (true, true) if entry.children => entry.rights.0,
            (true, false) => passed_on(entry),
            _ => 0,
        };
        let parts =
            [(own & below, true, true), (own & !below, true, false), (below & !own, false, true)];
        for (rights, this, children) in parts.into_iter().filter(|it| it.0 & CARRIED != 0) {
            entries.push(Entry { rights: Rights(rights & CARRIED), this, children, ..*entry });
        }
    }
    entries
}

/// Returns the ACL of an item that only inherits from a folder with these entries.
fn handed_down(folder: &[Entry], is_folder: bool) -> Acl<Trustee> {
    let passed = folder.iter().filter(|it| it.children);
    let entries = passed.map(|it| Entry { this: true, children: is_folder, ..*it }).collect();
    Acl { entries, ..Acl::default() }
}

/// Returns the rights that `wanted` gives any user beyond `inherited`, and those it withholds.
fn differences(wanted: &Acl<Trustee>, inherited: &Acl<Trustee>, all: &Memberships) -> [u8; 2] {
    let (mut more, mut less) = (0, 0);
    for [wanted, inherited] in all.compare([wanted, inherited]) {
        (more, less) = (more | wanted & !inherited, less | inherited & !wanted);
    }
    // A group's later members must gain nothing either, nor a guest whom the folder names.
    for trustee in inherited.entries.iter().map(|it| it.principal) {
        if !matches!(trustee, Trustee::User(user) if all.has_user(user)) {
            less |= rights_as(trustee, inherited) & !rights_as(trustee, wanted);
        }
    }
    [more, less]
}

/// Returns the rights of a user whom no other trustee includes.
fn rights_as(trustee: Trustee, acl: &Acl<Trustee>) -> u8 {
    let is_included = |it: &&Entry| it.this && [trustee, Trustee::Everyone].contains(&it.principal);
    let own = acl.entries.iter().filter(is_included);
    own.rev().fold(0, |sum, it| if it.allow { sum | it.rights.0 } else { sum & !it.rights.0 })
}

fn fold(
    acl: &Acl<Trustee>,
    is_folder: bool,
    parent: Option<&Acl<Trustee>>,
    all: &Memberships,
) -> Acl<Trustee> {
    let own = Acl { entries: own_entries(acl, is_folder), protected: true, unix_owner: None };
    let Some(parent) = parent else { return own };
    let inherited = handed_down(&parent.entries, is_folder);
    let [mut more, mut less] = differences(&own, &inherited, all);
    if is_folder {
        let below = differences(&handed_down(&own.entries, true), &inherited, all);
        (more, less) = (more | below[0], less | below[1]);
    } else {
        (more, less) = (more & !Rights::CREATE, less & !Rights::CREATE);
    }
    if (more | less) & Rights::READ != 0 {
        return own;
    }
    let mut entries = own.entries;
    entries.iter_mut().for_each(|entry| entry.rights.0 &= more | less);
    let (principal, rights) = (Trustee::Everyone, Rights(less));
    entries.push(Entry { principal, allow: false, rights, this: true, children: is_folder });
    entries.retain(|entry| entry.rights.0 != 0);
    entries.extend(inherited.entries);
    Acl { entries, ..Acl::default() }
}

#[cfg(test)]
mod tests {
    use api_connectors_source::Rights;
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::{ProptestConfig, Strategy};
    use proptest::test_runner::RngSeed;
    use proptest::{prop_assert_eq, proptest};

    use super::super::audience::tests::acl;
    use super::{CARRIED, Memberships, fold};

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 2000,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn each_user_keeps_their_rights_and_an_item_inherits_as_planned(
            groups in vec(btree_set((0..4_u128).prop_map(|id| Some(id.into())), 1..4), 2),
            modes in vec(acl(), 2),
            path in vec((0..2_usize, 0..16_u8), 1..5),
        ) {
            let all = Memberships {
                users: (0..4_u128).map(|id| Some(id.into())).chain([None]).collect(),
                groups: (4_u128..).map(Into::into).zip(groups).collect(),
            };
            let mut parent = None;
            for (depth, (mode, flipped)) in path.iter().enumerate() {
                let (mut item, is_folder) = (modes[*mode].clone(), depth + 1 < path.len());
                item.entries[0].rights.0 ^= flipped & !Rights::READ;
                item.entries.iter_mut().for_each(|it| (it.this, it.children) = (true, false));
                let folded = fold(&item, is_folder, parent.as_ref(), &all);
                let compared = if is_folder { CARRIED } else { CARRIED & !Rights::CREATE };
                for [before, after] in all.compare([&item, &folded]) {
                    prop_assert_eq!(before & compared, after & compared);
                }
                let stored = folded.relative_to(parent.as_ref(), is_folder);
                prop_assert_eq!(stored.inherits, !folded.protected);
                parent = Some(folded);
            }
        }
    }
}
