//! Restrictions that carry over between items with random ACLs.

use node_base::{Permission, PermissionSet};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, proptest};
use raft_schema::command::save::DeclarationStatus;
use raft_schema::command::{Command, DirectoryCommand, PermissionCommand};
use raft_schema::outcome::CommandOutput;
use raft_schema::table;
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Target, Trustee};

use super::Script;

const PATHS: [&str; 7] = ["a", "a/b", "a/c", "a/b/x", "a/b/y", "a/c/z", "pay.txt"];

/// The indexes of a path and a trustee, the kind of change, permission bits and a scope.
type AclChange = (usize, usize, u8, u8, usize);

fn check(changes: &[AclChange], source: &str, target: &str) {
    let mut script = Script::new();
    script.run("mkdir a; mkdir a/b; mkdir a/c; put a/b/x; put a/b/y; put a/c/z");
    script.run("put o; put a/o; put a/b/o; put a/c/o");
    let fixture = &mut script.tree.fixture;
    let users = [fixture.bob, fixture.cleo, fixture.user("outsider", None)];
    let mut trustees = vec![Trustee::Everyone, Trustee::CreatorOwner, Trustee::User(fixture.ann)];
    trustees.extend(users.map(Trustee::User));
    for (number, members) in users.windows(2).enumerate() {
        let create =
            DirectoryCommand::CreateGroup { name: number.to_string(), description: String::new() };
        let Ok(CommandOutput::Group(group)) = fixture.run(fixture.root, Command::Directory(create))
        else {
            panic!("a group")
        };
        for &user in members {
            fixture
                .run(fixture.root, Command::Directory(DirectoryCommand::AddToGroup { group, user }))
                .unwrap();
        }
        trustees.push(Trustee::Group(group));
    }
    for &(path, trustee, kind, bits, scope) in changes {
        let target = Target::Item(script.id(PATHS[path]));
        let scopes = [AppliesTo::ThisOnly, AppliesTo::ChildrenOnly];
        let command = match kind {
            0 | 1 if scope < 2 => {
                PermissionCommand::Restrict { target, copy_inherited: kind == 0, keep_caller: true }
            }
            0 | 1 => PermissionCommand::SetInheritance {
                target,
                inherit: false,
                copy_inherited: kind == 0,
                keep_caller: true,
            },
            _ => PermissionCommand::AddEntry {
                target,
                trustee: trustees[trustee],
                effect: if kind < 5 { Effect::Deny } else { Effect::Allow },
                permissions: PermissionSet::from_bits(bits).unwrap(),
                applies_to: scopes.get(scope).copied().unwrap_or(AppliesTo::ThisAndChildren),
            },
        };
        // Some entries are invalid on a file.
        drop(script.apply(Command::Permission(command)));
    }
    let masks =
        |script: &Script, path| users.map(|it| script.tree.fixture.mask(it, Some(script.id(path))));
    let (of_source, before) = (masks(&script, source), masks(&script, target));
    // An entry for a folder alone opens none of its items, so an ordinary sibling is compared.
    let sibling = source.rsplit_once('/').map_or("o".to_owned(), |it| format!("{}/o", it.0));
    let reads = |user, path| {
        script.tree.fixture.mask(user, Some(script.id(path))).contains(Permission::Read)
    };
    let is_hidden = users.iter().any(|&it| reads(it, &sibling) && !reads(it, source));
    let status = script.declare(target, Some(script.id(source)));
    script.tree.check();
    let fixture = &script.tree.fixture;
    let lists = table::all::<Acls>(&fixture.tables, &()).unwrap();
    assert!(lists.iter().flat_map(|it| &it.1).all(|it| it.layer > 0 || it.membership.is_none()));
    for (user, after) in masks(&script, target).into_iter().enumerate() {
        assert!((after & !before[user]).is_empty(), "user {user} gains access");
        // An ACL that hides the source from no reader of its folder need not carry over.
        if status == DeclarationStatus::Restricted
            && (is_hidden || masks(&script, target) != before)
        {
            assert!((after & !of_source[user]).is_empty(), "user {user} keeps {after:?}");
        } else {
            assert_eq!(after, before[user]);
        }
    }
    if masks(&script, target) != before {
        assert!(fixture.mask(fixture.ann, Some(script.id(target))).contains(Permission::Read));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_result_allows_only_what_both_items_allowed(
        changes in vec((0..7_usize, 0..8_usize, 0..10_u8, 1..64_u8, 0..6_usize), 1..12),
        source in 0..7_usize,
        target in 0..7_usize,
    ) {
        // A declaration leaves an item alone that the caller cannot see.
        let mut changes = changes;
        changes.retain(|change| change.0 != target || change.1 > 2 || !(2..5).contains(&change.2));
        changes.push((target, 2, 9, 63, 5));
        check(&changes, PATHS[source], PATHS[target]);
    }
}
