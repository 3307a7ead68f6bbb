//! A random team folder with Nextcloud's semantics, which shares no code with the importer. At one
//! item allow beats deny, rules stay within the membership, and a member can leave a group share.

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};

pub(super) const USERS: usize = 5;
pub(super) const GROUPS: usize = 3;
const NAMES: [&str; 6] = ["read", "write", "create", "delete", "share", "manage"];
const READ: u8 = 1;
const CREATE: u8 = 4;
const GRANTED: [u8; 7] = [1, 15, 31, 17, 7, 3, 13];

/// Permissions by the name of an item and a user.
pub(super) type Answers = BTreeMap<(String, usize), u8>;

/// Principals below [`USERS`] are users, and the others groups.
#[derive(Clone, Default)]
struct Item {
    name: String,
    parent: Option<usize>,
    /// The principal, the permissions, and a user who has left.
    grants: Vec<(usize, u8, Option<usize>)>,
    /// The principal, and what is allowed and denied.
    rules: Vec<(usize, u8, u8)>,
}

#[derive(Clone)]
pub(super) struct Model {
    pub(super) name: String,
    groups: Vec<Vec<usize>>,
    items: Vec<Item>,
}

fn is_file(name: &str) -> bool {
    name.starts_with("file")
}

/// Creating means nothing for a file.
fn relevant(item: &str, bits: u8) -> u8 {
    if is_file(item) { bits & !CREATE } else { bits }
}

pub(super) fn bits(item: &str, names: &[String]) -> u8 {
    let held = (0..NAMES.len()).filter(|at| names.iter().any(|name| name == NAMES[*at]));
    relevant(item, held.map(|at| 1 << at).sum())
}

fn names(bits: u8) -> Vec<&'static str> {
    (0..NAMES.len()).filter(|at| bits & (1 << at) != 0).map(|at| NAMES[at]).collect()
}

impl Model {
    /// A later generation has the items of the earlier ones, in other places, and two more.
    pub(super) fn random(seed: u64, generation: u8) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(seed * 10 + u64::from(generation));
        let mut below = |limit: usize| usize::try_from(random.next_u32()).expect("fits") % limit;
        let groups = (0..GROUPS).map(|_| (0..USERS).filter(|_| below(2) == 0).collect()).collect();
        let (name, folders) = (format!("Team {seed}"), 4 + usize::from(generation));
        let mut items = vec![Item { name: name.clone(), ..Item::default() }];
        for at in 1..=2 * folders {
            let kind = if at <= folders { "folder" } else { "file" };
            let name = format!("{kind}{}", (at - 1) % folders);
            items.push(Item { name, parent: Some(below(at.min(folders + 1))), ..Item::default() });
        }
        for (at, item) in items.iter_mut().enumerate() {
            for _ in 0..if at == 0 { 3 } else { below(4) / 2 } {
                let (principal, left) = (below(USERS + 2 * GROUPS), below(2 * USERS));
                let principal =
                    if principal < USERS { principal } else { USERS + principal % GROUPS };
                let left = Some(left).filter(|_| at > 0 && principal >= USERS);
                item.grants.push((principal, GRANTED[below(GRANTED.len())], left));
            }
            for _ in 0..below(5).saturating_sub(1) {
                let [allow, named] = [(); 2].map(|()| u8::try_from(below(32)).expect("fits"));
                item.rules.push((below(USERS + GROUPS), allow & named, !allow & named));
            }
        }
        Self { name, groups, items }
    }

    pub(super) fn user(&self, user: usize) -> String {
        format!("user{user} of {}", self.name)
    }

    fn includes(&self, principal: usize, user: usize) -> bool {
        principal == user || (principal >= USERS && self.groups[principal - USERS].contains(&user))
    }

    fn access(&self, at: usize, user: usize) -> u8 {
        let path: Vec<_> = std::iter::successors(Some(at), |at| self.items[*at].parent).collect();
        let granted = |at: usize| {
            let grants = self.items[at].grants.iter();
            let own = grants.filter(|it| self.includes(it.0, user) && it.2 != Some(user));
            own.fold(0, |all, grant| all | grant.1)
        };
        let (mut ruled, mut shared) = (u8::MAX, 0);
        for at in path.into_iter().rev() {
            let rules = self.items[at].rules.iter().filter(|rule| self.includes(rule.0, user));
            let (allow, deny) = rules.fold((0, 0), |all, rule| (all.0 | rule.1, all.1 | rule.2));
            ruled = (ruled & !deny) | allow;
            shared |= if at == 0 { 0 } else { granted(at) };
        }
        shared | if ruled & READ == 0 { 0 } else { granted(0) & ruled }
    }

    pub(super) fn answers(&self) -> Answers {
        let mut answers = Answers::new();
        for (at, Item { name, .. }) in self.items.iter().enumerate() {
            for user in 0..USERS {
                answers.insert((name.clone(), user), relevant(name, self.access(at, user)));
            }
        }
        answers
    }

    pub(super) fn records(&self) -> Vec<Value> {
        let mut records = Vec::new();
        for id in (0..USERS).map(|user| self.user(user)) {
            let email = format!("{}@example.org", id.replace(' ', "-"));
            records.push(json!({"type": "user", "id": id, "name": id, "email": email}));
        }
        for (group, members) in self.groups.iter().enumerate() {
            let members: Vec<_> = members.iter().map(|user| self.user(*user)).collect();
            let id = format!("group{group}");
            records.push(json!({"type": "group", "id": id, "name": id, "members": members}));
        }
        for Item { name, parent, .. } in &self.items {
            records.push(match parent.map(|parent| &self.items[parent].name) {
                None => json!({"type": "share", "id": name, "name": name, "kind": "team"}),
                Some(parent) if is_file(name) => super::people::file(name, parent),
                Some(parent) => {
                    json!({"type": "folder", "id": name, "name": name, "parent": parent})
                }
            });
        }
        for (at, item) in self.items.iter().enumerate() {
            let mut add = |principal: usize, mut record: Value| {
                record["item"] = json!(item.name);
                match principal.checked_sub(USERS) {
                    Some(group) => record["group"] = json!(format!("group{group}")),
                    None => record["user"] = json!(self.user(principal)),
                }
                records.push(record);
            };
            for &(principal, bits, _) in &item.grants {
                add(principal, json!({"type": "grant", "permissions": names(bits)}));
            }
            for &(principal, allow, deny) in &item.rules {
                add(principal, json!({"type": "rule", "allow": names(allow), "deny": names(deny)}));
            }
            if !item.grants.is_empty() || !item.rules.is_empty() {
                let users = (0..USERS).map(|user| (self.user(user), names(self.access(at, user))));
                let users: BTreeMap<_, _> = users.collect();
                records.push(json!({"type": "access", "item": item.name, "users": users}));
            }
        }
        records
    }
}
