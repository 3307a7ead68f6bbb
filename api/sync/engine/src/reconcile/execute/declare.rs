//! Declares the predecessors of names before they are written. Without a declaration, content from
//! a restricted item is not sent.

use std::collections::BTreeMap;

use api_language::message;
use api_sync_core::{Declarations, Origin, split};
use api_types::v1::folders::ROOT;
use api_types::v1::predecessors::{
    DeclarePredecessors, PREDECESSORS_MAX, PredecessorDeclaration, PredecessorStatus,
};

use crate::failure::{Exit, Failure, item_status};
use crate::reconcile::execute::Executor;
use crate::transfer::engine::TransferError;

const REJECTED: &str =
    "it may come from a restricted item, and you have no permission to write or restrict it";

/// Returns the paths that must not be written, each with the reason.
pub(crate) async fn send(
    executor: &Executor<'_>,
    origins: Declarations,
) -> Result<BTreeMap<String, TransferError>, Failure> {
    let (mut refused, mut pending) = (BTreeMap::new(), Vec::new());
    for (path, origins) in origins {
        match executor.above(&path) {
            Some(_) => pending.extend(origins.into_iter().map(|origin| (path.clone(), origin))),
            None => drop(refused.insert(path.clone(), TransferError::NoFolder(path))),
        }
    }
    let declaration = |(path, origin): &(String, Origin)| PredecessorDeclaration {
        parent_id: executor.above(path).filter(|id| id != ROOT),
        name: split(path).1.to_owned(),
        predecessor_id: origin.ids.first().cloned(),
    };
    while !pending.is_empty() {
        let batch = pending.split_off(pending.len().saturating_sub(PREDECESSORS_MAX));
        let request = DeclarePredecessors {
            share_id: executor.pair.device.share_id.clone(),
            declarations: batch.iter().map(declaration).collect(),
        };
        let mut results = match executor.engine.client.declare_predecessors(&request).await {
            Ok(declared) => declared.results.into_iter(),
            // A read-only token must not stop the downloads.
            Err(error) if item_status(&error) == Some(403) => Vec::new().into_iter(),
            Err(error) => return Err(error.into()),
        };
        for (path, mut origin) in batch {
            match results.next() {
                Some(PredecessorStatus::Restricted) if origin.ids.is_empty() => {
                    report_private(executor, &path);
                }
                Some(PredecessorStatus::Restricted) => {}
                None | Some(PredecessorStatus::Open) if origin.is_optional => {}
                Some(PredecessorStatus::Open) if origin.may_be_open && origin.ids.len() == 1 => {}
                Some(PredecessorStatus::Open | PredecessorStatus::Unknown)
                    if !origin.ids.is_empty() =>
                {
                    origin.ids.remove(0);
                    pending.push((path, origin));
                }
                _ => {
                    let error = TransferError::rejected(path.clone(), REJECTED, Exit::NotAllowed);
                    refused.insert(path, error);
                }
            }
        }
    }
    Ok(refused)
}

fn report_private(executor: &Executor<'_>, path: &str) {
    let warning = message!(
        "{path} is private to you once it is uploaded, because its restrictions are no longer \
         known. Give others access in the web app",
        path
    );
    executor.engine.warn(warning.in_terminal(format!(
        "{path} is private to you once it is uploaded, because its restrictions are no longer \
         known. Give others access with `scaidrive acl`"
    )));
}
