//! Lagging clients follow random changes to a tree and its permissions, and must converge.

use std::collections::BTreeMap;

use node_base::{Duration, GroupId, PermissionSet, Role, UserId};
use proptest::collection::vec;
use proptest::prelude::{Just, ProptestConfig, Strategy, any, prop_oneof, proptest};
use raft_schema::command::{
    Command, DirectoryCommand, EntryFilter, FileDestination, ItemCommand, MaintenanceCommand,
    ParentRef, PermissionCommand, ShareCommand,
};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::change::{Changes, TenantChanges};
use raft_schema::table::item::{ItemId, Parent};
use raft_schema::table::people::{AdminRole, Principal};
use raft_schema::table::share::Shares;

use super::scenarios::create_group;
use crate::fixture::follower::{self, Follower, Tree};
use crate::query::dav;
use crate::query::feed::{ReaderAccess, Since, Stream, changes, entry};

const GROUP: u8 = 3;

/// The numbers select among the existing items, and `place` among the folders of all shares.
/// In a grant, `who` is Bob if even, and otherwise Cleo or [`GROUP`].
#[derive(Debug, Clone)]
enum Op {
    Folder { parent: u8, name: u8 },
    File { parent: u8, name: u8, content: u8 },
    Replace { item: u8, content: u8 },
    Rename { item: u8, name: u8 },
    Move { item: u8, parent: u8 },
    MoveToShare { item: u8, place: u8 },
    Copy { item: u8, parent: u8, name: u8 },
    Delete(u8),
    Restore(u8),
    Purge(u8),
    Entry { item: u8, who: u8, allow: bool, applies: u8 },
    RemoveEntry { item: u8, who: u8, allow: bool },
    Inherit { item: u8, inherit: bool, copy: bool },
    Member { who: u8, join: bool },
    MemberRole { who: u8, writes: bool },
    Group { who: u8, join: bool },
    Administrator { who: u8, promote: bool },
    Release,
    Compare,
    Poll { who: u8, limit: u8 },
}

fn ops() -> impl Strategy<Value = Op> {
    let n = || any::<u8>();
    let name = || 0..4u8;
    prop_oneof![
        3 => (n(), name()).prop_map(|(parent, name)| Op::Folder { parent, name }),
        2 => (n(), name(), 0..3u8)
            .prop_map(|(parent, name, content)| Op::File { parent, name, content }),
        1 => (n(), 0..3u8).prop_map(|(item, content)| Op::Replace { item, content }),
        1 => (n(), name()).prop_map(|(item, name)| Op::Rename { item, name }),
        3 => (n(), n()).prop_map(|(item, parent)| Op::Move { item, parent }),
        2 => (n(), n()).prop_map(|(item, place)| Op::MoveToShare { item, place }),
        1 => (n(), n(), name()).prop_map(|(item, parent, name)| Op::Copy { item, parent, name }),
        2 => n().prop_map(Op::Delete),
        2 => n().prop_map(Op::Restore),
        1 => n().prop_map(Op::Purge),
        3 => (n(), 0..=GROUP, any::<bool>(), 0..3u8)
            .prop_map(|(item, who, allow, applies)| Op::Entry { item, who, allow, applies }),
        2 => (n(), 0..=GROUP, any::<bool>())
            .prop_map(|(item, who, allow)| Op::RemoveEntry { item, who, allow }),
        2 => (n(), any::<bool>(), any::<bool>())
            .prop_map(|(item, inherit, copy)| Op::Inherit { item, inherit, copy }),
        4 => principal_ops(),
        1 => Just(Op::Release),
        3 => (0..3u8, 1..4u8).prop_map(|(who, limit)| Op::Poll { who, limit }),
    ]
}

fn principal_ops() -> impl Strategy<Value = Op> {
    let choice = || (0..=GROUP, any::<bool>());
    prop_oneof![
        3 => choice().prop_map(|(who, join)| Op::Member { who, join }),
        1 => choice().prop_map(|(who, writes)| Op::MemberRole { who, writes }),
        3 => choice().prop_map(|(who, join)| Op::Group { who, join }),
        1 => choice().prop_map(|(who, promote)| Op::Administrator { who, promote }),
    ]
}

