//! The local trash on a simulated disk that fills up, against a real node.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_engine::folder::{
    Report, SkipCause, SyncState, TrashUsage, describe, empty_local_trash, measure_local_trash,
};
use api_sync_engine::host::{Host, HostConfig};
use api_sync_engine::local::scan::is_part;
use api_sync_engine::local::trash::Trash;
use api_sync_engine::reconcile::pair::Pair;
use api_sync_engine::reconcile::sync;
use simulator_machine::{MachineOptions, SimMachine};

use super::{Person, Share, noise};

const ROOT: &str = "/sync";
const SIZE: usize = 300_000;

struct Computer {
    person: Person,
    machine: SimMachine,
    /// The folder with all trashes.
    trashes: PathBuf,
}

impl Computer {
    fn new(share: &Share) -> Self {
        let (mut person, options) = (Person::new(share), MachineOptions::default());
        let machine = SimMachine::new((*person.engine().world).clone(), 1, options);
        let directories = person.host.directories().ok().cloned();
        let trashes = directories.as_ref().expect("a home").state.join("trash");
        machine.user().create_folders(ROOT).expect("made");
        machine.user().create_folders(person.home.path()).expect("made");
        let config = HostConfig { device: "pc".into(), platform: options.platform(), directories };
        person.host = Host::new(Arc::new(machine.start()), config);
        Self { person, machine, trashes }
    }

    /// Runs a round with the trash of this name, and `free` bytes once the state is open.
    async fn sync(&self, trash: &str, free: Option<usize>) -> Report {
        self.machine.set_free_bytes(None);
        let pair =
            Pair { root: ROOT.into(), trash: self.trashes.join(trash), ..self.person.pair() };
        let (engine, state) = (self.person.engine(), self.person.state());
        self.machine.set_free_bytes(free.map(|free| free as u64));
        let outcome = sync::once(&engine, &pair, &state).await.expect("it runs");
        self.machine.set_free_bytes(None);
        let mut report = Report::default();
        describe::outcome(&mut report, &pair, &outcome);
        report
    }

    /// Returns the paths of the files below a folder, ordered by their names.
    fn files(&self, top: impl AsRef<Path>) -> Vec<PathBuf> {
        let files = self.machine.user().tree(&top).into_iter().filter(|it| it.1.is_some());
        let mut paths = Vec::from_iter(files.map(|it| top.as_ref().join(it.0)));
        paths.sort_by(|a, b| a.file_name().cmp(&b.file_name()));
        paths
    }

    fn names(&self, top: impl AsRef<Path>) -> Vec<String> {
        let name = |path: &PathBuf| path.file_name().expect("a name").to_string_lossy().into();
        self.files(top).iter().map(name).filter(|name: &String| !is_part(name)).collect()
    }
}

/// Syncs these files, and then their deletion. `kept` stays.
async fn with_trashed(names: &[&str], seed: u64, trash: &str) -> (Share, Computer) {
    let share = Share::new().await;
    share.write("kept", b"kept");
    names.iter().zip(seed..).for_each(|(name, seed)| share.write(name, &noise(seed, SIZE)));
    let pc = Computer::new(&share);
    pc.sync(trash, None).await;
    names.iter().for_each(|name| share.delete(name));
    pc.sync(trash, None).await;
    assert_eq!(pc.names(&pc.trashes), names);
    (share, pc)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_folders_trash_gives_up_only_what_a_download_needs() {
    let (share, pc) = with_trashed(&["a", "b", "c"], 61_000, "other").await;
    share.write("new", &noise(61_010, SIZE));
    assert_eq!(pc.sync("own", Some(SIZE / 2)).await.skipped, []);
    assert_eq!(pc.names(ROOT), ["kept", "new"]);
    assert_eq!(pc.names(&pc.trashes).len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_cannot_fit_is_listed_and_costs_neither_the_trash_nor_other_files() {
    let (share, pc) = with_trashed(&["a"], 61_100, "own").await;
    share.write("large", &noise(61_110, 4 * SIZE));
    share.write("small", b"small");
    let report = pc.sync("own", Some(2 * SIZE)).await;
    let listed = Vec::from_iter(report.skipped.iter().map(|it| (it.path.as_str(), it.cause)));
    assert_eq!(listed, [("large", SkipCause::DiskFull)]);
    assert!(report.state == SyncState::UpToDate && !SkipCause::DiskFull.can_ignore());
    assert_eq!(pc.names(ROOT), ["kept", "small"]);
    assert_eq!(pc.names(&pc.trashes), ["a"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_may_exist_nowhere_else_stays_until_the_user_empties_the_trash() {
    let (share, pc) = with_trashed(&["edited", "sent"], 61_200, "own").await;
    let (host, user) = (&pc.person.host, pc.machine.user());
    user.write(&pc.files(&pc.trashes)[0], &noise(61_210, SIZE)).expect("written");
    user.write("/unsent", &noise(61_211, SIZE)).expect("written");
    let now = pc.person.engine().world.wall();
    let trash = Trash::new(host, &pc.trashes.join("own"), Path::new(ROOT), now);
    trash.put(Path::new("/unsent"), "unsent").expect("trashed");
    share.write("new", &noise(61_212, 2 * SIZE));
    let report = pc.sync("own", Some(SIZE / 2)).await;
    assert_eq!(report.skipped[0].cause, SkipCause::DiskFull);
    assert_eq!(pc.names(&pc.trashes), ["edited", "unsent"]);

    let usage = measure_local_trash(host, None).expect("measured");
    assert_eq!((usage.files, usage.bytes), (2, 2 * SIZE as u64));
    assert!(usage.unconfirmed_files > 0);
    empty_local_trash(host, None).expect("emptied");
    assert_eq!(measure_local_trash(host, None).expect("measured"), TrashUsage::default());
    assert_eq!(pc.names(ROOT), ["kept"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_files_of_a_lost_share_do_not_give_way() {
    let (share, pc) = with_trashed(&["a"], 61_300, "removed").await;
    share.write("new", &noise(61_310, SIZE));
    assert_eq!(pc.sync("own", Some(SIZE / 2)).await.skipped[0].cause, SkipCause::DiskFull);
    assert_eq!(pc.names(&pc.trashes), ["a"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_trash_holds_no_more_than_it_leaves_free() {
    let (share, names) = (Share::new().await, ["a", "b", "c", "d"]);
    share.write("kept", b"kept");
    names.iter().zip(61_400..).for_each(|(name, seed)| share.write(name, &noise(seed, SIZE)));
    let pc = Computer::new(&share);
    pc.sync("own", None).await;
    names.iter().for_each(|name| share.delete(name));
    pc.sync("own", Some(SIZE)).await;
    assert_eq!(pc.names(&pc.trashes).len(), 2);
}
