//! The operations of the process, which the routes and the tray share.

mod account;
mod account_folder;
mod adopt;
mod folders;
mod history;
mod inbox;
mod pause;
mod preset;
mod server;
mod supervisor;
mod wipe;

use std::panic::Location;
use std::sync::Arc;

use api_sync::account::{Account, ProxyChoice};
use api_sync::autostart;
use api_sync::control::AppFiles;
use node_world::{Task, World};
use tokio::sync::{Mutex, Notify, watch};

use crate::access::Access;
use crate::app::history::SavedActivity;
use crate::app::supervisor::Supervisor;
use crate::model::{Preferences, Problem, Proxy, Snapshot};
use crate::notices::NoticeCause;
use crate::settings::Settings;
use crate::snapshot::snapshot;
use crate::state::State;

pub(crate) use account_folder::{CopyLocation, ShareChoice};
pub(crate) use folders::NewFolder;

pub(crate) struct App {
    pub(crate) world: World,
    pub(crate) files: AppFiles,
    pub(crate) access: Access,
    /// Never locked during I/O, so the page and the tray respond while a disk hangs.
    pub(crate) state: watch::Sender<State>,
    /// Makes the app look into the inbox now.
    pub(crate) inbox_due: Notify,
    /// Makes the app ask for the server's version and the account's language now.
    pub(crate) server_due: Notify,
    pub(crate) layout: account_folder::LayoutTasks,
    account: Account,
    /// Locked for the length of every operation that starts or stops folders.
    supervisor: Mutex<Supervisor>,
    /// Orders the writes of the settings file.
    saving: Mutex<()>,
    /// What the file of the activity has.
    saved_activity: Mutex<SavedActivity>,
    /// Waits for the browser.
    sign_in: Mutex<Option<Task<()>>>,
}

impl App {
    pub(crate) async fn new(
        world: World,
        files: AppFiles,
        port: u16,
    ) -> Result<Arc<Self>, Problem> {
        let (settings, notice) = Settings::load(&files)?;
        let mut state = State { settings, ..State::default() };
        notice.iter().for_each(|text| state.notices.add(text, NoticeCause::Pause));
        let saved_activity = SavedActivity::load(&files, &mut state, world.wall().millis());
        let app = Self {
            access: Access::new(&world, port),
            account: Account::new(world.clone()),
            state: watch::Sender::new(state),
            inbox_due: Notify::new(),
            server_due: Notify::new(),
            layout: account_folder::LayoutTasks::default(),
            supervisor: Mutex::default(),
            saving: Mutex::default(),
            saved_activity: Mutex::new(saved_activity),
            sign_in: Mutex::default(),
            world,
            files,
        };
        app.apply_preset().await;
        let preferences = app.state.borrow().settings.preferences.clone();
        app.notify_on_error(app.configure_network(&preferences).await);
        Ok(Arc::new(app))
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        snapshot(&self.state.borrow(), self.account.proxy_warning())
    }

    pub(crate) fn quit(&self) {
        self.state.send_modify(|state| state.is_stopping = true);
    }

    /// For work whose result is not awaited. The next result from the same caller replaces it.
    #[track_caller]
    pub(crate) fn notify_on_error(&self, result: Result<(), Problem>) {
        let cause = NoticeCause::Failure(Location::caller());
        self.state.send_if_modified(|state| {
            let had_failed = state.notices.remove(|old| *old == cause);
            let Err(problem) = result else { return had_failed };
            state.notices.add(&problem.message, cause);
            true
        });
    }

    pub(crate) async fn set_preferences(&self, new: Preferences) -> Result<(), Problem> {
        let supervisor = self.supervisor.lock().await;
        let old = self.state.borrow().settings.preferences.clone();
        let (mut applied, start) = (self.configure_network(&new).await, new.start_at_login);
        if applied.is_ok() && start != old.start_at_login {
            applied = self.world.blocking(move || Ok(autostart::set_enabled(start)?)).await;
        }
        if applied.is_err() {
            return applied.and(self.configure_network(&old).await);
        }
        if new.proxy != old.proxy {
            supervisor.wake_all();
        }
        if new.mute_inbox {
            self.state.send_modify(|state| state.inbox.clear());
        }
        self.save(|settings| settings.choose(new)).await
    }

    async fn configure_network(&self, wanted: &Preferences) -> Result<(), Problem> {
        let proxy = match &wanted.proxy {
            Proxy::System => ProxyChoice::System,
            Proxy::None => ProxyChoice::None,
            Proxy::Manual { url } => ProxyChoice::Manual(url.clone()),
        };
        self.account
            .set_limits(wanted.upload_bytes_per_second, wanted.download_bytes_per_second)?;
        Ok(self.account.set_proxy(proxy).await?)
    }

    /// The change applies even if it cannot be written: pausing must work on a full disk.
    async fn save(&self, change: impl FnOnce(&mut Settings)) -> Result<(), Problem> {
        let _ordered = self.saving.lock().await;
        self.state.send_modify(|state| change(&mut state.settings));
        let (settings, files) = (self.state.borrow().settings.clone(), self.files.clone());
        let saved = self.world.blocking(move || settings.save(&files)).await;
        let failure = saved.as_ref().err().map(|problem| problem.message.clone());
        self.state.send_modify(|state| state.notices.record_save(failure));
        saved.map_err(|problem| problem.with_hint("The change applies until ScaiDrive quits."))
    }
}
