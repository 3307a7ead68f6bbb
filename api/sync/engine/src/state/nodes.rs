//! The server's tree: items by id, with an index by folder and name.

use std::collections::BTreeSet;

use api_sync_core::Remote;
use node_base::limits::DEPTH_MAX;
use redb::{ReadOnlyTable, ReadableTable, Table, TableDefinition, WriteTransaction};

use super::changes::Set;
use super::{NODES, Node, StateError, decode, failed};

/// `folder id/name/id`. The id of the share's root is empty. Two items can have one name while the
/// feed is catching up.
pub(super) const CHILDREN: Set = TableDefinition::new("children");

pub struct Nodes<Rows, Index> {
    pub(super) rows: Rows,
    pub(super) index: Index,
}

pub type StoredNodes =
    Nodes<ReadOnlyTable<&'static str, &'static [u8]>, ReadOnlyTable<&'static str, ()>>;
pub(super) type OpenNodes<'a> =
    Nodes<Table<'a, &'static str, &'static [u8]>, Table<'a, &'static str, ()>>;

pub(super) fn index_key(id: &str, node: &Node) -> String {
    [node.parent.as_deref().unwrap_or_default(), &node.name, id].join("/")
}

impl<Rows, Index> Nodes<Rows, Index>
where
    Rows: ReadableTable<&'static str, &'static [u8]>,
    Index: ReadableTable<&'static str, ()>,
{
    pub fn get(&self, id: &str) -> Result<Option<Node>, StateError> {
        decode(&self.rows, id)
    }

    /// Returns the ids under a prefix of the index: `folder id` or `folder id/name`.
    pub(super) fn ids(&self, prefix: &str) -> Result<Vec<String>, StateError> {
        // '0' is the character after '/'.
        let (first, end) = (format!("{prefix}/"), format!("{prefix}0"));
        let mut ids = Vec::new();
        for row in self.index.range(first.as_str()..end.as_str()).map_err(failed)? {
            ids.extend(row.map_err(failed)?.0.value().splitn(3, '/').nth(2).map(str::to_owned));
        }
        Ok(ids)
    }

    fn named(&self, id: String) -> Result<(String, Remote), StateError> {
        // To skip it would make it look deleted.
        let node = self.get(&id)?.ok_or(StateError::Index)?;
        Ok((node.name, node.file.map_or(Remote::Folder(id), Remote::File)))
    }

    /// Returns the items in a folder, with their names.
    pub fn children(&self, folder_id: &str) -> Result<Vec<(String, Remote)>, StateError> {
        self.ids(folder_id)?.into_iter().map(|id| self.named(id)).collect()
    }

    /// Returns the item at a path below the folder with the id `root`.
    pub fn find(&self, root: &str, path: &str) -> Result<Option<Remote>, StateError> {
        let mut found = Remote::Folder(root.to_owned());
        for name in path.split_terminator('/') {
            let Some(id) = self.ids(&format!("{}/{name}", found.id()))?.pop() else {
                return Ok(None);
            };
            found = self.named(id)?.1;
        }
        Ok(Some(found))
    }

    /// Returns the path of an item, or `None` if it is not connected to `root`.
    pub fn path(&self, root: &str, id: &str) -> Result<Option<String>, StateError> {
        let (mut names, mut at, mut visited) = (Vec::new(), id.to_owned(), BTreeSet::new());
        while at != root {
            let Some(node) = self.get(&at)? else { return Ok(None) };
            // The server's rows may form a cycle.
            if names.len() > DEPTH_MAX && !visited.insert(at) {
                return Ok(None);
            }
            names.push(node.name);
            at = node.parent.unwrap_or_default();
        }
        names.reverse();
        Ok(Some(names.join("/")))
    }
}

impl<'a> OpenNodes<'a> {
    pub(super) fn open(write: &'a WriteTransaction) -> Result<Self, StateError> {
        let rows = write.open_table(NODES).map_err(failed)?;
        Ok(Self { rows, index: write.open_table(CHILDREN).map_err(failed)? })
    }

    /// Stores or removes an item, and adds the ids of the folders that this changes to `changed`.
    pub(super) fn set(
        &mut self,
        id: &str,
        node: Option<&Node>,
        changed: &mut BTreeSet<String>,
    ) -> Result<(), StateError> {
        let old = self.get(id)?;
        if old.as_ref() == node {
            return Ok(());
        }
        match node.map(postcard::to_allocvec).transpose()? {
            Some(bytes) => self.rows.insert(id, bytes.as_slice()).map_err(failed)?,
            None => self.rows.remove(id).map_err(failed)?,
        };
        let [from, to] = [old.as_ref(), node].map(|node| node.map(|node| index_key(id, node)));
        if let Some(key) = from.as_deref().filter(|_| from != to) {
            self.index.remove(key).map_err(failed)?;
        }
        if let Some(key) = to.as_deref().filter(|_| from != to) {
            self.index.insert(key, ()).map_err(failed)?;
        }
        changed.extend(old.iter().chain(node).map(|node| node.parent.clone().unwrap_or_default()));
        Ok(())
    }
}
