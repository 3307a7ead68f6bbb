//! Finds what is saved beside the synced folders, and moves it to "My files" or lists it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_language::{Message, message};
use api_sync::folder::top_items::{self, MovedItem};
use api_sync::folder::{KnownFolder, forget, known_folders, stopped_folders};
use api_sync::native::host;
use api_sync::native::top_level::{self, Contents, Item};
use node_base::{Duration, Timestamp};
use node_world::Instant;

use super::{list, remote_id};
use crate::app::App;
use crate::model::account_folder::{Unsynced, UnsyncedItem, UnsyncedReason};
use crate::model::{Problem, ProblemCode};
use crate::paths;
use crate::settings::account_folder::{AccountFolder, PinnedItem};
use crate::state::State;

const TICK: Duration = Duration::from_secs(2);
/// An item is moved when it has not changed for this long.
const QUIET: Duration = Duration::from_secs(5);
/// The same for an empty item, which the user may still be naming. After this time an item that is
/// in use needs attention, and a failed move is tried again.
const LONG_QUIET: Duration = Duration::from_secs(60);
const LISTED_MAX: usize = 100;

/// An item that is to be moved.
#[derive(Clone, Copy)]
struct Candidate {
    /// `None` if it could not be read.
    contents: Option<Contents>,
    since: Instant,
    reason: UnsyncedReason,
}

fn is_folder(known: &KnownFolder, path: &Path, item: &Item) -> bool {
    known.path == path || top_level::is_same(known.identity.as_deref(), item.identity.as_deref())
}

/// Returns the items in `root` that are in none of the `synced` folders, by their paths in it.
fn unsynced_items(root: &Path, synced: &[KnownFolder]) -> Vec<(String, Item)> {
    let is_synced = |path: &Path| synced.iter().any(|it| path.starts_with(&it.path));
    let (mut open, mut found) = (vec![String::new()], Vec::new());
    while let Some(prefix) = open.pop().filter(|_| !is_synced(root)) {
        for item in top_level::list(&root.join(&prefix)).unwrap_or_default() {
            let relative = format!("{prefix}{}", item.name);
            let path = root.join(&relative);
            let leads_to_synced =
                !item.is_plain && path.canonicalize().is_ok_and(|it| is_synced(&it));
            if item.is_litter
                || leads_to_synced
                || synced.iter().any(|it| is_folder(it, &path, &item))
            {
                continue;
            }
            if item.identity.is_some() && synced.iter().any(|it| it.path.starts_with(&path)) {
                open.push(format!("{relative}/"));
            } else {
                found.push((relative, item));
            }
        }
    }
    found
}

/// Pins the synced folders, so that they stay when their sync ends, and unpins what is gone.
fn pin(account: &AccountFolder, known: &[KnownFolder], items: &[Item]) -> Vec<PinnedItem> {
    let pin_item = |item: &Item| {
        let (name, identity) = (item.name.clone(), item.identity.clone());
        let path = account.path.join(&name);
        let has_identity =
            |it: &&KnownFolder| top_level::is_same(it.identity.as_deref(), identity.as_deref());
        if let Some(folder) = known.iter().find(has_identity) {
            let share_id = Some(remote_id(folder).clone());
            let reason = UnsyncedReason::Stopped;
            return Some(PinnedItem { name, identity, share_id, reason, origin: None });
        }
        if let Some(old) = account.pinned.iter().find(|it| it.is_same_folder(item)) {
            return Some(PinnedItem { name, ..old.clone() });
        }
        let old = account.pinned.iter().find(|it| it.matches(item));
        let has_synced = known.iter().any(|it| it.path.starts_with(&path));
        let reason = old.map(|it| it.reason).or(has_synced.then_some(UnsyncedReason::Outside))?;
        let origin = old.and_then(|it| it.origin.clone());
        Some(PinnedItem { name, identity, share_id: None, reason, origin })
    };
    items.iter().filter_map(pin_item).collect()
}

