//! Tests of ACL entries, inheritance, ownership transfers and admin overrides.

use node_base::{AceId, Permission, PermissionSet, Role, ShareId, UserId};
use raft_meta::access::Viewer;
use raft_meta::query;
use raft_meta::query::feed::Since;
use raft_meta::query::snapshot::Snapshot;
use raft_schema::command::permission::{AclOverride, OverrideScope};
use raft_schema::command::{
    Command, DirectoryCommand, EntryFilter, ItemCommand, ParentRef, PermissionCommand, ShareCommand,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::{
    Acls, AclsByTrustee, AppliesTo, Effect, ItemsWithAcl, Target, Trustee,
};
use raft_schema::table::audit::{Events, Severity};
use raft_schema::table::change::{ChangeKind, Changes, ShareFeeds};
use raft_schema::table::item::{Children, ItemId, Items};
use raft_schema::table::people::Principal;

use crate::fixture::Fixture;

const NONE: PermissionSet = PermissionSet::NONE;
const MANAGE: Permission = Permission::ManagePermissions;

fn folder(fixture: &mut Fixture, user: UserId, parent: Option<ItemId>, name: &str) -> ItemId {
    let parent = match parent {
        Some(ItemId::Folder(folder)) => Some(folder),
        _ => None,
    };
    let place = ParentRef { share: fixture.share, parent };
    let create = ItemCommand::CreateFolder { place, name: name.to_owned() };
    match fixture.run(user, Command::Item(create)) {
        Ok(CommandOutput::Item(view)) => view.id,
        other => panic!("a folder, not {other:?}"),
    }
}

fn run(fixture: &mut Fixture, user: UserId, command: PermissionCommand) -> Outcome {
    fixture.run(user, Command::Permission(command))
}

fn add(
    target: Target,
    trustee: Trustee,
    effect: Effect,
    permissions: impl Into<PermissionSet>,
) -> PermissionCommand {
    let (permissions, applies_to) = (permissions.into(), AppliesTo::ThisAndChildren);
    PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to }
}

fn disinherit(target: Target, copy_inherited: bool, keep_caller: bool) -> PermissionCommand {
    PermissionCommand::SetInheritance { target, inherit: false, copy_inherited, keep_caller }
}

fn last_change(fixture: &Fixture) -> raft_schema::table::change::Change {
    let key = (fixture.tenant, fixture.share);
    let feed = table::get::<ShareFeeds>(&fixture.tables, &key).expect("memory").expect("rows");
    let key = (fixture.tenant, fixture.share, feed.last);
    table::get::<Changes>(&fixture.tables, &key).expect("memory").expect("the last")
}

#[test]
fn indexes_follow_an_added_replaced_and_removed_entry() {
    let mut fixture = Fixture::new();
    let (ann, bob, cleo) = (fixture.ann, fixture.bob, fixture.cleo);
    let item = folder(&mut fixture, ann, None, "plans");
    let (target, trustee) = (Target::Item(item), Trustee::User(cleo));
    let allow = |bits: PermissionSet| add(target, trustee, Effect::Allow, bits);
    assert_eq!(fixture.mask(cleo, Some(item)), NONE);
    let Ok(CommandOutput::Entry(id)) = run(&mut fixture, ann, allow(PermissionSet::ALL)) else {
        panic!("an entry")
    };
    assert_eq!(fixture.mask(cleo, Some(item)), PermissionSet::ALL);
    let change = last_change(&fixture);
    let before = change.before.expect("the previous ACL");
    assert_eq!(
        (change.kind, before.entries.len(), before.inherits),
        (ChangeKind::Permissions, 0, true)
    );
    assert_eq!(run(&mut fixture, ann, allow(PermissionSet::READ)), Ok(CommandOutput::Entry(id)));
    assert_eq!(fixture.mask(cleo, Some(item)), PermissionSet::READ);
    assert_eq!(last_change(&fixture).before.map(|before| before.entries.len()), Some(1));
    let t = fixture.tenant;
    let rows = |fixture: &Fixture| {
        let children = table::all::<Children>(&fixture.tables, &(t, fixture.share));
        let own = children.expect("memory").iter().any(|(_, child)| child.own_permissions);
        let listed = table::all::<ItemsWithAcl>(&fixture.tables, &(t,)).expect("memory").len();
        let named =
            table::all::<AclsByTrustee>(&fixture.tables, &(t, trustee)).expect("memory").len();
        let lists = table::all::<Acls>(&fixture.tables, &(t,)).expect("memory").len();
        (own, listed, named, lists)
    };
    assert_eq!(rows(&fixture), (true, 1, 1, 1));
    let remove = |which| PermissionCommand::RemoveEntries { target, which };
    let by_id = remove(EntryFilter::Id(id));
    assert_eq!(run(&mut fixture, bob, by_id.clone()), Err(Refusal::PermissionDenied));
    assert_eq!(run(&mut fixture, ann, by_id.clone()), Ok(CommandOutput::Done));
    assert_eq!(rows(&fixture), (false, 0, 0, 0));
    assert_eq!(fixture.mask(cleo, Some(item)), NONE);
    assert_eq!(run(&mut fixture, ann, by_id), Err(Refusal::NotFound(ResourceKind::Entry)));
    for effect in [Effect::Allow, Effect::Deny] {
        assert!(run(&mut fixture, ann, add(target, trustee, effect, Permission::Read)).is_ok());
    }
    let of = remove(EntryFilter::Of(trustee, Effect::Deny));
    assert_eq!(run(&mut fixture, ann, of), Ok(CommandOutput::Done));
    assert_eq!(fixture.mask(cleo, Some(item)), PermissionSet::READ);
}

