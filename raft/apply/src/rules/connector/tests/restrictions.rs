//! What takes access away in a share with imported permissions.

use node_base::{Duration, GroupId, Permission, PermissionSet, Role};
use raft_meta::access::explain;
use raft_meta::query::feed::{self, Since, Stream};
use raft_schema::chain::Chain;
use raft_schema::command::connector::{ChangeAction, ConnectorChange, ImportedAcl, ImportedEntry};
use raft_schema::command::item::CreateFolder;
use raft_schema::command::save::{Declaration, DeclarePredecessors};
use raft_schema::command::{
    Command, DirectoryCommand, MaintenanceCommand, ParentRef, PermissionCommand, ShareCommand,
    TypedCommand, TypedOutput,
};
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::connector::RunMode;
use raft_schema::table::item::{ItemId, Parent};
use raft_schema::table::people::{GroupMembers, Principal};

use super::{apply, at_level, connect, new_folder, settings, start_run};
use crate::fixture::Fixture;

const MINUTE: Duration = Duration::from_secs(60);

fn editing() -> PermissionSet {
    Role::Contributor.permissions()
}

/// Imports a folder that everyone may edit.
fn import(fixture: &mut Fixture) -> ItemId {
    let row = settings(fixture);
    let id = connect(fixture, row).unwrap();
    let run = start_run(fixture, id, RunMode::Manual);
    let entry = ImportedEntry {
        layer: 0,
        effect: Effect::Allow,
        trustee: Trustee::Everyone,
        applies_to: AppliesTo::ThisAndChildren,
        permissions: editing(),
    };
    let acl = ImportedAcl { inherits: false, entries: vec![entry] };
    let change = new_folder(fixture, "imported", Some(acl));
    apply(fixture, run, change).unwrap()
}

fn share(fixture: &mut Fixture, command: ShareCommand) {
    fixture.run(fixture.ann, Command::Share(command)).unwrap();
}

fn people(fixture: &mut Fixture, command: DirectoryCommand) {
    fixture.run(fixture.root, Command::Directory(command)).unwrap();
}

fn remove(fixture: &mut Fixture, principal: Principal) {
    let id = fixture.share;
    share(fixture, ShareCommand::RemoveMember { share: id, principal });
}

fn remove_bob(fixture: &mut Fixture) {
    let principal = Principal::User(fixture.bob);
    remove(fixture, principal);
}

fn update_bob(fixture: &mut Fixture, role: Role, lasts: Option<Duration>) {
    let (id, principal) = (fixture.share, Principal::User(fixture.bob));
    let (role, expires_at) = (Some(role), Some(lasts.map(|span| fixture.now.after(span))));
    share(fixture, ShareCommand::UpdateMember { share: id, principal, role, expires_at });
}

fn set_public(fixture: &mut Fixture, is_public: bool) {
    let (id, is_public) = (fixture.share, Some(is_public));
    let (name, description, settings, quota_bytes) = (None, None, None, None);
    let update =
        ShareCommand::Update { share: id, name, description, is_public, settings, quota_bytes };
    share(fixture, update);
}

/// Makes Cleo a contributor through a group.
fn add_group(fixture: &mut Fixture) -> GroupId {
    let create =
        DirectoryCommand::CreateGroup { name: "staff".to_owned(), description: String::new() };
    let answer = fixture.run(fixture.root, Command::Directory(create)).unwrap();
    let (group, id, user) = (GroupId::from_output(answer).unwrap(), fixture.share, fixture.cleo);
    people(fixture, DirectoryCommand::AddToGroup { group, user });
    let (principal, role) = (Principal::Group(group), Role::Contributor);
    share(fixture, ShareCommand::AddMember { share: id, principal, role, expires_at: None });
    group
}

/// Checks what Bob, a contributor, and Cleo may do with the imported folder after a change.
#[track_caller]
fn check(change: impl Fn(&mut Fixture), expected: [PermissionSet; 2]) {
    for (level, expected) in [(3, [editing(); 2]), (4, expected)] {
        let mut fixture = at_level(level);
        let folder = import(&mut fixture);
        change(&mut fixture);
        let chain = Chain::of(&fixture.tables, fixture.tenant, folder).unwrap().unwrap();
        for (user, expected) in [fixture.bob, fixture.cleo].into_iter().zip(expected) {
            assert_eq!(fixture.mask(user, Some(folder)), expected, "level {level}");
            let reasons = explain(&fixture.tables, &fixture.viewer(user), &chain).unwrap();
            assert!(reasons.iter().all(|it| it.allowed == expected.contains(it.permission)));
        }
    }
}

