//! Asks the user's server for its version and for the account's language.

use std::sync::Arc;

use node_base::Duration;

use crate::app::App;
use crate::settings::AccountLanguage;
use crate::state::NewerServer;
use crate::update;

const INTERVAL: Duration = Duration::from_secs(600);
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

impl App {
    pub(crate) async fn watch_server(self: Arc<Self>) {
        loop {
            let has_response = Box::pin(self.check_server()).await.is_some();
            let pause = if has_response { INTERVAL } else { RETRY_INTERVAL };
            let _ = self.world.within(pause, self.server_due.notified()).await;
        }
    }

    async fn check_server(&self) -> Option<()> {
        let session = self.state.borrow().session.clone()?;
        let version = session.client.health().await.ok()?.version;
        let is_expired = self.state.borrow().is_expired();
        let languages = if is_expired { None } else { session.languages().await.ok() };
        let newer = update::newer(&version, env!("CARGO_PKG_VERSION"));
        let (account, is_unannounced, is_changed) = {
            let state = self.state.borrow();
            state.session.as_ref().filter(|now| now.is_same_sign_in(&session))?;
            let (old, announced) =
                (&state.settings.account_language, &state.settings.announced_version);
            let account = languages.map_or_else(
                || old.clone(),
                |it| AccountLanguage { chosen: it.language, browser: it.browser_language },
            );
            // During an upgrade, the nodes of a cluster respond with different versions.
            let is_unannounced = newer.as_deref().is_some_and(|newer| {
                announced.as_deref().is_none_or(|it| update::newer(newer, it).is_some())
            });
            let is_changed = is_unannounced || account != *old;
            (account, is_unannounced, is_changed)
        };
        if is_changed {
            // It is saved first, so that a crash does not repeat the notification.
            let saved = self.save(|settings| {
                settings.account_language = account;
                if is_unannounced {
                    settings.announced_version.clone_from(&newer);
                }
            });
            if let Err(problem) = saved.await {
                tracing::debug!(reason = &*problem.message, "cannot save what the server reported");
            }
        }
        self.state.send_modify(|state| {
            if state.newer_server.as_ref().map(|it| &it.version) != newer.as_ref() {
                state.newer_server = newer.map(|version| NewerServer { version, is_unannounced });
            }
        });
        Some(())
    }
}