/// Returns the folder that takes the items, if it syncs everything and has been downloaded.
fn personal_folder<'a>(state: &'a State, share_id: &str) -> Option<&'a KnownFolder> {
    let mut running = state.folders().filter(|(it, own)| state.stop_reason(&it.id, own).is_none());
    let (known, _) = running.find(|(it, _)| remote_id(it) == share_id && !it.is_missing)?;
    let has_synced = state.reports.get(&known.id).is_some_and(|it| it.last_sync_ms.is_some());
    (has_synced && known.select.is_empty()).then_some(known)
}

fn identities(known: &[KnownFolder]) -> Vec<String> {
    known.iter().filter_map(|it| it.identity.clone()).collect()
}

/// Moves an item of `root` to the synced folder with this id, and returns a message about that.
/// It fails with `Conflict` only if the item is in use.
fn move_item(
    root: &Path,
    name: &str,
    folder_id: &str,
    is_requested: bool,
    now: Timestamp,
) -> Result<Message, Problem> {
    let (path, known) = (root.join(name), known_folders(host())?);
    let failed = |error| Problem::file("move", &path, &error);
    let target = known.iter().find(|it| it.id == folder_id && !it.is_missing);
    let target = target.ok_or_else(no_personal_folder)?;
    if top_level::contents(&path, &identities(&known)).map_err(failed)?.has_synced_folder {
        return Err(Problem::invalid(message!(
            "{name} is a synced folder, or contains one.",
            name
        )));
    }
    if top_level::is_in_use(root, name).map_err(failed)? {
        let message = message!("{name} is open in another program.", name);
        return Err(Problem::new(ProblemCode::Conflict, message));
    }
    // The user turns the old copy of a share into files of their own.
    let mut stopped = stopped_folders(host())?;
    stopped.retain(|it| is_requested && !it.is_missing && it.path.starts_with(&path));
    // Sync would move it on the server too, and its share could not restore it from the trash.
    if let Some(origin) = top_level::origin(&path, target)?.filter(|it| !it.starts_with(&path)) {
        let path = paths::display(&origin);
        return Err(Problem::invalid(message!(
            "{name} was taken from {path}. Move it back.",
            name,
            path
        )));
    }
    let MovedItem { name: new_name, is_update } =
        top_items::move_in(host(), &path, target, !is_requested, now)?;
    stopped.iter().try_for_each(|it| forget(host(), &it.id))?;
    let path = format!("{}/{new_name}", paths::name(&target.path));
    Ok(if is_update {
        message!("{name} was saved again, and {path} was updated.", name, path)
    } else {
        message!("{name} was moved to {path}.", name, path)
    })
}

fn no_personal_folder() -> Problem {
    Problem::invalid("Your personal folder is not syncing on this computer.")
}

impl App {
    /// Tells the user of something that needs no action.
    pub(super) fn announce(&self, text: Message) {
        self.state.send_modify(|state| state.add_news(text));
    }

    /// The caller holds the layout's lock.
    pub(super) async fn pin_synced_folders(&self) -> Result<(), Problem> {
        let account = self.account_folder()?;
        let known: Vec<KnownFolder> = self.state.borrow().known.values().cloned().collect();
        let find = move || -> Result<Vec<PinnedItem>, Problem> {
            let found = top_level::identity(&account.path);
            if !top_level::is_same(found.as_deref(), account.identity.as_deref()) {
                return Err(api_sync::Failure::missing_folder(&account.path).into());
            }
            Ok(pin(&account, &known, &list(&account.path)?))
        };
        let pinned = self.world.blocking(find).await?;
        self.edit_account(|account| account.pinned = pinned).await
    }