/// Few items and frequent polls, so that no unrelated snapshot hides a missed change of access.
fn access_ops() -> impl Strategy<Value = Op> {
    prop_oneof![
        5 => principal_ops(),
        2 => (any::<u8>(), any::<bool>())
            .prop_map(|(item, allow)| Op::Entry { item, who: GROUP, allow, applies: 0 }),
        1 => (any::<u8>(), any::<bool>())
            .prop_map(|(item, allow)| Op::RemoveEntry { item, who: GROUP, allow }),
        2 => (any::<u8>(), any::<bool>(), any::<bool>())
            .prop_map(|(item, inherit, copy)| Op::Inherit { item, inherit, copy }),
        5 => Just(Op::Compare),
    ]
}

fn name(n: u8) -> String {
    ["a", "B", "c.txt", "d"][usize::from(n) % 4].to_owned()
}

struct Candidates {
    items: Vec<ItemId>,
    folders: Vec<Parent>,
    /// The roots of all shares, and their folders.
    places: Vec<ParentRef>,
}

impl Candidates {
    fn of(tree: &Tree) -> Self {
        let rows = tree.items();
        let shares = table::all::<Shares>(&tree.fixture.tables, &(tree.fixture.tenant,));
        let shares = shares.expect("memory never fails").into_iter();
        let mut places: Vec<ParentRef> =
            shares.map(|((_, share), _)| ParentRef { share, parent: None }).collect();
        places.extend(rows.iter().filter_map(|(id, item)| match id {
            ItemId::Folder(folder) => Some(ParentRef { share: item.share, parent: Some(*folder) }),
            ItemId::File(_) => None,
        }));
        let items: Vec<ItemId> = rows.into_iter().map(|(id, _)| id).collect();
        let folders = items.iter().filter_map(|id| match id {
            ItemId::Folder(folder) => Some(Some(*folder)),
            ItemId::File(_) => None,
        });
        let folders = std::iter::once(None).chain(folders).collect();
        Self { items, folders, places }
    }

    fn item(&self, n: u8) -> Option<ItemId> {
        self.items.get(usize::from(n) % self.items.len().max(1)).copied()
    }

    fn place(&self, tree: &Tree, n: u8) -> ParentRef {
        let parent = self.folders[usize::from(n) % self.folders.len()];
        ParentRef { share: tree.fixture.share, parent }
    }
}

/// Runs an action as Ann, the share's owner, or as an administrator. Refusals are ignored.
fn perform(tree: &mut Tree, group: GroupId, op: &Op, followers: &mut [Follower]) {
    let candidates = Candidates::of(tree);
    let ann = tree.fixture.ann;
    let (share, readers) = (tree.fixture.share, [tree.fixture.bob, tree.fixture.cleo]);
    let reader = |who: u8| readers[usize::from(who) % 2];
    let principal = |who: u8| match who {
        GROUP => Principal::Group(group),
        _ => Principal::User(reader(who)),
    };
    let command = match op {
        Op::Compare => return compare(tree, followers),
        Op::Poll { who, limit } => {
            let follower = &mut followers[usize::from(*who) % followers.len()];
            follower.follow(tree, usize::from(*limit));
            return;
        }
        Op::Release => {
            let _ = tree
                .fixture
                .run_node(Command::Maintenance(MaintenanceCommand::Release { limit: 3 }));
            return;
        }
        Op::Member { who, join } => member(tree, principal(*who), *join),
        Op::MemberRole { who, writes } => {
            let role = Some(if *writes { Role::Contributor } else { Role::Reader });
            let principal = principal(*who);
            Command::Share(ShareCommand::UpdateMember { share, principal, role, expires_at: None })
        }
        Op::Group { who, .. } | Op::Administrator { who, .. } => {
            return administer(tree, op, (group, reader(*who)));
        }
        Op::Entry { item, .. } | Op::RemoveEntry { item, .. } | Op::Inherit { item, .. } => {
            let target = match candidates.item(*item) {
                Some(id) if item % 8 != 0 => Target::Item(id),
                _ => Target::Share(tree.fixture.share),
            };
            Command::Permission(permission_command(op, target, principal))
        }
        Op::File { .. } | Op::Replace { .. } => {
            if let Some((to, content)) = content(tree, op, &candidates) {
                let _ = tree.commit(ann, to, content);
            }
            return;
        }
        _ => match item_command(tree, op, &candidates) {
            Some(command) => Command::Item(command),
            None => return,
        },
    };
    tree.fixture.pass(Duration::from_secs(1));
    let _ = tree.fixture.run(ann, command);
}

