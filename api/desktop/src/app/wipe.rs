//! Follows the server's wipe orders.

use std::sync::Arc;

use api_sync::account::{WIPE_CHECK_INTERVAL, WipeOutcome};
use api_sync::folder::{known_folders, wipe};
use api_sync::native::host;
use node_base::Duration;

use crate::app::App;
use crate::model::Problem;
use crate::state::State;

/// A paused app sends no request that the server could reject.
const IDLE_INTERVAL: Duration = Duration::from_secs(600);
const TICK: Duration = Duration::from_secs(1);

impl App {
    /// Asks at the start, whenever the sign-in stops working, and regularly.
    pub(crate) async fn watch_for_wipe(self: Arc<Self>) {
        let access = |state: &State| (state.session.is_some(), state.is_expired());
        loop {
            let (before, began) = (access(&self.state.borrow()), self.world.now());
            self.notify_on_error(Box::pin(self.follow_wipe_orders()).await);
            let interval =
                if before == (true, false) { IDLE_INTERVAL } else { WIPE_CHECK_INTERVAL };
            while access(&self.state.borrow()) == before && self.world.now().since(began) < interval
            {
                self.world.sleep(TICK).await;
            }
        }
    }

    pub(super) async fn follow_wipe_orders(self: &Arc<Self>) -> Result<(), Problem> {
        let wiper = self.account.wiper()?;
        if !wiper.receive().await? {
            return Ok(());
        }
        // This stops the folders of a sign-in that the order has removed.
        self.refresh(false).await;
        for outcome in wiper.carry_out().await? {
            self.forget_wiped(&outcome).await?;
        }
        Ok(())
    }

    async fn forget_wiped(&self, outcome: &WipeOutcome) -> Result<(), Problem> {
        let _supervisor = self.supervisor.lock().await;
        let known = self.world.blocking(|| known_folders(host())).await?;
        let is_gone = |id: &&String| !known.iter().any(|folder| folder.id == **id);
        let ids: Vec<&String> = outcome.0.keys().filter(is_gone).collect();
        self.state.send_modify(|state| {
            state.known.retain(|id, _| !ids.contains(&id));
            state.reports.retain(|id, _| !ids.contains(&id));
            state.activity.retain(|activity| !outcome.0.contains_key(&activity.folder_id));
            state.layout.news.clear();
            state.notices.clear();
            outcome.sentences().iter().rev().for_each(|sentence| state.add_notice(sentence));
        });
        self.save_activity().await;
        self.save(|settings| settings.folders.retain(|id, _| !ids.contains(&id))).await
    }

    /// Records the signed-in user with their folders, which tells a wipe whose they are.
    pub(super) async fn record_owners(&self) -> Result<(), Problem> {
        let Some(session) = self.state.borrow().session.clone() else { return Ok(()) };
        let Some(owner) = session.owner() else { return Ok(()) };
        let ids: Vec<String> = {
            let state = self.state.borrow();
            let own = state.folders().filter(|(_, settings)| state.is_signed_in_for(settings));
            own.filter(|(it, _)| !it.owners.contains(&owner)).map(|(it, _)| it.id.clone()).collect()
        };
        let servers = session.addresses();
        let record = move || {
            ids.iter().try_for_each(|id| wipe::add_owner(host(), id, owner.clone(), &servers))
        };
        Ok(self.world.blocking(record).await?)
    }
}
