//! The account folder: one synced folder for each share, side by side.
//!
//! This module has the user's operations. `shares` follows the server, `items` deals with what is
//! saved beside the synced folders, and `moving` relocates folders. `copies` compares the
//! files that a user already has.

mod copies;
mod items;
mod mounts;
mod moving;
mod names;
mod shares;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_language::message;
use api_sync::account::RemoteRoot;
use api_sync::folder::{self, FolderCheck, KnownFolder, known_folders};
use api_sync::native::{host, top_level};
use serde::Deserialize;
use tokio::sync::{Mutex, MutexGuard, Notify};

pub(crate) use self::copies::CopyLocation;
use crate::app::App;
use crate::app::folders::FOLDERS_MAX;
use crate::model::account_folder::UnsyncedReason;
use crate::model::{Problem, ProblemCode};
use crate::paths;
use crate::settings::Selection;
use crate::settings::account_folder::{AccountFolder, Mount, PinnedItem};

/// A folder with more items is in use for something else.
const EXISTING_MAX: usize = 1_000;

#[derive(Default)]
pub(crate) struct LayoutTasks {
    /// Held for each change to the account folder. It is taken before the supervisor.
    lock: Mutex<()>,
    /// Makes the app compare the account folder with the server now.
    pub(crate) shares_due: Notify,
    move_due: Notify,
}

/// The user's decision about some shares.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ShareChoice {
    accept: Vec<AcceptedShare>,
    decline: Vec<String>,
}

#[derive(Deserialize)]
struct AcceptedShare {
    id: String,
    #[serde(default)]
    excluded: Vec<String>,
    use_existing: Option<bool>,
}

/// Returns the id of the share or shared item that a folder syncs.
fn remote_id(folder: &KnownFolder) -> &String {
    folder.folder_id.as_ref().unwrap_or(&folder.share_id)
}

fn list(folder: &Path) -> Result<Vec<top_level::Item>, Problem> {
    top_level::list(folder).map_err(|error| Problem::file("open", folder, &error))
}

/// Returns the items that a folder has before it becomes the account folder.
fn existing_items(folder: &Path) -> Result<Vec<PinnedItem>, Problem> {
    let items = list(folder)?;
    if items.len() > EXISTING_MAX {
        return Err(Problem::invalid("That folder has too many items. Choose an empty one."));
    }
    let pin = |item: top_level::Item| PinnedItem {
        name: item.name,
        identity: item.identity,
        share_id: None,
        reason: UnsyncedReason::Outside,
        origin: None,
    };
    Ok(items.into_iter().map(pin).collect())
}

/// The settings are JSON, and a link can lead to a path that is not valid Unicode.
fn storable(path: PathBuf) -> Result<PathBuf, Problem> {
    match path.to_str() {
        Some(_) => Ok(path),
        None => Err(Problem::invalid("That folder's path has characters that cannot be stored.")),
    }
}

fn not_set_up() -> Problem {
    Problem::new(ProblemCode::Conflict, "This account has no ScaiDrive folder.")
}

impl ShareChoice {
    /// `synced` has the ids of the shares that have a folder already.
    fn check(&self, roots: &[RemoteRoot], synced: &[String]) -> Result<(), Problem> {
        let new = self.accept.iter().filter(|it| !synced.contains(&it.id));
        if synced.len() + new.count() > FOLDERS_MAX {
            return Err(Problem::invalid(message!(
                "At most {count} folders can be synced.",
                count = FOLDERS_MAX
            )));
        }
        self.accept.iter().try_for_each(|share| {
            if roots.iter().all(|root| root.id != share.id) {
                return Err(Problem::new(ProblemCode::NotFound, "That share is not available."));
            }
            Selection { excluded: Some(share.excluded.clone()), ..Selection::default() }.check()
        })
    }

    fn apply(&self, account: &mut AccountFolder, roots: &[RemoteRoot], synced: &[String]) {
        for id in &self.decline {
            if account.offers.remove(id).is_some() || roots.iter().any(|root| root.id == *id) {
                account.decided.insert(id.clone());
            }
        }
        for share in self.accept.iter().filter(|it| !synced.contains(&it.id)) {
            let Some(root) = roots.iter().find(|root| root.id == share.id) else { continue };
            let (name, excluded) = (names::of_root(root), share.excluded.clone());
            account.offers.remove(&root.id);
            let mount =
                Mount { name, excluded, use_existing: share.use_existing, ..Mount::default() };
            account.mounts.insert(root.id.clone(), mount);
        }
    }
}

impl App {
    /// Starts the loops that keep the account folder current and finish a move.
    pub(crate) fn watch_account_folder(self: &Arc<Self>) {
        self.world.spawn(self.clone().watch_shares());
        self.world.spawn(self.clone().watch_items());
        self.world.spawn(self.clone().watch_moves());
    }

    fn account_folder(&self) -> Result<AccountFolder, Problem> {
        self.state.borrow().account_folder().cloned().ok_or_else(not_set_up)
    }

    /// Saves a change, unless it has no effect.
    async fn edit_account(&self, change: impl FnOnce(&mut AccountFolder)) -> Result<(), Problem> {
        let old = self.account_folder()?;
        let mut new = old.clone();
        change(&mut new);
        if new == old {
            return Ok(());
        }
        self.save(|settings| settings.account_folder = Some(new)).await
    }