#[test]
fn invalid_entries_are_refused() {
    let mut fixture = Fixture::new();
    let (ann, cleo) = (fixture.ann, fixture.cleo);
    let target = Target::Item(folder(&mut fixture, ann, None, "plans"));
    let unknown_user = Trustee::User(UserId::from(99));
    let everyone = Trustee::Everyone;
    let this_only = PermissionCommand::AddEntry {
        target,
        trustee: Trustee::CreatorOwner,
        effect: Effect::Allow,
        permissions: PermissionSet::READ,
        applies_to: AppliesTo::ThisOnly,
    };
    for command in [
        add(target, everyone, Effect::Allow, NONE),
        add(target, unknown_user, Effect::Allow, Permission::Read),
        this_only,
        disinherit(Target::Share(fixture.share), false, true),
    ] {
        let outcome = run(&mut fixture, ann, command);
        assert!(matches!(outcome, Err(Refusal::Invalid { .. })), "{outcome:?}");
    }
    // A user without any permission gets `NotFound`.
    let allow = add(target, everyone, Effect::Allow, Permission::Read);
    assert_eq!(run(&mut fixture, cleo, allow), Err(Refusal::NotFound(ResourceKind::Folder)));
}

#[test]
fn disabling_inheritance_keeps_the_owners_access() {
    let mut fixture = Fixture::new();
    let (ann, bob, cleo) = (fixture.ann, fixture.bob, fixture.cleo);
    let (share, admin) = (fixture.share, Role::Admin);
    fixture.join(share, cleo, admin);
    let item = folder(&mut fixture, bob, None, "private");
    let target = Target::Item(item);
    assert_eq!(run(&mut fixture, bob, disinherit(target, false, true)), Ok(CommandOutput::Done));
    assert_eq!(fixture.mask(bob, Some(item)), Role::Contributor.permissions() | MANAGE.into());
    // The share's owner and admins may change the ACL, and nothing else.
    assert_eq!(fixture.mask(ann, Some(item)), MANAGE.into());
    assert_eq!(fixture.mask(cleo, Some(item)), MANAGE.into());
    assert_eq!(fixture.mask(fixture.root, Some(item)), PermissionSet::ALL);
    let listed = query::permission::acl(&fixture.tables, &fixture.viewer(cleo), target);
    assert_eq!(listed.expect("memory").expect("may").entries.len(), 1);
    let on = PermissionCommand::SetInheritance {
        target,
        inherit: true,
        copy_inherited: false,
        keep_caller: false,
    };
    assert_eq!(run(&mut fixture, cleo, on), Ok(CommandOutput::Done));
    assert_eq!(fixture.mask(ann, Some(item)), PermissionSet::ALL);
    assert_eq!(run(&mut fixture, bob, disinherit(target, false, false)), Ok(CommandOutput::Done));
    let own = table::all::<Acls>(&fixture.tables, &(fixture.tenant,)).expect("memory");
    assert_eq!(own[0].1.len(), 1, "the entry from before");
}

