//! Moves the account folder or one synced folder, which does not sync meanwhile.
//!
//! On one disk that is a rename. Otherwise a hidden copy is made and verified, gets its name, and
//! takes over the sync states; only then is the original removed. Each attempt reads from the disk
//! how far the move is.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_language::message;
use api_sync::Failure;
use api_sync::folder::{self, KnownFolder, known_folders, stopped_folders};
use api_sync::native::{host, top_level, tree_copy};
use node_base::Duration;

use super::storable;
use crate::app::App;
use crate::model::{Problem, ProblemCode};
use crate::notices::NoticeCause;
use crate::paths;
use crate::settings::Settings;
use crate::settings::account_folder::Move;

const RETRY_INTERVAL: Duration = Duration::from_secs(30);

fn is_at(path: &Path, identity: Option<&str>) -> bool {
    top_level::is_same(top_level::identity(path).as_deref(), identity)
}

fn require(path: &Path, identity: &str) -> Result<(), Failure> {
    is_at(path, Some(identity)).then_some(()).ok_or_else(|| Failure::missing_folder(path))
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

/// `root.join("")` would end with a separator.
fn below(root: &Path, relative: &Path) -> PathBuf {
    root.iter().chain(relative).collect()
}

/// Checks a move. `own` has the ids of the app's folders.
fn plan(from: PathBuf, to: &Path, own: &[String]) -> Result<Move, Problem> {
    let source = top_level::identity(&from).ok_or_else(|| Failure::missing_folder(&from))?;
    let (mut folders, mut others) = (BTreeMap::new(), vec![from.clone()]);
    for known in known_folders(host())? {
        let is_own = own.contains(&known.id);
        match known.path.strip_prefix(&from) {
            _ if known.is_missing && !is_own => {}
            Ok(_) if known.is_missing => return Err(Failure::missing_folder(&known.path).into()),
            Ok(_) if known.is_running && !is_own => return Err(used_by_command()),
            Ok(relative) => drop(folders.insert(known.id.clone(), storable(relative.to_owned())?)),
            Err(_) if from.starts_with(&known.path) => {
                let message = "This folder is inside another synced folder, which would see the \
                               move as a deletion.";
                return Err(Problem::new(ProblemCode::Conflict, message));
            }
            Err(_) => others.push(known.path.clone()),
        }
    }
    for known in stopped_folders(host())?.into_iter().filter(|it| !it.is_missing) {
        if let Ok(relative) = known.path.strip_prefix(&from) {
            folders.insert(known.id.clone(), storable(relative.to_owned())?);
        }
    }
    let checked = folder::check_new_folder(host(), to, &others, 0)?;
    let (to, path) = (storable(checked.path.clone())?, paths::display(&checked.path));
    if !checked.is_empty {
        let message = message!("{path} already has files. Choose a new or empty folder.", path);
        return Err(Problem::new(ProblemCode::Conflict, message));
    }
    paths::create_folder(parent(&to))?;
    host().remove_empty(&to).map_err(|error| Problem::file("move", &to, &error))?;
    let parent = top_level::identity(parent(&to)).ok_or_else(|| Failure::missing_folder(&to))?;
    Ok(Move { from: storable(from)?, to, source, parent, copy: None, folders })
}

fn used_by_command() -> Problem {
    Problem::new(ProblemCode::Conflict, "Another ScaiDrive process is syncing this folder.")
}

impl Move {
    fn has_arrived(&self) -> bool {
        is_at(&self.to, Some(self.source.as_str())) || is_at(&self.to, self.copy.as_deref())
    }

    /// Renames the folder, or copies it and returns the identity of the copy.
    fn transfer(&self, on_progress: &tree_copy::OnProgress<'_>) -> Result<Option<String>, Failure> {
        require(&self.from, &self.source)?;
        require(parent(&self.to), &self.parent)?;
        match tree_copy::rename(&self.from, &self.to) {
            Ok(()) => return Ok(None),
            Err(error) if error.kind() == ErrorKind::CrossesDevices => {}
            Err(error) => return Err(Failure::file("moving", &self.from, &error)),
        }
        let staging = tree_copy::staging_path(&self.to);
        tree_copy::copy(&self.from, &staging, on_progress)?;
        // If the user has renamed a synced folder meanwhile, its path leads to other files.
        let is_displaced = |it: &KnownFolder| {
            let expected = self.folders.get(&it.id).map(|relative| below(&self.from, relative));
            expected.is_some_and(|path| it.is_missing || it.path != path)
        };
        if known_folders(host())?.iter().any(is_displaced) {
            let message = "A synced folder was moved or renamed during the move.";
            return Err(Failure::usage(message));
        }
        top_level::identity(&staging).map(Some).ok_or_else(|| Failure::missing_folder(&staging))
    }

    /// Returns whether the original is gone.
    fn remove_original(&self) -> Result<bool, Failure> {
        if !is_at(&self.from, Some(self.source.as_str())) {
            return Ok(true);
        }
        // A sync there would send the removal to the server.
        let is_synced = |it: &KnownFolder| {
            (it.path.starts_with(&self.from) || self.from.starts_with(&it.path))
                && top_level::identity(&it.path).is_some()
        };
        Ok(is_at(&self.to, self.copy.as_deref())
            && !known_folders(host())?.iter().any(is_synced)
            && tree_copy::remove_original(&self.from, &self.to))
    }
}

impl App {
    /// Begins to move a synced folder or, without an id, the account folder.
    pub(crate) async fn begin_move(&self, id: Option<&str>, to: &str) -> Result<(), Problem> {
        let to = paths::parse_absolute(to)?;
        let _guard = self.lock_layout().await?;
        self.reload_folders().await?;
        let _supervisor = self.supervisor.lock().await;
        let from = match id {
            Some(id) => self.folder(id)?.0.path,
            None => self.account_folder()?.path,
        };
        let own: Vec<String> = self.state.borrow().settings.folders.keys().cloned().collect();
        let new = self.world.blocking(move || plan(from, &to, &own)).await?;
        if self.state.borrow().borrowed.iter().any(|id| new.folders.contains_key(id)) {
            return Err(used_by_command());
        }
        self.state.send_modify(|state| {
            (state.layout.moved_bytes, state.layout.move_problem) = ((0, 0), None);
            state.layout.is_move_cancelled = false;
        });
        let saved = self.save(|settings| settings.moving = Some(new)).await;
        self.layout.move_due.notify_one();
        saved
    }

    /// Stops a copy, or gives up a move that waits. No file of the user's is removed for that.
    pub(crate) fn cancel_move(&self) {
        self.state.send_modify(|state| state.layout.is_move_cancelled = true);
        self.layout.move_due.notify_one();
    }

    pub(super) async fn watch_moves(self: Arc<Self>) {
        loop {
            let current = self.state.borrow().settings.moving.clone();
            if let Some(current) = current {
                let problem = Box::pin(self.attempt_move(current)).await.err();
                self.state.send_modify(|state| state.layout.move_problem = problem);
            }
            let _ = self.world.within(RETRY_INTERVAL, self.layout.move_due.notified()).await;
        }
    }

    async fn attempt_move(self: &Arc<Self>, current: Move) -> Result<(), Problem> {
        self.supervisor.lock().await.stop(|id| current.folders.contains_key(id)).await;
        let Err(problem) = Box::pin(self.carry_out(current.clone())).await else { return Ok(()) };
        let (is_cancelled, is_stopping, latest) = {
            let state = self.state.borrow();
            (state.layout.is_move_cancelled, state.is_stopping, state.settings.moving.clone())
        };
        let Some(latest) = latest.filter(|_| !is_stopping) else { return Err(problem) };
        // A disk may return, and a verified copy may have taken over some of the states.
        let must_wait = problem.code == ProblemCode::NotFound || latest.copy.is_some();
        let discard = move || {
            let is_abandoned = is_cancelled || !(must_wait || latest.has_arrived());
            if is_abandoned {
                drop(host().files().remove_tree(&tree_copy::staging_path(&latest.to)));
            }
            is_abandoned
        };
        if !self.world.blocking(discard).await {
            return Err(problem);
        }
        if !is_cancelled {
            let (path, reason) = (paths::display(&current.from), problem.message);
            let notice = message!("{path} was not moved: {reason}", path, reason);
            let cause = NoticeCause::Item(current.from.clone());
            self.state.send_modify(|state| state.notices.add(&notice, cause));
        }
        self.end_move().await
    }

    async fn carry_out(self: &Arc<Self>, mut current: Move) -> Result<(), Problem> {
        // An earlier attempt may have failed to write it.
        self.save(|_| ()).await?;
        let (app, step) = (self.clone(), current.clone());
        let transfer = move || {
            if step.has_arrived() {
                return Ok(None);
            }
            step.transfer(&|done, total| app.note_moved_bytes(done, total))
        };
        if let Some(copy) = self.world.blocking(transfer).await? {
            current.copy = Some(copy);
            self.save(|settings| settings.moving = Some(current.clone())).await?;
            let to = current.to.clone();
            let publish = move || {
                let renamed = host().rename_no_replace(&tree_copy::staging_path(&to), &to);
                renamed.map_err(|error| Failure::file("moving", &to, &error))
            };
            self.world.blocking(publish).await?;
        }
        let (world, step) = (self.world.clone(), current.clone());
        let switch = move || -> Result<Option<String>, Failure> {
            if !step.has_arrived() {
                return Err(Failure::missing_folder(&step.to));
            }
            let synced = host().sync_folder(parent(&step.to));
            synced.map_err(|error| Failure::file("moving", &step.to, &error))?;
            for known in [known_folders(host())?, stopped_folders(host())?].concat() {
                let to = step.folders.get(&known.id).map(|relative| below(&step.to, relative));
                if let Some(to) = to.filter(|it| top_level::identity(it).is_some()) {
                    folder::record_move(&world, host(), &known.id, &to)?;
                }
            }
            Ok(top_level::identity(&step.to))
        };
        let identity = self.world.blocking(switch).await?;
        let follow = |settings: &mut Settings| {
            let account = settings.account_folder.as_mut();
            if let Some(account) = account.filter(|it| it.path == current.from) {
                (account.path, account.identity) = (current.to.clone(), identity);
            }
        };
        self.save(follow).await?;
        let (path, old) = (paths::display(&current.to), paths::display(&current.from));
        let cause = NoticeCause::Item(current.from.clone());
        if self.world.blocking(move || current.remove_original()).await? {
            self.announce(message!("The folder {old} was moved to {path}.", old, path));
        } else {
            let notice = message!(
                "The folder was moved to {path}. Some files changed meanwhile or could not be \
                 moved, and are still in {old}, which is not synced.",
                path,
                old
            );
            self.state.send_modify(|state| state.notices.add(&notice, cause));
        }
        self.end_move().await
    }

    /// Returns whether the copy is to go on.
    fn note_moved_bytes(&self, done: u64, total: u64) -> bool {
        // The page polls, and the tray shows no figures.
        self.state.send_if_modified(|state| {
            state.layout.moved_bytes = (done, total);
            state.layout.move_problem.take().is_some()
        });
        let state = self.state.borrow();
        !state.layout.is_move_cancelled && !state.is_stopping
    }

    async fn end_move(self: &Arc<Self>) -> Result<(), Problem> {
        let reloaded = self.reload_folders().await;
        self.state.send_modify(|state| state.layout.unsynced = None);
        let saved = self.save(|settings| settings.moving = None).await;
        self.refresh(false).await;
        reloaded.and(saved)
    }
}