fn administer(tree: &mut Tree, op: &Op, (group, user): (GroupId, UserId)) {
    let command = match op {
        Op::Group { join: true, .. } => DirectoryCommand::AddToGroup { group, user },
        Op::Group { join: false, .. } => DirectoryCommand::RemoveFromGroup { group, user },
        Op::Administrator { promote, .. } => {
            let admin_role = Some(promote.then_some(AdminRole::TenantAdmin));
            DirectoryCommand::UpdateUser { user, display_name: None, email: None, admin_role }
        }
        _ => unreachable!("not an administrator's action"),
    };
    let _ = tree.fixture.run(tree.fixture.root, Command::Directory(command));
}

fn compare(tree: &Tree, followers: &mut [Follower]) {
    for follower in followers {
        follower.catch_up(tree);
        let user = follower.user;
        assert_eq!(follower.known, tree.seen(user, follower.share), "followed {user}");
    }
}

fn member(tree: &Tree, principal: Principal, join: bool) -> Command {
    let share = tree.fixture.share;
    Command::Share(if join {
        ShareCommand::AddMember { share, principal, role: Role::Reader, expires_at: None }
    } else {
        ShareCommand::RemoveMember { share, principal }
    })
}

fn content(tree: &Tree, op: &Op, candidates: &Candidates) -> Option<(FileDestination, u8)> {
    match op {
        Op::File { parent, name: n, content } => {
            let place = candidates.place(tree, *parent);
            Some((FileDestination::New { place, name: name(*n) }, *content))
        }
        Op::Replace { item, content } => match candidates.item(*item)? {
            ItemId::File(file) => Some((FileDestination::Replace { file, base: None }, *content)),
            ItemId::Folder(_) => None,
        },
        _ => None,
    }
}

fn item_command(tree: &Tree, op: &Op, candidates: &Candidates) -> Option<ItemCommand> {
    let place = |n: u8| candidates.place(tree, n);
    let item = |n: u8| candidates.item(n);
    Some(match op {
        Op::Folder { parent, name: n } => {
            ItemCommand::CreateFolder { place: place(*parent), name: name(*n) }
        }
        Op::Rename { item: n, name: to } => ItemCommand::Update {
            item: item(*n)?,
            name: Some(name(*to)),
            client_modified_at: None,
            executable: None,
            restore: false,
        },
        Op::Move { item: n, parent } => {
            ItemCommand::Move { item: item(*n)?, to: place(*parent), name: None }
        }
        Op::MoveToShare { item: n, place } => {
            let to = candidates.places[usize::from(*place) % candidates.places.len()];
            ItemCommand::Move { item: item(*n)?, to, name: None }
        }
        Op::Copy { item: n, parent, name: to } => {
            ItemCommand::Copy { item: item(*n)?, to: place(*parent), name: Some(name(*to)) }
        }
        Op::Delete(n) => ItemCommand::Delete { item: item(*n)? },
        Op::Restore(n) => ItemCommand::Restore { item: item(*n)? },
        Op::Purge(n) => ItemCommand::Purge { item: item(*n)? },
        _ => return None,
    })
}

fn permission_command(op: &Op, target: Target, who: impl Fn(u8) -> Principal) -> PermissionCommand {
    let effect = |allow: bool| if allow { Effect::Allow } else { Effect::Deny };
    match op {
        Op::Entry { who: n, allow, applies, .. } => PermissionCommand::AddEntry {
            target,
            trustee: Trustee::from(who(*n)),
            effect: effect(*allow),
            permissions: PermissionSet::READ,
            applies_to: [AppliesTo::ThisAndChildren, AppliesTo::ThisOnly, AppliesTo::ChildrenOnly]
                [usize::from(*applies) % 3],
        },
        Op::RemoveEntry { who: n, allow, .. } => PermissionCommand::RemoveEntries {
            target,
            which: EntryFilter::Of(Trustee::from(who(*n)), effect(*allow)),
        },
        Op::Inherit { inherit, copy, .. } => PermissionCommand::SetInheritance {
            target,
            inherit: *inherit,
            copy_inherited: *copy,
            keep_caller: true,
        },
        _ => unreachable!("not a permission action"),
    }
}

fn check(ops: &[Op]) {
    let mut tree = Tree::new();
    let share = tree.fixture.share;
    tree.fixture.project(tree.fixture.ann, "Other");
    let group = create_group(&mut tree);
    let readers = [tree.fixture.bob, tree.fixture.cleo, tree.fixture.ann];
    let mut followers = readers.map(|user| Follower::new(user, share));
    for op in ops {
        perform(&mut tree, group, op, &mut followers);
    }
    tree.check();
    compare(&tree, &mut followers);
    for follower in &followers {
        let walked = follower::snapshot(&tree, follower.user, share, None);
        assert_eq!(walked, follower.known, "walked {}", follower.user);
        check_all_shares(&tree, follower.user);
    }
}

