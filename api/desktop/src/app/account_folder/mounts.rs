//! Creates, renames and removes the directories of shares. The caller holds the layout's lock. Each
//! operation goes on after a problem with one share, and returns the first problem.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_language::message;
use api_sync::Failure;
use api_sync::account::RemoteRoot;
use api_sync::folder::{self, KnownFolder, wipe};
use api_sync::native::{host, top_level};
use node_base::Duration;
use node_world::Instant;

use super::{list, names, remote_id, storable};
use crate::app::{App, NewFolder};
use crate::model::account_folder::{Offer, OfferReason, UnsyncedReason};
use crate::model::{Problem, ProblemCode};
use crate::notices::NoticeCause;
use crate::paths;
use crate::settings::account_folder::{AccountFolder, Mount};
use crate::settings::{Selection, Settings};

/// How often a directory that stays missing is searched for.
const SEARCH_INTERVAL: Duration = Duration::from_secs(30);

/// Returns the names that the directory of a share cannot have because of other synced folders,
/// which may be missing at the moment.
fn reserved_names(account: &AccountFolder, known: &[KnownFolder], id: &str) -> Vec<String> {
    let others = known.iter().filter(|it| remote_id(it) != id);
    let inside = others.filter(|it| it.path.parent() == Some(&*account.path));
    inside.map(|it| paths::name(&it.path)).collect()
}

/// Returns whether a directory still has the state from its last sync with a share.
fn has_state(folders: &[KnownFolder], id: &str, path: &Path) -> bool {
    let Some(identity) = top_level::identity(path) else { return false };
    folders.iter().any(|it| {
        remote_id(it) == id
            && top_level::is_same(it.identity.as_deref(), Some(&identity))
            && (top_level::has_birth_time(&identity) || it.path == path)
    })
}

/// Returns why a directory that was synced with a share no longer is.
fn former_sync(account: &AccountFolder, id: &str, path: &Path) -> Option<UnsyncedReason> {
    let identity = top_level::identity(path).filter(|it| top_level::has_birth_time(it));
    let mut own = account.pinned.iter().filter(|it| it.share_id.as_deref() == Some(id));
    let pin = own.find(|it| top_level::is_same(it.identity.as_deref(), identity.as_deref()))?;
    Some(pin.reason)
}

/// Returns a free name, or else `true` with the directory that has the state of its last sync with
/// this share, or holds only the unsent work from a loss of access.
fn choose_directory(
    account: &AccountFolder,
    known: &[KnownFolder],
    id: &str,
    name: &str,
) -> Result<(String, bool), Problem> {
    let (items, mut taken) = (list(&account.path)?, reserved_names(account, known, id));
    let mut stopped = folder::stopped_folders(host())?;
    let owner = wipe::Owner::User(account.account.user_id.clone());
    stopped.retain(|it| it.owners.is_empty() || it.owners.contains(&owner));
    for item in items {
        let path = account.path.join(&item.name);
        let is_own = has_state(&stopped, id, &path)
            || former_sync(account, id, &path)
                .is_some_and(|it| it == UnsyncedReason::Kept || has_state(known, id, &path));
        if is_own && !taken.contains(&item.name) {
            return Ok((item.name, true));
        }
        let is_usable = names::is_made_from(&item.name, name) && top_level::is_empty_folder(&path);
        taken.extend((!is_usable).then_some(item.name));
    }
    Ok((names::free(name, &taken), false))
}

fn is_in_place(folder: &KnownFolder) -> bool {
    top_level::is_same(top_level::identity(&folder.path).as_deref(), folder.identity.as_deref())
}

