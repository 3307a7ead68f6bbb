//! Asks the server whether it wants this device wiped, runs the wipe, and reports it.
//!
//! `wipe.json` holds the rejected token or the receipt of each ended sign-in, with its order once
//! there is one. An order stays until every folder is wiped and the server has the report.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use api_client::{CallError, Client, Credentials};
use api_language::{Message, message};
use api_sync_engine::remote::device::Device;
use api_types::v1::devices::{SyncedVersion, WipeCheck, WipeReport};
use node_base::{Duration, sha256};
use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;

use crate::account::connector::Connector;
use crate::account::store::{CERTIFICATES_MAX, Saved, Store};
use crate::control::AppFiles;
use crate::failure::{Failure, file_count};
use crate::folder::wipe::{self, FolderWipe, Owner};
use crate::native::host;

/// How often a running client asks while the server rejects it.
pub const WIPE_CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// For each request. A command waits for it.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How many ended sign-ins without an order are remembered.
const ENDED_MAX: usize = 4;
/// The server stores no more of a report.
const KEPT_PATHS_MAX: usize = 100;
const KEPT_PATH_BYTES_MAX: usize = 512;
/// The key of the outcome for the trash of lost shares. No folder has this id.
const LOST_SHARES: &str = "lost-shares";
/// The same for the files that were removed from any local trash.
const TRASHED: &str = "trashed";
const FILE_MAX: usize = 16 * CERTIFICATES_MAX;

/// A sign-in or a token, with the owner that its folders record.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Credential {
    /// Without a refresh token.
    saved: Saved,
    pub(crate) owner: Owner,
}

impl Credential {
    pub(crate) fn of_sign_in(saved: Saved) -> Self {
        let owner = Owner::User(saved.user_id.clone().unwrap_or_default());
        Self { saved: Saved { refresh_token: None, renewal_key: None, ..saved }, owner }
    }

    pub(crate) fn of_token(addresses: Vec<String>, token: String) -> Self {
        let owner = Owner::Token(sha256(token.as_bytes()).to_string());
        Self { saved: Saved { addresses, access_token: token, ..Saved::default() }, owner }
    }

    fn is(&self, other: &Saved) -> bool {
        self.saved.access_token == other.access_token
            || (other.sign_in_id.is_some() && self.saved.sign_in_id == other.sign_in_id)
    }

    fn folders(&self) -> Result<Vec<String>, Failure> {
        wipe::folders_of(host(), &self.owner, |url| self.saved.is_for(url))
    }
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    credential: Credential,
    order: Option<Order>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Order {
    /// The ids of the folders that are left.
    pending: Vec<String>,
    outcome: WipeOutcome,
    /// The outcome that the server has.
    reported: Option<WipeOutcome>,
}

/// What a wipe has done so far, by the folder's id.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WipeOutcome(pub BTreeMap<String, FolderWipe>);

impl WipeOutcome {
    fn add(&mut self, id: &str, mut result: FolderWipe) {
        result.removed_files += self.0.get(id).map_or(0, |earlier| earlier.removed_files);
        self.0.insert(id.to_owned(), result);
    }

    fn add_lost_shares(&mut self) -> Result<(), Failure> {
        let kept = wipe::lost::kept(host(), self.0.values().map(|it| Path::new(&it.folder)))?;
        self.add_unless_empty(LOST_SHARES, kept);
        Ok(())
    }

    fn add_unless_empty(&mut self, id: &str, result: FolderWipe) {
        if result != FolderWipe::default() || self.0.contains_key(id) {
            self.add(id, result);
        }
    }

    fn has_unfinished_trash(&self) -> bool {
        self.0.get(TRASHED).is_some_and(|result| result.problem.is_some())
    }

