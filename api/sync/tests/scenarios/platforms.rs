//! `sync`, `get` and `put` on simulated volumes of macOS and Windows, against a real node.

use std::sync::Arc;

use api_sync_engine::copy;
use api_sync_engine::failure::Failure;
use api_sync_engine::host::{Host, HostConfig};
use api_sync_engine::place::{Ahead, Place};
use api_sync_engine::reconcile::outcome::Outcome;
use simulator_machine::{MachineOptions, SimMachine, TimeLimits, User};

use super::{Person, Share, noise};

const ROOT: &str = "/sync";

fn macos() -> MachineOptions {
    let apfs = MachineOptions { folds_case: true, folds_fully: true, ..Default::default() };
    MachineOptions { is_macos: true, has_placeholders: true, ..apfs }
}

fn windows() -> MachineOptions {
    MachineOptions { is_windows: true, folds_case: true, ..Default::default() }
}

struct Computer {
    person: Person,
    user: User,
    share_id: String,
}

impl Computer {
    fn new(share: &Share, options: MachineOptions) -> Self {
        let mut person = Person::new(share);
        let machine = SimMachine::new((*person.engine().world).clone(), 1, options);
        let (user, directories) = (machine.user(), person.host.directories().ok().cloned());
        user.create_folders(ROOT).expect("made");
        user.create_folders(person.home.path()).expect("made");
        let config = HostConfig { device: "pc".into(), platform: options.platform(), directories };
        person.host = Host::new(Arc::new(machine.start()), config);
        Self { person, user, share_id: share.id.clone() }
    }

    fn write(&self, path: &str, bytes: &[u8]) {
        let path = std::path::Path::new(ROOT).join(path);
        self.user.create_folders(path.parent().expect("below the root")).expect("made");
        self.user.write(path, bytes).expect("written");
    }

    fn files(&self) -> Vec<String> {
        self.user.tree(ROOT).into_iter().filter_map(|(path, bytes)| bytes.and(Some(path))).collect()
    }

    async fn try_sync(&self) -> Outcome {
        self.person.sync_with(|pair| pair.root = ROOT.into()).await.1
    }

    async fn sync(&self) {
        let outcome = self.try_sync().await;
        assert!(outcome.failure().is_none(), "{:?}", outcome.problems);
    }

    async fn place(&self, path: &str) -> Place {
        let text = format!("{}:/{path}", self.share_id);
        Place::read(&self.person.engine().client, &text).await.expect("found")
    }

    /// Downloads the folder `d`.
    async fn get(&self) -> Vec<Failure> {
        let (engine, place) = (self.person.engine(), self.place("d").await);
        let found = place.find(&engine.client).await.expect("found");
        copy::get(&engine, (&place, found), Some(ROOT.into()), true, None).await.expect("it runs")
    }