/// P2: followers of all shares converge, and their cursors never expire.
fn check_followers_of_all_shares(ops: &[Op]) {
    let mut tree = Tree::new();
    let group = create_group(&mut tree);
    let mut followers = [tree.fixture.bob, tree.fixture.cleo].map(|user| {
        let mut follower = Follower::new(user, tree.fixture.share);
        follower.stream = Stream::All;
        follower
    });
    for op in ops {
        perform(&mut tree, group, op, &mut followers);
    }
    compare(&tree, &mut followers);
}

/// The stream of all shares skips no row that the permission check would let through.
fn check_all_shares(tree: &Tree, user: UserId) {
    let (tables, tenant, viewer) = (&tree.fixture.tables, tree.fixture.tenant, tree.viewer(user));
    let (mut reader, mut expected) = (ReaderAccess::new(tables, &viewer), Vec::new());
    for (_, (share, number)) in table::all::<TenantChanges>(tables, &(tenant,)).unwrap() {
        if let Some(change) = &table::get::<Changes>(tables, &(tenant, share, number)).unwrap() {
            let row = entry::Row { share, number, change };
            let report = crate::query::feed::limit::classify(&mut reader, row).unwrap();
            expected.extend(entry::to_entry(&mut reader, row, report).unwrap());
        }
    }
    let page = changes(tables, &viewer, Stream::All, Since::Beginning, usize::MAX).unwrap();
    assert_eq!(page.changes, expected, "all shares of {user}");
}

/// Each folder that the user reaches from the share's root: its tag, and everything below it.
fn tagged_folders(tree: &Tree, user: UserId) -> BTreeMap<Parent, (u128, String)> {
    fn walk(
        tree: &Tree,
        user: UserId,
        (folder, tag): (Parent, u128),
        found: &mut BTreeMap<Parent, (u128, String)>,
    ) -> String {
        let (tables, viewer) = (&tree.fixture.tables, tree.viewer(user));
        let page = dav::children(tables, &viewer, tree.place(folder), (None, 1_000), false);
        let mut below = String::new();
        for entry in page.unwrap().entries {
            let inside = match entry.target {
                Some(Target::Item(ItemId::Folder(id))) => {
                    walk(tree, user, (Some(id), entry.tag), found)
                }
                _ => entry.tag.to_string(),
            };
            below += &format!("{:?} {} {:?} [{inside}]", entry.target, entry.name, entry.mask);
        }
        found.insert(folder, (tag, below.clone()));
        below
    }
    let root = dav::locate(&tree.fixture.tables, &tree.viewer(user), dav::Layout::Shares, &[]);
    let mut found = BTreeMap::new();
    for share in root.unwrap().mounts {
        if share.share == Some(tree.fixture.share) {
            walk(tree, user, (None, share.tag), &mut found);
        }
    }
    found
}

fn check_folder_tags(ops: &[Op]) {
    let mut tree = Tree::new();
    tree.fixture.project(tree.fixture.ann, "Other");
    let group = create_group(&mut tree);
    let readers = [tree.fixture.bob, tree.fixture.cleo, tree.fixture.ann];
    let mut seen = BTreeMap::new();
    for op in ops.iter().filter(|op| !matches!(op, Op::Poll { .. })) {
        perform(&mut tree, group, op, &mut []);
        for user in readers {
            for (folder, (tag, below)) in tagged_folders(&tree, user) {
                let first = seen.entry((user, folder, tag)).or_insert_with(|| below.clone());
                assert_eq!(*first, below, "the tag of {folder:?} did not change with {op:?}");
            }
        }
    }
}

// Shrunk counterexamples of the property tests.

#[test]
fn a_file_moves_to_a_hidden_folder_and_is_restricted() {
    check(&[
        Op::Folder { parent: 0, name: 0 },
        Op::File { parent: 0, name: 1, content: 0 },
        Op::Inherit { item: 126, inherit: false, copy: false },
        Op::Replace { item: 0, content: 0 },
        Op::Poll { who: 0, limit: 2 },
        Op::File { parent: 0, name: 2, content: 0 },
        Op::Move { item: 142, parent: 31 },
        Op::Inherit { item: 25, inherit: false, copy: false },
    ]);
}

