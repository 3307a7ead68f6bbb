//! Taking readers away from a linked folder reveals nothing, and hides nothing.

use node_base::{Duration, GroupId, Permission, PermissionSet, Role, UserId, feature};
use raft_meta::access::{FolderFilter, Viewer};
use raft_meta::query::link::LinkState;
use raft_meta::query::permission;
use raft_schema::Actor;
use raft_schema::chain::Chain;
use raft_schema::command::connector::{
    ChangeAction, ConnectorChange, Delete, ImportedAcl, ImportedEntry, RunLease,
};
use raft_schema::command::item::CreateFolder;
use raft_schema::command::{
    Command, DirectoryCommand, EntryFilter, ItemCommand, MaintenanceCommand, ParentRef,
    PermissionCommand, ShareCommand, TypedCommand, TypedOutput, link,
};
use raft_schema::outcome::{CommandOutput, ItemView};
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::connector::RunMode;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkKind, LinkSecrets};
use raft_schema::table::people::Principal;

use super::{apply, at_level, connect, settings, start_run};
use crate::fixture::Fixture;

const MINUTE: Duration = Duration::from_secs(60);
const ONLY_OPEN: [bool; 2] = [true, false];

/// A connector for the whole share. Ann and Bob are members, and Cleo is in a group.
struct Scene {
    fixture: Fixture,
    run: RunLease,
    group: GroupId,
}

/// A linked folder, with an ordinary and a restricted item in it.
struct Linked {
    visitor: Viewer,
    items: [ItemId; 2],
}

impl Scene {
    fn new(level: u32) -> Self {
        let mut fixture = at_level(level);
        let row = settings(&fixture);
        let id = connect(&mut fixture, row).unwrap();
        let run = start_run(&mut fixture, id, RunMode::Manual);
        let create =
            DirectoryCommand::CreateGroup { name: "team".to_owned(), description: String::new() };
        let output = fixture.run(fixture.root, Command::Directory(create)).unwrap();
        let (group, user) = (GroupId::from_output(output).unwrap(), fixture.cleo);
        let mut scene = Self { fixture, run, group };
        scene.as_admin(Command::Directory(DirectoryCommand::AddToGroup { group, user }));
        scene
    }

    fn as_admin(&mut self, command: Command) {
        self.fixture.run(self.fixture.root, command).unwrap();
    }

    /// Each letter allows Ann, Bob, Cleo, the group or everyone. `!` denies Cleo, and `^` inherits.
    fn acl(&self, text: &str) -> ImportedAcl {
        let Fixture { ann, bob, cleo, .. } = self.fixture;
        let entry = |letter: char| ImportedEntry {
            layer: 0,
            effect: if letter == '!' { Effect::Deny } else { Effect::Allow },
            trustee: match letter {
                'a' => Trustee::User(ann),
                'b' => Trustee::User(bob),
                'c' | '!' => Trustee::User(cleo),
                'g' => Trustee::Group(self.group),
                _ => Trustee::Everyone,
            },
            applies_to: AppliesTo::ThisAndChildren,
            permissions: PermissionSet::ALL,
        };
        let entries = text.trim_start_matches('^').chars().map(entry).collect();
        ImportedAcl { inherits: text.starts_with('^'), entries }
    }

    fn place(&self, folder: Option<ItemId>) -> ParentRef {
        let parent = folder.map(|id| match id {
            ItemId::Folder(folder) => folder,
            ItemId::File(_) => panic!("not a folder"),
        });
        ParentRef { share: self.fixture.share, parent }
    }

    fn import(&mut self, action: ChangeAction, acl: &str) -> ItemId {
        let change = ConnectorChange { acl: Some(self.acl(acl)), ..action.into() };
        apply(&mut self.fixture, self.run, change).unwrap()
    }

    fn folder(&mut self, parent: Option<ItemId>, acl: &str) -> ItemId {
        let (parent, name) = (self.place(parent), format!("f{}", self.fixture.index));
        self.import(ChangeAction::CreateFolder { parent, name }, acl)
    }

