//! Saves as scripts of steps over WebDAV. Ann owns the share, and Bob is denied `pay.txt`.

mod drafts;
mod facts;
mod random_acls;
mod stand_ins;

use node_base::{Duration, Permission, PermissionSet, Role, UserId};
use raft_schema::caller::{Caller, UserCaller};
use raft_schema::command::lock::{LockCommand, NewLock};
use raft_schema::command::save::{Declaration, DeclarationStatus, NameTransfer, SaveCommand};
use raft_schema::command::sharing::SharingCommand;
use raft_schema::command::{
    Command, EntryFilter, FileDestination, ItemCommand, MaintenanceCommand, NewFile, ParentRef,
    PermissionCommand,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::item::{Body, Item, ItemId, ItemState, Trash};
use raft_schema::table::lock::{LockOrigin, LockScope, Locks};
use raft_schema::table::people::Principal;
use raft_schema::table::save::{NameHistories, RestrictionOrigins, TrashBackfills};
use raft_schema::table::sharing::LimitedRole;
use raft_schema::table::{self, Table};

use crate::fixture::follower::Tree;

struct Script {
    tree: Tree,
    caller: UserCaller,
    contents: u8,
}

impl Script {
    fn new() -> Self {
        let mut tree = Tree::new();
        tree.fixture.join(tree.fixture.share, tree.fixture.cleo, Role::Contributor);
        let mut script = Self { caller: tree.fixture.caller(tree.fixture.ann), tree, contents: 0 };
        script.run("put pay.txt; deny pay.txt; over dav");
        script
    }

    fn place(&self, path: &str) -> (ParentRef, String) {
        let (folder, name) = path.rsplit_once('/').unzip();
        let parent = folder.and_then(|it| raft_schema::table::item::folder_of(self.id(it)));
        (self.tree.place(parent), name.unwrap_or(path).replace('_', " "))
    }

    fn find(&self, path: &str) -> Option<(ItemId, Item)> {
        let (place, name) = self.place(path);
        let wanted = (place.parent, name.as_str(), ItemState::Live);
        self.tree
            .items()
            .into_iter()
            .find(|(_, it)| (it.parent, it.name.as_str(), it.state) == wanted)
    }

    fn id(&self, path: &str) -> ItemId {
        self.find(path).unwrap_or_else(|| panic!("no {path}")).0
    }

    fn apply(&mut self, command: Command) -> Outcome {
        self.tree.fixture.run_as(Caller::User(self.caller.clone()), command)
    }

    fn deny(&self, path: &str, user: UserId, permissions: PermissionSet) -> Command {
        Command::Permission(PermissionCommand::AddEntry {
            target: Target::Item(self.id(path)),
            trustee: Trustee::User(user),
            effect: Effect::Deny,
            permissions,
            applies_to: AppliesTo::ThisAndChildren,
        })
    }

    fn command(&mut self, words: &[&str]) -> Command {
        let last = words[words.len() - 1];
        let ((place, name), occupant) = (self.place(last), self.find(last).map(|(id, _)| id));
        let (bob, cleo) = (self.tree.fixture.bob, self.tree.fixture.cleo);
        match (words[0], occupant) {
            ("put" | "put-again", _) => {
                self.contents += u8::from(words[0] == "put");
                let destination = match occupant {
                    Some(ItemId::File(file)) => FileDestination::Replace { file, base: None },
                    _ => FileDestination::New { place, name },
                };
                let mut content = self.tree.content(self.contents);
                content.checksum = Some(content.chunks[0].hash);
                Command::Item(ItemCommand::CommitFile { file: NewFile { destination, content } })
            }
            ("mv" | "cp", replaces) => {
                let (item, is_move) = (self.id(words[1]), words[0] == "mv");
                let transfer = NameTransfer { item, to: place, name, replaces, is_move };
                Command::Save(SaveCommand::TransferByName { transfer })
            }
            ("mv-by-id", None) => Command::Item(ItemCommand::Move {
                item: self.id(words[1]),
                to: place,
                name: Some(name),
            }),
            ("mkdir", None) => Command::Item(ItemCommand::CreateFolder { place, name }),
            ("reserve", None) => Command::Save(SaveCommand::ReserveName { folder: place, name }),
            ("rm", Some(ItemId::File(file))) => Command::Save(SaveCommand::DeleteByName { file }),
            ("rm" | "rm-by-id", Some(item)) => Command::Item(ItemCommand::Delete { item }),
            ("deny", _) => self.deny(last, bob, PermissionSet::ALL),
            ("deny-cleo-delete", _) => self.deny(last, cleo, Permission::Delete.into()),
            ("make-cleo-editor", _) => Command::Sharing(SharingCommand::SetLimitedRole {
                target: Target::Share(place.share),
                principal: Principal::User(cleo),
                role: LimitedRole::Editor,
                expires_at: None,
            }),
            ("lift", Some(item)) => {
                let which = EntryFilter::Of(Trustee::User(bob), Effect::Deny);
                Command::Permission(PermissionCommand::RemoveEntries {
                    target: Target::Item(item),
                    which,
                })
            }
            _ => panic!("cannot {words:?}"),
        }
    }

    fn run(&mut self, steps: &str) {
        for step in steps.split("; ") {
            match *step.split(' ').collect::<Vec<_>>() {
                ["over", surface] => self.caller.knows_only_paths = surface == "dav",
                ["with", program] => self.caller.user_agent = Some(format!("{program}/v1")),
                ["level", level] => {
                    let tables = &mut self.tree.fixture.tables;
                    table::put::<ActiveLevels>(tables, &(), &level.parse().unwrap()).unwrap();
                }
                ["as", "cleo"] => self.caller.user = self.tree.fixture.cleo,
                ["as", "bob"] => self.caller.user = self.tree.fixture.bob,
                ["as", device] => self.caller.service_account = Some(device.to_owned()),
                ["wait", seconds] => {
                    self.tree.fixture.pass(Duration::from_secs(seconds.parse().unwrap()));
                    for upkeep in [
                        MaintenanceCommand::Expire { limit: 100 },
                        MaintenanceCommand::Release { limit: 100 },
                    ] {
                        self.tree.fixture.run_node(Command::Maintenance(upkeep)).unwrap();
                    }
                }
                ref words => {
                    let command = self.command(words);
                    self.apply(command)
                        .unwrap_or_else(|error| panic!("{steps}: {step}: {error:?}"));
                }
            }
        }
        self.tree.check();
    }

    fn declare(&mut self, path: &str, predecessor: Option<ItemId>) -> DeclarationStatus {
        let (ParentRef { share, parent }, name) = self.place(path);
        let declarations = vec![Declaration { parent, name, predecessor }];
        match self.apply(Command::Save(SaveCommand::DeclarePredecessors { share, declarations })) {
            Ok(CommandOutput::Declarations(statuses)) => statuses[0],
            other => panic!("{other:?}"),
        }
    }

    /// Returns the names of the files that a user can read, the trash included.
    fn readable(&self, user: UserId) -> String {
        let mut items = self.tree.items();
        items.retain(|(id, item)| {
            item.body != Body::Folder
                && self.tree.fixture.mask(user, Some(*id)).contains(Permission::Read)
        });
        items.iter().map(|(_, item)| item.name.as_str()).collect::<Vec<_>>().join(" ")
    }

    fn count<T: Table>(&self) -> usize {
        table::all::<T>(&self.tree.fixture.tables, &()).unwrap().len()
    }
}

/// `version` is the document's at `pay.txt`, or 0 if it is not there. `open` is what Bob can read.
fn check(steps: &str, version: u32, open: &str) -> Script {
    let mut script = Script::new();
    let document = script.id("pay.txt");
    script.run(steps);
    let found = match script.find("pay.txt") {
        Some((id, Item { body: Body::File(file), .. })) if id == document => file.version,
        _ => 0,
    };
    assert_eq!(
        (found, script.readable(script.tree.fixture.bob).as_str()),
        (version, open),
        "{steps}"
    );
    script
}

#[test]
fn only_an_update_that_rclone_withdraws_and_repeats_keeps_the_document() {
    for (steps, version) in [
        ("with rclone; put pay.txt; rm pay.txt; put pay.txt", 3),
        ("with rclone; put pay.txt; wait 9; rm pay.txt; wait 590; put pay.txt", 3),
        ("with rclone; put pay.txt; wait 11; rm pay.txt; put pay.txt", 0),
        ("with rclone; put pay.txt; rm pay.txt; wait 601; put pay.txt", 0),
        ("with rclone; rm pay.txt; put pay.txt", 0),
        ("with rclone; put pay.txt; as cleo; rm pay.txt; put pay.txt", 0),
        ("with rclone; put pay.txt; rm pay.txt; as laptop; put pay.txt", 0),
        ("with davfs2; put pay.txt; rm pay.txt; put pay.txt", 0),
        ("level 6; with rclone; put pay.txt; rm pay.txt; put pay.txt", 0),
    ] {
        check(steps, version, "");
    }
}

#[test]
fn a_recognized_save_keeps_the_document() {
    for save in [
        "put draft; mv draft pay.txt",
        "put ~WRD0.tmp; mv pay.txt ~WRL1.tmp; mv ~WRD0.tmp pay.txt; rm ~WRL1.tmp",
        "put sedAb12Cd; mv pay.txt pay.txt.bak; mv sedAb12Cd pay.txt",
        "put .draft; rm pay.txt; mv .draft pay.txt",
        "put pay.txt.new; mv pay.txt.new pay.txt",
        "mv pay.txt pay.txt~; put pay.txt; rm pay.txt~",
        "mv pay.txt pay.txt~; rm pay.txt~; put pay.txt",
        "mv pay.txt pay.txt~; reserve pay.txt; put pay.txt",
        "mv pay.txt pay.txt.old; cp pay.txt.old pay.txt; put pay.txt",
        "reserve sedAb12Cd; mv sedAb12Cd pay.txt; put pay.txt",
        "cp pay.txt pay.bak; put pay.txt",
        "mkdir a.sb-1; put a.sb-1/new; mv pay.txt a.sb-1/pay.txt; mv a.sb-1/new pay.txt; rm a.sb-1",
    ] {
        check(&format!("{save}; {save}"), 3, "");
        check(&format!("as cleo; {save}"), 2, "");
    }
    let word = "put 0.tmp; mv pay.txt 1.tmp; mv 0.tmp pay.txt; rm 1.tmp";
    check(&format!("deny-cleo-delete pay.txt; as cleo; {word}"), 2, "");
}

#[test]
fn an_editor_saves_without_the_right_to_delete() {
    let macos = "mkdir a.sb-1; put a.sb-1/new";
    for (save, live) in [
        ("put draft; mv draft pay.txt", 1),
        ("put pay.txt.Xk2p9Q; mv pay.txt.Xk2p9Q pay.txt", 1),
        ("put 4913; rm 4913; mv pay.txt pay.txt~; put pay.txt; rm pay.txt~", 1),
        ("mv pay.txt pay.txt.old; put pay.txt; rm pay.txt.old", 1),
        ("mv pay.txt pay.txt~; put pay.txt; wait 90000", 2),
        ("MACOS; mv pay.txt a.sb-1/old; mv a.sb-1/new pay.txt; rm a.sb-1", 1),
        ("MACOS; mv pay.txt a.sb-2; mv a.sb-1/new pay.txt; rm a.sb-2; rm a.sb-1", 1),
    ] {
        let steps = format!("make-cleo-editor; as cleo; {save}; {save}").replace("MACOS", macos);
        // Vim's probe holds nothing of the document, so it is not restricted.
        let open = if save.contains("4913") { "4913 4913" } else { "" };
        let items = check(&steps, 3, open).tree.items();
        let left = items.iter().filter(|(_, it)| (it.parent, it.state) == (None, ItemState::Live));
        assert_eq!(left.count(), live, "{save}");
    }
}

#[test]
fn the_steps_of_a_save_let_an_editor_remove_no_document() {
    for (steps, refused) in [
        ("as cleo; put draft", "rm pay.txt"),
        ("as cleo; put draft", "rm draft"),
        ("put other; wait 5; as cleo", "mv other pay.txt"),
        ("as cleo; put other; wait 90000", "mv other pay.txt"),
        ("as cleo; mv pay.txt pay.txt~", "rm pay.txt~"),
        ("mkdir a; put a/x; as cleo; mv a a.sb-1", "rm a.sb-1/x"),
        ("as cleo; mkdir a.sb-1; as bob; put a.sb-1/x; as cleo", "rm a.sb-1"),
        ("as cleo; mkdir a", "mv pay.txt a/pay.txt~"),
        // Bob could read the document in the older backup.
        ("put x; mv-by-id x pay.bak; as cleo", "mv pay.txt pay.bak"),
    ] {
        let mut script = Script::new();
        script.run(&format!("make-cleo-editor; {steps}"));
        let command = script.command(&refused.split(' ').collect::<Vec<_>>());
        assert_eq!(script.apply(command), Err(Refusal::PermissionDenied), "{steps}");
    }
    let mut script = Script::new();
    let document = script.id("pay.txt");
    script.run("make-cleo-editor; as cleo; mkdir a.sb-1; mv pay.txt a.sb-1/old; rm a.sb-1");
    let (_, item) = script.tree.items().into_iter().find(|(id, _)| *id == document).unwrap();
    assert_eq!((item.parent, item.state), (None, ItemState::Live));
}

#[test]
fn a_restricted_file_that_is_moved_over_an_open_one_replaces_it() {
    for steps in ["mv pay.txt open.txt", "rm open.txt; mv pay.txt open.txt", "mv hr/x open.txt"] {
        let mut script = Script::new();
        script.run("put open.txt; mkdir hr; deny hr; put hr/x");
        let open = script.id("open.txt");
        script.run(steps);
        assert_ne!(script.id("open.txt"), open, "{steps}");
        let fixture = &script.tree.fixture;
        assert!(fixture.mask(fixture.bob, Some(script.id("open.txt"))).is_empty(), "{steps}");
    }
}

#[test]
fn restrictions_do_not_spread_to_unrelated_files() {
    check("rm pay.txt; as bob; put pay.txt", 0, "pay.txt");
    check("cp pay.txt copy.txt", 1, "copy.txt");
    check("put other; rm pay.txt; mv-by-id other pay.txt", 0, "pay.txt");
    let word = |name| format!("put 0.tmp; mv {name} 1.tmp; mv 0.tmp {name}; rm 1.tmp");
    check(&format!("put a.txt; {}; {}", word("pay.txt"), word("a.txt")), 2, "a.txt 1.tmp");
    let sed = "mv pay.txt pay.txt.bak; put pay.txt";
    check(&format!("{sed}; lift pay.txt; {sed}"), 3, "pay.txt pay.txt.bak");
    check("put a; put new; mv new pay.txt; put new; mv new a", 2, "a new");
}

#[test]
fn only_a_new_temporary_file_is_purged() {
    for (steps, trashed) in [
        ("put a.tmp; mv a.tmp pay.txt", 0),
        ("put a.tmp; wait 601; mv a.tmp pay.txt", 1),
        ("put a.tmp; wait 5; as cleo; mv a.tmp pay.txt", 1),
        ("put a.txt; mv a.txt pay.txt", 1),
    ] {
        let mut script = Script::new();
        script.run(steps);
        assert_eq!(script.count::<Trash>(), trashed, "{steps}");
    }
}

#[test]
fn a_lock_survives_a_save_that_deletes_the_document() {
    let mut script = Script::new();
    let (scope, origin) = (LockScope::Exclusive, LockOrigin::Manual);
    let lock = NewLock { scope, deep: false, origin, owner: String::new(), timeout_seconds: 900 };
    let target = Target::Item(script.id("pay.txt"));
    script.apply(Command::Lock(LockCommand::Acquire { target, lock })).unwrap();
    script.run("put draft; rm pay.txt; mv draft pay.txt");
    assert_eq!(script.count::<Locks>(), 1);
}

#[test]
fn a_declared_predecessor_restricts_the_callers_next_write() {
    let mut script = Script::new();
    script.run("put old; put open; deny-cleo-delete open; put plain; as cleo");
    let (document, bob) = (Some(script.id("pay.txt")), script.tree.fixture.bob);
    for (name, predecessor, status) in [
        ("new", document, DeclarationStatus::Restricted),
        ("old", document, DeclarationStatus::Restricted),
        ("bobs", document, DeclarationStatus::Restricted),
        ("private", None, DeclarationStatus::Restricted),
        ("open", document, DeclarationStatus::Rejected),
        ("a:b", document, DeclarationStatus::Rejected),
        ("x", Some(script.id("plain")), DeclarationStatus::Open),
    ] {
        assert_eq!(script.declare(name, predecessor), status, "{name}");
    }
    script.run("put new; put private; as bob; put bobs");
    assert_eq!(script.declare("y", document), DeclarationStatus::Unknown);
    assert_eq!(script.readable(bob), "open plain bobs");
    assert_eq!(script.readable(script.tree.fixture.ann), "pay.txt old open plain new bobs");
}

#[test]
fn the_history_of_names_ends_with_the_trash() {
    let mut script = Script::new();
    script.run("mv pay.txt pay.txt~; put pay.txt; rm pay.txt~; rm pay.txt");
    assert_eq!((script.count::<NameHistories>(), script.count::<RestrictionOrigins>()), (4, 1));
    script.run("wait 40000000; wait 90000");
    assert_eq!((script.count::<NameHistories>(), script.count::<RestrictionOrigins>()), (0, 0));
}

#[test]
fn level_2_carries_nothing_over_and_its_trash_counts_afterwards() {
    let mut script = Script::new();
    script.run("over rest; level 2; put pay.txt~; rm-by-id pay.txt");
    assert_eq!(script.count::<NameHistories>(), 0);
    let tables = &mut script.tree.fixture.tables;
    let first = table::some::<Trash>(tables, &(), 1).unwrap()[0];
    table::put::<ActiveLevels>(tables, &(), &3).unwrap();
    table::put::<TrashBackfills>(tables, &(), &first).unwrap();
    script.run("wait 1; put pay.txt");
    assert_eq!(script.readable(script.tree.fixture.bob), "pay.txt~");
}
