//! The answers that only the server has.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_client::{CallError, Client};
use api_sync_core::{AccessChange, DragEnd, Presence, SourceRestrictions};
use api_types::v1::access::ReaderComparison;
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::FolderQuery;
use node_base::limits::DEPTH_MAX;

use crate::failure::is_outage;
use crate::reconcile::arrivals::verdict;
use crate::remote::restrictions;
use crate::state::ledger::Owner;

pub(super) async fn look_up(client: &Client, id: &str) -> Result<Presence, CallError> {
    match client.item(id).await {
        Ok(_) => Ok(Presence::Elsewhere),
        Err(error) if is_outage(&error) => Err(error),
        Err(error) if error.code() == Some(ErrorCode::Trashed) => Ok(Presence::Trashed),
        Err(_) => Ok(Presence::Unknown),
    }
}

pub(super) async fn restrictions(
    client: &Client,
    owner: &Owner,
) -> Result<SourceRestrictions, CallError> {
    let listed = verdict(restrictions::list(client, &owner.share_id, None).await)?;
    let (mut above, mut next) = (Vec::new(), owner.folder_id.clone());
    while let Some(id) = next.filter(|_| above.len() <= DEPTH_MAX) {
        let folder = verdict(client.folder(&id, &FolderQuery::default()).await)?;
        next = folder.ok().and_then(|it| it.parent_id);
        above.push(id);
    }
    let restricted = listed.unwrap_or_default().into_keys().chain(owner.restricted.clone());
    Ok(SourceRestrictions { restricted: restricted.collect(), above })
}

type Comparisons = BTreeMap<[String; 2], ReaderComparison>;

/// The comparisons of readers in one round, by the ids of both folders.
#[derive(Default)]
pub(in crate::reconcile) struct Readers(Mutex<Comparisons>);

impl Readers {
    fn all(&self) -> MutexGuard<'_, Comparisons> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(in crate::reconcile) fn known(
        &self,
        from: &DragEnd,
        to: &DragEnd,
    ) -> Option<ReaderComparison> {
        self.all().get(&[from, to].map(|end| end.id().to_owned())).cloned()
    }

    pub(super) async fn compare(
        &self,
        client: &Client,
        from: &DragEnd,
        to: &DragEnd,
    ) -> Result<AccessChange, CallError> {
        let found = match self.known(from, to) {
            Some(known) => known,
            None => match client.compare_readers(from.id(), to.id()).await {
                Err(error)
                    if matches!(error.status(), Some(400 | 403..=423 | 500))
                        && !error.is_suspended() =>
                {
                    ReaderComparison::default()
                }
                other => other?,
            },
        };
        let gains = !found.is_complete || found.gaining.has_users || found.gaining.has_links;
        let change = match (found.is_equal, gains) {
            (true, _) => AccessChange::None,
            (false, false) => AccessChange::NoNewReader,
            (false, true) => AccessChange::NewReaders,
        };
        self.all().insert([from, to].map(|end| end.id().to_owned()), found);
        Ok(change)
    }
}
