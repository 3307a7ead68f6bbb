//! Remembers that the source was rolled back, until a run has handled that.
//!
//! The source reports a rollback only once, and the run that receives the report can fail or be a
//! dry run. The report is therefore stored as a record under an id that no item has. Like all
//! records, it is replicated, and is dropped when the source or the target changes.

use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::query::connector::TargetTree;
use api_ops::meta::table::connector::{SourceStamp, SyncRecord};
use api_ops::meta::table::item::ItemId;

use super::Run;
use super::error::Stop;
use crate::lock;

fn marker_id() -> ItemId {
    ItemId::Folder(0_u128.into())
}

impl Run {
    /// Commits the marker, and only then lets the source forget the rollback.
    pub(super) async fn store_rollback(&self) -> Result<(), Stop> {
        let record = Some(SyncRecord {
            parent: None,
            name: String::new(),
            source: SourceStamp::default(),
            version: None,
            sha256: None,
            conflict: None,
            is_exported: false,
            revision: 0,
        });
        let change = ConnectorChange { record, ..ChangeAction::Keep(marker_id()).into() };
        self.commit_marker(change).await?;
        self.source.acknowledge_rollback().await;
        Ok(())
    }

    /// Takes the marker out of the records, so that the planner does not mistake it for a folder.
    pub(super) fn load_rollback(&self, target: &mut TargetTree) {
        if let Some(position) = target.records.iter().position(|(id, _)| *id == marker_id()) {
            target.records.remove(position);
            lock(&self.tree).rolled_back = true;
        }
    }

    /// Deletes the marker after the last pass. The missing items have no records by then, so no
    /// later run deletes them.
    pub(super) async fn clear_rollback(&self) -> Result<(), Stop> {
        let is_marked = lock(&self.tree).rolled_back;
        if is_marked {
            self.commit_marker(ChangeAction::Forget(marker_id()).into()).await?;
        }
        Ok(())
    }

    async fn commit_marker(&self, change: ConnectorChange) -> Result<(), Stop> {
        match self.commit_all(vec![change]).await?.pop() {
            Some((_, message)) => {
                Err(Stop::Failed(format!("The source's rollback cannot be recorded. {message}")))
            }
            None => Ok(()),
        }
    }
}
