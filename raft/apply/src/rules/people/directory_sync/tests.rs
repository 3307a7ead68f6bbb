use node_base::{AceId, Duration, Permission, PermissionSet, limits};
use proptest::prelude::{ProptestConfig, any, prop, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::query::{self, directory_sync};
use raft_schema::command::directory_sync::{
    Apply, Begin, Change, Configure, ConfirmList, Finish, NotePasswordStamp, PasswordStamp,
    PublishList, Remove, SetDirectorySignIn, SyncFailure,
};
use raft_schema::command::identity::{NoteAttempt, SetPassword};
use raft_schema::command::{Command, DirectoryCommand, PermissionCommand, TypedCommand};
use raft_schema::outcome::{Outcome, Refusal};
use raft_schema::secret::{KeySource, SealedSecret};
use raft_schema::table;
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Entry, Target, Trustee};
use raft_schema::table::directory_sync::{
    DirectorySettings, EntryIds, ListKind, Problem, ReadSummary,
};
use raft_schema::table::people::{AdminRole, GroupMembers};

use crate::fixture::Fixture;

pub(super) fn configure(fixture: &mut Fixture, has_password: bool) {
    let [url, bind_dn, base_dn] = ["ldaps://dc.test", "cn=sync", "dc=test"].map(String::from);
    let settings =
        DirectorySettings { url, bind_dn, base_dn, interval_minutes: 60, ..Default::default() };
    let sealed =
        SealedSecret { key_source: KeySource::Cluster, nonce: [0; 12], ciphertext: vec![] };
    let command =
        Configure { settings: Box::new(settings), password: has_password.then_some(sealed) };
    fixture.run(fixture.root, command.into_command()).unwrap();
}

pub(super) fn begin(fixture: &mut Fixture) -> u64 {
    fixture.run_node(Begin { tenant: fixture.tenant }.into_command()).unwrap();
    fixture.index
}

pub(super) fn apply(fixture: &mut Fixture, run: u64, changes: Vec<Change>) -> Outcome {
    fixture.run_node(Apply { tenant: fixture.tenant, run, changes }.into_command())
}

#[test]
fn a_replaced_or_cancelled_run_is_fenced() {
    let mut fixture = Fixture::new();
    configure(&mut fixture, true);
    let (first, second) = (begin(&mut fixture), begin(&mut fixture));
    assert_eq!(apply(&mut fixture, first, Vec::new()), Err(Refusal::LeaseLost));
    apply(&mut fixture, second, Vec::new()).unwrap();
    configure(&mut fixture, false);
    assert_eq!(apply(&mut fixture, second, Vec::new()), Err(Refusal::LeaseLost));
}

#[test]
fn the_schedule_continues_after_any_result_but_a_rejected_password() {
    let mut fixture = Fixture::new();
    let is_due = |at: &Fixture| directory_sync::due(&at.tables, at.now).unwrap() == [at.tenant];
    let failure =
        |is_password_rejected| Err(SyncFailure { message: String::new(), is_password_rejected });
    configure(&mut fixture, true);
    for (result, continues) in
        [(Ok(ReadSummary::default()), true), (failure(false), true), (failure(true), false)]
    {
        let run = begin(&mut fixture);
        fixture.run_node(Finish { tenant: fixture.tenant, run, result }.into_command()).unwrap();
        fixture.pass(Duration::from_secs(59 * 60));
        assert!(!is_due(&fixture));
        fixture.pass(Duration::from_secs(60));
        assert_eq!(is_due(&fixture), continues);
    }
    for has_password in [false, true] {
        configure(&mut fixture, has_password);
        assert_eq!(is_due(&fixture), has_password);
    }
}