    fn set(&mut self, item: ItemId, acl: &str) {
        self.import(ChangeAction::Keep(item), acl);
    }

    fn link(&mut self, folder: Option<ItemId>) -> Viewer {
        let fixture = &mut self.fixture;
        fixture.pass(Duration::from_secs(1));
        let [token, short_code] = ["token", "code"].map(|key| format!("{key}{}", fixture.index));
        let create = link::Create {
            root: folder.map_or(Target::Share(fixture.share), Target::Item),
            share: fixture.share,
            kind: LinkKind::Download,
            secrets: LinkSecrets { token, short_code, signing_key: [1; 32] },
            settings: Box::default(),
        };
        let Ok(CommandOutput::Link(id)) = fixture.run(fixture.ann, create.into_command()) else {
            panic!("Ann may share")
        };
        let state = LinkState::read(&fixture.tables, fixture.now, (fixture.tenant, id));
        let actor = Actor::Link(state.unwrap().unwrap().visitor());
        Viewer::of_actor(&fixture.tables, fixture.now, actor).unwrap()
    }

    #[track_caller]
    fn linked(&mut self, folder: Option<ItemId>, acls: [&str; 2]) -> Linked {
        let items = acls.map(|acl| self.folder(folder, acl));
        let linked = Linked { visitor: self.link(folder), items };
        assert_eq!(self.shown(&linked), ONLY_OPEN);
        linked
    }

    fn shown(&self, linked: &Linked) -> [bool; 2] {
        let Fixture { tables, tenant, now, .. } = &self.fixture;
        let visitor = Viewer::of_actor(tables, *now, linked.visitor.actor().clone()).unwrap();
        linked.items.map(|id| {
            let chain = Chain::of(tables, *tenant, id).unwrap().unwrap();
            let filter = FolderFilter::of(tables, &visitor, &chain.parent()).unwrap();
            filter.mask(tables, id, chain.item().unwrap()).unwrap().contains(Permission::Read)
        })
    }

    fn is_disabled(&self, visitor: &Viewer) -> bool {
        let Fixture { tables, tenant, now, .. } = &self.fixture;
        let Actor::Link(visitor) = visitor.actor() else { panic!("no link") };
        let state = LinkState::read(tables, *now, (*tenant, visitor.link));
        state.unwrap().unwrap().link.settings.disabled
    }

    fn maintain(&mut self, command: MaintenanceCommand) {
        self.fixture.run_node(Command::Maintenance(command)).unwrap();
    }

    /// Checks the link after each step in which the user's entries are removed.
    #[track_caller]
    fn delete_user(&mut self, user: UserId, linked: &Linked) {
        self.as_admin(Command::Directory(DirectoryCommand::DeleteUser { user }));
        for _ in 0..10 {
            assert_eq!(self.shown(linked), ONLY_OPEN);
            self.maintain(MaintenanceCommand::Release { limit: 1 });
        }
    }
}

#[test]
fn a_tightened_folder_reveals_an_item_only_once_that_gains_a_reader() {
    for level in [feature::LINK_MARKS - 1, feature::LINK_MARKS] {
        let mut scene = Scene::new(level);
        let deal = scene.folder(None, "ac");
        let linked = scene.linked(Some(deal), ["ac", "a"]);
        let [open, prices] = linked.items;
        scene.set(deal, "a");
        scene.set(open, "a");
        if level < feature::LINK_MARKS {
            assert_eq!(scene.shown(&linked), [true, true]);
            continue;
        }
        // Neither inheriting the same readers nor being closed for a time opens it up.
        for acl in ["a", "^", "", "a"] {
            scene.set(prices, acl);
            assert_eq!(scene.shown(&linked), ONLY_OPEN, "{acl}");
        }
        let viewer = scene.fixture.viewer(scene.fixture.ann);
        let acl = permission::acl(&scene.fixture.tables, &viewer, Target::Item(prices));
        assert_eq!(acl.unwrap().unwrap().entries.len(), 1);
        let newer = Linked { visitor: scene.link(Some(deal)), items: linked.items };
        assert_eq!([&linked, &newer].map(|it| scene.shown(it)), [ONLY_OPEN, [true, true]]);
        scene.set(prices, "ab");
        assert_eq!(scene.shown(&linked), [true, true]);
    }
}