    pub(super) fn check_not_moving(&self) -> Result<(), Problem> {
        if self.state.borrow().settings.moving.is_none() {
            return Ok(());
        }
        Err(Problem::new(ProblemCode::Conflict, "A folder is being moved. Wait until that ends."))
    }

    async fn lock_layout(&self) -> Result<MutexGuard<'_, ()>, Problem> {
        let guard = self.layout.lock.lock().await;
        self.check_not_moving().map(|()| guard)
    }

    /// Rereads where the synced folders are. A running folder finds its new path by itself.
    async fn reload_folders(&self) -> Result<(), Problem> {
        let _supervisor = self.supervisor.lock().await;
        let own: Vec<String> = self.state.borrow().settings.folders.keys().cloned().collect();
        let world = self.world.clone();
        let reload = move || {
            for known in known_folders(host())? {
                if known.is_missing && !known.is_running && own.contains(&known.id) {
                    // Its card says that it is missing.
                    drop(folder::follow(&world, host(), &known.id));
                }
            }
            known_folders(host())
        };
        let known = self.world.blocking(reload).await?;
        let by_id = known.into_iter().map(|folder| (folder.id.clone(), folder)).collect();
        self.state.send_modify(|state| state.known = by_id);
        Ok(())
    }

    /// Returns the ids of the shares that this account syncs as a whole, and of synced subfolders.
    fn synced_ids(&self) -> Vec<String> {
        let state = self.state.borrow();
        let own = state.folders().filter(|(_, settings)| state.is_signed_in_for(settings));
        own.map(|(known, _)| remote_id(known).clone()).collect()
    }

    /// Checks a path for the account folder. Synced folders may be inside it, but not around it.
    pub(crate) async fn check_account_folder(&self, path: &str) -> Result<FolderCheck, Problem> {
        let path = paths::parse_absolute(path)?;
        let check = move || -> Result<FolderCheck, Problem> {
            let path = storable(folder::check::resolve(host(), &path)?.1)?;
            if host().own_folders()?.iter().any(|own| own.starts_with(&path)) {
                return Err(Problem::invalid("Choose a folder that is only for ScaiDrive."));
            }
            if known_folders(host())?.iter().any(|it| !it.is_missing && path.starts_with(&it.path))
            {
                return Err(Problem::invalid("Choose a folder outside your synced folders."));
            }
            // The check is for a synced folder, which would be in it.
            let inside = folder::check_new_folder(host(), &path.join(".new"), &[], 0)?;
            let exists = top_level::identity(&path).is_some();
            let is_empty = !exists || top_level::is_empty_folder(&path);
            Ok(FolderCheck { path, exists, is_empty, free_bytes: inside.free_bytes })
        };
        self.world.blocking(check).await
    }

    /// Turns the account folder on. What is in it already stays where it is.
    pub(crate) async fn set_account_folder(
        self: &Arc<Self>,
        path: &str,
        choice: ShareChoice,
    ) -> Result<(), Problem> {
        let session = self.session()?;
        let roots = self.observe(Box::pin(session.roots()).await)?;
        let _guard = self.lock_layout().await?;
        choice.check(&roots, &self.synced_ids())?;
        let path = self.check_account_folder(path).await?.path;
        let create = move || -> Result<AccountFolder, Problem> {
            paths::create_folder(&path)?;
            Ok(AccountFolder {
                account: session.identity,
                identity: top_level::identity(&path),
                pinned: existing_items(&path)?,
                path,
                personal_share_id: None,
                mounts: Default::default(),
                decided: Default::default(),
                offers: Default::default(),
            })
        };
        let mut new = self.world.blocking(create).await?;
        if let Ok(old) = self.account_folder() {
            (new.mounts, new.decided, new.offers) = (old.mounts, old.decided, old.offers);
            new.pinned = [old.pinned, new.pinned].concat();
        }
        choice.apply(&mut new, &roots, &self.synced_ids());
        self.save(|settings| settings.account_folder = Some(new)).await?;
        self.state.send_modify(|state| state.layout.problem = None);
        self.layout.shares_due.notify_one();
        Box::pin(self.update_mounts(&roots)).await?;
        Box::pin(self.create_mounts(&roots)).await
    }

    /// Turns the account folder off. Its folders keep syncing.
    pub(crate) async fn unset_account_folder(&self) -> Result<(), Problem> {
        let _guard = self.lock_layout().await?;
        self.save(|settings| settings.account_folder = None).await
    }

    pub(crate) async fn choose_shares(
        self: &Arc<Self>,
        choice: ShareChoice,
    ) -> Result<(), Problem> {
        let session = self.session()?;
        let roots = self.observe(Box::pin(session.roots()).await)?;
        let _guard = self.lock_layout().await?;
        Box::pin(self.update_mounts(&roots)).await?;
        let synced = self.synced_ids();
        choice.check(&roots, &synced)?;
        self.edit_account(|account| choice.apply(account, &roots, &synced)).await?;
        Box::pin(self.create_mounts(&roots)).await
    }
}