/// Returns where a folder is and where it belongs, if it was moved into one of the `own` folders.
fn way_back(
    account: &AccountFolder,
    own: &[KnownFolder],
    known: &KnownFolder,
) -> Option<(PathBuf, PathBuf)> {
    let found = folder::find_moved(host(), known)?;
    let is_new_parent = |it: &&KnownFolder| {
        found.starts_with(&it.path) && !known.path.starts_with(&it.path) && is_in_place(it)
    };
    own.iter()
        .find(is_new_parent)
        .filter(|_| known.identity.as_deref().is_some_and(top_level::has_birth_time))?;
    // Its former parent may have been dragged along.
    let mut parents = known.path.parent().into_iter().chain([account.path.as_path()]);
    let (parent, items) = parents.find_map(|it| Some((it, top_level::list(it).ok()?)))?;
    let taken: Vec<String> = items.into_iter().map(|it| it.name).collect();
    Some((found, parent.join(names::free(&paths::name(&known.path), &taken))))
}

impl App {
    fn known_folders(&self) -> Vec<KnownFolder> {
        self.state.borrow().known.values().cloned().collect()
    }

    async fn edit_mount(&self, id: &str, change: impl FnOnce(&mut Mount)) -> Result<(), Problem> {
        self.edit_account(|account| account.mounts.get_mut(id).map_or((), change)).await
    }

    /// Returns a mount's folder, unless it is paused, missing or used by a command.
    fn available_folder(&self, mount: &Mount) -> Option<KnownFolder> {
        let (known, settings) = self.folder(mount.folder_id.as_deref()?).ok()?;
        let is_running = self.state.borrow().stop_reason(&known.id, &settings).is_none();
        (is_running && !known.is_missing).then_some(known)
    }

    /// Creates the folders that the mounts of `roots` still lack.
    pub(super) async fn create_mounts(
        self: &Arc<Self>,
        roots: &[RemoteRoot],
    ) -> Result<(), Problem> {
        let mut result = Ok(());
        for RemoteRoot { id, .. } in roots {
            let mount = self.account_folder()?.mounts.remove(id);
            let Some(mount) = mount.filter(|it| it.folder_id.is_none()) else { continue };
            let Err(problem) = Box::pin(self.create_mount(id, &mount)).await else { continue };
            if !matches!(problem.code, ProblemCode::Offline | ProblemCode::SignedOut) {
                let reason = OfferReason::Failed;
                let offer = Offer { id: id.clone(), name: mount.name, bytes: None, reason };
                let give_up = |account: &mut AccountFolder| {
                    account.mounts.remove(id);
                    account.offers.insert(id.clone(), offer);
                };
                self.edit_account(give_up).await?;
            }
            result = result.and(Err(problem));
        }
        result
    }

    async fn create_mount(self: &Arc<Self>, id: &str, mount: &Mount) -> Result<(), Problem> {
        let account = self.account_folder()?;
        let selection =
            Selection { excluded: Some(mount.excluded.clone()), ..Selection::default() };
        let (root, mut path) = (account.path.clone(), account.path.join(&mount.directory));
        let is_it = |known: &&KnownFolder| known.path == path && remote_id(known) == id;
        let begun = self.state.borrow().folders().map(|it| it.0).find(is_it).cloned();
        let folder_id = if let Some(known) = begun {
            // After a kill, the app has adopted it as it does a command's folder.
            self.save_folder(&known.id, |folder| {
                if std::mem::take(&mut folder.unconfirmed) {
                    (folder.paused, folder.adopted, folder.pending) = (false, false, selection);
                }
            })
            .await?;
            known.id
        } else {
            let (known, share_id, name) = (self.known_folders(), id.to_owned(), mount.name.clone());
            let choose = move || choose_directory(&account, &known, &share_id, &name);
            let (mut directory, is_own) = self.world.blocking(choose).await?;
            if !is_own {
                directory =
                    Box::pin(self.usable_copy(&root, id, mount)).await?.unwrap_or(directory);
            }
            path = root.join(&directory);
            self.edit_mount(id, |mount| mount.directory = directory).await?;
            let (path, share_id) = (path.to_string_lossy().into_owned(), id.to_owned());
            let new = NewFolder { path, share_id, remote_path: None, bytes: None, selection };
            Box::pin(self.add_folder(new)).await?
        };
        let finish = |account: &mut AccountFolder| {
            account.decided.insert(id.to_owned());
            if let Some(mount) = account.mounts.get_mut(id) {
                (mount.folder_id, mount.excluded, mount.is_new) =
                    (Some(folder_id), Vec::new(), false);
                mount.use_existing = None;
            }
        };
        self.edit_account(finish).await?;
        // The user may look for the share in an older directory of its name.
        if mount.is_new || paths::name(&path) != mount.name {
            let name = paths::name(&path);
            self.announce(message!("{name} was added to your ScaiDrive folder.", name));
        }
        self.pin_synced_folders().await
    }