#[test]
fn copies_of_memberships_end_and_change_with_them() {
    let mut fixture = Fixture::new();
    let (ann, bob, share) = (fixture.ann, fixture.bob, fixture.share);
    let item = folder(&mut fixture, ann, None, "plans");
    let before = fixture.mask(bob, Some(item));
    assert_eq!(
        run(&mut fixture, ann, disinherit(Target::Item(item), true, true)),
        Ok(CommandOutput::Done)
    );
    assert_eq!(fixture.mask(bob, Some(item)), before);
    let principal = Principal::User(bob);
    let (role, expires_at) = (Some(Role::Reader), None);
    let demote = ShareCommand::UpdateMember { share, principal, role, expires_at };
    assert!(fixture.run(ann, Command::Share(demote)).is_ok());
    assert_eq!(fixture.mask(bob, Some(item)), PermissionSet::READ);
    let remove = ShareCommand::RemoveMember { share, principal };
    assert!(fixture.run(ann, Command::Share(remove)).is_ok());
    assert_eq!(fixture.mask(bob, Some(item)), NONE);
}

#[test]
fn an_item_is_given_to_another_user() {
    let mut fixture = Fixture::new();
    let (ann, bob, cleo, root) = (fixture.ann, fixture.bob, fixture.cleo, fixture.root);
    let item = folder(&mut fixture, bob, None, "plans");
    let target = Target::Item(item);
    let give = |to| PermissionCommand::TransferOwnership { target, new_owner: to };
    let to_cleo = give(Principal::User(cleo));
    assert_eq!(
        run(&mut fixture, cleo, to_cleo.clone()),
        Err(Refusal::NotFound(ResourceKind::Folder))
    );
    assert_eq!(run(&mut fixture, ann, to_cleo.clone()), Err(Refusal::OwnerOnly));
    let unreadable = run(&mut fixture, bob, to_cleo.clone());
    assert!(matches!(unreadable, Err(Refusal::Invalid { .. })), "{unreadable:?}");
    // Logs of level 2 contain such transfers.
    table::put::<table::cluster::ActiveLevels>(&mut fixture.tables, &(), &2).expect("memory");
    assert_eq!(run(&mut fixture, bob, to_cleo), Ok(CommandOutput::Done));
    // An owner who is not a member cannot even change the ACL.
    assert_eq!(fixture.mask(cleo, Some(item)), NONE);
    assert!(!fixture.mask(bob, Some(item)).contains(MANAGE));
    assert_eq!(last_change(&fixture).before.and_then(|before| before.owner), Some(bob));
    let to_ann = give(Principal::User(ann));
    assert_eq!(run(&mut fixture, root, to_ann), Ok(CommandOutput::Done));
    let row = table::get::<Items>(&fixture.tables, &(fixture.tenant, item)).expect("memory");
    assert_eq!(row.map(|row| row.owner), Some(ann));
}

#[test]
fn a_share_is_given_away_and_its_owner_stays_as_administrator() {
    let mut fixture = Fixture::new();
    let (ann, bob, share) = (fixture.ann, fixture.bob, fixture.share);
    let target = Target::Share(share);
    let new_owner = Principal::User(bob);
    let give = PermissionCommand::TransferOwnership { target, new_owner };
    assert_eq!(run(&mut fixture, bob, give.clone()), Err(Refusal::OwnerOnly));
    assert_eq!(run(&mut fixture, ann, give), Ok(CommandOutput::Done));
    let members = query::share::members(&fixture.tables, &fixture.viewer(ann), share, 0, 10);
    let members = members.expect("memory").expect("a member").items;
    let roles: Vec<_> = members.iter().map(|m| (m.name.as_str(), m.member.role)).collect();
    assert_eq!(roles, [("ann", Role::Admin), ("bob", Role::Owner)]);
    let delete = |fixture: &mut Fixture, user| {
        fixture.run(user, Command::Share(ShareCommand::Delete { share }))
    };
    assert_eq!(delete(&mut fixture, ann), Err(Refusal::OwnerOnly));
    assert_eq!(delete(&mut fixture, bob), Ok(CommandOutput::Share(share)));
}

