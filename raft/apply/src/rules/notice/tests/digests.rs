use std::collections::BTreeMap;

use node_base::{Duration, FolderId, PermissionSet, Role, Timestamp, UserId};
use raft_meta::query::mail;
use raft_meta::query::notice::{self, digest};
use raft_schema::caller::Caller;
use raft_schema::command::clock::Reset;
use raft_schema::command::notice::{Follow, RecordDigests, SetPreferences, Unfollow};
use raft_schema::command::permission::AddEntry;
use raft_schema::command::share::AddMember;
use raft_schema::command::sharing::RemoveGrant;
use raft_schema::command::{
    Command, FileDestination, ItemCommand, ParentRef, TypedCommand, maintenance, people,
};
use raft_schema::counted::Counted;
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::ItemId;
use raft_schema::table::notice::{
    DIGEST_ITEMS_MAX, DigestsDue, FOLLOWS_MAX, Follows, Mailings, NoticeKind, NoticesByAge,
    NoticesByAuthor,
};
use raft_schema::table::people::Principal;
use raft_schema::table::{self, clear};
use raft_schema::transaction::{RowCache, Transaction};

use super::{
    deliver, group_of, inbox, limit_bulk_mail, on_node, rename, run, scene, share, target,
};
use crate::fixture::Fixture;
use crate::fixture::follower::Tree;
use crate::restore::{NewCluster, bootstrap};
use crate::rules::apply;
use crate::rules::notice::adopt_import;

const HOUR: Duration = Duration::from_secs(3_600);

/// Does what the leader does with the digests that are due.
fn make_digests(tree: &mut Tree) {
    loop {
        let digests = digest::due(&tree.fixture.tables, tree.fixture.now).unwrap();
        if digests.is_empty() {
            return;
        }
        assert_ne!(on_node(tree, RecordDigests { digests }), CommandOutput::Processed(0));
    }
}

fn end_period(tree: &mut Tree) {
    tree.fixture.pass(HOUR);
    make_digests(tree);
}

/// Returns what each digest in the inbox lists, the newest digest first.
fn listed(tree: &Tree, user: UserId) -> Vec<Vec<(ChangeKind, String)>> {
    let digests = inbox(tree, user).into_iter().filter(|notice| !notice.changes.is_empty());
    digests.map(|it| it.changes.into_iter().map(|it| (it.kind, it.name)).collect()).collect()
}

fn created(name: &str) -> (ChangeKind, String) {
    (ChangeKind::Created, name.to_owned())
}

fn deny(tree: &mut Tree, item: ItemId, user: UserId) {
    let entry = AddEntry {
        target: Target::Item(item),
        trustee: Trustee::User(user),
        effect: Effect::Deny,
        permissions: PermissionSet::ALL,
        applies_to: AppliesTo::ThisAndChildren,
    };
    let ann = tree.fixture.ann;
    run(tree, ann, entry);
}

#[test]
fn a_digest_lists_each_readable_item_that_others_changed_once() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, .. } = tree.fixture;
    let old = tree.file(Some(folder), "old", 1);
    run(&mut tree, bob, Follow { target: target(folder) });
    let below = tree.folder(Some(folder), "below");
    let file = tree.file(Some(below), "draft", 1);
    tree.commit(ann, FileDestination::Replace { file, base: None }, 2).unwrap();
    tree.file(None, "outside", 1);
    let [secret, temporary] = ["secret", "~lock"].map(|name| tree.file(Some(folder), name, 1));
    deny(&mut tree, ItemId::File(secret), bob);
    for file in [temporary, old] {
        tree.run(ann, ItemCommand::Delete { item: ItemId::File(file) }).unwrap();
    }
    let own = FileDestination::New { place: tree.place(Some(folder)), name: "own".to_owned() };
    tree.commit(bob, own, 3).unwrap();
    make_digests(&mut tree);
    assert_eq!(inbox(&tree, bob), [], "the period has not ended");

    end_period(&mut tree);
    let deleted = (ChangeKind::Deleted, "old".to_owned());
    assert_eq!(listed(&tree, bob), [[created("below"), created("draft"), deleted.clone()]]);
    rename(&mut tree, ItemId::File(file), "final");
    assert_eq!(listed(&tree, bob)[0][1], created("final"));
    deny(&mut tree, ItemId::Folder(below), bob);
    assert_eq!(listed(&tree, bob), [[deleted]]);
    let [mail] = &deliver(&mut tree)[..] else { panic!("not one message") };
    assert_eq!(mail.notices[0].changes.len(), 1);
    end_period(&mut tree);
    assert_eq!((inbox(&tree, bob).len(), deliver(&mut tree)), (1, vec![]));
    tree.check();
}

