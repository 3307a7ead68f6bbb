//! Random team folders, from the database to a real node, against a model of Nextcloud's access.
//!
//! The model shares nothing with the exporter, and knows the members of a group that no table has.
//! `SCAIDRIVE_TEST_IMPORT_MODELS` sets the number of installations.

use std::collections::BTreeMap;
use std::fs;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::json;

use super::installation::{Database, Installation};
use super::node::Node;

/// Each with whether it is a guest.
const USERS: [(&str, bool); 5] =
    [("u0", false), ("u1", false), ("u2", false), ("g0", true), ("g1", true)];
const GROUPS: [&str; 6] = ["local", "saml", "team", "of an app", "everyone", "guest_app"];
const FOLDERS: [&str; 7] = ["", "/a", "/a/b", "/a/b/c", "/a/d", "/e", "/e/f"];
/// Nextcloud's permissions, from the lowest bit.
const LETTERS: &str = "rwcds";
const READ: u32 = 1;

struct Model {
    members: Vec<(&'static str, &'static str)>,
    grants: Vec<(&'static str, u32)>,
    /// The folder, the user or group, what is allowed, and what is denied.
    rules: Vec<(&'static str, &'static str, u32, u32)>,
}

impl Model {
    fn random(seed: u64) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut below = |limit: u32| random.next_u32() % limit;
        let mut model = Self { members: Vec::new(), grants: Vec::new(), rules: Vec::new() };
        for group in GROUPS {
            let users = USERS.into_iter().filter(|(_, is_guest)| match group {
                "everyone" => true,
                "guest_app" => *is_guest,
                _ => below(2) == 0,
            });
            model.members.extend(users.map(|(user, _)| (group, user)));
            if below(3) > 0 {
                model.grants.push((group, [1, 15, 31][below(3) as usize]));
            }
        }
        for folder in FOLDERS {
            for principal in GROUPS.into_iter().chain(USERS.map(|user| user.0)) {
                let (allow, deny) = (below(32) & below(32), below(32) & below(32));
                if below(7) == 0 {
                    model.rules.push((folder, principal, allow, deny & !allow));
                }
            }
        }
        model
    }

    fn includes(&self, principal: &str, user: &str) -> bool {
        principal == user || self.members.contains(&(principal, user))
    }

    /// The nearest rule for a permission decides, and among those of one folder an allow wins. The
    /// membership is the limit, and a folder that cannot be read hides all below it.
    fn access(&self, user: &str, path: &str) -> String {
        let granted = self.grants.iter().filter(|grant| self.includes(grant.0, user));
        let (granted, mut held) = (granted.fold(0, |all, grant| all | grant.1), 31);
        for folder in FOLDERS.iter().filter(|it| format!("{path}/").starts_with(&format!("{it}/")))
        {
            let own = self.rules.iter().filter(|it| it.0 == *folder && self.includes(it.1, user));
            let (allow, deny) = own.fold((0, 0), |all, rule| (all.0 | rule.2, all.1 | rule.3));
            held = held & !deny | allow;
            if held & granted & READ == 0 {
                return String::new();
            }
        }
        let letters = LETTERS.chars().enumerate().filter(|it| held & granted & (1 << it.0) != 0);
        letters.map(|it| it.1).collect()
    }
}

#[test]
#[expect(clippy::print_stdout, reason = "the figures of a long run")]
fn no_user_gains_access_and_every_loss_is_reported() {
    let (installation, node) = (Installation::new(Database::Sqlite, &["company"]), Node::start());
    let count = std::env::var("SCAIDRIVE_TEST_IMPORT_MODELS").map_or(8, |it| it.parse().unwrap());
    let (mut exact, mut lost) = (0, 0);
    // Each is a later pass over the one before.
    for seed in 0..count {
        let (model, file) = (Model::random(seed), installation.path("model.json"));
        let described = json!({
            "users": BTreeMap::from(USERS), "members": model.members, "grants": model.grants,
            "folders": FOLDERS, "rules": model.rules,
        });
        fs::write(&file, described.to_string()).unwrap();
        installation.load(&["described", file.to_str().unwrap()]);
        installation.export(&[]);
        let report = node.import(&installation);
        let items = node.items_of_share("Model");
        for (user, _) in USERS {
            let id = node.user(user);
            for path in FOLDERS.map(|path| format!("Model{path}")) {
                let (before, after) =
                    (model.access(user, &path[5..]), node.access(&id, &items[&path]));
                let place =
                    format!("seed {seed}: {user} had '{before}' and has '{after}' in {path}");
                assert!(after.chars().all(|it| before.contains(it)), "{place}\n{described}");
                let explains = |line: &str| {
                    let cells = Vec::from_iter(line.splitn(4, ','));
                    let is_above = format!("{path}/").starts_with(&format!("{}/", cells[1]));
                    let is_lost = cells[0] == "access_lost" && cells[2] == user;
                    is_above
                        && (is_lost || (cells[0] == "left_behind" && line.contains("of an app")))
                };
                let mut lines = report.lines().filter(|line| line.matches(',').count() >= 3);
                assert!(after == before || lines.any(explains), "{place}\n{described}\n{report}");
                *if after == before { &mut exact } else { &mut lost } +=
                    u32::from(!before.is_empty());
            }
        }
    }
    println!("{exact} answers with access are exact, and {lost} are reported losses");
    assert!(exact > lost && lost > 0, "{exact} {lost}");
}