    /// Returns the account folder or, without one, the folder in which setup put synced folders.
    pub(crate) async fn top_folder(&self) -> Option<PathBuf> {
        let (default, parents) = {
            let state = self.state.borrow();
            if let Some(account) = &state.settings.account_folder {
                return Some(account.path.clone());
            }
            let parents = state.folders().filter_map(|(it, _)| Some(it.path.parent()?.to_owned()));
            (paths::default_account_folder(), parents.collect::<Vec<_>>())
        };
        self.world
            .blocking(move || default.canonicalize().ok().filter(|it| parents.contains(it)))
            .await
    }

    pub(super) async fn watch_items(self: Arc<Self>) {
        let (mut candidates, mut searched) = (BTreeMap::new(), BTreeMap::new());
        loop {
            if let Ok(_guard) = self.lock_layout().await {
                self.notify_on_error(Box::pin(self.put_back_mounts(&mut searched)).await);
                let unsynced = Box::pin(self.check_items(&mut candidates)).await;
                self.state.send_if_modified(|state| {
                    std::mem::replace(&mut state.layout.unsynced, unsynced) != state.layout.unsynced
                });
            }
            self.world.sleep(TICK).await;
        }
    }

    async fn check_items(&self, candidates: &mut BTreeMap<String, Candidate>) -> Option<Unsynced> {
        let (mut previous, root) = (std::mem::take(candidates), self.top_folder().await?);
        let account = self.pin_synced_folders().await.and_then(|()| self.account_folder()).ok();
        let (synced, target) = {
            let state = self.state.borrow();
            let is_synced =
                |it: &&KnownFolder| it.is_running || state.settings.folders.contains_key(&it.id);
            let share_id = account.as_ref().and_then(|it| it.personal_share_id.as_deref());
            let target =
                share_id.and_then(|id| personal_folder(&state, id)).map(|it| it.id.clone());
            (state.known.values().filter(is_synced).cloned().collect::<Vec<_>>(), target)
        };
        let (folder, now) = (root.clone(), self.world.wall());
        let find = move || {
            let is_gone = |it: &KnownFolder| top_level::identity(&it.path).is_none();
            let has_missing = synced.iter().any(|it| it.path.starts_with(&folder) && is_gone(it));
            let mut found = unsynced_items(&folder, &synced);
            found.retain(|(it, _)| !top_items::check_placeholder(host(), &folder.join(it), now));
            (found, has_missing)
        };
        let (found, has_missing) = self.world.blocking(find).await;
        let mut items = Vec::new();
        for (path, item) in found {
            let pins = account.as_ref().map_or(&[][..], |it| &it.pinned[..]);
            let pin = pins.iter().find(|it| it.name == path);
            let (pinned, origin) = (pin.map(|it| it.reason), pin.and_then(|it| it.origin.clone()));
            // A new folder may be a copy that has replaced a missing synced folder.
            let is_movable = item.is_plain
                && item.name == path
                && !path.starts_with('.')
                && !(has_missing && item.identity.is_some());
            let reason = match (pinned, target.as_deref().filter(|_| is_movable)) {
                (None, Some(target)) => {
                    let last = previous.remove(&path);
                    let Some(next) = self.advance(&root, &path, target, last).await else {
                        continue;
                    };
                    candidates.insert(path.clone(), next);
                    next.reason
                }
                _ => pinned.unwrap_or(UnsyncedReason::Outside),
            };
            items.push(UnsyncedItem { path, reason, origin });
        }
        let total = items.len();
        items.sort_by_key(|item| item.reason);
        items.truncate(LISTED_MAX);
        (total > 0).then(|| Unsynced { folder: paths::display(&root), items, total })
    }