/// P11.
#[test]
fn a_guests_digest_has_nothing_from_a_time_without_access() {
    let (mut tree, folder) = scene();
    let (ann, target) = (tree.fixture.ann, target(folder));
    let guest = tree.fixture.guest(ann, "guest");
    let (principal, old) = (Principal::User(guest), tree.file(Some(folder), "old", 1));
    share(&mut tree, target, principal, "first");
    run(&mut tree, guest, Follow { target });
    run(&mut tree, ann, RemoveGrant { target, principal });
    rename(&mut tree, ItemId::File(old), "secret");
    tree.run(ann, ItemCommand::Delete { item: ItemId::File(old) }).unwrap();
    tree.fixture.pass(Duration::from_secs(1));
    share(&mut tree, target, principal, "second");
    tree.fixture.pass(Duration::from_secs(1));
    tree.file(Some(folder), "new", 2);
    end_period(&mut tree);
    assert_eq!(listed(&tree, guest), [[created("new")]]);
}

#[test]
fn two_leaders_make_one_digest() {
    let (mut tree, folder) = scene();
    let bob = tree.fixture.bob;
    run(&mut tree, bob, Follow { target: target(folder) });
    tree.file(Some(folder), "first", 1);
    tree.fixture.pass(HOUR);
    let of_old_leader = digest::due(&tree.fixture.tables, tree.fixture.now).unwrap();
    tree.file(Some(folder), "second", 1);
    let of_new_leader = digest::due(&tree.fixture.tables, tree.fixture.now).unwrap();
    let attempts = [of_old_leader.clone(), of_new_leader, of_old_leader];
    let recorded = attempts.map(|digests| on_node(&mut tree, RecordDigests { digests }));
    assert_eq!(recorded, [1, 0, 0].map(CommandOutput::Processed));
    end_period(&mut tree);
    assert_eq!(listed(&tree, bob), [[created("second")], [created("first")]]);
    assert_eq!(deliver(&mut tree).len(), 2);
}

#[test]
fn a_busy_share_delays_no_change_and_all_followed_items_share_one_message() {
    let (mut tree, _) = scene();
    let bob = tree.fixture.bob;
    let folders: Vec<_> =
        (0..FOLLOWS_MAX).map(|number| tree.folder(None, &format!("f{number}"))).collect();
    for folder in &folders {
        run(&mut tree, bob, Follow { target: target(*folder) });
    }
    // More than one reading covers.
    for number in 0..550 {
        tree.folder(None, &format!("elsewhere {number}"));
    }
    tree.file(Some(folders[0]), "one", 1);
    tree.file(Some(folders[1]), "other", 1);
    tree.fixture.pass(HOUR);
    assert!(digest::due(&tree.fixture.tables, tree.fixture.now).unwrap()[0].is_partial);
    make_digests(&mut tree);
    let mut found = listed(&tree, bob);
    found.sort();
    assert_eq!(found, [[created("one")], [created("other")]]);
    let sent = deliver(&mut tree);
    assert_eq!(sent.iter().map(|mail| mail.notices.len()).collect::<Vec<_>>(), [2]);
}

#[test]
fn digests_that_wait_for_the_allowance_become_one_message() {
    let (mut tree, folder) = scene();
    let bob = tree.fixture.bob;
    run(&mut tree, bob, Follow { target: target(folder) });
    limit_bulk_mail(&mut tree, 0);
    for name in ["a", "b", "c"] {
        tree.file(Some(folder), name, 1);
        end_period(&mut tree);
    }
    assert_eq!((listed(&tree, bob).len(), deliver(&mut tree)), (3, vec![]));
    limit_bulk_mail(&mut tree, 5);
    let sent = deliver(&mut tree);
    assert_eq!(sent.iter().map(|mail| mail.notices.len()).collect::<Vec<_>>(), [3]);
}

