//! Remembers that the source was rolled back, until a run has handled that.
//!
//! The source reports a rollback only once, and the run that receives the report can fail or be a
//! dry run. The report is therefore stored as a record under an id that no item has. Like all
//! records, it is replicated, and is dropped when the source or the target changes.
//!
//! The source reports it only to a reader that names an earlier position in its history. A second
//! such record holds that position, so that a restart or another leader misses no rollback.

use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::query::connector::TargetTree;
use api_ops::meta::table;
use api_ops::meta::table::connector::{ConnectorKind, SyncRecords};
use api_ops::meta::table::item::ItemId;

use super::error::Stop;
use super::{Run, records};
use crate::lock;

fn marker_id() -> ItemId {
    ItemId::Folder(0_u128.into())
}

fn position_id() -> ItemId {
    ItemId::Folder(1_u128.into())
}

/// Returns the change that stores a text in place of an item's record.
fn marker(id: ItemId, text: String) -> ConnectorChange {
    ConnectorChange { record: Some(records::named(text)), ..ChangeAction::Keep(id).into() }
}

impl Run {
    /// Gives the source its stored position, and returns that.
    pub(super) async fn resume_source(&self) -> Result<Option<String>, Stop> {
        // A merge deletes nothing anyway, and its position is as old as the backup.
        if self.view.row.source.kind() != ConnectorKind::SharePoint || self.planner.is_merging {
            return Ok(None);
        }
        let key = (self.view.tenant, self.view.id, self.view.state.generation, position_id());
        let read = self.ops().read_local(move |tables| table::get::<SyncRecords>(tables, &key));
        let position = read.await?.map(|record| record.name);
        if let Some(position) = &position {
            self.source.resume_from(position).await;
        }
        Ok(position)
    }

    /// Commits the position of the last scan, if it is not the `stored` one.
    pub(super) async fn store_position(&self, stored: Option<String>) -> Result<(), Stop> {
        match self.source.position().await {
            Some(now) if self.planner.has_editors && Some(&now) != stored.as_ref() => {
                self.commit_marker(marker(position_id(), now)).await
            }
            _ => Ok(()),
        }
    }

    /// Commits the marker, and only then lets the source forget the rollback.
    pub(super) async fn store_rollback(&self) -> Result<(), Stop> {
        self.commit_marker(marker(marker_id(), String::new())).await?;
        self.source.acknowledge_rollback().await;
        Ok(())
    }

    /// Takes both markers out of the records, or the planner would mistake them for folders.
    pub(super) fn load_rollback(&self, target: &mut TargetTree) {
        target.records.retain(|(id, _)| *id != position_id());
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
                Err(Stop::Failed(format!("The source's state cannot be recorded. {message}")))
            }
            None => Ok(()),
        }
    }
}