#[test]
fn every_loss_of_a_membership_limits_imported_permissions() {
    let (none, read, edit) = (PermissionSet::NONE, PermissionSet::READ, editing());
    check(remove_bob, [none, edit]);
    check(|it| update_bob(it, Role::Reader, None), [read, edit]);
    let expire = |it: &mut Fixture| {
        update_bob(it, Role::Contributor, Some(MINUTE));
        it.pass(MINUTE);
        it.run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 100 })).unwrap();
    };
    check(expire, [none, edit]);
    let rejoin = |it: &mut Fixture| {
        remove_bob(it);
        it.join(it.share, it.bob, Role::Contributor);
    };
    check(rejoin, [edit, edit]);
    let remove_group = |it: &mut Fixture| {
        let group = add_group(it);
        remove(it, Principal::Group(group));
    };
    check(remove_group, [edit, none]);
    let leave_group = |it: &mut Fixture| {
        let (group, user) = (add_group(it), it.cleo);
        people(it, DirectoryCommand::RemoveFromGroup { group, user });
    };
    check(leave_group, [edit, none]);
    let delete_group = |it: &mut Fixture| {
        it.join(it.share, it.cleo, Role::Reader);
        let group = add_group(it);
        people(it, DirectoryCommand::DeleteGroup { group });
    };
    check(delete_group, [edit, read]);
    check(|it| [true, false].into_iter().for_each(|to| set_public(it, to)), [edit, none]);
}

fn add_entry(
    fixture: &mut Fixture,
    target: Target,
    effect: Effect,
    applies_to: AppliesTo,
) -> Result<(), Refusal> {
    let (trustee, permissions) = (Trustee::User(fixture.bob), Permission::Read.into());
    let add = PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to };
    fixture.run(fixture.ann, Command::Permission(add)).map(drop)
}

#[test]
fn a_removed_member_learns_of_it_and_cannot_be_granted_access_in_vain() {
    let mut fixture = Fixture::new();
    import(&mut fixture);
    let (viewer, root) = (fixture.viewer(fixture.bob), Target::Share(fixture.share));
    let cursor =
        feed::changes(&fixture.tables, &viewer, Stream::All, Since::Now, 1).unwrap().cursor;
    remove_bob(&mut fixture);
    let page = feed::changes(&fixture.tables, &viewer, Stream::All, Since::Cursor(&cursor), 100);
    assert!(!page.unwrap().changes.is_empty());
    let refused = add_entry(&mut fixture, root, Effect::Allow, AppliesTo::ThisAndChildren);
    assert!(refused.unwrap_err().to_string().contains("make them a member"));
    fixture.join(fixture.share, fixture.bob, Role::Reader);
    assert_eq!(add_entry(&mut fixture, root, Effect::Allow, AppliesTo::ThisAndChildren), Ok(()));
}

fn create_folder(fixture: &mut Fixture, parent: Parent, name: &str) -> Target {
    let (place, name) = (ParentRef { share: fixture.share, parent }, name.to_owned());
    let answer = fixture.run(fixture.ann, CreateFolder { place, name }.into_command()).unwrap();
    Target::Item(ItemView::from_output(answer).unwrap().id)
}

#[test]
fn a_restriction_that_would_not_reach_the_target_folder_is_refused() {
    for level in [3, 4] {
        let mut fixture = at_level(level);
        let root = Target::Share(fixture.share);
        let [above, beside] = ["a", "b"].map(|name| create_folder(&mut fixture, None, name));
        let mut row = settings(&fixture);
        row.target_path = "a/in".to_owned();
        connect(&mut fixture, row.clone()).unwrap();
        let refused = if level == 4 { Err(Refusal::RestrictionAboveMirror) } else { Ok(()) };
        for (target, applies_to, expected) in [
            (root, AppliesTo::ThisAndChildren, &refused),
            (above, AppliesTo::ChildrenOnly, &refused),
            (above, AppliesTo::ThisOnly, &Ok(())),
            (beside, AppliesTo::ThisAndChildren, &Ok(())),
        ] {
            assert_eq!(&add_entry(&mut fixture, target, Effect::Deny, applies_to), expected);
        }
        let (inherit, copy_inherited, keep_caller) = (false, false, true);
        let private = PermissionCommand::SetInheritance {
            target: above,
            inherit,
            copy_inherited,
            keep_caller,
        };
        assert_eq!(fixture.run(fixture.ann, Command::Permission(private)).map(drop), refused);
        (row.name, row.target_path) = ("Below a deny".to_owned(), "b/in".to_owned());
        assert_eq!(connect(&mut fixture, row).is_err(), level == 4);
    }
}

