//! One pull of the server's tree, as one transaction.
//!
//! The database writes pages out when its cache is full, so a snapshot of any size streams to disk.
//! A pull that fails or is killed leaves nothing behind: half a snapshot would look like deletions.

use std::collections::BTreeSet;

use redb::WriteTransaction;

use super::changes::{self, CHANGED, CHANGED_IDS};
use super::nodes::OpenNodes;
use super::{Edit, NODES, Node, State, StateError, apply_all, decode, failed};

/// Other writes to the state wait until this is committed or dropped.
pub struct Update<'a> {
    state: &'a State,
    write: WriteTransaction,
    /// The id of the synced folder.
    root: String,
    /// The ids of the folders whose children changed.
    changed: BTreeSet<String>,
    is_modified: bool,
}

impl State {
    pub fn update(&self, root: &str) -> Result<Update<'_>, StateError> {
        let write = self.checked(self.begin())?;
        let changed = changes::keys(&write.open_table(CHANGED_IDS).map_err(failed)?)?;
        Ok(Update { state: self, write, root: root.to_owned(), changed, is_modified: false })
    }
}

impl Update<'_> {
    pub fn get(&self, id: &str) -> Result<Option<Node>, StateError> {
        decode(&self.write.open_table(NODES).map_err(failed)?, id)
    }

    /// Returns whether an item is the synced folder or in it.
    pub fn has(&self, id: &str) -> Result<bool, StateError> {
        Ok((!id.is_empty() && id == self.root) || self.get(id)?.is_some())
    }

    pub fn path(&self, id: &str) -> Result<Option<String>, StateError> {
        OpenNodes::open(&self.write)?.path(&self.root, id)
    }

    /// Returns the id of the item with this name in a folder.
    pub(crate) fn child(&self, folder_id: &str, name: &str) -> Result<Option<String>, StateError> {
        Ok(OpenNodes::open(&self.write)?.ids(&format!("{folder_id}/{name}"))?.pop())
    }

    /// Returns whether nothing has been synced yet.
    pub(crate) fn has_no_base(&self) -> Result<bool, StateError> {
        self.state.view()?.has_no_base()
    }

    pub fn has_children(&self, folder_id: &str) -> Result<bool, StateError> {
        Ok(!OpenNodes::open(&self.write)?.ids(folder_id)?.is_empty())
    }

    pub fn put(
        &mut self,
        items: impl IntoIterator<Item = (String, Node)>,
    ) -> Result<(), StateError> {
        let mut nodes = OpenNodes::open(&self.write)?;
        items.into_iter().try_for_each(|(id, node)| nodes.set(&id, Some(&node), &mut self.changed))
    }

    /// Removes an item and everything below it.
    pub fn remove(&mut self, id: &str) -> Result<(), StateError> {
        self.retain_below(id, |_| false)?;
        OpenNodes::open(&self.write)?.set(id, None, &mut self.changed)
    }

    /// Removes the items at any depth below a folder whose ids `is_kept` rejects.
    pub fn retain_below(
        &mut self,
        folder_id: &str,
        is_kept: impl Fn(&str) -> bool,
    ) -> Result<(), StateError> {
        let mut nodes = OpenNodes::open(&self.write)?;
        let mut open = vec![folder_id.to_owned()];
        while let Some(folder) = open.pop() {
            for id in nodes.ids(&folder)? {
                // An item has one parent, so a cycle can only lead back to the start.
                let is_folder =
                    id != folder_id && nodes.get(&id)?.is_some_and(|it| it.file.is_none());
                if !is_kept(&id) {
                    nodes.set(&id, None, &mut self.changed)?;
                    self.changed.extend(is_folder.then(|| id.clone()));
                }
                open.extend(is_folder.then_some(id));
            }
        }
        Ok(())
    }

    /// Marks the changed folders by path, and removes what is not connected to the synced folder.
    pub fn resolve(&mut self) -> Result<(), StateError> {
        while let Some(id) = self.changed.pop_first() {
            self.is_modified = true;
            match self.path(&id)? {
                Some(path) => changes::mark(&self.write, CHANGED, [path])?,
                None => self.retain_below(&id, |_| false)?,
            }
            let mut ids = self.write.open_table(CHANGED_IDS).map_err(failed)?;
            ids.remove(id.as_str()).map_err(failed)?;
        }
        Ok(())
    }

    /// Like [`Update::commit`], but durable only with the next durable write.
    pub(crate) fn commit_unsynced(mut self, edits: &[Edit]) -> Result<(), StateError> {
        self.write.set_quick_repair(false);
        self.write.set_durability(redb::Durability::None).map_err(failed)?;
        self.commit(edits)
    }

    /// Stores the tree together with these edits, durably.
    pub fn commit(mut self, edits: &[Edit]) -> Result<(), StateError> {
        self.resolve()?;
        if !self.is_modified && edits.is_empty() {
            return self.write.abort().map_err(failed);
        }
        self.state.checked(apply_all(self.write, edits))
    }
}
