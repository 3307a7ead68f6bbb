//! Takes on the folders that `scaidrive sync` has set up.

use api_sync::account::Session;
use api_sync::folder::{KnownFolder, known_folders, prune_stopped};
use api_sync::native::host;
use api_sync::{Failure, autostart};

use crate::app::App;
use crate::app::folders::FOLDERS_MAX;
use crate::app::supervisor::Supervisor;
use crate::model::Problem;
use crate::settings::{FolderSettings, Selection};
use crate::state::State;

/// A folder that has not synced for this long may be an abandoned copy, whose edits and deletions
/// were never meant for the server.
const ABANDONED_AFTER_DAYS: i64 = 30;
const DAY_MS: i64 = 24 * 60 * 60 * 1_000;

impl App {
    pub(super) async fn adopt_folders(&self, supervisor: &mut Supervisor) -> Result<(), Problem> {
        let known = self.world.blocking(|| known_folders(host())).await?;
        let by_id = known.iter().map(|folder| (folder.id.clone(), folder.clone())).collect();
        self.state.send_modify(|state| state.known = by_id);
        let Some(session) = self.state.borrow().session.clone() else { return Ok(()) };
        for folder in known {
            if is_adoptable(&self.state.borrow(), &session, &folder) {
                self.adopt(&session, &folder).await?;
            }
            // A login item that works is not replaced by a folder that does not run.
            let is_ours = self.folder(&folder.id).is_ok_and(|(_, settings)| {
                !settings.paused && settings.identity.is_same(&session.identity)
            });
            if is_ours && supervisor.taken_over.insert(folder.id.clone()) {
                // Another folder's success must not end this notice.
                if let Err(problem) = self.replace_login_items(folder).await {
                    self.state.send_modify(|state| state.add_notice(&problem.message));
                }
            }
        }
        self.record_owners().await?;
        let now = self.world.wall();
        Ok(self.world.blocking(move || prune_stopped(host(), now)).await?)
    }

    async fn adopt(&self, session: &Session, folder: &KnownFolder) -> Result<(), Problem> {
        let paused = !self.is_continuous(folder) || is_nested(&self.state.borrow(), folder);
        tracing::info!(folder = folder.id, paused, "adopted a synced folder");
        let (identity, pending) = (session.identity.clone(), Selection::default());
        let entry =
            FolderSettings { identity, paused, unconfirmed: paused, adopted: true, pending };
        self.save(|settings| drop(settings.folders.insert(folder.id.clone(), entry))).await
    }

    /// Whether the user expects the folder to keep syncing. `--once` may have made a one-off copy.
    fn is_continuous(&self, folder: &KnownFolder) -> bool {
        let oldest_ms = self.world.wall().millis() - ABANDONED_AFTER_DAYS * DAY_MS;
        let is_recent = folder.is_running || folder.last_sync_ms.is_some_and(|ms| ms > oldest_ms);
        // Earlier releases record no mode and borrow nothing. A one-off ends with its first round.
        let runs_in_earlier_release = folder.is_running
            && folder.last_sync_ms.is_some()
            && !self.files.is_borrowed(&folder.path);
        let mut roots = folder.former_paths.iter().chain([&folder.path]);
        (is_recent && self.files.was_continuous(&folder.id))
            || runs_in_earlier_release
            || roots.any(|root| autostart::is_installed(root))
    }

    async fn replace_login_items(&self, folder: KnownFolder) -> Result<(), Problem> {
        let account = self.account.clone();
        let replace = move || -> Result<bool, Failure> {
            for root in folder.former_paths.iter().chain([&folder.path]) {
                if let Some(file) = autostart::installed_ca_cert(root) {
                    account.trust_certificate_file(&file)?;
                }
                autostart::take_over(root)?;
            }
            Ok(autostart::is_enabled())
        };
        let is_enabled = self.world.blocking(replace).await?;
        self.state.send_modify(|state| state.settings.preferences.start_at_login = is_enabled);
        Ok(())
    }
}

fn is_nested(state: &State, folder: &KnownFolder) -> bool {
    let mut others = state.folders().filter(|(_, settings)| !settings.unconfirmed);
    others.any(|(it, _)| it.path.starts_with(&folder.path) || folder.path.starts_with(&it.path))
}

fn is_adoptable(state: &State, session: &Session, folder: &KnownFolder) -> bool {
    let (settings, addresses) = (&state.settings, session.addresses());
    let is_new =
        !settings.folders.contains_key(&folder.id) && !settings.removed.contains(&folder.id);
    // Earlier releases did not record the server. No other server has the share's id.
    let is_same_server =
        folder.servers.is_empty() || folder.servers.iter().any(|url| addresses.contains(url));
    let is_same_account = is_same_server && !folder.has_own_token;
    is_new && is_same_account && !folder.is_missing && state.folders().count() < FOLDERS_MAX
}
