//! The start of each pass, which follows the change feed, and the report of the cursor.

use api_client::Client;
use api_language::message;
use futures_util::future::{OptionFuture, join3};
use node_base::Duration;

use super::Run;
use crate::failure::{Cause, Failure};
use crate::reconcile::arrivals::{returns, siblings};
use crate::reconcile::{recover, relocation};
use crate::remote::device::Device;
use crate::remote::feed::Pulled;
use crate::state::Edit;

/// A page of the feed that is older than this does not replace a request.
const PAGE_AGE_MAX: Duration = Duration::from_millis(200);

/// Reports a cursor to the server, unless it is the `acknowledged` one.
pub(super) async fn acknowledge(
    client: &Client,
    device: &Device,
    cursor: Option<String>,
    acknowledged: &mut Option<String>,
) {
    let Some(cursor) = cursor.filter(|it| Some(it) != acknowledged.as_ref()) else { return };
    match Box::pin(device.acknowledge(client, &cursor)).await {
        Ok(()) => *acknowledged = Some(cursor),
        Err(error) => tracing::debug!(%error, "cannot report this device's cursor"),
    }
}

impl Run<'_> {
    /// Records all that has happened since the last pass. Returns whether that changed the server.
    pub(super) async fn catch_up(&mut self) -> Result<bool, Failure> {
        let Self { engine, pair, state, .. } = *self;
        self.transfers.collect().await?;
        self.pull().await?;
        let running = self.transfers.intent_keys();
        Box::pin(recover::settle(engine, pair, state, |key| running.contains(&key))).await?;
        if !self.is_joint {
            siblings::publish(engine, pair, state, &self.notes).await?;
        }
        Box::pin(returns::reinstate(engine, pair, state)).await?;
        Ok(!self.is_joint && Box::pin(relocation::restore(engine, pair, state)).await?)
    }

    /// Brings the server's tree up to date. If the server was restored, the base is void.
    async fn pull(&mut self) -> Result<(), Failure> {
        let (client, now) = (&self.engine.client, self.engine.world.wall().millis());
        let (has_uploaded, created) = self.transfers.begin_pull();
        let may_be_last = self.is_conclusive && !has_uploaded && created.is_empty();
        self.feed.skip_created(created);
        if let Some(page) = self.page.take() {
            let is_recent = self.engine.world.now().since(page.received) <= PAGE_AGE_MAX;
            self.feed.start_from(page, is_recent && !has_uploaded);
        }
        let mut pull = self.feed.begin(self.state).await?;
        // A new device saves two round trips. If this fails, it registers when it has to.
        let register = pull.cursor().is_none().then(|| self.pair.device.register(client));
        // The last pull of a download seldom moves the cursor, so its report need not wait.
        let cursor = pull.cursor().filter(|_| may_be_last).map(str::to_owned);
        let report = acknowledge(client, &self.pair.device, cursor, &mut self.acknowledged);
        let (pulled, ..) =
            Box::pin(join3(pull.run(client), OptionFuture::from(register), report)).await;
        let is_restored = pulled? == Pulled::HistoryLost;
        if is_restored && self.is_joint {
            // The merge needs the old base, so it is left to the folder's own pass.
            return Err(Cause::RemoteChanged.into());
        }
        if is_restored && !self.transfers.is_empty() {
            // Their results would describe the lost history.
            drop(pull);
            self.transfers.cancel(|_| true).await?;
            return Box::pin(self.pull()).await;
        }
        let notes = &mut self.notes;
        let moved = self.restrictions.refresh((client, &mut pull), notes, is_restored, now).await?;
        let mut edits = Vec::from_iter(moved);
        if is_restored {
            for id in notes.marks.keys().filter(|id| notes.is_lost(id)) {
                let Some(path) = pull.tree.path(id)?.filter(|it| !it.is_empty()) else { continue };
                let warning = message!(
                    "the restore undid a change to the restrictions of {path}. Set them again in \
                     the web app",
                    path
                );
                self.engine.warn(warning.in_terminal(format!(
                    "the restore undid a change to the restrictions of {path}. Set them again \
                     with `scaidrive acl`"
                )));
            }
            self.restored_over.extend(self.state.base()?);
            notes.unlink(&self.restored_over);
            edits.push(Edit::ForgetBase);
            self.outcome.merged = true;
        }
        edits.extend(Edit::notes(notes));
        Ok(pull.commit(edits)?)
    }
}
