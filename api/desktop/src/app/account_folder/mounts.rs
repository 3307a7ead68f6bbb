//! Creates, renames and removes the directories of shares. The caller holds the layout's lock. Each
//! operation goes on after a problem with one share, and returns the first problem.

use std::path::PathBuf;
use std::sync::Arc;

use api_language::message;
use api_sync::Failure;
use api_sync::account::RemoteRoot;
use api_sync::folder::{self, KnownFolder, wipe};
use api_sync::native::{host, top_level};

use super::{list, names, remote_id, storable};
use crate::app::{App, NewFolder};
use crate::model::account_folder::{Offer, OfferReason, UnsyncedReason};
use crate::model::{Problem, ProblemCode};
use crate::paths;
use crate::settings::account_folder::{AccountFolder, Mount};
use crate::settings::{Selection, Settings};

/// Returns the names that the directory of a share cannot have because of other synced folders,
/// which may be missing at the moment.
fn reserved_names(account: &AccountFolder, known: &[KnownFolder], id: &str) -> Vec<String> {
    let others = known.iter().filter(|it| remote_id(it) != id);
    let inside = others.filter(|it| it.path.parent() == Some(&*account.path));
    inside.map(|it| paths::name(&it.path)).collect()
}

/// A directory with files is used only if it was synced with this share before. Other files would
/// be uploaded to the share's members.
fn choose_directory(
    account: &AccountFolder,
    known: &[KnownFolder],
    id: &str,
    name: &str,
) -> Result<String, Problem> {
    let (items, mut taken) = (list(&account.path)?, reserved_names(account, known, id));
    for item in items {
        let mut own = account.pinned.iter().filter(|it| it.share_id.as_deref() == Some(id));
        // Without a birth time, the inode may be that of a new folder.
        let is_certain = item.identity.as_ref().is_some_and(|it| !it.ends_with(".0"));
        if is_certain && own.any(|it| it.is_same_folder(&item)) && !taken.contains(&item.name) {
            return Ok(item.name);
        }
        let is_usable = names::is_made_from(&item.name, name)
            && top_level::is_empty_folder(&account.path.join(&item.name));
        taken.extend((!is_usable).then_some(item.name));
    }
    Ok(names::free(name, &taken))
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
            let directory = self.world.blocking(choose).await?;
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
            }
        };
        self.edit_account(finish).await?;
        if mount.is_new {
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
            let renamed = host().shift(&known.path, &to);
            renamed.map_err(|error| Failure::file("moving", &known.path, &error))?;
            folder::record_move(&world, host(), &known.id, &to)
        };
        self.while_stopped(&folder_id, async { Ok(self.world.blocking(rename).await?) }).await?;
        self.edit_mount(id, |it| (it.directory, it.next_directory) = (directory, None)).await?;
        self.reload_folders().await?;
        self.pin_synced_folders().await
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
        let shown = paths::display(known.as_ref().map_or(&path, |(it, _)| &it.path));
        let remove = move || -> Result<bool, Failure> {
            match known {
                Some((known, _)) if known.is_missing => folder::forget(host(), &known.id)?,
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
                let path = shown;
                state.add_notice(&message!(
                    "You no longer have access to {name}. Files that the server may not have \
                     were kept in {path}.",
                    name,
                    path
                ));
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
