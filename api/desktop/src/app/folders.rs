//! Adds, changes and removes synced folders.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_language::message;
use api_sync::Failure;
use api_sync::account::Session;
use api_sync::folder::{self, Folder, FolderCheck, KnownFolder, RemoteFolder, SyncedFolder};
use api_sync::native::host;
use node_base::Duration;
use serde::Deserialize;

use crate::app::App;
use crate::model::{Problem, ProblemCode};
use crate::settings::{FolderSettings, Selection, Settings};
use crate::{paths, snapshot};

/// Each has a thread, a watcher and a database.
pub(super) const FOLDERS_MAX: usize = 100;
/// Another synced folder may hold the state of a stopped one for a moment.
const OPEN_ATTEMPTS: usize = 20;
const OPEN_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Deserialize)]
pub(crate) struct NewFolder {
    pub(super) path: String,
    /// The id of a share, or of a shared folder or file.
    pub(super) share_id: String,
    pub(super) remote_path: Option<String>,
    /// The size of the first download.
    pub(super) bytes: Option<u64>,
    #[serde(flatten)]
    pub(super) selection: Selection,
}

impl App {
    pub(crate) fn folder(&self, id: &str) -> Result<(KnownFolder, FolderSettings), Problem> {
        let state = self.state.borrow();
        let found = state.known.get(id).cloned().zip(state.settings.folders.get(id).cloned());
        found.ok_or_else(|| Problem::new(ProblemCode::NotFound, "That folder is not synced."))
    }

    pub(crate) async fn running_folder(&self, id: &str) -> Result<Folder, Problem> {
        self.folder(id)?;
        self.supervisor.lock().await.folder(id).ok_or_else(|| {
            Problem::new(ProblemCode::Conflict, "This folder is not syncing at the moment.")
                .with_hint("Resume it or sign in, then try again.")
        })
    }

    /// Returns the session, the id of a root on the server and the path below it.
    pub(crate) async fn remote_location(
        &self,
        id: &str,
        path: &str,
    ) -> Result<(Session, String, String), Problem> {
        let (path, session) = (paths::check_relative(path)?, self.session()?);
        let (known, settings) = self.folder(id)?;
        if !settings.identity.is_same(&session.identity) {
            return Err(snapshot::other_account());
        }
        if let Some(item_id) = known.folder_id {
            return Ok((session, item_id, path.to_owned()));
        }
        let root = snapshot::remote_path(&known);
        Ok((session, known.share_id, format!("{root}/{path}").trim_matches('/').to_owned()))
    }

    pub(crate) async fn check_folder(
        &self,
        path: &str,
        bytes: u64,
    ) -> Result<FolderCheck, Problem> {
        self.check_not_moving()?;
        let path = paths::parse_absolute(path)?;
        let others: Vec<_> = self.state.borrow().folders().map(|(it, _)| it.path.clone()).collect();
        if others.len() >= FOLDERS_MAX {
            return Err(Problem::invalid(message!(
                "At most {count} folders can be synced.",
                count = FOLDERS_MAX
            )));
        }
        Ok(self
            .world
            .blocking(move || folder::check_new_folder(host(), &path, &others, bytes))
            .await?)
    }

    /// Returns the folder's id.
    pub(crate) async fn add_folder(
        self: &Arc<Self>,
        mut new: NewFolder,
    ) -> Result<String, Problem> {
        new.selection.check()?;
        let remote_path = paths::check_relative(new.remote_path.as_deref().unwrap_or_default())?;
        let session = self.session()?;
        // Nothing is created for a place that cannot be read.
        self.observe(session.list(&new.share_id, remote_path).await)?;
        let folder_id = self.observe(session.item_id(&new.share_id, remote_path).await)?;
        let remote =
            RemoteFolder { servers: session.addresses(), share_id: new.share_id, folder_id };
        let mut supervisor = self.supervisor.lock().await;
        let checked = self.check_folder(&new.path, new.bytes.unwrap_or(0)).await?;
        let known = Box::pin(self.register(&session, checked, &remote, &mut new.selection)).await?;
        let (id, identity) = (known.id.clone(), session.identity);
        let had_state = known.last_sync_ms.is_some();
        self.state.send_modify(|state| drop(state.known.insert(id.clone(), known)));
        let add = |settings: &mut Settings| {
            let adopted = settings.removed.remove(&id) || had_state;
            let entry = FolderSettings {
                identity,
                paused: false,
                unconfirmed: false,
                adopted,
                pending: new.selection,
            };
            settings.folders.insert(id.clone(), entry);
        };
        let saved = self.save(add).await.and(self.record_owners().await);
        self.reconcile(&mut supervisor).await;
        saved.map(|()| id)
    }