#[test]
fn a_hidden_folder_moves_after_its_parent_became_readable() {
    check(&[
        Op::Folder { parent: 0, name: 0 },
        Op::Folder { parent: 0, name: 1 },
        Op::Inherit { item: 20, inherit: false, copy: false },
        Op::Purge(29),
        Op::Folder { parent: 28, name: 2 },
        Op::Folder { parent: 19, name: 0 },
        Op::Folder { parent: 73, name: 1 },
        Op::Release,
        Op::Entry { item: 217, who: 2, allow: false, applies: 1 },
        Op::Copy { item: 4, parent: 3, name: 0 },
        Op::Poll { who: 0, limit: 2 },
        Op::File { parent: 0, name: 1, content: 0 },
        Op::Poll { who: 0, limit: 3 },
        Op::Entry { item: 162, who: 0, allow: true, applies: 0 },
        Op::Move { item: 82, parent: 135 },
    ]);
}

#[test]
fn a_member_joins_after_an_entry_gave_the_same() {
    check(&[
        Op::Folder { parent: 0, name: 0 },
        Op::Folder { parent: 0, name: 0 },
        Op::Folder { parent: 0, name: 0 },
        Op::Member { who: 1, join: true },
        Op::Member { who: 1, join: false },
        Op::Poll { who: 1, limit: 1 },
        Op::Entry { item: 56, who: 1, allow: true, applies: 0 },
        Op::Move { item: 0, parent: 0 },
        Op::Member { who: 1, join: true },
    ]);
}

#[test]
fn a_file_is_restricted_and_moves_to_a_hidden_folder() {
    check(&[
        Op::File { parent: 0, name: 2, content: 0 },
        Op::Copy { item: 0, parent: 0, name: 0 },
        Op::Poll { who: 0, limit: 2 },
        Op::Folder { parent: 0, name: 1 },
        Op::Inherit { item: 33, inherit: false, copy: false },
        Op::File { parent: 103, name: 1, content: 0 },
        Op::Purge(53),
        Op::Entry { item: 52, who: 2, allow: false, applies: 0 },
        Op::Copy { item: 81, parent: 0, name: 2 },
        Op::Move { item: 132, parent: 76 },
        Op::Folder { parent: 0, name: 0 },
    ]);
}

#[test]
fn a_hidden_folder_is_purged_before_its_parent() {
    check(&[
        Op::Folder { parent: 0, name: 0 },
        Op::Folder { parent: 103, name: 0 },
        Op::Folder { parent: 179, name: 0 },
        Op::Entry { item: 35, who: 2, allow: false, applies: 1 },
        Op::Copy { item: 0, parent: 0, name: 1 },
        Op::Delete(3),
        Op::Folder { parent: 0, name: 0 },
        Op::Purge(39),
        Op::Folder { parent: 189, name: 1 },
        Op::Release,
        Op::Copy { item: 2, parent: 148, name: 0 },
        Op::Poll { who: 0, limit: 2 },
        Op::Folder { parent: 0, name: 2 },
        Op::Copy { item: 0, parent: 35, name: 0 },
        Op::Purge(158),
        Op::Folder { parent: 89, name: 0 },
        Op::Purge(228),
    ]);
}

#[test]
fn a_restored_file_moves_to_a_folder_that_is_restricted_later() {
    check(&[
        Op::File { parent: 0, name: 3, content: 0 },
        Op::Copy { item: 0, parent: 0, name: 0 },
        Op::File { parent: 0, name: 1, content: 0 },
        Op::Purge(13),
        Op::Folder { parent: 0, name: 2 },
        Op::Delete(25),
        Op::Folder { parent: 71, name: 1 },
        Op::Purge(103),
        Op::Entry { item: 165, who: 1, allow: true, applies: 2 },
        Op::File { parent: 188, name: 0, content: 0 },
        Op::Move { item: 123, parent: 31 },
        Op::Restore(14),
        Op::Poll { who: 1, limit: 1 },
        Op::Move { item: 86, parent: 20 },
        Op::Poll { who: 1, limit: 3 },
        Op::File { parent: 56, name: 0, content: 0 },
        Op::Poll { who: 1, limit: 1 },
        Op::Inherit { item: 66, inherit: false, copy: false },
        Op::Folder { parent: 0, name: 0 },
    ]);
}