#[test]
fn an_admin_override_is_audited() {
    let mut fixture = Fixture::new();
    let (ann, root) = (fixture.ann, fixture.root);
    let item = folder(&mut fixture, ann, None, "plans");
    let overrides = |fixture: &Fixture| {
        let events = table::all::<Events>(&fixture.tables, &(fixture.tenant,)).expect("memory");
        let is_one = |action: &str| action == "permission.overridden";
        events.iter().filter(|(_, event)| is_one(&event.action)).count()
    };
    let target = Target::Item(item);
    let note = |permission| {
        let pass = AclOverride { target, permission, extent: OverrideScope::Itself };
        PermissionCommand::RecordOverrides { overrides: vec![pass] }
    };
    assert_eq!(run(&mut fixture, ann, note(Permission::Read)), Ok(CommandOutput::Done));
    assert_eq!(overrides(&fixture), 0);
    assert_eq!(run(&mut fixture, root, note(Permission::Read)), Ok(CommandOutput::Done));
    assert_eq!(overrides(&fixture), 1);
    let allow = add(target, Trustee::User(root), Effect::Allow, PermissionSet::ALL);
    assert!(run(&mut fixture, root, allow).is_ok());
    assert_eq!(overrides(&fixture), 2);
    assert_eq!(run(&mut fixture, root, note(Permission::Read)), Ok(CommandOutput::Done));
    assert_eq!(overrides(&fixture), 2);
    let below = AclOverride { target, permission: Permission::Read, extent: OverrideScope::Below };
    let gone = AclOverride { target: Target::Share(ShareId::from(9)), ..below };
    let listed = PermissionCommand::RecordOverrides { overrides: vec![below, gone] };
    assert_eq!(run(&mut fixture, ann, listed.clone()), Err(Refusal::PermissionDenied));
    assert_eq!(run(&mut fixture, root, listed), Ok(CommandOutput::Done));
    assert_eq!(overrides(&fixture), 3, "a purged target is skipped");
    let many = PermissionCommand::RecordOverrides { overrides: vec![below; 1_001] };
    assert!(matches!(run(&mut fixture, root, many), Err(Refusal::Invalid { .. })));
}

/// Returns the admin overrides that a query records.
fn overrides_of(fixture: &Fixture, ask: impl FnOnce(&Viewer)) -> Vec<(Target, OverrideScope)> {
    let viewer = fixture.viewer(fixture.root);
    ask(&viewer);
    viewer.into_overrides().into_iter().map(|pass| (pass.target, pass.extent)).collect()
}

#[test]
fn queries_record_admin_overrides() {
    let mut fixture = Fixture::new();
    let (ann, root, share) = (fixture.ann, fixture.root, fixture.share);
    fixture.join(share, root, Role::Reader);
    let open = folder(&mut fixture, ann, None, "open");
    let closed = folder(&mut fixture, ann, None, "closed");
    let target = Target::Item(closed);
    assert!(run(&mut fixture, ann, disinherit(target, false, true)).is_ok());
    let tables = &fixture.tables;
    let item = |id| overrides_of(&fixture, |viewer| drop(query::item::get(tables, viewer, id)));
    assert_eq!(item(open), []);
    assert_eq!(item(closed), [(target, OverrideScope::Itself)]);
    let root_target = Target::Share(share);
    let listing = query::children::Listing {
        share,
        parent: None,
        include_deleted: false,
        sort: query::children::Sort::Name,
        descending: false,
        offset: 0,
        limit: 10,
    };
    let list = |listing| {
        overrides_of(&fixture, |viewer| drop(query::children::page(tables, viewer, &listing)))
    };
    assert_eq!(list(listing), [(root_target, OverrideScope::Below)]);
    let behind = query::children::Listing { offset: 1, ..listing };
    assert_eq!(list(behind), [], "the restricted item is first, and hidden");
    let walked = overrides_of(&fixture, |viewer| {
        let mut walk = Snapshot::begin(tables, viewer, share, None).expect("it is seen");
        while !walk.page(tables, viewer, 1).expect("memory").is_empty() {}
    });
    assert_eq!(walked, [(root_target, OverrideScope::Below)]);
    let followed = overrides_of(&fixture, |viewer| {
        let stream = query::feed::Stream::Share(share);
        let all = query::feed::changes(tables, viewer, stream, Since::Beginning, 100);
        assert!(!all.expect("it is seen").changes.is_empty());
    });
    assert_eq!(followed, [(root_target, OverrideScope::Below)]);
    let acl = overrides_of(&fixture, |viewer| {
        drop(query::permission::acl(tables, viewer, target).expect("memory"));
    });
    assert_eq!(acl, [(target, OverrideScope::Itself)]);
}

