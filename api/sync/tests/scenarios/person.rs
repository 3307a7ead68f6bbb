//! A user's synced folder. Only this file sets up the engine.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use api_client::{Client, Credentials, RetryPolicy, Settings};
use api_sync::native::{self, NativeFileSystem};
use api_sync_engine::failure::Failure;
use api_sync_engine::host::{Directories, Host, HostConfig};
use api_sync_engine::local::disk::FsCapabilities;
use api_sync_engine::local::index::Index;
use api_sync_engine::local::watcher::Watcher;
use api_sync_engine::reconcile::outcome::Outcome;
use api_sync_engine::reconcile::pair::{FilterChange, Memory, MovePolicy, Pair, SLICE_ENTRIES};
use api_sync_engine::reconcile::{sync, wait};
use api_sync_engine::remote::device::Device;
use api_sync_engine::state::{Edit, State};
use api_sync_engine::transfer::engine::{Engine, TransferStats, WorldMachine};
use node_base::{Duration, NamePolicy};
use node_os::RealWorld;

use super::Share;

pub(super) struct Person {
    pub(super) home: tempfile::TempDir,
    pub(super) host: Host,
    pub(super) database: PathBuf,
    pub(super) root: PathBuf,
    address: String,
    share_id: String,
    pub(super) exclude: Vec<String>,
    pub(super) select: Vec<String>,
    watcher: Option<Arc<Watcher>>,
    index: Arc<Mutex<Option<Index>>>,
    pub(super) slice_entries: usize,
}

impl Person {
    pub(super) fn new(share: &Share) -> Self {
        let home = tempfile::tempdir().expect("a folder");
        fs::create_dir(home.path().join("files")).expect("made");
        let (exclude, select) = (Vec::new(), Vec::new());
        let [config, state] = ["config", "states"].map(|name| home.path().join(name));
        let directories = Some(Directories { home: home.path().to_owned(), config, state });
        let (device, platform) = ("laptop".to_owned(), native::host().platform());
        Self {
            root: home.path().join("files"),
            database: home.path().join("state.redb"),
            home,
            host: Host::new(
                Arc::new(NativeFileSystem),
                HostConfig { device, platform, directories },
            ),
            address: share.proxy.address.clone(),
            share_id: share.id.clone(),
            exclude,
            select,
            watcher: None,
            index: Arc::default(),
            slice_entries: SLICE_ENTRIES,
        }
    }

    pub(super) fn path(&self, path: &str) -> PathBuf {
        self.root.join(path)
    }

    pub(super) fn write(&self, path: &str, bytes: &[u8]) {
        let path = self.path(path);
        fs::create_dir_all(path.parent().expect("below the root")).expect("made");
        let mut file = fs::File::create(path).expect("created");
        file.write_all(bytes).expect("written");
        // The server keeps milliseconds. A whole second looks like a coarse file system to a client
        // that downloads the file, which then compares it in an extra pass.
        let time = file.metadata().and_then(|it| it.modified()).expect("has a time");
        if time.duration_since(std::time::UNIX_EPOCH).expect("after 1970").subsec_millis() == 0 {
            file.set_modified(time + Duration::from_millis(1)).expect("dated");
        }
    }

    pub(super) fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).expect("renamed");
    }

    pub(super) fn engine(&self) -> Engine {
        let world = RealWorld::client(&tokio::runtime::Handle::current());
        let settings = Settings {
            addresses: vec![self.address.clone()],
            credentials: Credentials::default(),
            retry_policy: RetryPolicy { attempts: 2, ..RetryPolicy::default() },
            extra_roots_pem: Vec::new(),
            user_agent: "test".to_owned(),
        };
        let client = Client::new(settings, WorldMachine::new(world.clone(), &self.host))
            .expect("well-formed");
        Engine::new(client, world, self.host.clone())
    }

    /// Overrides the file system's capabilities, and returns the probed ones.
    pub(super) fn simulate(&self, capabilities: FsCapabilities) -> Option<FsCapabilities> {
        let state = self.state();
        let tried = state.capabilities().expect("read");
        state.write(&[Edit::FsCapabilities(capabilities)]).expect("written");
        tried
    }

    pub(super) async fn sync_with(
        &self,
        adjust: impl FnOnce(&mut Pair),
    ) -> (TransferStats, Outcome) {
        self.try_sync(adjust).await.expect("it runs")
    }

    pub(super) async fn try_sync(
        &self,
        adjust: impl FnOnce(&mut Pair),
    ) -> Result<(TransferStats, Outcome), Failure> {
        let mut pair = self.pair();
        adjust(&mut pair);
        let engine = self.engine();
        let state = self.state();
        let outcome = sync::once(&engine, &pair, &state).await?;
        Ok((engine.figures(), outcome))
    }

    pub(super) fn pair(&self) -> Pair {
        Pair {
            host: self.host.clone(),
            root: self.root.clone(),
            device: Device {
                name: self.host.device().to_owned(),
                platform: self.host.platform(),
                share_id: self.share_id.clone(),
            },
            folder_id: None,
            file: None,
            policy: NamePolicy::Portable,
            filters: FilterChange {
                exclude: Some(self.exclude.clone()),
                select: Some(self.select.clone()),
                no_default_excludes: None,
            },
            own_folders: Vec::new(),
            trash: self.home.path().join("trash"),
            accept_deletions: false,
            moves: MovePolicy::Allow,
            merge: false,
            slice_entries: self.slice_entries,
            memory: Memory {
                watcher: self.watcher.clone(),
                index: if self.watcher.is_some() {
                    Arc::clone(&self.index)
                } else {
                    Arc::default()
                },
                ..Memory::default()
            },
        }
    }

    pub(super) fn state(&self) -> Arc<State> {
        Arc::new(State::open(&self.host, &self.database).expect("opened"))
    }

    /// Makes later rounds scan only the folders with events.
    pub(super) fn watch(&mut self) -> Arc<Watcher> {
        let watcher = Watcher::new(&self.host, NamePolicy::Portable).expect("made");
        Arc::clone(self.watcher.insert(Arc::new(watcher)))
    }

    /// Waits as continuous sync does between rounds.
    pub(super) async fn wait(&self, longest: Duration) {
        let cursor = self.state().cursor().expect("read");
        wait::for_change(&self.engine(), &self.pair(), cursor, longest, drop).await;
    }

    pub(super) async fn sync(&self) -> TransferStats {
        let (figures, outcome) = self.sync_with(|_| ()).await;
        assert!(outcome.failure().is_none(), "{:?}", outcome.problems);
        figures
    }

    pub(super) fn files(&self) -> BTreeMap<String, Vec<u8>> {
        let mut files = BTreeMap::new();
        let root = self.path("");
        let mut open = vec![root.clone()];
        while let Some(folder) = open.pop() {
            for entry in fs::read_dir(folder).expect("listed") {
                let path = entry.expect("listed").path();
                if path.is_dir() {
                    open.push(path);
                } else {
                    let name = path.strip_prefix(&root).expect("below").display().to_string();
                    files.insert(name, fs::read(&path).expect("read"));
                }
            }
        }
        files
    }
}