/// C8, in a folder with too many readers to compare one by one.
#[test]
fn an_imported_item_that_everyone_may_read_restricts_no_copy() {
    for (is_open, name) in [(true, "open"), (false, "private")] {
        let mut fixture = Fixture::new();
        let (row, group, share) = (settings(&fixture), add_group(&mut fixture), fixture.share);
        for user in 1..=1_001_u128 {
            let key = (fixture.tenant, group, user.into());
            table::put::<GroupMembers>(&mut fixture.tables, &key, &()).unwrap();
        }
        let id = connect(&mut fixture, row).unwrap();
        let run = start_run(&mut fixture, id, RunMode::Manual);
        let acl = |trustees: &[Trustee]| {
            let (effect, applies_to) = (Effect::Allow, AppliesTo::ThisAndChildren);
            let entry = |&trustee| ImportedEntry {
                layer: 0,
                effect,
                trustee,
                applies_to,
                permissions: editing(),
            };
            Some(ImportedAcl { inherits: false, entries: trustees.iter().map(entry).collect() })
        };
        let ann = Trustee::User(fixture.ann);
        let change = new_folder(&fixture, "top", acl(&[ann, Trustee::Group(group)]));
        let Ok(ItemId::Folder(top)) = apply(&mut fixture, run, change) else { panic!("no folder") };
        let parent = ParentRef { share, parent: Some(top) };
        let action = ChangeAction::CreateFolder { parent, name: name.to_owned() };
        let acl = acl(&[if is_open { Trustee::Everyone } else { ann }]);
        let original = apply(&mut fixture, run, ConnectorChange { acl, ..action.into() }).unwrap();

        let (name, predecessor) = ("copy".to_owned(), Some(original));
        let declarations = vec![Declaration { parent: Some(top), name, predecessor }];
        let declare = DeclarePredecessors { share, declarations };
        fixture.run(fixture.ann, declare.into_command()).unwrap();
        let copy = create_folder(&mut fixture, Some(top), "copy");
        let chain = Chain::of_target(&fixture.tables, fixture.tenant, copy).unwrap().unwrap();
        assert_eq!(chain.item().unwrap().has_own_acl(), !is_open);
    }
}

#[test]
fn a_moved_item_does_not_inherit_from_its_new_folder_even_during_a_run() {
    for level in [5, 6] {
        let mut fixture = at_level(level);
        let (row, share) = (settings(&fixture), fixture.share);
        let id = connect(&mut fixture, row).unwrap();
        let run = start_run(&mut fixture, id, RunMode::Manual);
        let [private, open] = [Trustee::User(fixture.ann), Trustee::Everyone].map(|trustee| {
            let (effect, applies_to) = (Effect::Allow, AppliesTo::ThisAndChildren);
            let entry =
                ImportedEntry { layer: 0, effect, trustee, applies_to, permissions: editing() };
            let acl = ImportedAcl { inherits: false, entries: vec![entry] };
            let name = if trustee == Trustee::Everyone { "open" } else { "private" };
            let change = new_folder(&fixture, name, Some(acl));
            let Ok(ItemId::Folder(folder)) = apply(&mut fixture, run, change) else { panic!() };
            ParentRef { share, parent: Some(folder) }
        });
        let mut change = new_folder(&fixture, "pay", None);
        change.action = ChangeAction::CreateFolder { parent: private, name: "pay".to_owned() };
        change.record.iter_mut().for_each(|record| record.parent = private.parent);
        let item = apply(&mut fixture, run, change).unwrap();
        let command = raft_schema::command::ItemCommand::Move { item, to: open, name: None };
        let moved = fixture.run(fixture.ann, Command::Item(command)).map(drop);
        assert_eq!(moved.err(), (level == 5).then_some(Refusal::MoveChangesMirroredPermissions));

        // The run has read the share before the move.
        let acl = Some(ImportedAcl { inherits: true, entries: Vec::new() });
        let stale = ConnectorChange { acl, ..ChangeAction::Keep(item).into() };
        apply(&mut fixture, run, stale).unwrap();
        let reads = |user| fixture.mask(user, Some(item)).contains(Permission::Read);
        assert_eq!([fixture.ann, fixture.bob].map(reads), [true, false]);
    }
}

#[test]
fn an_owner_stays_out_of_a_restricted_item_whose_acl_a_run_rewrites() {
    let mut fixture = Fixture::new();
    let (row, ann, bob) = (settings(&fixture), fixture.ann, fixture.bob);
    let id = connect(&mut fixture, row).unwrap();
    let place = ParentRef { share: fixture.share, parent: None };
    let created = fixture.run(bob, CreateFolder { place, name: "pay".to_owned() }.into_command());
    let item = ItemView::from_output(created.unwrap()).unwrap().id;
    let target = Target::Item(item);
    let restrict = PermissionCommand::Restrict { target, copy_inherited: false, keep_caller: true };
    fixture.run(ann, Command::Permission(restrict)).unwrap();
    let run = start_run(&mut fixture, id, RunMode::Manual);
    for inherits in [false, true] {
        let acl = Some(ImportedAcl { inherits, entries: Vec::new() });
        apply(&mut fixture, run, ConnectorChange { acl, ..ChangeAction::Keep(item).into() })
            .unwrap();
        let manages = fixture.mask(bob, Some(item)).contains(Permission::ManagePermissions);
        assert_eq!(manages, inherits);
    }
}