    fn report(&self) -> WipeReport {
        let folders = || self.0.values();
        let unexamined = folders().filter(|it| it.problem.is_some()).map(|it| &it.folder);
        let unexamined = unexamined.filter(|folder| !folder.is_empty());
        let kept = unexamined.chain(folders().flat_map(|it| &it.kept_paths));
        let shortened = |path: &String| {
            path[path.ceil_char_boundary(path.len().saturating_sub(KEPT_PATH_BYTES_MAX))..]
                .to_owned()
        };
        WipeReport {
            removed_files: folders().map(|it| it.removed_files).sum(),
            kept_files: folders().map(|it| it.kept_files).sum(),
            kept_paths: kept.take(KEPT_PATHS_MAX).map(shortened).collect(),
            is_complete: folders().all(|it| it.problem.is_none()),
        }
    }

    /// Returns a summary for the user, followed by each folder's problem.
    pub fn sentences(&self) -> Vec<Message> {
        let report = self.report();
        let (removed, kept) = (file_count(report.removed_files), file_count(report.kept_files));
        let summary = message!(
            "This device was wiped remotely: removed {removed_files} that the server has, kept \
             {kept_files}.",
            removed_files = removed,
            kept_files = kept
        );
        let problems = self.0.values().filter_map(|it| Some((&it.folder, it.problem.as_ref()?)));
        let problems = problems.map(|(folder, reason)| match folder.is_empty() {
            true => message!("A folder is not fully wiped: {reason}", reason),
            false => message!("{folder} is not fully wiped: {reason}", folder, reason),
        });
        std::iter::once(summary).chain(problems).collect()
    }
}

/// Handles the wipe orders for this user's sign-ins. Processes take turns.
#[derive(Clone)]
pub struct Wiper {
    pub(crate) store: Store,
    pub(crate) connector: Connector,
}

impl Wiper {
    /// Like [`Self::receive_for`], with the saved sign-in.
    ///
    /// # Errors
    /// The order cannot be stored.
    pub async fn receive(&self) -> Result<bool, Failure> {
        let saved = self.blocking(|wiper| wiper.store.load().ok().flatten()).await;
        self.receive_for(saved.map(Credential::of_sign_in)).await
    }

    /// Asks for an order for `current` and for each ended sign-in. An order removes its saved
    /// sign-in. Returns whether [`Self::carry_out`] has work.
    pub(crate) async fn receive_for(&self, current: Option<Credential>) -> Result<bool, Failure> {
        let entries = self.blocking(Self::load).await;
        let is_new = |it: &Credential| !entries.iter().any(|entry| entry.credential.is(&it.saved));
        let ended = entries.iter().filter(|it| it.order.is_none()).map(|it| it.credential.clone());
        let candidates: Vec<_> = ended.chain(current.filter(is_new)).collect();
        for credential in candidates {
            if Box::pin(self.is_ordered(&credential)).await {
                self.blocking(move |wiper| wiper.accept(credential)).await?;
            }
        }
        self.blocking(|wiper| {
            let mut entries = wiper.load();
            entries.retain(|entry| entry.order.is_some());
            if !entries.is_empty() {
                wiper.store.forget_if(|saved| entries.iter().any(|it| it.credential.is(saved)))?;
            }
            Ok(!entries.is_empty())
        })
        .await
    }

    /// A server that does not respond orders nothing.
    pub(crate) async fn is_ordered(&self, credential: &Credential) -> bool {
        let token = &credential.saved.access_token;
        let Some(client) = self.client(credential, Credentials::default()) else { return false };
        matches!(self.limited(client.check_wipe(token)).await, Ok(true))
    }

    fn accept(&self, credential: Credential) -> Result<(), Failure> {
        self.update(|entries| {
            if entries.iter().any(|it| it.order.is_some() && it.credential.is(&credential.saved)) {
                return Ok(());
            }
            let pending = credential.folders()?;
            wipe::mark(host(), &pending)?;
            entries.retain(|it| !it.credential.is(&credential.saved));
            let order = Some(Order { pending, outcome: WipeOutcome::default(), reported: None });
            entries.push(Entry { credential, order });
            Ok(())
        })
    }

