//! Waits until a new file is known not to be the temporary file of a restricted document's save.

use node_base::{FileId, Timestamp};
use raft_meta::query::draft::DRAFT_WAIT;
use raft_meta::query::version;

use super::{Gate, VersionSelector};
use crate::call::Call;
use crate::error::OpError;

impl Gate<'_> {
    /// Fails if the file is gone by then, or has got the restrictions of its document.
    pub(super) async fn wait_for_save(self, file: FileId, until: Timestamp) -> Result<(), OpError> {
        let world = &self.ops.world;
        world.sleep(until.since(world.wall()).min(DRAFT_WAIT)).await;
        // The caller's own read may be stale, and miss the end of the save.
        let call = Call::new(self.call.actor.clone());
        let found = self.ops.query(&call, move |tables, viewer| {
            version::get(tables, viewer, file, VersionSelector::Current).map(drop)
        });
        found.await
    }
}