#[test]
fn following_survives_a_move_and_a_suspension_and_ends_with_access() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, cleo, root, .. } = tree.fixture;
    share(&mut tree, target(folder), Principal::User(cleo), "");
    for user in [bob, cleo] {
        run(&mut tree, user, Follow { target: target(folder) });
    }
    run(&mut tree, ann, RemoveGrant { target: target(folder), principal: Principal::User(cleo) });
    assert_eq!(notice::follows(&tree.fixture.tables, &tree.viewer(cleo)).unwrap(), []);
    run(&mut tree, root, people::SetSuspended { user: bob, suspended: true });
    tree.file(Some(folder), "unseen", 1);
    end_period(&mut tree);
    run(&mut tree, root, people::SetSuspended { user: bob, suspended: false });
    assert_eq!((inbox(&tree, bob), deliver(&mut tree)), (vec![], vec![]));
    assert_eq!(table::all::<Follows>(&tree.fixture.tables, &()).unwrap().len(), 1);

    let other = tree.fixture.project(ann, "Other");
    tree.fixture.join(other, bob, Role::Reader);
    let to = ParentRef { share: other, parent: None };
    tree.run(ann, ItemCommand::Move { item: ItemId::Folder(folder), to, name: None }).unwrap();
    let place = ParentRef { share: other, parent: Some(folder) };
    tree.run(ann, ItemCommand::CreateFolder { place, name: "there".to_owned() }).unwrap();
    end_period(&mut tree);
    assert_eq!(listed(&tree, bob), [[created("plans"), created("there")]]);

    run(&mut tree, root, people::DeleteUser { user: bob });
    on_node(&mut tree, maintenance::Release { limit: 100 });
    end_period(&mut tree);
    assert_eq!(table::all::<DigestsDue>(&tree.fixture.tables, &()).unwrap(), []);
    tree.check();
}

#[test]
fn following_needs_access_of_ones_own_and_is_limited() {
    let (mut tree, folder) = scene();
    let Fixture { bob, cleo, root, .. } = tree.fixture;
    let follow = |tree: &mut Tree, user, folder| {
        tree.fixture.run(user, Follow { target: target(folder) }.into_command())
    };
    assert!(matches!(follow(&mut tree, cleo, folder), Err(Refusal::NotFound(_))));
    assert!(matches!(follow(&mut tree, root, folder), Err(Refusal::Invalid { .. })));
    let folders: Vec<_> = (0..FOLLOWS_MAX).map(|it| tree.folder(None, &it.to_string())).collect();
    for folder in folders.iter().chain(&folders[..1]) {
        follow(&mut tree, bob, *folder).unwrap();
    }
    assert!(matches!(follow(&mut tree, bob, folder), Err(Refusal::Invalid { .. })));
    deny(&mut tree, ItemId::Folder(folders[0]), bob);
    follow(&mut tree, bob, folder).unwrap();
    for folder in folders.into_iter().chain([folder]) {
        run(&mut tree, bob, Unfollow { target: target(folder) });
    }
    assert_eq!(table::all::<DigestsDue>(&tree.fixture.tables, &()).unwrap(), []);
    for minutes in [0, 10_081] {
        let set = SetPreferences { muted: None, digest_minutes: Some(minutes) };
        assert!(matches!(tree.fixture.run(bob, set.into_command()), Err(Refusal::Invalid { .. })));
    }
}

#[test]
fn a_restored_cluster_and_an_imported_tenant_send_nothing_old() {
    for is_import in [false, true] {
        let (mut tree, folder) = scene();
        let Fixture { tenant, bob, cleo, now, .. } = tree.fixture;
        let (group, _) = group_of(&mut tree, 2);
        run(&mut tree, bob, Follow { target: target(folder) });
        share(&mut tree, target(folder), Principal::User(cleo), "queued");
        share(&mut tree, target(folder), Principal::Group(group), "waiting");
        tree.file(Some(folder), "old", 1);
        let tables = &mut tree.fixture.tables;
        if is_import {
            crate::import::tests::prepare(tables, tenant).unwrap();
            let before = table::all::<NoticesByAge>(tables, &()).unwrap();
            clear::<NoticesByAge>(tables).unwrap();
            clear::<NoticesByAuthor>(tables).unwrap();
            clear::<DigestsDue>(tables).unwrap();
            table::expiry::rebuild_queues(tables, now).unwrap();
            adopt_import(tables).unwrap();
            assert_eq!(table::all::<NoticesByAge>(tables, &()).unwrap(), before);
        } else {
            bootstrap(tables, NewCluster { cluster: 9, at: now, backup_at: now }).unwrap();
            assert_eq!(table::all::<Mailings>(tables, &()).unwrap(), []);
            assert_eq!(mail::totals(tables).unwrap().queued(), 0);
            assert_eq!(mail::queued(tables, tenant).unwrap(), 0);
        }
        tree.folder(Some(folder), "new");
        end_period(&mut tree);
        assert_eq!(listed(&tree, bob), [[created("new")]]);
        assert_eq!(inbox(&tree, cleo).len(), 1);
    }
}