    /// Wipes what is left of each order, and reports it. Stop this process's folders first.
    /// Returns the outcomes that the server did not have yet.
    ///
    /// # Errors
    /// The client's own files cannot be written.
    pub async fn carry_out(&self) -> Result<Vec<WipeOutcome>, Failure> {
        let (mut news, runtime) = (Vec::new(), Handle::current());
        for Entry { credential, order } in
            self.blocking(move |wiper| wiper.wipe_folders(&runtime)).await?
        {
            let Some(Order { outcome, reported, .. }) = order else { continue };
            if reported.as_ref() != Some(&outcome) {
                news.push(outcome.clone());
                if !Box::pin(self.report(&credential, &outcome)).await {
                    continue;
                }
            }
            self.blocking(move |wiper| wiper.record_report(&credential, &outcome)).await?;
        }
        Ok(news)
    }

    fn wipe_folders(&self, runtime: &Handle) -> Result<Vec<Entry>, Failure> {
        self.update(|entries| {
            for at in 0..entries.len() {
                let Some(mut order) = entries[at].order.clone() else { continue };
                let ids = order.pending.clone();
                AppFiles::locate()?.wipe_activity(&ids)?;
                let credential = entries[at].credential.clone();
                let are_stored = |versions: &[SyncedVersion]| {
                    runtime.block_on(Box::pin(self.stored_versions(&credential, versions)))
                };
                let is_first = order.outcome.0.is_empty();
                if is_first || !ids.is_empty() || order.outcome.has_unfinished_trash() {
                    let trashed = wipe::trashed::remove(host(), &ids, &are_stored)?;
                    order.outcome.add_unless_empty(TRASHED, trashed);
                }
                let unfinished = wipe::run(host(), &ids, &are_stored, |id, result| {
                    if result.problem.is_none() {
                        AppFiles::locate()?.record_mode(id, false);
                    }
                    order.outcome.add(id, result);
                    entries[at].order = Some(order.clone());
                    self.write(entries)
                })?;
                for id in ids {
                    order.outcome.0.entry(id).or_insert_with(|| FolderWipe {
                        problem: Some("it was synced again or removed first".into()),
                        ..FolderWipe::default()
                    });
                }
                order.outcome.add_lost_shares()?;
                entries[at].order = Some(Order { pending: unfinished, ..order });
            }
            Ok(entries.clone())
        })
    }

    async fn stored_versions(
        &self,
        credential: &Credential,
        versions: &[SyncedVersion],
    ) -> Result<Vec<bool>, Failure> {
        let client = self.client(credential, Credentials::default()).ok_or(CallError::Silent)?;
        Ok(self.limited(client.stored_versions(&credential.saved.access_token, versions)).await?)
    }

    /// Returns `false` if the report should be sent again later.
    async fn report(&self, credential: &Credential, outcome: &WipeOutcome) -> bool {
        let Some(client) = self.client(credential, Credentials::default()) else { return false };
        let report = outcome.report();
        let sent = self.limited(client.report_wipe(&credential.saved.access_token, report)).await;
        let Err(error) = sent else { return true };
        tracing::warn!(%error, "cannot report the wipe to the server");
        // The server no longer knows the device.
        error.status() == Some(404) && !error.is_unknown_route()
    }

    fn record_report(&self, credential: &Credential, outcome: &WipeOutcome) -> Result<(), Failure> {
        self.update(|entries| {
            entries.retain_mut(|entry| match &mut entry.order {
                Some(order) if entry.credential == *credential => {
                    order.reported = Some(outcome.clone());
                    !order.pending.is_empty()
                        || order.outcome != *outcome
                        || outcome.has_unfinished_trash()
                }
                _ => true,
            });
            Ok(())
        })
    }

    /// Saves a new sign-in. It takes over the folders of its account, so that an order for an
    /// earlier sign-in no longer concerns them.
    pub(crate) async fn save_sign_in(&self, saved: &Saved) -> Result<(), Failure> {
        let previous = self.store.load().ok().flatten();
        self.store.save(saved)?;
        Box::pin(self.register(saved)).await;
        let saved = saved.clone();
        let is_other = move |it: &Saved| {
            it.user_id != saved.user_id || !it.addresses.iter().any(|url| saved.is_for(url))
        };
        if let Some(previous) = previous.filter(&is_other) {
            Box::pin(self.remember_ended(previous)).await;
        }
        self.blocking(move |wiper| {
            if wiper.load().is_empty() {
                return Ok(());
            }
            wiper.update(|entries| {
                entries.retain(|it| it.order.is_some() || is_other(&it.credential.saved));
                Ok(())
            })
        })
        .await
    }

