//! Ann leaves, and Cleo takes over. Bob is a colleague.

use node_base::{Duration, JobId, Permission, PermissionSet, Role, UserId};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::query::partial_restore::links;
use raft_schema::chain::Chain;
use raft_schema::command::link::Create;
use raft_schema::command::maintenance::{Expire, Release};
use raft_schema::command::people::DeleteUser;
use raft_schema::command::sharing::{Recipient, ShareWith};
use raft_schema::command::{
    Command, DirectoryCommand, FileDestination, ItemCommand, JobCommand, JobLease, LeaseStatus,
    PermissionCommand, ShareCommand, TypedCommand,
};
use raft_schema::outcome::{CommandOutput, Outcome};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::table::job::{JobState, Jobs};
use raft_schema::table::link::{LinkKind, LinkSecrets};
use raft_schema::table::offboarding::{Offboarding, Offboardings, Phase};
use raft_schema::table::people::Principal;

use crate::fixture::Fixture;
use crate::fixture::follower::{Follower, Tree};

fn start(fixture: &mut Fixture) -> Outcome {
    let (user, successor) = (fixture.ann, fixture.cleo);
    fixture.allow_password(user);
    fixture.allow_password(successor);
    let command = JobCommand::Offboard { user, successor, revokes_links: false };
    fixture.run(fixture.root, Command::Job(command))
}

fn state(fixture: &Fixture) -> Offboarding {
    table::get::<Offboardings>(&fixture.tables, &(fixture.tenant, fixture.ann)).unwrap().unwrap()
}

/// Runs up to `steps` steps of one row, with a recount after each (P4).
fn work(tree: &mut Tree, steps: usize) -> JobId {
    let job = state(&tree.fixture).job;
    let claimed = tree.fixture.run_node(Command::Job(JobCommand::Claim { job, stalled_at: None }));
    let Ok(CommandOutput::Lease(fence)) = claimed else { panic!("{claimed:?}") };
    for _ in 0..steps {
        let (lease, before) = (JobLease { job, fence }, state(&tree.fixture).counts);
        let status = tree.fixture.run_node(Command::Job(JobCommand::Step { lease, rows: 1 }));
        let after = state(&tree.fixture).counts;
        assert!(after.files + after.folders <= before.files + before.folders + 1);
        tree.check();
        if status.unwrap() == CommandOutput::JobLease(LeaseStatus::Released) {
            break;
        }
    }
    job
}

fn reads(tree: &Tree, user: UserId, item: ItemId) -> bool {
    tree.fixture.mask(user, Some(item)).contains(Permission::Read)
}

/// Fills a share of Bob's, in which Ann contributes, with items of both and with random ACLs.
fn build(choices: &[(u8, u8, u8)]) -> Tree {
    let mut tree = Tree::new();
    let Fixture { ann, bob, cleo, root, .. } = tree.fixture;
    let share = tree.fixture.project(bob, "Other");
    tree.fixture.share = share;
    let (principal, role) = (Principal::User(ann), Role::Contributor);
    let add = ShareCommand::AddMember { share, principal, role, expires_at: None };
    tree.fixture.run(bob, Command::Share(add)).unwrap();
    let mut folders = vec![None];
    for (number, (kind, parent, _)) in (0_u8..).zip(choices) {
        let (parent, name) = (folders[usize::from(*parent) % folders.len()], number.to_string());
        if kind % 3 == 0 {
            folders.push(Some(tree.folder(parent, &name)));
        } else {
            let to = FileDestination::New { place: tree.place(parent), name };
            tree.commit(if kind % 3 == 1 { ann } else { bob }, to, number).unwrap();
        }
    }
    for ((item, _), (_, _, acl)) in tree.items().into_iter().zip(choices) {
        let target = Target::Item(item);
        let entry = |user, effect| {
            let (trustee, applies_to) = (Trustee::User(user), AppliesTo::ThisAndChildren);
            let permissions = PermissionSet::READ;
            PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to }
        };
        let (inherit, copy_inherited, keep_caller) = (false, acl % 16 < 8, false);
        let cut =
            PermissionCommand::SetInheritance { target, inherit, copy_inherited, keep_caller };
        let commands = match acl % 8 {
            0 => vec![cut, entry(ann, Effect::Allow)],
            1 => vec![cut],
            2 => vec![entry(ann, Effect::Deny)],
            3 => vec![entry(cleo, Effect::Deny)],
            _ => Vec::new(),
        };
        for command in commands {
            tree.fixture.run(root, Command::Permission(command)).unwrap();
        }
    }
    if let Some((item, _)) = tree.items().pop() {
        tree.run(root, ItemCommand::Delete { item }).unwrap();
    }
    tree
}