    /// Uploads the folder `d`.
    async fn put(&self) -> Vec<Failure> {
        let (engine, place) = (self.person.engine(), self.place("").await);
        copy::put(&engine, &["/sync/d".into()], (place, Ahead::default()), true, &|_| ())
            .await
            .expect("it runs")
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn get_reports_a_readable_file_in_an_unreadable_folder() {
    let share = Share::new().await;
    ["d/open/a", "d/closed/b"].iter().for_each(|path| share.write(path, b"x"));
    let id = share.find("d/closed/b");
    share.deny_for("d/closed", "READ", Some("this_only"));
    let computer = Computer::new(&share, MachineOptions::default());
    let problems = computer.get().await;
    assert_eq!(computer.files(), ["d/open/a"]);
    assert_eq!(problems.len(), 1, "{problems:?}");
    assert!(format!("{:?}", problems[0].hint).contains(&id));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn folders_that_only_apfs_equates_are_never_merged() {
    let share = Share::new().await;
    share.write("d/Straße/a", b"a");
    share.write("d/Strasse/b", b"b");
    let before = share.list("file");
    for (options, synced, fetched) in [(macos(), 1, 0), (windows(), 2, 2)] {
        let [syncing, getting] = [(); 2].map(|()| Computer::new(&share, options));
        syncing.try_sync().await;
        assert_eq!(syncing.try_sync().await.left_alone.len(), 2 - synced);
        assert_eq!(getting.get().await.len(), 2 - fetched);
        assert_eq!((syncing.files().len(), getting.files().len()), (synced, fetched));
        assert_eq!(share.list("file"), before);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_excluded_namesake_receives_nothing_and_a_respelling_is_followed() {
    let share = Share::new().await;
    let mut mac = Computer::new(&share, macos());
    mac.person.exclude.push("Straße".into());
    mac.write("d/Straße/mine", b"mine");
    share.write("d/Strasse/b", b"b");
    share.write("Maße/c", b"c");
    assert!(mac.try_sync().await.failure().is_some());
    assert_eq!(mac.get().await.len(), 1);
    share.rename("Maße", "Masse");
    mac.try_sync().await;
    assert_eq!(mac.files(), ["Masse/c", "d/Straße/mine"]);
    assert_eq!(Vec::from_iter(share.files().into_keys()), ["Masse/c", "d/Strasse/b"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_of_case_arrives_where_each_spelling_has_its_own_inode() {
    let share = Share::new().await;
    share.write("reports/may", b"may");
    share.write("notes", b"notes");
    let exfat = MachineOptions { folds_case: true, numbers_spellings: true, ..Default::default() };
    let pc = Computer::new(&share, exfat);
    pc.sync().await;
    share.rename("reports", "Reports");
    share.rename("notes", "NOTES");
    share.write("Reports/june", b"june");
    pc.sync().await;
    assert_eq!(pc.files(), ["NOTES", "Reports/june", "Reports/may"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_of_any_date_reach_fat_without_locks_and_are_not_sent_back() {
    let share = Share::new().await;
    let source = Computer::new(&share, MachineOptions::default());
    for (name, nanos) in [("d/early", i64::MIN), ("d/late", i64::MAX), ("d/zero", 0)] {
        source.write(name, name.as_bytes());
        source.user.set_modified(format!("{ROOT}/{name}"), nanos).expect("dated");
    }
    source.sync().await;
    let version = share.version_id("d/zero");
    let options = MachineOptions { time_limits: TimeLimits::Fat, lacks_locks: true, ..windows() };
    let [syncing, getting] = [(); 2].map(|()| Computer::new(&share, options));
    for _ in 0..2 {
        syncing.sync().await;
        assert!(getting.get().await.is_empty());
        assert_eq!([syncing.files(), getting.files()], [source.files(), source.files()]);
    }
    assert_eq!(share.version_id("d/zero"), version);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unreadable_placeholder_is_named_and_holds_up_nothing_else() {
    let share = Share::new().await;
    let (mac, large) = (Computer::new(&share, macos()), noise(8_917, 2 << 20));
    for (name, bytes) in [("d/small", &b"small"[..]), ("d/large", &large[..])] {
        mac.write(name, bytes);
        mac.user.evict(format!("{ROOT}/{name}")).expect("evicted");
    }
    mac.write("d/plain", b"plain");
    for problems in [mac.try_sync().await.problems, mac.put().await] {
        let named = problems.iter().filter(|it| it.line().contains("online only"));
        assert_eq!((named.count(), problems.len()), (2, 2), "{problems:?}");
    }
    assert_eq!(Vec::from_iter(share.files().into_keys()), ["d/plain"]);
    mac.user.materialize_all();
    mac.sync().await;

    mac.user.evict("/sync/d/large").expect("evicted");
    mac.try_sync().await;
    assert!(share.files()["d/large"] == large);
    assert!(mac.get().await.is_empty());
    mac.sync().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_icon_and_the_draft_of_a_save_stay_local() {
    let share = Share::new().await;
    let mac = Computer::new(&share, macos());
    mac.write("d/Icon\r", b"");
    mac.write("d/plan.odt", b"first");
    assert!(mac.put().await.is_empty());
    mac.sync().await;
    let before = share.list("file");
    mac.write("d/lu48213x9kq2b.tmp", b"second");
    mac.sync().await;
    assert_eq!(share.list("file"), before);
    mac.user.rename("/sync/d/lu48213x9kq2b.tmp", "/sync/d/plan.odt").expect("saved");
    mac.sync().await;
    assert_eq!(share.list("file"), before);
    assert_eq!(share.files()["d/plan.odt"], b"second");
}