    /// Creates the folder and its state, or continues from the state that it has.
    async fn register(
        &self,
        session: &Session,
        checked: FolderCheck,
        remote: &RemoteFolder,
        selection: &mut Selection,
    ) -> Result<KnownFolder, Problem> {
        let (path, now) = (checked.path.clone(), self.world.wall());
        self.world.blocking(move || folder::prune_stopped(host(), now)).await?;
        self.world.blocking(move || paths::create_folder(&path)).await?;
        let open = || Box::pin(self.open_folder(session, &checked.path, remote));
        let known = {
            let folder = self.observe(open().await)?;
            if let Some(excluded) = &mut selection.excluded {
                *excluded = folder.with_excluded_items(excluded)?;
            }
            folder.known()
        };
        let was_removed = self.state.borrow().settings.removed.contains(&known.id);
        let was_emptied = checked.is_empty && known.last_sync_ms.is_some();
        if was_emptied {
            selection.select.get_or_insert_default();
        } else if !was_removed {
            return Ok(known);
        }
        // A command or an earlier release may have left the state without stopping it.
        self.world.blocking(move || folder::stop_syncing(host(), &known.id)).await?;
        Ok(self.observe(open().await)?.known())
    }

    async fn open_folder(
        &self,
        session: &Session,
        path: &Path,
        remote: &RemoteFolder,
    ) -> Result<SyncedFolder, Failure> {
        let open = || SyncedFolder::open(&self.world, host(), &session.client, path, remote);
        for _ in 1..OPEN_ATTEMPTS {
            match open().await {
                Err(failure) if failure.is_in_use() => {}
                result => return result,
            }
            self.world.sleep(OPEN_INTERVAL).await;
        }
        open().await
    }

    pub(crate) async fn remove_folder(&self, id: &str) -> Result<(), Problem> {
        let mut supervisor = self.supervisor.lock().await;
        let (known, settings) = self.folder(id)?;
        supervisor.stop(|other| other == id).await;
        let stop = move || {
            folder::stop_syncing(host(), &known.id)?;
            folder::forget_if_damaged(host(), &known.id)
        };
        // This fails while a command syncs the folder.
        let is_stopped = self.world.blocking(stop).await.is_ok();
        let is_left_to_commands = settings.adopted || !is_stopped;
        self.state.send_modify(|state| {
            state.known.retain(|other, _| other != id || !is_stopped);
            state.reports.remove(id);
            state.activity.retain(|activity| activity.folder_id != id);
        });
        let remove = |settings: &mut Settings| {
            settings.folders.remove(id);
            settings.removed.extend(is_left_to_commands.then(|| id.to_owned()));
        };
        // Another folder may have left its item out.
        supervisor.wake_all();
        self.save(remove).await
    }

    /// Pauses or resumes one folder or all. Transfers have stopped when it returns.
    pub(crate) async fn set_paused(
        self: &Arc<Self>,
        id: Option<&str>,
        paused: bool,
    ) -> Result<(), Problem> {
        let mut supervisor = self.supervisor.lock().await;
        id.map(|id| self.folder(id)).transpose()?;
        let saved = self.save(|settings| settings.set_paused(id, paused)).await;
        self.reconcile(&mut supervisor).await;
        saved
    }

    pub(crate) async fn select(self: &Arc<Self>, id: &str, new: Selection) -> Result<(), Problem> {
        new.check()?;
        self.while_stopped(id, self.save_folder(id, |folder| folder.pending.update(new))).await
    }

    pub(crate) async fn locate(self: &Arc<Self>, id: &str, path: PathBuf) -> Result<(), Problem> {
        let relocate = async {
            let (world, id) = (self.world.clone(), id.to_owned());
            let known =
                self.world.blocking(move || folder::relocate(&world, host(), &id, &path)).await?;
            self.state.send_modify(|state| drop(state.known.insert(known.id.clone(), known)));
            Ok(())
        };
        self.while_stopped(id, relocate).await
    }

    pub(super) async fn while_stopped(
        self: &Arc<Self>,
        id: &str,
        work: impl Future<Output = Result<(), Problem>>,
    ) -> Result<(), Problem> {
        let mut supervisor = self.supervisor.lock().await;
        self.folder(id)?;
        supervisor.stop(|other| other == id).await;
        let result = work.await;
        self.reconcile(&mut supervisor).await;
        result
    }

    pub(super) async fn save_folder(
        &self,
        id: &str,
        change: impl FnOnce(&mut FolderSettings),
    ) -> Result<(), Problem> {
        self.save(|settings| settings.folders.get_mut(id).map_or((), change)).await
    }
}
