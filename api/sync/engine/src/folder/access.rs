//! Notices that a synced item has moved to another share, or that access to it ends or returns.

use std::sync::atomic::{AtomicBool, Ordering};

use api_client::Client;

use crate::failure::{Cause, Exit, Failure};
use crate::folder::open::SyncedFolder;
use crate::folder::registry::Record;
use crate::folder::target;
use crate::host::Host;
use crate::reconcile::outcome::Outcome;
use crate::remote::items;
use crate::state::status::{self, FolderStatus};

/// What an open folder has learned about its item.
#[derive(Default)]
pub(super) struct Access {
    is_lost: AtomicBool,
    /// The folder must be opened again, which also retries the changes that were rejected.
    pub(super) is_outdated: AtomicBool,
}

/// Shows in a folder's status that access has ended, if that is the failure.
pub(super) fn note_lost_access(host: &Host, record: &Record, failure: &Failure) {
    let Cause::AccessLost { namesake, .. } = &*failure.cause else { return };
    let Ok(home) = host.state_folder() else { return };
    let file = status::sync_folder(&home).join(format!("{}.json", record.id));
    let is_outdated = |last: &FolderStatus| !last.is_access_lost || last.namesake != *namesake;
    let Some(last) = status::read(host, &file).filter(is_outdated) else { return };
    let namesake = namesake.clone();
    let json = serde_json::to_vec(&FolderStatus { is_access_lost: true, namesake, ..last });
    let json = json.map_err(std::io::Error::from);
    if let Err(error) = json.and_then(|json| host.write_private(&file, &json)) {
        tracing::debug!(%error, "cannot write the folder's status");
    }
}

impl SyncedFolder {
    /// Runs a round unless access has ended. If the synced item is why the round failed, this
    /// returns that cause instead.
    ///
    /// # Errors
    /// The round failed, access has ended, or the folder must be opened again.
    pub async fn checking_access(
        &self,
        client: &Client,
        round: impl Future<Output = Result<Outcome, Failure>>,
    ) -> Result<Outcome, Failure> {
        if self.access.is_lost.load(Ordering::Relaxed) {
            Box::pin(self.check_item(client)).await?;
            return Err(self.outdate());
        }
        let (result, is_shared) = (round.await, self.lock_record().is_shared);
        let is_doubtful = match &result {
            // An expiry has no row in the change feed until the server has removed the grant.
            Ok(outcome) => {
                is_shared
                    && (!outcome.problems.is_empty() || self.pair.memory.unsure_since.is_some())
            }
            Err(failure) => {
                matches!(*failure.cause, Cause::RemoteChanged)
                    || (matches!(failure.status, Some(403 | 404 | 410)) && !failure.is_suspended())
            }
        };
        if !is_doubtful {
            return result;
        }
        match (Box::pin(self.check_item(client)).await, result) {
            (Err(failure), Ok(outcome)) if failure.exit == Exit::Unavailable => Ok(outcome),
            (Err(failure), _) => Err(failure),
            // Access has returned in between.
            (Ok(()), Err(failure)) if is_shared && failure.status == Some(404) => {
                Err(Cause::RemoteChanged.into())
            }
            (Ok(()), result) => result,
        }
    }

    /// Fails unless the synced item is readable, and in the share where it was opened.
    async fn check_item(&self, client: &Client) -> Result<(), Failure> {
        let record = self.lock_record().clone();
        let Some(id) = record.folder_id.as_deref().filter(|id| !id.is_empty()) else {
            return Ok(());
        };
        let item = target::locate(client, &record, id).await.inspect_err(|failure| {
            self.access.is_lost.fetch_or(failure.is_access_lost(), Ordering::Relaxed);
            note_lost_access(&self.pair.host, &record, failure);
        })?;
        if items::share_id(&item) == self.pair.device.share_id {
            Ok(())
        } else {
            Err(self.outdate())
        }
    }

    fn outdate(&self) -> Failure {
        self.access.is_outdated.store(true, Ordering::Relaxed);
        Cause::RemoteChanged.into()
    }
}