    /// Moves an item if it has stopped changing, and returns `None` then.
    async fn advance(
        &self,
        root: &Path,
        name: &str,
        target: &str,
        last: Option<Candidate>,
    ) -> Option<Candidate> {
        let now = self.world.now();
        let failed_last = last.filter(|it| it.reason == UnsyncedReason::Failed);
        if failed_last.is_some_and(|it| now.since(it.since) < LONG_QUIET) {
            return last;
        }
        if last.is_none() {
            Box::pin(self.pin_if_dragged(root, name, target)).await;
        }
        let path = root.join(name);
        let contents = self.world.blocking(move || top_level::contents(&path, &[]).ok()).await;
        let Some(last) = last.filter(|it| it.contents == contents) else {
            return Some(Candidate { contents, since: now, reason: UnsyncedReason::Waiting });
        };
        let (quiet, is_empty) = (now.since(last.since), contents.is_some_and(|it| it.bytes == 0));
        if quiet < if is_empty { LONG_QUIET } else { QUIET } {
            return Some(last);
        }
        match self.move_to(root, name, target, false).await.err()?.code {
            ProblemCode::Conflict if quiet < LONG_QUIET => Some(last),
            ProblemCode::Conflict => Some(Candidate { reason: UnsyncedReason::InUse, ..last }),
            _ => {
                Box::pin(self.pin_if_dragged(root, name, target)).await;
                Some(Candidate { contents, since: now, reason: UnsyncedReason::Failed })
            }
        }
    }

    /// Pins an item that came out of another synced folder, so that it also stays after an edit.
    /// A failure can be ignored, because [`move_item`] checks again.
    async fn pin_if_dragged(&self, root: &Path, name: &str, target: &str) {
        let (path, name) = (root.join(name), name.to_owned());
        let target = self.state.borrow().known.get(target).cloned();
        let find = move || -> Option<PinnedItem> {
            let origin = top_level::origin(&path, &target?).ok().flatten()?;
            Some(PinnedItem {
                name,
                identity: top_level::identity(&path),
                share_id: None,
                reason: UnsyncedReason::Dragged,
                origin: Some(paths::display(&origin)),
            })
        };
        if let Some(pin) = self.world.blocking(find).await {
            drop(self.edit_account(|account| account.pinned.push(pin)).await);
        }
    }

    async fn move_to(
        &self,
        root: &Path,
        name: &str,
        folder_id: &str,
        is_requested: bool,
    ) -> Result<(), Problem> {
        let (root, item, id) = (root.to_owned(), name.to_owned(), folder_id.to_owned());
        let now = self.world.wall();
        let (path, target) = (root.join(name), id.clone());
        let earlier = self
            .world
            .blocking(move || top_items::earlier_ids(host(), &path, &target, now))
            .await?;
        // It may be another document, which those who read the earlier one must not get.
        let is_shared = Box::pin(self.session()?.is_any_shared(&earlier)).await?;
        let move_it = move || {
            if is_shared {
                top_items::forget_earlier(host(), &root.join(&item))?;
            }
            move_item(&root, &item, &id, is_requested, now)
        };
        self.announce(self.world.blocking(move_it).await?);
        Ok(())
    }

    /// Moves an item that is listed as not synced to "My files", at the user's request.
    pub(crate) async fn move_to_personal(&self, path: &str) -> Result<(), Problem> {
        let session = self.session()?;
        let shares = self.observe(Box::pin(session.shares()).await)?;
        let _guard = self.lock_layout().await?;
        let (is_listed, target) = {
            let state = self.state.borrow();
            let mut listed = state.layout.unsynced.iter().flat_map(|it| &it.items);
            let personal = shares.iter().find(|it| it.personal);
            let target = personal.and_then(|it| personal_folder(&state, &it.id));
            (listed.any(|it| it.path == path), target.map(|it| it.id.clone()))
        };
        let root = self.top_folder().await.filter(|_| is_listed).ok_or_else(|| {
            Problem::new(ProblemCode::NotFound, "That item is no longer in the list.")
        })?;
        let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
        self.move_to(&root.join(parent), name, &target.ok_or_else(no_personal_folder)?, true)
            .await?;
        self.state.send_modify(|state| {
            if let Some(unsynced) = &mut state.layout.unsynced {
                unsynced.items.retain(|it| it.path != path);
                unsynced.total -= 1;
            }
            state.layout.unsynced.take_if(|it| it.total == 0);
        });
        Ok(())
    }
}
