//! Metadata of single files and folders.

use node_base::Timestamp;
use raft_meta::command::ParentRef;
use raft_meta::command::item::{CreateFolder, Update};
use raft_meta::outcome::ItemView;
use raft_meta::query;
use raft_meta::table::item::ItemId;

use super::{Files, Operation};
use crate::error::OpError;

/// Changes to an item's metadata. `None` keeps the current value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ItemUpdate {
    pub name: Option<String>,
    /// Files only. `Some(None)` clears the time.
    pub client_modified_at: Option<Option<Timestamp>>,
    /// Files only.
    pub executable: Option<bool>,
    /// Also restore the item from the trash.
    pub restore: bool,
}

impl Files<'_> {
    /// Returns a file or folder that is not in the trash. Requires READ.
    pub async fn stat(&self, item: ItemId) -> Result<ItemView, OpError> {
        let stat =
            self.ops.query(self.call, move |tables, viewer| query::item::get(tables, viewer, item));
        self.run(Operation::Stat, stat).await
    }

    /// Creates a folder. Requires CREATE on the parent, and fails if the name is taken.
    pub async fn create_folder(
        &self,
        parent: ParentRef,
        name: String,
    ) -> Result<ItemView, OpError> {
        let command = CreateFolder { place: parent, name };
        self.run(Operation::CreateFolder, self.ops.propose(self.call, command)).await
    }

    /// Renames an item or changes its attributes. Requires WRITE.
    pub async fn update(&self, item: ItemId, update: ItemUpdate) -> Result<ItemView, OpError> {
        let ItemUpdate { name, client_modified_at, executable, restore } = update;
        let command = Update { item, name, client_modified_at, executable, restore };
        self.run(Operation::Update, self.ops.propose(self.call, command)).await
    }
}