#[test]
fn an_item_in_the_trash_stays_hidden_when_its_folder_loses_a_reader() {
    let level = feature::TRASHED_LINK_MARKS;
    for (level, purges) in [(level - 1, false), (level, false), (level, true)] {
        let mut scene = Scene::new(level);
        let deal = scene.folder(None, "abc");
        let linked = scene.linked(Some(deal), ["abc", "ab"]);
        for item in linked.items {
            let bob = scene.fixture.bob;
            scene.fixture.run(bob, Command::Item(ItemCommand::Delete { item })).unwrap();
            if purges {
                scene.fixture.run(bob, Command::Item(ItemCommand::Purge { item })).unwrap();
            }
        }
        scene.set(deal, "ab");
        for item in linked.items {
            scene.as_admin(Command::Item(ItemCommand::Restore { item }));
        }
        let is_revealed = level < feature::TRASHED_LINK_MARKS;
        assert_eq!(scene.shown(&linked), [true, is_revealed], "{level} {purges}");
    }
}

#[test]
fn deleting_a_user_or_group_reveals_nothing() {
    for (folder, items) in [("ac", ["ac", "a"]), ("e", ["e", "!e"]), ("!ae", ["!ae", "a"])] {
        let mut scene = Scene::new(feature::LINK_MARKS);
        let deal = scene.folder(None, folder);
        let linked = scene.linked(Some(deal), items);
        scene.delete_user(scene.fixture.cleo, &linked);
    }
    let mut scene = Scene::new(feature::LINK_MARKS);
    let (deal, group) = (scene.folder(None, "ag"), scene.group);
    let linked = scene.linked(Some(deal), ["ag", "a"]);
    scene.as_admin(Command::Directory(DirectoryCommand::DeleteGroup { group }));
    for item in [deal, linked.items[0]] {
        scene.set(item, "a");
        assert_eq!(scene.shown(&linked), ONLY_OPEN);
    }
}

#[test]
fn deleting_a_denied_user_reveals_nothing_without_a_connector_either() {
    let mut scene = Scene::new(feature::LINK_MARKS);
    let (share, user) = (scene.fixture.project(scene.fixture.ann, "Local"), scene.fixture.cleo);
    scene.fixture.share = share;
    let items = ["open", "prices"].map(|name| {
        let create = CreateFolder { place: scene.place(None), name: name.to_owned() };
        let output = scene.fixture.run(scene.fixture.ann, create.into_command()).unwrap();
        ItemView::from_output(output).unwrap().id
    });
    scene.as_admin(Command::Permission(PermissionCommand::AddEntry {
        target: Target::Item(items[1]),
        trustee: Trustee::User(user),
        effect: Effect::Deny,
        permissions: PermissionSet::READ,
        applies_to: AppliesTo::ThisAndChildren,
    }));
    let linked = Linked { visitor: scene.link(None), items };
    scene.delete_user(user, &linked);
}

#[test]
fn a_reader_that_is_lost_above_the_linked_folder_reveals_nothing() {
    let changes: [fn(&mut Scene, ItemId, ItemId); 4] = [
        |scene, above, _| scene.set(above, "a"),
        |scene, _, item| {
            let narrower = scene.folder(None, "a");
            let to = scene.place(Some(narrower));
            scene.as_admin(Command::Item(ItemCommand::Move { item, to, name: None }));
        },
        // The folder keeps its readers, although its new parent has more.
        |scene, _, item| {
            let wider = scene.folder(None, "abc");
            let (to, name) = (scene.place(Some(wider)), "moved".to_owned());
            scene.import(ChangeAction::Move { item, to, name }, "ac");
        },
        |scene, above, _| {
            scene.as_admin(Delete { id: scene.run.connector }.into_command());
            let which = EntryFilter::Of(Trustee::User(scene.fixture.cleo), Effect::Allow);
            let remove = PermissionCommand::RemoveEntries { target: Target::Item(above), which };
            scene.as_admin(Command::Permission(remove));
        },
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut scene = Scene::new(feature::LINK_MARKS);
        let above = scene.folder(None, "ac");
        let deal = scene.folder(Some(above), "^");
        let linked = scene.linked(Some(deal), ["ac", "a"]);
        change(&mut scene, above, deal);
        assert_eq!(scene.shown(&linked), ONLY_OPEN, "change {number}");
    }
}