#[test]
fn a_confirmation_cancels_the_running_sync_and_ends_with_its_own() {
    let mut fixture = Fixture::new();
    let (tenant, kind, id) = (fixture.tenant, ListKind::Removals, node_base::sha256(b"list"));
    let is_confirmed = |at: &Fixture| {
        directory_sync::list(&at.tables, tenant, kind).unwrap().unwrap().confirmed_except.is_some()
    };
    configure(&mut fixture, true);
    let run = begin(&mut fixture);
    let publish = PublishList { tenant, run, kind, id, total: 1 }.into_command();
    fixture.run_node(publish.clone()).unwrap();
    fixture.run(fixture.root, ConfirmList { id, except: Vec::new() }.into_command()).unwrap();
    assert_eq!(fixture.run_node(publish), Err(Refusal::LeaseLost));
    let (run, result) = (begin(&mut fixture), Ok(ReadSummary::default()));
    assert!(is_confirmed(&fixture));
    fixture.run_node(Finish { tenant, run, result }.into_command()).unwrap();
    assert!(!is_confirmed(&fixture));
    fixture.run(fixture.root, Remove {}.into_command()).unwrap();
    assert_eq!(query::fsck::recount(&fixture.tables, tenant).unwrap(), []);
}

#[test]
fn a_confirmation_without_an_id_covers_no_list_that_changed_unseen() {
    use raft_schema::command::directory_sync::Request;
    use raft_schema::table::directory_sync::SyncMode;

    let mut fixture = Fixture::new();
    let (tenant, root, kind) = (fixture.tenant, fixture.root, ListKind::Removals);
    let other = fixture.user("second-admin", Some(AdminRole::TenantAdmin));
    configure(&mut fixture, true);
    // The lists that syncs find, who confirms then, and whether that covers the last list.
    for (found, user, covers) in
        [("aa", root, true), ("bc", root, false), ("c", other, false), ("cc", other, true)]
    {
        for list in found.bytes() {
            fixture.pass(Duration::from_secs(3_600));
            let (run, id) = (begin(&mut fixture), node_base::sha256(&[list]));
            let publish = PublishList { tenant, run, kind, id, total: 1 };
            fixture.run_node(publish.into_command()).unwrap();
            let result = Ok(ReadSummary::default());
            fixture.run_node(Finish { tenant, run, result }.into_command()).unwrap();
        }
        fixture.run(user, Request { mode: SyncMode::ConfirmRemovals }.into_command()).unwrap();
        let list = directory_sync::list(&fixture.tables, tenant, kind).unwrap().unwrap();
        assert_eq!(list.confirmed_except.is_some(), covers, "{found}");
    }
}

/// P7: a group that leaves the directory gives no one access.
#[test]
fn a_member_leaves_a_missing_group_only_with_its_denials() {
    for (length, problem) in
        [(limits::ACL_ENTRIES_MAX - 1, None), (limits::ACL_ENTRIES_MAX, Some(Problem::AclFull))]
    {
        let mut fixture = Fixture::new();
        let (tenant, user, target) = (fixture.tenant, fixture.bob, Target::Share(fixture.share));
        fixture.allow_password(user);
        configure(&mut fixture, true);
        let run = begin(&mut fixture);
        let email = query::people::user(&fixture.tables, tenant, user).unwrap().unwrap().email;
        let ids = |number: u8| EntryIds { guid: vec![number], ..EntryIds::default() };
        let add = Change::AddUser { ids: ids(1), email, name: "Bob".into(), is_active: true };
        let save = Change::SaveGroup { existing: None, ids: ids(2), name: "crew".into() };
        apply(&mut fixture, run, vec![add, save]).unwrap();
        let group =
            directory_sync::linked(&fixture.tables, tenant).unwrap().groups[&ids(2).guid].id;
        apply(&mut fixture, run, vec![Change::SetMember { group, user, is_member: true }]).unwrap();
        assert!(fixture.mask(user, None).contains(Permission::Read));
        let deny = PermissionCommand::AddEntry {
            target,
            trustee: Trustee::Group(group),
            effect: Effect::Deny,
            permissions: PermissionSet::READ,
            applies_to: AppliesTo::ThisAndChildren,
        };
        fixture.run(fixture.ann, Command::Permission(deny)).unwrap();
        assert!(!fixture.mask(user, None).contains(Permission::Read));
        let mut entries = table::get::<Acls>(&fixture.tables, &(tenant, target)).unwrap().unwrap();
        while entries.len() < length {
            let (id, trustee) = (AceId::from(entries.len() as u128), Trustee::User(fixture.cleo));
            entries.push(Entry { id, trustee, ..entries[0] });
        }
        table::put::<Acls>(&mut fixture.tables, &(tenant, target), &entries).unwrap();

        apply(&mut fixture, run, vec![Change::LeaveMissingGroup { group, user }]).unwrap();
        assert!(!fixture.mask(user, None).contains(Permission::Read));
        let is_member = table::has::<GroupMembers>(&fixture.tables, &(tenant, group, user));
        assert_eq!(is_member.unwrap(), problem.is_some());
        let report = directory_sync::find(&fixture.tables, tenant).unwrap().state.running.unwrap();
        assert_eq!(report.problems.first().map(|it| it.1), problem);
    }
}

