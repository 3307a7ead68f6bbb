//! Starts and stops folders, so that those run that should.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_sync::account::Session;
use api_sync::folder::{Config, FilterChange, Folder, Report, SyncState};
use api_sync::native::host;
use futures_util::future::join_all;
use node_base::Duration;
use node_world::Task;
use tokio::sync::watch;

use crate::app::App;
use crate::settings::Selection;

/// How often the saved sign-in and the borrowed folders are checked.
const TICK: Duration = Duration::from_secs(1);
const TICKS_PER_SCAN: u64 = 30;
/// The activity is written at most this often, however many files change.
const TICKS_PER_SAVE: u64 = 5;

#[derive(Default)]
pub(super) struct Supervisor {
    running: BTreeMap<String, (Folder, Task<()>)>,
    /// The folders whose `sync --install` items this run has looked for.
    pub(super) taken_over: BTreeSet<String>,
    /// Retries then wait for the next scan, because each may be a request to the server.
    pub(super) is_session_unreadable: bool,
}

impl Supervisor {
    pub(super) fn folder(&self, id: &str) -> Option<Folder> {
        self.running.get(id).map(|(folder, _)| folder.clone())
    }

    pub(super) fn wake_all(&self) {
        self.running.values().for_each(|(folder, _)| folder.wake());
    }

    /// Returns when the folders have closed their state and their last reports are recorded.
    pub(super) async fn stop(&mut self, matches: impl Fn(&str) -> bool) {
        let stopping: Vec<_> = self.running.extract_if(.., |id, _| matches(id)).collect();
        let stop = |(_, (folder, reports)): (String, (Folder, Task<()>))| async move {
            folder.stop().await;
            reports.await
        };
        join_all(stopping.into_iter().map(stop)).await;
    }
}

impl App {
    /// Follows what other processes change.
    pub(crate) async fn supervise(self: Arc<Self>) {
        for tick in 1_u64.. {
            self.refresh(tick.is_multiple_of(TICKS_PER_SCAN)).await;
            if self.state.borrow().any_report(SyncState::Offline) {
                self.account.refresh_proxy().await;
            }
            self.end_notices().await;
            if tick.is_multiple_of(TICKS_PER_SAVE) {
                self.save_activity().await;
            }
            self.world.sleep(TICK).await;
        }
    }

    /// Rereads the saved sign-in and, for `scan`, the list of synced folders.
    pub(crate) async fn refresh(self: &Arc<Self>, scan: bool) {
        let mut supervisor = self.supervisor.lock().await;
        self.end_due_pauses().await;
        let is_due = scan || !supervisor.is_session_unreadable;
        if (is_due && self.reload_session(&mut supervisor).await) || scan {
            self.notify_on_error(self.adopt_folders(&mut supervisor).await);
        }
        self.reconcile(&mut supervisor).await;
    }

    pub(crate) async fn stop_folders(&self) {
        self.supervisor.lock().await.stop(|_| true).await;
        self.save_activity().await;
    }

    pub(super) async fn reconcile(self: &Arc<Self>, supervisor: &mut Supervisor) {
        self.find_borrowed().await;
        let (session, mut wanted) = (self.state.borrow().session.clone(), BTreeMap::new());
        {
            let state = self.state.borrow();
            for (known, settings) in state.folders() {
                if state.stop_reason(&known.id, settings).is_none() {
                    wanted.insert(known.id.clone(), settings.pending.clone());
                }
            }
        }
        supervisor.stop(|id| !wanted.contains_key(id)).await;
        let Some(session) = session else { return };
        for (id, pending) in wanted {
            supervisor.running.entry(id).or_insert_with_key(|id| self.start(id, pending, &session));
        }
    }

    async fn find_borrowed(self: &Arc<Self>) {
        let roots: Vec<_> =
            self.state.borrow().folders().map(|(it, _)| (it.id.clone(), it.path.clone())).collect();
        let files = self.files.clone();
        let find = move || -> BTreeSet<String> {
            roots.into_iter().filter(|(_, root)| files.is_borrowed(root)).map(|it| it.0).collect()
        };
        let borrowed = self.world.blocking(find).await;
        if self.state.borrow().borrowed != borrowed {
            self.state.send_modify(|state| state.borrowed = borrowed);
        }
    }

    fn start(
        self: &Arc<Self>,
        id: &str,
        pending: Selection,
        session: &Session,
    ) -> (Folder, Task<()>) {
        let has_pending = pending != Selection::default();
        let (app, folder_id, client) = (self.clone(), id.to_owned(), session.client.clone());
        let config = Config {
            id: id.to_owned(),
            select: pending.select,
            excluded: pending.excluded,
            filters: FilterChange::default(),
            rechecked: pending.rechecked.into_iter().collect(),
            connect: Arc::new(move || Ok(client.clone())),
            on_event: Arc::new(move |event| {
                let now = app.world.wall().millis();
                app.state.send_if_modified(|state| state.record_event(&folder_id, event, now));
            }),
        };
        let folder = Folder::start(&self.world, host(), config);
        let follow = self.clone().follow_reports(id.to_owned(), folder.reports(), has_pending);
        (folder, self.world.spawn(follow))
    }

    async fn follow_reports(
        self: Arc<Self>,
        id: String,
        mut reports: watch::Receiver<Report>,
        mut has_pending: bool,
    ) {
        while reports.changed().await.is_ok() {
            let report = reports.borrow_and_update().clone();
            let is_stored = report.select.is_some();
            self.state.send_modify(|state| state.record_report(&id, report));
            if is_stored && std::mem::take(&mut has_pending) {
                let saved = self.save_folder(&id, |folder| folder.pending = Selection::default());
                self.notify_on_error(saved.await);
            }
        }
        self.state.send_modify(|state| state.record_report(&id, Report::default()));
    }
}