    /// Gives the directories of renamed shares their new names.
    pub(super) async fn rename_mounts(self: &Arc<Self>) -> Result<(), Problem> {
        let (before, mut result) = (self.account_folder()?.mounts, Ok(()));
        // Where shares have swapped names, the first round frees them and the second takes them.
        for is_last in [false, true] {
            let mounts = self.account_folder()?.mounts;
            for (id, mount) in &mounts {
                let known = self.available_folder(mount).filter(|_| mount.is_renaming);
                let Some(known) = known else { continue };
                match Box::pin(self.rename_mount(id, mount, known)).await {
                    Ok(()) => self.edit_mount(id, |mount| mount.is_renaming = !is_last).await?,
                    Err(problem) => result = result.and(Err(problem)),
                }
            }
        }
        for (id, mount) in self.account_folder()?.mounts {
            let new = mount.directory;
            if let Some(old) = before.get(&id).map(|it| &it.directory).filter(|old| **old != new) {
                self.announce(message!("{old} was renamed to {new}, as on the server.", old, new));
            }
        }
        result
    }

    async fn rename_mount(
        self: &Arc<Self>,
        id: &str,
        mount: &Mount,
        known: KnownFolder,
    ) -> Result<(), Problem> {
        let account = self.account_folder()?;
        if known.path != account.path.join(&mount.directory) {
            return Ok(());
        }
        let mut taken = reserved_names(&account, &self.known_folders(), id);
        let root = account.path.clone();
        let items = self.world.blocking(move || list(&root)).await?;
        taken.extend(items.into_iter().map(|it| it.name).filter(|it| *it != mount.directory));
        let directory = names::free(&mount.name, &taken);
        if directory == mount.directory {
            return Ok(());
        }
        self.edit_mount(id, |mount| mount.next_directory = Some(directory.clone())).await?;
        let (world, to) = (self.world.clone(), account.path.join(&directory));
        let folder_id = known.id.clone();
        let rename = move || {
            let renamed = host().rename_no_replace(&known.path, &to);
            renamed.map_err(|error| Failure::file("moving", &known.path, &error))?;
            folder::record_move(&world, host(), &known.id, &to)
        };
        self.while_stopped(&folder_id, async { Ok(self.world.blocking(rename).await?) }).await?;
        self.edit_mount(id, |it| (it.directory, it.next_directory) = (directory, None)).await?;
        self.reload_folders().await?;
        self.pin_synced_folders().await
    }

