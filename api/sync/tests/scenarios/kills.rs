//! A user changes what a killed client had just done, on a simulated computer.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use api_sync_engine::host::{Host, HostConfig};
use api_sync_engine::local::scan::is_part;
use api_sync_engine::reconcile::pair::Pair;
use api_sync_engine::reconcile::sync;
use simulator_machine::{MachineOptions, Process, SimMachine};

use super::{Person, Share};

const ROOT: &str = "/sync";

struct Computer {
    person: Person,
    machine: SimMachine,
}

impl Computer {
    fn new(share: &Share, seed: u64) -> Self {
        let person = Person::new(share);
        let world = (*person.engine().world).clone();
        let machine = SimMachine::new(world, seed, MachineOptions::default());
        machine.user().create_folders(ROOT).expect("made");
        machine.user().create_folders(person.home.path()).expect("made");
        Self { person, machine }
    }

    fn start(&mut self) -> Process {
        let (process, old) = (self.machine.start(), &self.person.host);
        let (platform, directories) = (old.platform(), old.directories().ok().cloned());
        let config = HostConfig { device: "pc".into(), platform, directories };
        self.person.host = Host::new(Arc::new(process.clone()), config);
        process
    }

    async fn sync(&mut self) {
        let process = self.start();
        let outcome = self.person.sync_with(|pair| pair.root = ROOT.into()).await.1;
        assert!(outcome.failure().is_none(), "{:?}", outcome.problems);
        process.kill();
    }

    /// Kills a round when one of `names` has arrived and the next is about to. Returns the first.
    async fn sync_until_one_of(&mut self, names: [&'static str; 2]) -> &'static str {
        let (process, count) = (self.start(), AtomicU32::new(0));
        let victim = process.clone();
        process.before_operation(move |operation| {
            let is_named = |to: &Path| names.iter().any(|name| to == Path::new(ROOT).join(name));
            if operation.target.is_some_and(is_named) && count.fetch_add(1, Ordering::SeqCst) == 1 {
                victim.kill();
            }
        });
        let pair = Pair { root: ROOT.into(), ..self.person.pair() };
        drop(sync::once(&self.person.engine(), &pair, &self.person.state()).await);
        assert!(!process.is_alive());
        names.into_iter().find(|name| self.files().contains(&(*name).to_owned())).expect("one came")
    }

    fn files(&self) -> Vec<String> {
        self.machine.user().tree(ROOT).into_keys().filter(|path| !is_part(path)).collect()
    }

    fn remove(&self, name: &str) {
        self.machine.user().remove(Path::new(ROOT).join(name)).expect("removed");
    }
}

async fn synced(names: &[&str], seed: u64) -> (Share, Computer) {
    let share = Share::new().await;
    names.iter().for_each(|name| share.write(name, name.as_bytes()));
    let mut pc = Computer::new(&share, seed);
    pc.sync().await;
    (share, pc)
}

#[track_caller]
fn assert_files(pc: &Computer, share: &Share, expected: &[&str]) {
    assert_eq!(pc.files(), expected);
    assert_eq!(Vec::from_iter(share.files().into_keys()), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_download_that_is_deleted_after_a_kill_stays_deleted_unless_the_power_fails() {
    // The seed decides whether the receipts survive the power loss.
    for (seed, loses_power) in [(1, false), (1, true), (2, true), (3, true), (4, true)] {
        let (share, mut pc) = synced(&["kept"], seed).await;
        ["a", "b"].iter().for_each(|name| share.write(name, name.as_bytes()));
        let placed = pc.sync_until_one_of(["a", "b"]).await;
        pc.remove(placed);
        if loses_power {
            pc.machine.lose_power();
        }
        pc.sync().await;
        let mut expected = vec!["a", "b", "kept"];
        expected.retain(|name| loses_power || *name != placed);
        assert_files(&pc, &share, &expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_moved_file_can_be_deleted_or_renamed_after_a_kill() {
    for is_deleted in [true, false] {
        let (share, mut pc) = synced(&["a", "b", "kept"], 1).await;
        share.rename("a", "new-a");
        share.rename("b", "new-b");
        let moved = pc.sync_until_one_of(["new-a", "new-b"]).await;
        let (id, mut expected) = (share.find(moved), vec!["kept", "new-a", "new-b"]);
        expected.retain(|name| *name != moved);
        if is_deleted {
            pc.remove(moved);
        } else {
            let [from, to] = [moved, "own"].map(|name| Path::new(ROOT).join(name));
            pc.machine.user().rename(from, to).expect("renamed");
            expected.push("own");
        }
        pc.sync().await;
        assert_files(&pc, &share, &expected);
        assert!(is_deleted || share.find("own") == id);
    }
}