fn check_handover(choices: &[(u8, u8, u8)], cancelled_after: usize) {
    let mut tree = build(choices);
    let Fixture { ann, bob, cleo, root, share, .. } = tree.fixture;
    let before = tree.items().into_iter();
    let before: Vec<_> = before
        .map(|(id, item)| (item.owner, reads(&tree, ann, id), reads(&tree, bob, id)))
        .collect();
    let mut follower = Follower::new(bob, share);
    follower.catch_up(&tree);
    start(&mut tree.fixture).unwrap();
    let job = work(&mut tree, cancelled_after);
    tree.fixture.run(root, Command::Job(JobCommand::Cancel { job })).unwrap();
    start(&mut tree.fixture).unwrap();
    work(&mut tree, 1_000);
    follower.catch_up(&tree);

    let denies_cleo = choices.iter().any(|(_, _, acl)| acl % 8 == 3);
    let mut left = 0;
    for (((id, item), (owner, ann_read, bob_read)), (_, _, acl)) in
        tree.items().into_iter().zip(before).zip(choices)
    {
        let cleo_reads = reads(&tree, cleo, id);
        assert_eq!(reads(&tree, bob, id), bob_read);
        assert!(!reads(&tree, ann, id));
        assert!(!cleo_reads || (ann_read && acl % 8 != 3), "{item:?} was disclosed");
        assert!(cleo_reads || !ann_read || owner != ann || denies_cleo, "{item:?} is unreadable");
        assert_eq!(item.owner, if owner == ann && cleo_reads { cleo } else { owner });
        left += u64::from(item.owner == ann);
    }
    let state = state(&tree.fixture);
    assert_eq!((state.phase, state.counts.skipped), (Phase::Done, left));
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_resumed_handover_gives_what_the_leaver_could_read_and_no_more(
        choices in vec(any::<(u8, u8, u8)>(), 1..12),
        cancelled_after in 0..20_usize,
    ) {
        check_handover(&choices, cancelled_after);
    }
}

#[test]
fn a_denial_of_the_leaver_inside_a_private_folder_holds_for_the_successor() {
    check_handover(&[(0, 0, 8), (2, 1, 2), (1, 1, 7)], 0);
}

#[test]
fn new_access_to_a_private_folder_does_not_open_it_to_a_link_above() {
    for way in ["handover", "grant", "entry"] {
        let mut tree = Tree::new();
        let Fixture { ann, cleo, tenant, .. } = tree.fixture;
        let share = tree.fixture.project(ann, "Other");
        tree.fixture.share = share;
        let (principal, role) = (Principal::User(cleo), Role::Admin);
        let add = ShareCommand::AddMember { share, principal, role, expires_at: None };
        tree.fixture.run(ann, Command::Share(add)).unwrap();
        let folder = tree.folder(None, "private");
        let secret = ItemId::File(tree.file(Some(folder), "secret.txt", 1));
        let open = ItemId::File(tree.file(None, "open.txt", 2));
        let target = Target::Item(ItemId::Folder(folder));
        let (inherit, copy_inherited, keep_caller) = (false, false, true);
        let cut =
            PermissionCommand::SetInheritance { target, inherit, copy_inherited, keep_caller };
        tree.fixture.run(ann, Command::Permission(cut)).unwrap();
        let (token, short_code) = ("token1".to_owned(), "code1".to_owned());
        let secrets = LinkSecrets { token, short_code, signing_key: [1; 32] };
        let (root, kind) = (Target::Share(share), LinkKind::Download);
        let link = Create { root, share, kind, secrets, settings: Box::default() };
        tree.fixture.run(cleo, link.into_command()).unwrap();
        if way == "handover" {
            start(&mut tree.fixture).unwrap();
            work(&mut tree, 1_000);
        } else if way == "grant" {
            let recipients = vec![Recipient::Principal(principal)];
            let grant = ShareWith { target, recipients, role, message: None, expires_at: None };
            tree.fixture.run(ann, grant.into_command()).unwrap();
        } else {
            let take = PermissionCommand::AddEntry {
                target,
                trustee: Trustee::User(cleo),
                effect: Effect::Allow,
                permissions: PermissionSet::ALL,
                applies_to: AppliesTo::ThisAndChildren,
            };
            tree.fixture.run(cleo, Command::Permission(take)).unwrap();
        }
        for item in [ItemId::Folder(folder), secret, open] {
            let chain = Chain::of(&tree.fixture.tables, tenant, item).unwrap().unwrap();
            let showing = links::showing(&tree.fixture.tables, tree.fixture.now, tenant, &chain);
            assert_eq!(showing.unwrap().len(), usize::from(item == open), "{way}");
            assert!(reads(&tree, cleo, item), "{way}");
        }
    }
}