/// P12.
#[test]
fn only_a_new_password_stamp_ends_tokens() {
    check_stamps(&[
        (Some(1), false, 0),
        (Some(1), false, 0),
        (None, false, 0),
        (Some(2), false, 1),
        (Some(3), true, 1),
        (Some(2), false, 1),
        (Some(0), false, 2),
    ]);
    check_stamps(&[(None, false, 0), (Some(-60), false, 0), (Some(1), false, 1)]);
    check_stamps(&[(None, false, 0), (Some(-1), false, 1)]);
}

/// A step has the entry's change time in minutes after the first sign-in, whether it was read
/// before the previous step, and the sign-outs so far.
fn check_stamps(steps: &[(Option<i64>, bool, u64)]) {
    let mut fixture = Fixture::new();
    let (tenant, user) = (fixture.tenant, fixture.ann);
    fixture.allow_password(user);
    configure(&mut fixture, true);
    let run = begin(&mut fixture);
    let email = query::people::user(&fixture.tables, tenant, user).unwrap().unwrap().email;
    let ids = EntryIds { guid: vec![1], ..EntryIds::default() };
    let add = Change::AddUser { ids, email, name: "Ann".into(), is_active: true };
    apply(&mut fixture, run, vec![add]).unwrap();
    fixture.run(fixture.root, SetDirectorySignIn { is_enabled: true }.into_command()).unwrap();
    let (mut old_phc, start) = (String::new(), fixture.now.millis());
    for &(time, is_late, sign_outs) in steps {
        fixture.run_node(NoteAttempt { tenant, user, succeeded: true }.into_command()).unwrap();
        if !is_late {
            old_phc =
                query::identity::password(&fixture.tables, tenant, user).unwrap().unwrap().phc;
        }
        let stamp = time.map(|minutes| PasswordStamp {
            changed_at: node_base::Timestamp::from_millis(start + minutes * 60_000),
            is_reset: false,
        });
        let note = NotePasswordStamp { user: (tenant, user), old_phc: old_phc.clone(), stamp };
        fixture.run_node(note.into_command()).unwrap();
        let epoch = query::identity::password_epoch(&fixture.tables, tenant, user).unwrap();
        assert_eq!(epoch, sign_outs, "{time:?}");
    }
}