#[test]
fn a_hidden_folder_is_purged_after_its_parent_was_restricted() {
    check(&[
        Op::Folder { parent: 0, name: 0 },
        Op::Folder { parent: 0, name: 1 },
        Op::Move { item: 103, parent: 205 },
        Op::File { parent: 0, name: 2, content: 0 },
        Op::File { parent: 65, name: 0, content: 0 },
        Op::Entry { item: 33, who: 2, allow: false, applies: 1 },
        Op::Poll { who: 0, limit: 2 },
        Op::Folder { parent: 3, name: 1 },
        Op::Poll { who: 0, limit: 2 },
        Op::Copy { item: 32, parent: 31, name: 0 },
        Op::Inherit { item: 114, inherit: false, copy: false },
        Op::Purge(43),
        Op::Release,
    ]);
}

#[test]
fn a_file_returns_from_another_share_to_a_folder_that_is_deleted() {
    check(&[
        Op::Poll { who: 2, limit: 2 },
        Op::Entry { item: 0, who: 0, allow: false, applies: 0 },
        Op::File { parent: 0, name: 0, content: 0 },
        Op::Folder { parent: 0, name: 1 },
        Op::MoveToShare { item: 73, place: 97 },
        Op::Move { item: 1, parent: 91 },
        Op::Poll { who: 2, limit: 2 },
        Op::Delete(161),
        Op::Purge(92),
        Op::Poll { who: 0, limit: 1 },
    ]);
}

#[test]
fn a_copied_membership_ends_before_its_item_is_purged() {
    check(&[
        Op::File { parent: 0, name: 0, content: 0 },
        Op::Inherit { item: 1, inherit: false, copy: true },
        Op::Entry { item: 0, who: 0, allow: true, applies: 0 },
        Op::Compare,
        Op::Member { who: 0, join: false },
        Op::Delete(0),
        Op::Purge(0),
        Op::Release,
    ]);
}

#[test]
fn a_member_who_is_denied_the_root_is_notified_of_losing_the_last_item() {
    let mut tree = Tree::new();
    let group = create_group(&mut tree);
    for op in [
        Op::File { parent: 0, name: 0, content: 0 },
        Op::Inherit { item: 1, inherit: false, copy: true },
        Op::Entry { item: 0, who: 0, allow: false, applies: 0 },
    ] {
        perform(&mut tree, group, &op, &mut []);
    }
    let viewer = tree.viewer(tree.fixture.bob);
    let cursor = changes(&tree.fixture.tables, &viewer, Stream::All, Since::Now, 9).unwrap().cursor;
    perform(&mut tree, group, &Op::Member { who: 0, join: false }, &mut []);
    let page = changes(&tree.fixture.tables, &viewer, Stream::All, Since::Cursor(&cursor), 9);
    assert!(page.unwrap().changes.iter().any(|entry| entry.subtree));
}

#[test]
fn a_user_leaves_a_group_after_its_last_grant_ended() {
    check(&[
        Op::File { parent: 0, name: 0, content: 0 },
        Op::Inherit { item: 1, inherit: false, copy: false },
        Op::Group { who: 0, join: true },
        Op::Entry { item: 1, who: GROUP, allow: true, applies: 0 },
        Op::Compare,
        Op::RemoveEntry { item: 1, who: GROUP, allow: true },
        Op::Group { who: 0, join: false },
    ]);
}

#[test]
fn a_user_joins_a_group_after_a_file_denied_to_it_was_purged() {
    check(&[
        Op::File { parent: 0, name: 0, content: 0 },
        Op::Entry { item: 1, who: GROUP, allow: false, applies: 0 },
        Op::Compare,
        Op::Replace { item: 0, content: 1 },
        Op::Delete(0),
        Op::Purge(0),
        Op::Release,
        Op::Group { who: 0, join: true },
        Op::Poll { who: 0, limit: 1 },
    ]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    #[test]
    fn followers_converge_on_what_they_may_read(ops in vec(ops(), 1..60)) {
        check(&ops);
    }

    #[test]
    fn followers_notice_groups_memberships_and_roles(ops in vec(access_ops(), 10..40)) {
        let files = (0..2).map(|name| Op::File { parent: 0, name, content: 0 });
        let ops: Vec<_> = files.chain(ops).collect();
        check(&ops);
        check_followers_of_all_shares(&ops);
    }

    #[test]
    fn a_folder_tag_changes_with_everything_visible_below(ops in vec(ops(), 1..30)) {
        check_folder_tags(&ops);
    }
}
