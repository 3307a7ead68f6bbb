//! The faults that a real machine cannot be asked to show.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use api_sync_engine::host::{FileSystem, LockMode, OpenMode, RenameMode, WatchEventKind};
use simulator_machine::{MachineOptions, SimMachine, WatchFaults};

const WRITE: OpenMode = OpenMode::Write { private: false, must_be_new: false };

fn on_machine(options: MachineOptions, test: fn(SimMachine)) {
    simulator_world::run(1, async move |world| test(SimMachine::new(world, 1, options)));
}

#[test]
fn a_replacement_survives_power_loss_only_as_far_as_it_was_synced() {
    simulator_world::run(1, async |world| {
        let replace = |seed, syncs| {
            let options = MachineOptions { reuses_inodes: true, ..MachineOptions::default() };
            let machine = SimMachine::new(world.clone(), seed, options);
            let (user, process) = (machine.user(), machine.start());
            user.write("/a", b"old").unwrap();
            let part = process.open(Path::new("/part"), WRITE).unwrap();
            part.write_at(b"new", 0).unwrap();
            if syncs > 0 {
                part.sync().unwrap();
            }
            process.rename(Path::new("/part"), Path::new("/a"), RenameMode::Replace).unwrap();
            if syncs > 1 {
                process.sync_folder(Path::new("/")).unwrap();
            }
            machine.lose_power();
            user.write("/b", b"").unwrap();
            assert_ne!(user.inode("/a"), user.inode("/b"));
            String::from_utf8(user.read("/a").unwrap()).unwrap()
        };
        for (syncs, expected) in [(0, &["", "new", "old"][..]), (1, &["new", "old"]), (2, &["new"])]
        {
            let outcomes = || Vec::from_iter((0..60).map(|seed| replace(seed, syncs)));
            assert_eq!(outcomes(), outcomes());
            assert_eq!(Vec::from_iter(BTreeSet::from_iter(outcomes())), expected);
        }
    });
}

#[test]
fn a_killed_process_changes_nothing_and_loses_its_locks() {
    on_machine(MachineOptions::default(), |machine| {
        let (user, process, path) = (machine.user(), machine.start(), Path::new("/a"));
        let file = process.open(path, WRITE).unwrap();
        process.on_death(move || user.write("/dead", b"").unwrap());
        process.kill_after_changes(1, path);
        file.lock(LockMode::TryExclusive).unwrap();
        process.create_folder(Path::new("/elsewhere")).unwrap();
        file.write_at(b"1", 0).unwrap();
        assert!(file.write_at(b"2", 0).is_err() && process.remove_file(path).is_err());
        assert_eq!(machine.user().read(path).unwrap(), b"1");
        assert!(machine.user().exists("/dead"));
        machine.start().open(path, WRITE).unwrap().lock(LockMode::TryExclusive).unwrap();
    });
}

#[test]
fn a_new_file_can_have_the_metadata_of_a_deleted_one() {
    let time_step = Duration::from_secs(1);
    on_machine(
        MachineOptions { reuses_inodes: true, time_step, ..Default::default() },
        |machine| {
            let (user, stat) =
                (machine.user(), |path| machine.start().stat(Path::new(path)).unwrap());
            user.write("/a", b"1").unwrap();
            let old = stat("/a");
            user.remove("/a").unwrap();
            user.write("/b", b"2").unwrap();
            assert_eq!(stat("/b"), old);
        },
    );
}

#[test]
fn windows_locks_a_held_file_and_its_folders() {
    on_machine(
        MachineOptions { is_windows: true, folds_case: true, ..Default::default() },
        |machine| {
            let user = machine.user();
            user.create_folders("/d").unwrap();
            user.write("/d/a", b"").unwrap();
            let held = user.hold("/D/A").unwrap();
            assert!(user.save("/d/a", b"x").is_err() && user.rename("/d", "/e").is_err());
            drop(held);
            user.rename("/d", "/D").unwrap();
            assert_eq!(Vec::from_iter(user.tree("/").into_keys()), ["D", "D/a"]);
        },
    );
}

#[test]
fn a_full_disk_refuses_only_growth() {
    on_machine(MachineOptions::default(), |machine| {
        machine.set_free_bytes(Some(2));
        let file = machine.start().open(Path::new("/a"), WRITE).unwrap();
        file.write_at(b"12", 0).unwrap();
        assert_eq!(file.write_at(b"3", 2).unwrap_err().kind(), ErrorKind::StorageFull);
        file.write_at(b"3", 1).unwrap();
    });
}

#[test]
fn events_are_lost_with_or_without_notice() {
    on_machine(MachineOptions::default(), |machine| {
        let source = machine.start().events().unwrap();
        source.watch(Path::new("/")).unwrap();
        for (overflow, expected) in [(1.0, &[WatchEventKind::Overflow][..]), (0.0, &[])] {
            machine.set_watch_faults(WatchFaults { overflow, silent_loss: 1.0 });
            machine.user().write("/a", b"1").unwrap();
            assert_eq!(Vec::from_iter(source.drain().iter().map(|it| it.kind)), expected);
        }
    });
}