#[test]
fn group_changes_reach_the_feeds_of_the_groups_shares() {
    let mut fixture = Fixture::new();
    let (ann, cleo, root, share) = (fixture.ann, fixture.cleo, fixture.root, fixture.share);
    let create =
        DirectoryCommand::CreateGroup { name: "crew".to_owned(), description: String::new() };
    let Ok(CommandOutput::Group(group)) = fixture.run(root, Command::Directory(create)) else {
        panic!("a group")
    };
    let (principal, role, expires_at) = (Principal::Group(group), Role::Reader, None);
    let join = ShareCommand::AddMember { share, principal, role, expires_at };
    assert!(fixture.run(ann, Command::Share(join)).is_ok());
    let read = |fixture: &Fixture| {
        let change = last_change(fixture);
        let chain = raft_schema::chain::Chain::root(&fixture.tables, fixture.tenant, share);
        let chain = chain.expect("memory").expect("there");
        let (viewer, before) = (fixture.viewer(cleo), change.before.expect("before"));
        let could = viewer.could_read(&fixture.tables, &chain, change.target, &before);
        (could.expect("memory"), fixture.mask(cleo, None).contains(Permission::Read))
    };
    let add = DirectoryCommand::AddToGroup { group, user: cleo };
    assert_eq!(fixture.run(root, Command::Directory(add)), Ok(CommandOutput::Done));
    assert_eq!(read(&fixture), (false, true));
    let delete = DirectoryCommand::DeleteGroup { group };
    assert_eq!(fixture.run(root, Command::Directory(delete)), Ok(CommandOutput::Done));
    assert_eq!(read(&fixture), (true, false));
    let add = DirectoryCommand::AddToGroup { group, user: cleo };
    let gone: Outcome = Err(Refusal::NotFound(ResourceKind::Group));
    assert_eq!(fixture.run(root, Command::Directory(add)), gone);
}

#[test]
fn group_changes_reach_shares_whose_acls_name_the_group() {
    let mut fixture = Fixture::new();
    let (ann, bob, root, share) = (fixture.ann, fixture.bob, fixture.root, fixture.share);
    let create =
        DirectoryCommand::CreateGroup { name: "crew".to_owned(), description: String::new() };
    let Ok(CommandOutput::Group(group)) = fixture.run(root, Command::Directory(create)) else {
        panic!("a group")
    };
    let target = Target::Item(folder(&mut fixture, ann, None, "plans"));
    assert!(run(&mut fixture, ann, disinherit(target, false, true)).is_ok());
    let allow = add(target, Trustee::Group(group), Effect::Allow, Permission::Read);
    assert!(run(&mut fixture, ann, allow).is_ok());
    let page = |fixture: &Fixture, since: Since<'_>| {
        let (tables, viewer) = (&fixture.tables, fixture.viewer(bob));
        let stream = query::feed::Stream::Share(share);
        query::feed::changes(tables, &viewer, stream, since, 10).expect("it is seen")
    };
    for command in [
        DirectoryCommand::AddToGroup { group, user: bob },
        DirectoryCommand::RemoveFromGroup { group, user: bob },
        DirectoryCommand::AddToGroup { group, user: bob },
        DirectoryCommand::DeleteGroup { group },
    ] {
        let cursor = page(&fixture, Since::Now).cursor;
        assert_eq!(fixture.run(root, Command::Directory(command)), Ok(CommandOutput::Done));
        let changes = page(&fixture, Since::Cursor(&cursor)).changes;
        let reported: Vec<_> = changes.iter().map(|entry| (entry.kind, entry.subtree)).collect();
        assert_eq!(reported, [(ChangeKind::Permissions, true)], "clients rescan the share");
    }
}

