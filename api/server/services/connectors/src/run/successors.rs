//! Finds the new items that are named as a backup or temporary file of one that is private at the
//! source. Without `sync_permissions`, the share has no restriction to carry over to them.

use std::collections::BTreeSet;

use api_connectors_source::EntryKind;
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Step, join, split};
use node_base::name_forms;

use super::copies::original_names;
use super::error::Stop;
use super::pass::Pass;

impl Pass<'_> {
    /// Returns those of the files that `steps` create at the source which have one of the exact
    /// names of a private file's copies.
    pub(super) async fn find_successors(&self, steps: &[Step]) -> Result<BTreeSet<ItemId>, Stop> {
        let mut found = BTreeSet::new();
        if self.run.permissions.is_some() || steps.is_empty() {
            return Ok(found);
        }
        for step in steps {
            let Step::Download { path, over: None, .. } = step else { continue };
            let Some(item) = self.snapshot.items.get(path) else { continue };
            // A conflict copy gets its original's permissions.
            if item.is_imported || item.author.is_some() || !original_names(path).is_empty() {
                continue;
            }
            let (folder, name) = split(path);
            let documents = name_forms::documents(name).into_iter().map(|it| join(folder, &it));
            if Box::pin(self.is_any_private(documents.collect())).await? {
                found.insert(item.id);
            }
        }
        Ok(found)
    }

    async fn is_any_private(&self, paths: Vec<String>) -> Result<bool, Stop> {
        for path in paths {
            let file = self.entry(&path).ok().filter(|entry| entry.kind == EntryKind::File);
            if let Some(file) = file
                && self.is_private(&path, &file).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