#[test]
fn the_end_of_a_membership_reveals_nothing_on_a_link_to_the_share() {
    for expires in [false, true] {
        let mut scene = Scene::new(feature::LINK_MARKS);
        let Fixture { share, bob, cleo, .. } = scene.fixture;
        let (group, role) = (scene.group, Role::Reader);
        let principal = Principal::Group(group);
        let add = ShareCommand::AddMember { share, principal, role, expires_at: None };
        scene.as_admin(Command::Share(add));
        let linked = scene.linked(None, ["abg", "ag"]);
        let principal = Principal::User(bob);
        if expires {
            let expires_at = Some(Some(scene.fixture.now.after(MINUTE)));
            let update = ShareCommand::UpdateMember { share, principal, role: None, expires_at };
            scene.as_admin(Command::Share(update));
            scene.fixture.pass(MINUTE);
            assert_eq!(scene.shown(&linked), ONLY_OPEN);
            scene.maintain(MaintenanceCommand::Expire { limit: 100 });
        } else {
            scene.as_admin(Command::Share(ShareCommand::RemoveMember { share, principal }));
        }
        scene.delete_user(cleo, &linked);
    }
}

#[test]
fn an_imported_restriction_disables_the_links_inside_it() {
    let (old, new) = (feature::ENCLOSED_LINKS - 1, feature::ENCLOSED_LINKS);
    // The folder above admits Ann, Bob and Cleo. The first ACL is older than the link.
    for (level, acls, is_disabled) in [
        (new, &["abc", "ab"][..], true),
        (old, &["abc", "ab"], false),
        (new, &["^", "ab"], true),
        (new, &["^", "^!"], true),
        (new, &["ac", "ac!"], true),
        (new, &["abc", "", "ab"], true),
        // The same readers in another form, and a time in which the item was closed.
        (new, &["^", "abc"], false),
        (new, &["abc", "abg"], false),
        (new, &["abc", "", "abc"], false),
        // The link was created in a restricted folder.
        (new, &["ab", "a"], false),
        (new, &["ab", "abc"], false),
    ] {
        let mut scene = Scene::new(level);
        let top = scene.folder(None, "abc");
        let board = scene.folder(Some(top), acls[0]);
        let minutes = scene.folder(Some(board), "^");
        let visitors = [top, minutes].map(|folder| scene.link(Some(folder)));
        acls[1..].iter().for_each(|acl| scene.set(board, acl));
        let disabled = visitors.map(|visitor| scene.is_disabled(&visitor));
        assert_eq!(disabled, [false, is_disabled], "{acls:?} at level {level}");
    }
}

#[test]
fn at_the_top_of_a_share_an_imported_restriction_is_one_that_keeps_a_member_out() {
    for (acl, is_disabled) in [("a", true), ("ab", false)] {
        let mut scene = Scene::new(feature::ENCLOSED_LINKS);
        let [board, other] = ["e", "e"].map(|acl| scene.folder(None, acl));
        let moved = scene.folder(Some(other), "^");
        let visitors = [board, moved].map(|folder| scene.link(Some(folder)));
        scene.set(board, acl);
        let (to, name) = (scene.place(Some(board)), "moved".to_owned());
        scene.import(ChangeAction::Move { item: moved, to, name }, "^");
        assert_eq!(visitors.map(|it| scene.is_disabled(&it)), [is_disabled; 2], "{acl}");
    }
}