/// P7: deleting a group gives no one access.
#[test]
fn the_members_of_a_deleted_group_keep_its_denials_and_lose_its_grants() {
    let mut fixture = Fixture::new();
    let (ann, bob, root) = (fixture.ann, fixture.bob, fixture.root);
    let create =
        DirectoryCommand::CreateGroup { name: "crew".to_owned(), description: String::new() };
    let Ok(CommandOutput::Group(group)) = fixture.run(root, Command::Directory(create)) else {
        panic!("a group")
    };
    let [denied, granted] = ["a", "b"].map(|name| folder(&mut fixture, ann, None, name));
    for command in [
        add(Target::Item(denied), Trustee::Group(group), Effect::Deny, Permission::Read),
        disinherit(Target::Item(granted), false, true),
        add(Target::Item(granted), Trustee::Group(group), Effect::Allow, Permission::Read),
    ] {
        assert!(run(&mut fixture, ann, command).is_ok());
    }
    for (command, expected) in [
        (DirectoryCommand::AddToGroup { group, user: bob }, [false, true]),
        (DirectoryCommand::RemoveFromGroup { group, user: bob }, [true, false]),
        (DirectoryCommand::AddToGroup { group, user: bob }, [false, true]),
        (DirectoryCommand::DeleteGroup { group }, [false, false]),
    ] {
        assert_eq!(fixture.run(root, Command::Directory(command)), Ok(CommandOutput::Done));
        let reads = |item| fixture.mask(bob, Some(item)).contains(Permission::Read);
        assert_eq!([denied, granted].map(reads), expected);
    }
}

#[test]
fn a_removal_from_a_group_is_a_warning_if_it_lifts_a_denial() {
    let mut fixture = Fixture::new();
    let (ann, user, root) = (fixture.ann, fixture.bob, fixture.root);
    let create =
        DirectoryCommand::CreateGroup { name: "crew".to_owned(), description: String::new() };
    let Ok(CommandOutput::Group(group)) = fixture.run(root, Command::Directory(create)) else {
        panic!("a group")
    };
    let target = Target::Item(folder(&mut fixture, ann, None, "a"));
    let detail = ("lifted_denials".to_owned(), raft_meta::access::id_text(target));
    for (trustee, effect, permission, expected) in [
        (Trustee::Group(group), Effect::Allow, MANAGE, Severity::Info),
        (Trustee::Group(group), Effect::Deny, Permission::Read, Severity::Warning),
        (Trustee::User(user), Effect::Deny, Permission::Read, Severity::Info),
    ] {
        assert!(run(&mut fixture, ann, add(target, trustee, effect, permission)).is_ok());
        for command in [
            DirectoryCommand::AddToGroup { group, user },
            DirectoryCommand::RemoveFromGroup { group, user },
        ] {
            assert_eq!(fixture.run(root, Command::Directory(command)), Ok(CommandOutput::Done));
        }
        let events = table::all::<Events>(&fixture.tables, &(fixture.tenant,)).expect("memory");
        let (_, event) = events.iter().rfind(|it| it.1.action == "group.member_removed").unwrap();
        assert_eq!(event.severity, expected);
        assert_eq!(event.payload.contains(&detail), expected == Severity::Warning);
    }
}

#[test]
fn acl_length_is_limited() {
    let mut fixture = Fixture::new();
    let ann = fixture.ann;
    let item = folder(&mut fixture, ann, None, "plans");
    let target = Target::Item(item);
    let full: Vec<_> = (0..1_000u32)
        .map(|layer| raft_schema::table::acl::Entry {
            id: AceId::from(u128::from(layer)),
            trustee: Trustee::Everyone,
            effect: Effect::Allow,
            permissions: PermissionSet::READ,
            applies_to: AppliesTo::ThisAndChildren,
            layer: u16::try_from(layer).expect("small"),
            membership: None,
            grant: None,
        })
        .collect();
    table::put::<Acls>(&mut fixture.tables, &(fixture.tenant, target), &full).expect("memory");
    let more = add(target, Trustee::User(ann), Effect::Allow, Permission::Read);
    assert!(matches!(run(&mut fixture, ann, more), Err(Refusal::Invalid { .. })));
}
