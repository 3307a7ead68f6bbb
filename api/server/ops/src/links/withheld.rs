//! The files that a link's pages mark, because the virus scanner's verdict withholds them.

use std::collections::BTreeMap;

use raft_meta::outcome::ItemView;
use raft_meta::query::antivirus;
use raft_meta::table::item::ItemId;

use super::visit::Visit;
use crate::error::{OpError, Withheld};

impl Visit {
    /// Returns the withheld files among `items`. A file without a verdict is left out, because a
    /// request for it waits for one.
    ///
    /// # Errors
    /// If the link no longer works.
    pub async fn withheld(
        &self,
        items: &[ItemView],
    ) -> Result<BTreeMap<ItemId, Withheld>, OpError> {
        let files = Vec::from_iter(items.iter().filter_map(|item| match item.id {
            ItemId::File(file) => Some(file),
            ItemId::Folder(_) => None,
        }));
        let read = self.ops.query(&self.call, move |tables, viewer| {
            Ok(antivirus::current_states(tables, viewer, &files)?)
        });
        let decided = read.await?.into_iter().filter(|scan| scan.state.status.is_some());
        Ok(decided
            .filter_map(|scan| Some((ItemId::File(scan.file), Withheld::of(&scan.state)?)))
            .collect())
    }
}
