//! Compares the account folder with the user's shares on the server.

use std::path::PathBuf;
use std::sync::Arc;

use api_sync::Failure;
use api_sync::account::{RemoteRoot, Session};
use api_sync::folder::SyncState;
use api_sync::folder::wipe::lost;
use api_sync::native::{host, top_level};
use node_base::Duration;

use super::{existing_items, names, remote_id, storable};
use crate::app::App;
use crate::model::account_folder::{Offer, OfferReason};
use crate::model::{Preferences, Problem, ProblemCode};
use crate::paths;
use crate::settings::account_folder::{AccountFolder, Mount};
use crate::state::State;

const POLL_INTERVAL: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_secs(1);
/// The default size above which a new share is only offered.
const ASK_ABOVE_BYTES: u64 = 500_000_000;
/// A share that is added unasked leaves this much of the disk free.
const RESERVED_BYTES: u64 = 200_000_000;

/// Returns the sign-in, if the account folder is to follow the server now.
fn active_session(state: &State) -> Option<&Session> {
    let is_idle = state.settings.paused || state.is_stopping || state.settings.moving.is_some();
    state.account_folder().and(state.session.as_ref()).filter(|_| !is_idle && !state.is_expired())
}

/// Returns why the user must decide about a new share. `room` is what the disk can still take.
fn offer_reason(preferences: &Preferences, bytes: u64, room: u64) -> Option<OfferReason> {
    if bytes > room {
        Some(OfferReason::NoSpace)
    } else if bytes > preferences.ask_above_bytes.unwrap_or(ASK_ABOVE_BYTES) {
        Some(OfferReason::Large)
    } else {
        preferences.manual_shares.then_some(OfferReason::Manual)
    }
}

fn is_new(account: &AccountFolder, id: &str) -> bool {
    !account.decided.contains(id)
        && !account.mounts.contains_key(id)
        && !account.offers.contains_key(id)
}

/// Brings the mounts in line with the folders that the user has added or stopped.
fn track_folders(account: &mut AccountFolder, state: &State, roots: &[RemoteRoot]) {
    let find_root = |id: &str| roots.iter().find(|root| root.id == id);
    account.personal_share_id = roots.iter().find(|it| it.is_personal).map(|it| it.id.clone());
    account.offers.retain(|id, _| find_root(id).is_some());
    account.mounts.retain(|id, mount| match &mount.folder_id {
        Some(id) => mount.removing.is_some() || state.folders().any(|(it, _)| it.id == *id),
        None => find_root(id).is_some(),
    });
    for (known, settings) in state.folders().filter(|(_, it)| state.is_signed_in_for(it)) {
        let (id, directory) = (remote_id(known), paths::name(&known.path));
        account.decided.insert(id.clone());
        account.offers.remove(id);
        if let Some(mount) = account.mounts.get_mut(id) {
            if mount.next_directory.as_ref() == Some(&directory) {
                (mount.directory, mount.next_directory) = (directory, None);
            }
        } else if let Some(root) = find_root(id)
            && known.path.parent() == Some(&*account.path)
            && !settings.unconfirmed
        {
            let (name, folder_id) = (names::of_root(root), Some(known.id.clone()));
            let directory = Some(directory).filter(|it| names::is_made_from(it, &name));
            let directory = directory.unwrap_or_default();
            account
                .mounts
                .insert(id.clone(), Mount { name, directory, folder_id, ..Mount::default() });
        }
    }
    for root in roots {
        let name = names::of_root(root);
        if let Some(mount) = account.mounts.get_mut(&root.id).filter(|it| it.name != name) {
            (mount.name, mount.is_renaming) = (name, mount.folder_id.is_some());
        }
    }
}

/// Follows an account folder that the user has moved or replaced. `parents` are those of the synced
/// folders that are in place.
fn find_folder(mut account: AccountFolder, parents: &[PathBuf]) -> Result<AccountFolder, Problem> {
    let is_it = |path: &&PathBuf| {
        top_level::is_same(top_level::identity(path).as_deref(), account.identity.as_deref())
    };
    if let Some(found) = std::iter::once(&account.path).chain(parents).find(is_it).cloned() {
        account.path = storable(found)?;
        return Ok(account);
    }
    // After a move to another disk, a link may lead to it.
    if let Ok(linked) = host().absolute(&account.path)
        && parents.contains(&linked)
    {
        account.path = storable(linked)?;
    }
    // Any other folder at its path may be the mount point of its missing disk.
    if !parents.contains(&account.path) {
        return Err(Failure::missing_folder(&account.path).into());
    }
    account.identity = top_level::identity(&account.path);
    let existing = existing_items(&account.path)?;
    account.pinned.extend(existing);
    Ok(account)
}

impl App {
    pub(super) async fn watch_shares(self: Arc<Self>) {
        // A folder that fails may have lost its share, and one that moves may have been moved
        // with the account folder.
        let triggers = |state: &State| {
            let failed = state.reports.values().filter(|it| it.state == SyncState::NeedsAttention);
            let paths = Vec::from_iter(state.folders().map(|(it, _)| it.path.clone()));
            (active_session(state).is_some(), failed.count(), paths)
        };
        loop {
            let (before, began) = (triggers(&self.state.borrow()), self.world.now());
            let session = active_session(&self.state.borrow()).cloned();
            if let Some(session) = session {
                let problem = Box::pin(self.follow_shares(&session)).await.err();
                // The folders report these two themselves.
                let problem = problem.filter(|it| {
                    !matches!(it.code, ProblemCode::Offline | ProblemCode::SignedOut)
                        && self.is_active(&session)
                });
                self.state.send_if_modified(|state| {
                    std::mem::replace(&mut state.layout.problem, problem) != state.layout.problem
                });
            }
            while triggers(&self.state.borrow()) == before
                && self.world.now().since(began) < POLL_INTERVAL
            {
                if self.world.within(TICK, self.layout.shares_due.notified()).await.is_ok() {
                    break;
                }
            }
        }
    }

