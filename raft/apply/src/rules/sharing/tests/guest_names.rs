//! A guest learns no address from a name.

use node_base::{Role, UserId, feature};
use raft_meta::query::comment::{self, audience};
use raft_meta::query::{editor, names};
use raft_schema::command::comment::{AddComment, CommentContent};
use raft_schema::command::lock::{Acquire, NewLock};
use raft_schema::command::people::UpdateUser;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::lock::{LockOrigin, LockScope};

use super::{HOUR, Scene, folder, with};

/// Eve and Gus are guests on `plans`.
fn shared(level: u32) -> (Scene, [UserId; 2]) {
    let mut scene = Scene::at_level(level);
    let guests = ["eve", "gus"].map(|name| scene.tree.fixture.guest(scene.ann, name));
    for guest in guests {
        scene.run(scene.ann, with(folder(scene.plans), guest, Role::Contributor, None)).unwrap();
    }
    // A guest's history starts after its grant.
    scene.tree.fixture.pass(HOUR);
    (scene, guests)
}

#[test]
fn only_members_and_the_guest_itself_see_the_address_in_its_name() {
    let (mut scene, [eve, gus]) = shared(feature::ENCLOSED_LINKS);
    let name_for = |scene: &Scene, user| {
        let found =
            names::name(&scene.tree.fixture.tables, &scene.tree.viewer(user), &eve.to_string());
        found.unwrap().unwrap()
    };
    let seen = [gus, eve, scene.ann].map(|user| name_for(&scene, user));
    assert_eq!(seen, ["eve", "eve@example.net", "eve@example.net"]);
    let ItemId::File(file) = scene.file else { panic!("a file") };
    let opened = editor::file(&scene.tree.fixture.tables, &scene.tree.viewer(eve), file).unwrap();
    assert_eq!(opened.user_name, "eve");
    let display_name = Some("Eve @ Acme".to_owned());
    let rename = UpdateUser { user: eve, display_name, email: None, admin_role: None };
    scene.run(scene.tree.fixture.root, rename).unwrap();
    assert_eq!(name_for(&scene, gus), "Eve @ Acme");
}

#[test]
fn comments_and_suggested_mentions_reveal_no_address() {
    let level = feature::ENCLOSED_LINKS;
    for (level, expected) in [(level, "eve"), (level - 1, "eve@example.net")] {
        let (mut scene, [eve, gus]) = shared(level);
        let ItemId::File(file) = scene.file else { panic!("a file") };
        let content = CommentContent { text: "Done".to_owned(), mentions: Vec::new() };
        let added = scene.run(eve, AddComment { file, reply_to: None, content }).unwrap();
        let f = &scene.tree.fixture;
        let key = (f.tenant, file, added.view.id);
        let row = raft_schema::table::get::<raft_schema::table::comment::Comments>(&f.tables, &key);
        let row = row.unwrap().unwrap();
        let author_for = |user| {
            let view = comment::view(&f.tables, &f.viewer(user), (key.2, &row), false);
            view.unwrap().author.unwrap().name
        };
        assert_eq!([gus, scene.ann].map(author_for), [expected, "eve@example.net"]);
        let suggested = |user, search| {
            let found = audience::suggestions(&f.tables, &f.viewer(user), file, search).unwrap();
            Vec::from_iter(found.into_iter().map(|it| it.name))
        };
        assert_eq!(suggested(gus, "ev"), ["eve"]);
        assert!(suggested(gus, "eve@e").is_empty());
        assert_eq!(suggested(scene.ann, "eve@e"), ["eve"]);
    }
}

#[test]
fn a_lock_names_its_holder_without_the_address() {
    let (mut scene, [eve, gus]) = shared(feature::ENCLOSED_LINKS);
    let (scope, origin, owner) = (LockScope::Exclusive, LockOrigin::Manual, String::new());
    let lock = NewLock { scope, deep: true, origin, owner, timeout_seconds: 600 };
    let acquire = Acquire { target: Target::Item(scene.file), lock };
    scene.run(eve, acquire.clone()).unwrap();
    for (user, expected) in [(gus, "eve"), (scene.ann, "eve@example.net")] {
        let Err(Refusal::FileLocked { holder, .. }) = scene.run(user, acquire.clone()) else {
            panic!("a second lock")
        };
        assert_eq!(holder.as_deref(), Some(expected));
    }
}