    /// Tells the server that a sign-in has folders to wipe. Otherwise it would learn that only with
    /// the next change.
    async fn register(&self, saved: &Saved) {
        let credential = Credential::of_sign_in(saved.clone());
        if !self.has_folders(&credential).await {
            return;
        }
        let access_token = Some(saved.access_token.clone());
        let credentials = Credentials { access_token, ..Credentials::default() };
        let Some(client) = self.client(&credential, credentials) else { return };
        let (name, platform) = (host().device().to_owned(), host().platform());
        let device = Device { name, platform, share_id: String::new() };
        if let Err(error) = self.limited(device.register(&client)).await {
            tracing::debug!(%error, "cannot register this device");
        }
    }

    /// Remembers a sign-in that leaves synced files behind, for a later order. Of a token that may
    /// still give access, only the receipt is stored.
    pub(super) async fn remember_ended(&self, saved: Saved) {
        let access_token = Some(saved.access_token.clone());
        let mut credential = Credential::of_sign_in(saved);
        if !self.has_folders(&credential).await {
            return;
        }
        let credentials = Credentials { access_token, ..Credentials::default() };
        let Some(client) = self.client(&credential, credentials) else { return };
        if !self.limited(client.me()).await.is_err_and(|error| error.status() == Some(401)) {
            credential.saved.access_token = WipeCheck::receipt(&credential.saved.access_token);
        }
        let add = move |entries: &mut Vec<Entry>| {
            entries.insert(0, Entry { credential, order: None });
            let mut ended = 0;
            entries.retain(|entry| {
                ended += usize::from(entry.order.is_none());
                entry.order.is_some() || ended <= ENDED_MAX
            });
            Ok(())
        };
        if let Err(failure) = self.blocking(move |wiper| wiper.update(add)).await {
            tracing::warn!(reason = failure.line(), "cannot store an ended sign-in");
        }
    }

    pub(crate) async fn has_folders(&self, credential: &Credential) -> bool {
        let credential = credential.clone();
        self.blocking(move |_| credential.folders().is_ok_and(|ids| !ids.is_empty())).await
    }

    fn client(&self, credential: &Credential, credentials: Credentials) -> Option<Client> {
        let connector = self.connector.clone().trusting(&credential.saved);
        connector.client(credential.saved.addresses.clone(), credentials).ok()
    }

    async fn limited<T>(
        &self,
        call: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
        self.connector.world.within(TIMEOUT, Box::pin(call)).await.unwrap_or(Err(CallError::Silent))
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> T {
        let wiper = self.clone();
        self.connector.world.blocking(move || work(&wiper)).await
    }

    fn path(&self) -> PathBuf {
        self.store.folder.join("wipe.json")
    }

    /// A damaged file counts as empty, so that it never keeps the user from signing in.
    fn load(&self) -> Vec<Entry> {
        let size = host().seen(&self.path()).map(|it| it.stamp.size);
        let bytes = size.and_then(|_| host().read_small(&self.path(), FILE_MAX).ok().flatten());
        bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
    }

    fn update<T>(
        &self,
        change: impl FnOnce(&mut Vec<Entry>) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let path = self.path().with_extension("lock");
        let lock = host().make_private_folder(&self.store.folder).and_then(|()| host().lock(&path));
        let _lock = lock.map_err(|error| Failure::file("locking", &path, &error))?;
        let before = self.load();
        let mut entries = before.clone();
        let result = change(&mut entries)?;
        if entries != before {
            self.write(&entries)?;
        }
        Ok(result)
    }

    fn write(&self, entries: &[Entry]) -> Result<(), Failure> {
        let write = || {
            match entries {
                [] => host().remove_private(&self.path())?,
                _ => host().write_private(&self.path(), &serde_json::to_vec(entries)?)?,
            }
            host().sync_folder(&self.store.folder)
        };
        write().map_err(|error| Failure::file("writing", &self.path(), &error))
    }
}
