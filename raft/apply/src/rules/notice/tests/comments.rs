use node_base::{Role, UserId};
use raft_schema::command::notice::{Follow, SetPreferences, Unfollow};
use raft_schema::command::people;
use raft_schema::command::sharing::RemoveGrant;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::notice::{Followers, NoticeCategory, NoticeKind};
use raft_schema::table::people::Principal;

use super::{deliver, group_of, inbox, run, scene, share, target};
use crate::fixture::Fixture;
use crate::fixture::follower::Tree;
use crate::rules::comment::tests::add;

/// Returns the notices about comments, newest first.
fn kinds(tree: &Tree, user: UserId) -> Vec<NoticeKind> {
    let kinds = inbox(tree, user).into_iter().map(|notice| notice.kind);
    kinds.filter(|kind| !matches!(kind, NoticeKind::Shared { .. })).collect()
}

#[test]
fn a_comment_reaches_the_owner_and_each_follower_once() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, cleo, root, .. } = tree.fixture;
    let file = tree.file(Some(folder), "plan.txt", 1);
    share(&mut tree, target(folder), Principal::User(cleo), "Look");
    let item = Target::Item(ItemId::File(file));
    for (user, target) in [(cleo, target(folder)), (cleo, item), (bob, item)] {
        run(&mut tree, user, Follow { target });
    }
    let muted = Some([NoticeCategory::Comments].into());
    run(&mut tree, cleo, SetPreferences { muted, digest_minutes: None });
    deliver(&mut tree);
    let first = add(&mut tree, bob, (file, None), "plain");
    assert_eq!(Vec::from_iter(deliver(&mut tree).into_iter().map(|it| it.to)), ["ann@example.org"]);
    let reply = add(&mut tree, cleo, (file, Some(first)), "@ann@example.org");
    let commented = NoticeKind::Commented { comment: first };
    assert_eq!(kinds(&tree, ann), [NoticeKind::Mentioned { comment: reply }, commented.clone()]);
    assert_eq!(kinds(&tree, bob), [NoticeKind::Replied { comment: reply }]);
    assert_eq!(kinds(&tree, cleo), [commented]);

    run(&mut tree, ann, RemoveGrant { target: target(folder), principal: Principal::User(cleo) });
    run(&mut tree, bob, Unfollow { target: item });
    deliver(&mut tree);
    add(&mut tree, ann, (file, None), "private");
    assert_eq!((kinds(&tree, bob).len(), kinds(&tree, cleo).len()), (1, 0));
    assert_eq!(deliver(&mut tree), []);
    run(&mut tree, root, people::DeleteUser { user: cleo });
    assert_eq!(table::all::<Followers>(&tree.fixture.tables, &()).unwrap(), []);
}

#[test]
fn a_comment_reaches_a_bounded_number_of_followers_the_nearest_first() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, share, .. } = tree.fixture;
    let file = tree.file(Some(folder), "plan.txt", 1);
    let (_, members) = group_of(&mut tree, 101);
    for &user in &members {
        tree.fixture.join(share, user, Role::Reader);
        run(&mut tree, user, Follow { target: Target::Share(share) });
    }
    run(&mut tree, bob, Follow { target: target(folder) });
    add(&mut tree, ann, (file, None), "to all");
    let reached = members.iter().filter(|user| !kinds(&tree, **user).is_empty()).count();
    assert_eq!((kinds(&tree, bob).len(), reached), (1, 99));
    tree.check();
}