    fn is_active(&self, session: &Session) -> bool {
        active_session(&self.state.borrow()).is_some_and(|now| now.is_same_sign_in(session))
    }

    /// Returns the first problem, after dealing with the other shares.
    async fn follow_shares(self: &Arc<Self>, session: &Session) -> Result<(), Problem> {
        let before = self.account_folder()?;
        let roots = Box::pin(session.roots()).await?;
        let (mut lost, mut result) = (Vec::new(), Ok(()));
        for id in before.mounts.keys() {
            if roots.iter().any(|root| root.id == *id) {
                continue;
            }
            match Box::pin(session.has_lost(id)).await {
                Ok(is_lost) => lost.extend(is_lost.then(|| id.clone())),
                Err(failure) => result = result.and(Err(Problem::from(failure))),
            }
        }
        {
            let _guard = self.lock_layout().await?;
            // The user may have acted on a newer listing during the requests.
            if !self.is_active(session) || self.account_folder()?.mounts != before.mounts {
                self.layout.shares_due.notify_one();
                return Ok(());
            }
            Box::pin(self.update_mounts(&roots)).await?;
            result = result.and(Box::pin(self.remove_mounts(&lost)).await);
            result = result.and(Box::pin(self.rename_mounts()).await);
            result = result.and(Box::pin(self.create_mounts(&roots)).await);
        }
        let mut added_bytes = 0;
        for root in &roots {
            if is_new(&self.account_folder()?, &root.id) {
                let added = Box::pin(self.add_share(session, root, &mut added_bytes)).await;
                result = result.and(added);
            }
        }
        let (parent, now) = (before.path.clone(), self.world.wall());
        let prune = move || lost::trash(host(), &parent, now).map(|trash| trash.prune());
        self.world.blocking(prune).await?;
        result
    }

    /// Updates the settings from the disk and from a listing. The caller holds the lock.
    pub(super) async fn update_mounts(&self, roots: &[RemoteRoot]) -> Result<(), Problem> {
        self.reload_folders().await?;
        let parents: Vec<PathBuf> = {
            let state = self.state.borrow();
            let in_place = state.folders().filter(|(it, _)| !it.is_missing);
            in_place.filter_map(|(it, _)| Some(it.path.parent()?.to_owned())).collect()
        };
        let account = self.account_folder()?;
        let mut found = self.world.blocking(move || find_folder(account, &parents)).await?;
        track_folders(&mut found, &self.state.borrow(), roots);
        self.edit_account(|account| *account = found).await?;
        self.pin_synced_folders().await
    }

    /// Adds or offers a new share. `added_bytes` counts the downloads that have only just begun.
    async fn add_share(
        self: &Arc<Self>,
        session: &Session,
        root: &RemoteRoot,
        added_bytes: &mut u64,
    ) -> Result<(), Problem> {
        let bytes = Box::pin(session.sizes(&root.id, "")).await?.bytes;
        let _guard = self.lock_layout().await?;
        let account = self.account_folder()?;
        if !self.is_active(session) || !is_new(&account, &root.id) {
            return Ok(());
        }
        let free = self.world.blocking(move || host().files().room(&account.path)).await;
        let reason = {
            let state = self.state.borrow();
            let running = state.reports.values().filter_map(|report| report.progress);
            let left = running.map(|it| it.bytes_total.saturating_sub(it.bytes_done));
            let promised = left.chain([*added_bytes, RESERVED_BYTES]).fold(0, u64::saturating_add);
            let room = free.unwrap_or(u64::MAX).saturating_sub(promised);
            offer_reason(&state.settings.preferences, bytes, room)
        };
        let (id, name) = (root.id.clone(), names::of_root(root));
        if let Some(reason) = reason {
            let offer = Offer { id: id.clone(), name, bytes: Some(bytes), reason };
            return self.edit_account(|account| drop(account.offers.insert(id, offer))).await;
        }
        *added_bytes = added_bytes.saturating_add(bytes);
        let mount = Mount { name, is_new: true, ..Mount::default() };
        self.edit_account(|account| drop(account.mounts.insert(id, mount))).await?;
        Box::pin(self.create_mounts(std::slice::from_ref(root))).await
    }
}

#[cfg(test)]
mod tests {
    use super::{OfferReason, Preferences, offer_reason};

    #[test]
    fn a_share_is_added_unasked_only_if_it_is_small_and_fits() {
        for (ask_above_bytes, manual_shares, bytes, room, expected) in [
            (None, false, 500_000_000, 500_000_000, None),
            (None, false, 500_000_001, u64::MAX, Some(OfferReason::Large)),
            (Some(u64::MAX), false, 11, 10, Some(OfferReason::NoSpace)),
            (Some(5), false, 6, 10, Some(OfferReason::Large)),
            (None, true, 0, 10, Some(OfferReason::Manual)),
        ] {
            let preferences = Preferences { ask_above_bytes, manual_shares, ..Default::default() };
            assert_eq!(offer_reason(&preferences, bytes, room), expected, "{bytes}");
        }
    }
}
