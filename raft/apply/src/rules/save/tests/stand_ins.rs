//! The restore of a folder that a sync client has created again.

use node_base::Permission;
use raft_schema::command::{Command, ItemCommand};
use raft_schema::table::item::{ItemId, ItemState};

use super::Script;

/// Deletes `d`, which has `a` and `e/b`, after `before`. Then Cleo creates the `declared` folders
/// in the place of the deleted ones and runs `meanwhile`. Then Ann restores `d`.
fn restored(before: &str, declared: &[&str], meanwhile: &str) -> (Script, ItemId) {
    let mut script = Script::new();
    script.run("over rest; rm-by-id pay.txt; mkdir d; put d/a; mkdir d/e; put d/e/b");
    script.run(before);
    let (item, ids) = (script.id("d"), Vec::from_iter(declared.iter().map(|it| script.id(it))));
    script.run("rm d; as cleo");
    for (path, id) in declared.iter().zip(ids) {
        script.declare(path, Some(id));
        script.run(&format!("mkdir {path}"));
    }
    script.run(meanwhile);
    script.caller.user = script.tree.fixture.ann;
    script.apply(Command::Item(ItemCommand::Restore { item })).expect("it is restored");
    script.run("wait 1");
    (script, item)
}

/// Returns the paths of the files, with `!` after those in the trash.
fn files(script: &Script) -> String {
    let items = script.tree.items();
    let find = |id| items.iter().find(|it| it.0 == ItemId::Folder(id)).map(|it| &it.1);
    let files = items.iter().filter(|it| matches!(it.0, ItemId::File(_)) && it.1.parent.is_some());
    let mut paths = Vec::from_iter(files.map(|(_, file)| {
        let chain = std::iter::successors(Some(file), |it| find(it.parent?));
        let mut names = Vec::from_iter(chain.map(|it| it.name.as_str()));
        names.reverse();
        names.join("/") + if file.state == ItemState::Live { "" } else { "!" }
    }));
    paths.sort();
    paths.join(", ")
}

#[test]
fn a_restored_folder_takes_the_contents_and_the_name_of_its_stand_in() {
    let (both, top) = (&["d", "d/e"][..], &["d"][..]);
    for (before, declared, meanwhile, expected) in [
        ("wait 1", both, "put d/c; put d/e/f", "d/a, d/c, d/e/b, d/e/f"),
        ("deny d", both, "put d/c; put d/e/f", "d/a, d/c, d/e/b, d/e/f"),
        ("deny d/e", both, "put d/e/f", "d/a, d/e/b, d/e/f"),
        ("wait 1", top, "put d/a", "d/a, d/a (restored), d/e/b"),
        ("wait 1", top, "mkdir d/e; put d/e/f", "d/a, d/e (restored)/b, d/e/f"),
        ("wait 1", top, "put d/c; rm-by-id d/c", "d/a, d/c!, d/e/b"),
    ] {
        let (script, id) = restored(before, declared, meanwhile);
        assert_eq!((files(&script).as_str(), script.id("d")), (expected, id), "{meanwhile}");
        let folders = script.tree.items().into_iter().filter(|it| it.1.name.as_str() == "d");
        assert_eq!(folders.count(), 1, "{meanwhile}: the stand-in is gone");
        if let Some((file, _)) = script.find("d/e/f") {
            let mask = script.tree.fixture.mask(script.tree.fixture.bob, Some(file));
            assert_eq!(mask.contains(Permission::Read), !before.starts_with("deny"), "{before}");
        }
    }
}

#[test]
fn a_namesake_and_a_stand_in_with_other_permissions_stay_apart() {
    for (before, declared, meanwhile) in [
        ("wait 1", &[][..], "mkdir d; put d/c"),
        ("deny d", &[], "over dav; mkdir d; put d/c"),
        ("wait 1", &["d"], "put d/c; deny d"),
        ("deny d", &["d"], "put d/c; lift d"),
        ("level 6", &["d"], "put d/c"),
    ] {
        let (script, _) = restored(before, declared, meanwhile);
        assert_eq!(
            files(&script),
            "d (restored)/a, d (restored)/e/b, d/c",
            "{before}: {meanwhile}"
        );
    }
}
