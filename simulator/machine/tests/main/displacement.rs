//! C2: replacing, trashing or evicting a file loses no write, whenever the user acts and whenever
//! the client dies.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use api_sync_engine::Host;
use api_sync_engine::local::disk::{FileStat, Part};
use api_sync_engine::local::scan;
use api_sync_engine::local::trash::Trash;
use node_base::Timestamp;
use node_world::World;
use simulator_machine::{HeldFile, MachineOptions, SimMachine, User};

use crate::{ROOT, machine, macos, start, windows};

const FILE: &str = "/sync/a.txt";

type Removal = fn(&Host, FileStat) -> io::Result<bool>;
type Edit = fn(&User) -> io::Result<Option<HeldFile>>;

const REMOVALS: [Removal; 3] = [
    |host, seen| {
        let part = Part::claim(host, &Path::new(ROOT).join(scan::part_name(FILE, "2")), true)?;
        part.write_at(b"theirs", 0)?;
        part.take_place(FILE.as_ref(), Some(seen))
    },
    |host, seen| {
        let trash = Trash::new(host, "/trash".as_ref(), ROOT.as_ref(), Timestamp::from_millis(0));
        Ok(trash.put_unchanged(FILE.as_ref(), "a.txt", seen)?.is_some())
    },
    |host, seen| host.remove_unchanged(FILE.as_ref(), seen),
];

const EDITS: [Edit; 3] = [
    |user| user.write(FILE, b"mine").map(|()| None),
    |user| user.save(FILE, b"mine").map(|()| None),
    |user| user.hold(FILE).map(Some),
];

fn with_file(world: &World, options: MachineOptions) -> (SimMachine, FileStat) {
    let machine = machine(world, options);
    machine.user().write(FILE, b"base").unwrap();
    // Where there are placeholders, the client cannot read the file.
    assert_eq!(machine.user().evict(FILE).is_ok(), options.has_placeholders);
    let seen = start(&machine, options).1.seen(FILE.as_ref()).unwrap();
    (machine, seen)
}

/// The user edits before operation `edit_at`, and the client dies after `changes` changes. Returns
/// whether the client got as far as the edit, and whether it survived.
fn check(
    world: &World,
    (options, removal, edit): (MachineOptions, Removal, Edit),
    edit_at: u64,
    changes: u64,
) -> (bool, bool) {
    let (machine, seen) = with_file(world, options);
    let ((process, host), user) = (start(&machine, options), machine.user());
    let (edited, count) = (Arc::new(Mutex::new(None)), AtomicU64::new(0));
    let (result, editor) = (Arc::clone(&edited), user.clone());
    process.before_operation(move |_| {
        if count.fetch_add(1, Ordering::Relaxed) == edit_at {
            *result.lock().unwrap() = Some(edit(&editor));
        }
    });
    process.kill_after_changes(changes, ROOT);
    let is_done = removal(&host, seen).unwrap_or(false);
    let survived = process.is_alive();
    process.kill();
    // A part that becomes a conflict copy leaves that copy's marker for the next pass.
    let passes = (0..2).flat_map(|_| user.tree(ROOT).into_keys());
    for part in passes.filter(|name| scan::is_part(name)) {
        assert!(!(is_done && survived), "{part} was left behind");
        start(&machine, options).1.clear_part(&Path::new(ROOT).join(part)).unwrap();
    }

    let edited = edited.lock().unwrap().take();
    if let Some(Ok(Some(held))) = &edited {
        held.append(b"mine").unwrap();
    }
    let tree = user.tree(ROOT);
    let case = format!("edit at {edit_at}, kill after {changes}: {tree:?}");
    assert!(!tree.keys().any(|name| scan::is_part(name)), "{case}");
    let is_kept = tree.values().flatten().any(|bytes| bytes.ends_with(b"mine"));
    assert_eq!(is_kept, matches!(edited, Some(Ok(_))), "{case}");
    assert!(tree.keys().all(|name| name == "a.txt") || is_kept && !survived, "a copy: {case}");
    assert!(is_done || is_kept || !survived, "{case}");
    (edited.is_some(), survived)
}

#[test]
fn an_edit_at_any_step_survives_a_kill_at_any_step() {
    simulator_world::run(1, async |world| {
        let lockless = MachineOptions { lacks_locks: true, ..macos() };
        for options in [MachineOptions::default(), windows(), macos(), lockless] {
            for case in REMOVALS.into_iter().flat_map(|it| EDITS.map(|edit| (options, it, edit))) {
                let (mut edit_at, mut changes) = (0, 0);
                loop {
                    match check(&world, case, edit_at, changes) {
                        (true, _) => edit_at += 1,
                        (false, false) => (edit_at, changes) = (0, changes + 1),
                        (false, true) => break,
                    }
                }
            }
        }
    });
}

#[test]
fn a_file_is_busy_until_its_writer_closes_it() {
    simulator_world::run(1, async |world| {
        for options in [MachineOptions::default(), windows(), macos()] {
            for removal in REMOVALS {
                let (machine, seen) = with_file(&world, options);
                let (held, host) = (machine.user().hold(FILE).unwrap(), start(&machine, options).1);
                assert_eq!(removal(&host, seen).unwrap_err().kind(), ErrorKind::ResourceBusy);
                drop(held);
                assert!(removal(&host, seen).unwrap());
                assert_ne!(machine.user().read(FILE).unwrap_or_default(), b"base");
            }
        }
    });
}

#[test]
fn a_writer_that_the_quick_test_misses_keeps_its_file() {
    simulator_world::run(1, async |world| {
        for removal in REMOVALS {
            let (machine, seen) = with_file(&world, macos());
            let host = start(&machine, macos()).1;
            assert!(!host.files().has_known_writer(FILE.as_ref()));
            let held = machine.user().hold(FILE).unwrap();
            assert!(!removal(&host, seen).unwrap());
            assert_eq!(held.path(), Some(FILE.into()));
        }
    });
}