#[test]
fn a_clock_that_was_ahead_does_not_stop_digests() {
    let (mut tree, folder) = scene();
    let (bob, right) = (tree.fixture.bob, tree.fixture.now);
    tree.fixture.now = right.after(HOUR * 24 * 365);
    run(&mut tree, bob, Follow { target: target(folder) });
    tree.fixture.now = right.after(HOUR);
    on_node(&mut tree, Reset { to: right.after(HOUR), force: false });
    tree.folder(Some(folder), "new");
    end_period(&mut tree);
    assert_eq!(listed(&tree, bob), [[created("new")]]);
}

/// Returns the reads, scans and writes of a change in the folder, without keeping it.
fn commit_rows(tree: &Tree, folder: FolderId) -> [usize; 3] {
    let fixture = &tree.fixture;
    let create = ItemCommand::CreateFolder { place: tree.place(Some(folder)), name: "x".into() };
    let proposal =
        fixture.proposal(Caller::User(fixture.caller(fixture.ann)), Command::Item(create));
    let mut tables = Counted::new(Transaction::new(&fixture.tables, RowCache::new(32)));
    apply(&mut tables, fixture.index + 1, &proposal).unwrap().unwrap();
    let [reads, scans] = [tables.reads.get(), tables.scans.get()];
    [reads, scans, tables.tables.into_changes().0.len()]
}

/// `SCAIDRIVE_TEST_FOLLOWERS` sets the size. There are ten changes for each follower.
#[test]
fn followers_cost_a_commit_nothing_and_get_one_message_per_period() {
    let size = std::env::var("SCAIDRIVE_TEST_FOLLOWERS").map_or(60, |text| text.parse().unwrap());
    let (mut tree, folder) = scene();
    let (group, followers) = group_of(&mut tree, size);
    let Fixture { ann, share, .. } = tree.fixture;
    let (principal, role) = (Principal::Group(group), Role::Reader);
    run(&mut tree, ann, AddMember { share, principal, role, expires_at: None });
    deliver(&mut tree);
    let without_followers = commit_rows(&tree, folder);
    for user in &followers {
        run(&mut tree, *user, Follow { target: target(folder) });
    }
    assert_eq!(commit_rows(&tree, folder), without_followers);

    // The changes fill two periods, and a third is quiet. The leader looks five times in each.
    limit_bulk_mail(&mut tree, 25);
    let mut sent: BTreeMap<String, Vec<Timestamp>> = BTreeMap::new();
    for round in 0..15 {
        for number in (0..size).filter(|_| round < 10) {
            let (place, name) = (tree.place(Some(folder)), format!("{round} {number}"));
            run(&mut tree, ann, Command::Item(ItemCommand::CreateFolder { place, name }));
        }
        tree.fixture.pass(HOUR / 5);
        make_digests(&mut tree);
        for mail in deliver(&mut tree) {
            let [digest] = &mail.notices[..] else { panic!("not one digest") };
            assert!(matches!(digest.kind, NoticeKind::Changed { has_more: true, .. }));
            assert_eq!(digest.changes.len(), DIGEST_ITEMS_MAX);
            sent.entry(mail.to).or_default().push(tree.fixture.now);
        }
    }
    assert_eq!(sent.len(), size);
    for times in sent.values() {
        assert!(matches!(times[..], [one, other] if other.since(one) >= HOUR), "{times:?}");
    }
    assert_eq!(mail::totals(&tree.fixture.tables).unwrap().dropped, 0);
}

#[test]
fn a_digest_leaves_out_what_was_added_and_is_gone_again() {
    let (mut tree, folder) = scene();
    let Fixture { ann, bob, .. } = tree.fixture;
    let below = tree.folder(Some(folder), "below");
    run(&mut tree, ann, Follow { target: target(folder) });
    for (parent, name) in [(folder, "kept"), (below, "inside")] {
        let new = FileDestination::New { place: tree.place(Some(parent)), name: name.to_owned() };
        tree.commit(bob, new, 1).unwrap();
    }
    tree.run(ann, ItemCommand::Delete { item: ItemId::Folder(below) }).unwrap();
    run(&mut tree, bob, Follow { target: target(folder) });
    let file = tree.file(Some(folder), "removed", 1);
    tree.run(bob, ItemCommand::Delete { item: ItemId::File(file) }).unwrap();
    end_period(&mut tree);
    assert_eq!(listed(&tree, ann)[0][0], created("kept"));
    assert!(!listed(&tree, ann)[0].contains(&created("inside")));
    assert_eq!(listed(&tree, bob).len(), 0);
}