#[test]
fn the_successors_access_ends_when_the_leavers_would_have() {
    let hour = Duration::from_secs(3_600);
    for is_member in [false, true] {
        let mut tree = Tree::new();
        let Fixture { ann, bob, cleo, .. } = tree.fixture;
        let share = tree.fixture.project(bob, "Other");
        tree.fixture.share = share;
        let create = ItemCommand::CreateFolder { place: tree.place(None), name: "plans".into() };
        tree.run(bob, create).unwrap();
        let ItemId::Folder(folder) = tree.items()[0].0 else { panic!("no folder") };
        let grant = ShareWith {
            target: if is_member {
                Target::Share(share)
            } else {
                Target::Item(ItemId::Folder(folder))
            },
            recipients: vec![Recipient::Principal(Principal::User(ann))],
            role: Role::Contributor,
            message: None,
            expires_at: Some(tree.fixture.now.after(hour)),
        };
        tree.fixture.run(bob, grant.into_command()).unwrap();
        let to = FileDestination::New { place: tree.place(Some(folder)), name: "a.txt".to_owned() };
        tree.commit(ann, to, 1).unwrap();
        let mut items = tree.items().into_iter();
        let file = items.find(|(id, _)| matches!(id, ItemId::File(_))).unwrap().0;
        start(&mut tree.fixture).unwrap();
        work(&mut tree, 1_000);
        assert!(reads(&tree, cleo, file), "{is_member}");
        tree.fixture.pass(hour);
        assert!(!reads(&tree, cleo, file), "{is_member}");
    }
}

#[test]
fn a_running_job_excludes_another_and_fails_without_its_successor() {
    let mut tree = Tree::new();
    let Fixture { ann, cleo, root, .. } = tree.fixture;
    let suspend =
        |user, suspended| Command::Directory(DirectoryCommand::SetSuspended { user, suspended });
    start(&mut tree.fixture).unwrap();
    assert!(start(&mut tree.fixture).is_err());
    assert!(tree.fixture.run(root, suspend(ann, false)).is_err());
    tree.fixture.run(root, suspend(cleo, true)).unwrap();
    let job = work(&mut tree, 1);
    let job = table::get::<Jobs>(&tree.fixture.tables, &(job,)).unwrap().unwrap();
    assert_eq!(job.state, JobState::Failed);
    assert!(start(&mut Fixture::at_first_level()).is_err());
}

#[test]
fn a_restriction_passes_to_the_successor_and_still_keeps_out_other_owners() {
    for is_deleted in [false, true] {
        let mut tree = Tree::new();
        let Fixture { ann, bob, cleo, root, .. } = tree.fixture;
        let share = tree.fixture.project(root, "Other");
        tree.fixture.share = share;
        for user in [ann, bob, cleo] {
            tree.fixture.allow_password(user);
            let (principal, role) = (Principal::User(user), Role::Contributor);
            let add = ShareCommand::AddMember { share, principal, role, expires_at: None };
            tree.fixture.run(root, Command::Share(add)).unwrap();
        }
        let folder = tree.folder(None, "private");
        let to = FileDestination::New { place: tree.place(Some(folder)), name: "a.txt".to_owned() };
        tree.commit(bob, to, 1).unwrap();
        let file = tree.items().into_iter().find(|(_, item)| item.owner == bob).unwrap().0;
        let (target, folder) = (Target::Item(ItemId::Folder(folder)), ItemId::Folder(folder));
        let restrict =
            PermissionCommand::Restrict { target, copy_inherited: false, keep_caller: true };
        tree.fixture.run(ann, Command::Permission(restrict)).unwrap();
        if is_deleted {
            tree.fixture.run(root, DeleteUser { user: ann }.into_command()).unwrap();
            for _ in 0..3 {
                tree.fixture.run_node(Expire { limit: 100 }.into_command()).unwrap();
                tree.fixture.run_node(Release { limit: 100 }.into_command()).unwrap();
            }
            tree.check();
        }
        assert!(tree.fixture.mask(bob, Some(file)).is_empty(), "{is_deleted}");
        let offboard = JobCommand::Offboard { user: ann, successor: cleo, revokes_links: false };
        tree.fixture.run(root, Command::Job(offboard)).unwrap();
        work(&mut tree, 1_000);
        let successors = tree.fixture.mask(cleo, Some(folder));
        assert!(successors.contains(Permission::ManagePermissions), "{is_deleted}");
        assert!(reads(&tree, cleo, file), "{is_deleted}");
        assert!(tree.fixture.mask(bob, Some(file)).is_empty(), "{is_deleted}");
    }
}