    /// Puts back the directories that were dragged into another synced folder, where they cannot
    /// sync. `searched` has the time of the last search for each missing folder.
    pub(super) async fn put_back_mounts(
        self: &Arc<Self>,
        searched: &mut BTreeMap<String, Instant>,
    ) -> Result<(), Problem> {
        let Ok(account) = self.account_folder() else { return Ok(()) };
        let (now, mut result) = (self.world.now(), Ok(()));
        searched.retain(|_, time| now.since(*time) < SEARCH_INTERVAL);
        let own: Vec<KnownFolder> = self.state.borrow().folders().map(|it| it.0.clone()).collect();
        let is_mount = |id: &String| {
            let mut mounts = account.mounts.values().filter(|it| it.removing.is_none());
            mounts.any(|it| it.folder_id.as_ref() == Some(id)) && !searched.contains_key(id)
        };
        let mounted = Vec::from_iter(own.iter().filter(|it| is_mount(&it.id)).cloned());
        let search = move || {
            let missing = mounted.into_iter().filter(|it| !is_in_place(it));
            Vec::from_iter(missing.map(|it| (way_back(&account, &own, &it), it)))
        };
        for (way, known) in self.world.blocking(search).await {
            let (id, world) = (known.id.clone(), self.world.clone());
            searched.insert(id.clone(), now);
            let Some((from, to)) = way else { continue };
            let (name, path) = (paths::name(&from), paths::display(&to));
            let put_back = move || -> Result<(), Failure> {
                host()
                    .rename_no_replace(&from, &to)
                    .map_err(|error| Failure::file("moving", &from, &error))?;
                if to != known.path {
                    folder::record_move(&world, host(), &known.id, &to)?;
                }
                Ok(())
            };
            let moved =
                self.while_stopped(&id, async { Ok(self.world.blocking(put_back).await?) }).await;
            if moved.is_ok() {
                searched.remove(&id);
                self.announce(message!(
                    "{name} cannot be synced inside another synced folder, and was moved back to \
                     {path}.",
                    name,
                    path
                ));
            }
            result = result.and(moved).and(self.reload_folders().await);
        }
        result
    }

    /// Removes the folders of the shares in `lost`, and those whose removal was interrupted.
    pub(super) async fn remove_mounts(self: &Arc<Self>, lost: &[String]) -> Result<(), Problem> {
        let mut result = Ok(());
        for (id, mount) in self.account_folder()?.mounts {
            let known = self.available_folder(&mount).filter(|_| lost.contains(&id));
            if let Some(path) = mount.removing.clone().or(known.map(|it| it.path)) {
                result = result.and(Box::pin(self.remove_mount(&id, &mount, path)).await);
            }
        }
        result
    }

    async fn remove_mount(&self, id: &str, mount: &Mount, path: PathBuf) -> Result<(), Problem> {
        let (path, folder_id) = (storable(path)?, mount.folder_id.clone().unwrap_or_default());
        self.edit_mount(id, |mount| mount.removing = Some(path.clone())).await?;
        self.supervisor.lock().await.stop(|other| other == folder_id).await;
        let (known, now) = (self.folder(&folder_id).ok(), self.world.wall());
        let kept = known.as_ref().map_or(&path, |(it, _)| &it.path).clone();
        let remove = move || -> Result<bool, Failure> {
            match known {
                Some((known, _)) if known.is_missing => folder::stop_syncing(host(), &known.id)?,
                Some((known, _)) => {
                    wipe::lost::remove(host(), &known.id, now)?;
                    return Ok(top_level::identity(&known.path).is_some());
                }
                None => {}
            }
            Ok(top_level::identity(&path).is_some())
        };
        let is_kept = self.world.blocking(remove).await?;
        let supervisor = self.supervisor.lock().await;
        let finish = |settings: &mut Settings| {
            settings.folders.remove(&folder_id);
            let Some(account) = &mut settings.account_folder else { return };
            account.mounts.remove(id);
            // It is new if it is shared again.
            account.decided.remove(id);
            let own = account.pinned.iter_mut().filter(|it| it.share_id.as_deref() == Some(id));
            own.for_each(|it| it.reason = UnsyncedReason::Kept);
        };
        let saved = self.save(finish).await;
        let name = &mount.name;
        self.state.send_modify(|state| {
            state.known.remove(&folder_id);
            state.reports.remove(&folder_id);
            state.activity.retain(|activity| activity.folder_id != folder_id);
            if is_kept {
                let path = paths::display(&kept);
                let notice = message!(
                    "You no longer have access to {name}. Files that the server may not have \
                     were kept in {path}.",
                    name,
                    path
                );
                state.notices.add(&notice, NoticeCause::Item(kept));
            }
        });
        if !is_kept {
            self.announce(message!(
                "You no longer have access to {name}, so it was removed.",
                name
            ));
        }
        // Another folder may have left its item out.
        supervisor.wake_all();
        saved
    }
}