#[test]
fn a_promotion_removes_a_disabled_local_password_and_a_rollback_keeps_it() {
    for (case, uses_directory) in
        [("off", true), ("disconnect", true), ("promote", true), ("promote", false)]
    {
        let mut fixture = Fixture::new();
        let (tenant, root, ann) = (fixture.tenant, fixture.root, fixture.ann);
        let admin = fixture.user("second-admin", Some(AdminRole::TenantAdmin));
        configure(&mut fixture, true);
        let run = begin(&mut fixture);
        for (number, user) in [(1, ann), (2, admin)] {
            fixture.allow_password(user);
            let phc = "$argon2id$v=19$x".to_owned();
            fixture.run_node(SetPassword { tenant, user, phc }.into_command()).unwrap();
            let email = query::people::user(&fixture.tables, tenant, user).unwrap().unwrap().email;
            let ids = EntryIds { guid: vec![number], ..EntryIds::default() };
            let add = Change::AddUser { ids, email, name: "Synced".into(), is_active: true };
            apply(&mut fixture, run, vec![add]).unwrap();
        }
        let switch = |is_enabled| SetDirectorySignIn { is_enabled }.into_command();
        fixture.run(root, switch(uses_directory)).unwrap();
        let command = match case {
            "off" => switch(false),
            "disconnect" => Remove {}.into_command(),
            _ => Command::Directory(DirectoryCommand::UpdateUser {
                user: ann,
                display_name: None,
                email: None,
                admin_role: Some(Some(AdminRole::TenantAdmin)),
            }),
        };
        fixture.run(root, command).unwrap();
        let kept = [ann, admin].map(|user| {
            query::identity::password(&fixture.tables, tenant, user).unwrap().is_some()
        });
        assert_eq!(kept, [(case, uses_directory) != ("promote", true), true], "{case}");
    }
}

fn check_changes(steps: Vec<(u8, usize, bool)>) {
    let mut fixture = Fixture::new();
    let (tenant, users) = (fixture.tenant, [fixture.ann, fixture.bob, fixture.cleo]);
    let row = |at: &Fixture, user| query::people::user(&at.tables, tenant, user).unwrap().unwrap();
    let ids = |number: usize| EntryIds { guid: vec![number as u8], ..EntryIds::default() };
    let add = |ids, email| Change::AddUser { ids, email, name: "New".into(), is_active: true };
    configure(&mut fixture, true);
    let run = begin(&mut fixture);
    let linking = (0..3).map(|at| add(ids(at), row(&fixture, users[at]).email)).collect();
    apply(&mut fixture, run, linking).unwrap();
    let (user, admin_role) = (users[0], Some(Some(AdminRole::PartnerAdmin)));
    let promote =
        DirectoryCommand::UpdateUser { user, display_name: None, email: None, admin_role };
    fixture.run_node(Command::Directory(promote)).unwrap();
    let protected = row(&fixture, users[0]);
    for (number, (kind, at, flag)) in steps.into_iter().enumerate() {
        let linked = directory_sync::linked(&fixture.tables, tenant).unwrap();
        assert!(linked.groups.values().all(|group| !group.members.contains(&users[0])));
        let (user, group) = (users[at], linked.groups.values().next().map(|group| group.id));
        let (email, name) = (format!("{flag}@example.org"), flag.to_string());
        let change = match (kind, group) {
            (0, _) => add(ids(number + 3), email),
            (1, _) => Change::UpdateUser { user, ids: ids(at), email, name },
            (2, _) => Change::SetActive { user, is_active: flag },
            (3 | 4, Some(group)) => Change::SetMember { group, user, is_member: flag },
            (5, Some(group)) if at > 0 => {
                let delete = if flag {
                    DirectoryCommand::DeleteUser { user }
                } else {
                    DirectoryCommand::DeleteGroup { group }
                };
                let _ = fixture.run(fixture.root, Command::Directory(delete));
                continue;
            }
            _ => Change::SaveGroup { existing: None, ids: ids(number), name },
        };
        apply(&mut fixture, run, vec![change]).unwrap();
        assert_eq!(row(&fixture, users[0]), protected);
    }
    assert_eq!(query::fsck::recount(&fixture.tables, tenant).unwrap(), []);
    fixture.run(fixture.root, Remove {}.into_command()).unwrap();
    assert_eq!(query::fsck::recount(&fixture.tables, tenant).unwrap(), []);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 24, rng_seed: RngSeed::Fixed(1), ..Default::default()
    })]

    #[test]
    fn changes_spare_higher_roles_and_leave_no_orphans(
        steps in prop::collection::vec((0..7_u8, 0..3_usize, any::<bool>()), 30),
    ) {
        check_changes(steps);
    }
}
