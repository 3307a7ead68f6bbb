//! Folder listings.

use node_base::{FolderId, ShareId};
use raft_meta::outcome::Noun;
use raft_meta::query::children::{self, ChildrenPage, Listing, Sort};
use raft_meta::table::item::{ItemId, Items};
use raft_meta::{Refusal, table};

use super::{Files, Operation};
use crate::error::OpError;

/// A folder, or the root of a share.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FolderRef {
    Root(ShareId),
    Folder(FolderId),
}

/// Which page of a listing to return.
#[derive(Debug, Clone, Copy)]
pub struct ListOptions {
    /// Also list the items that were moved from this folder to the trash.
    pub include_deleted: bool,
    pub sort: Sort,
    pub descending: bool,
    pub offset: u64,
    pub limit: u32,
}

impl Files<'_> {
    /// Returns a page of the folder's children that the actor can read. Requires READ.
    pub async fn list(
        &self,
        folder: FolderRef,
        options: ListOptions,
    ) -> Result<ChildrenPage, OpError> {
        let ListOptions { include_deleted, sort, descending, offset, limit } = options;
        let page = self.ops.query(self.call, move |tables, viewer| {
            let (share, parent) = match folder {
                FolderRef::Root(share) => (share, None),
                FolderRef::Folder(id) => {
                    let row = table::get::<Items>(tables, &(viewer.tenant(), ItemId::Folder(id)))?;
                    (row.ok_or(Refusal::NotFound(Noun::Folder))?.share, Some(id))
                }
            };
            let listing =
                Listing { share, parent, include_deleted, sort, descending, offset, limit };
            children::page(tables, viewer, &listing)
        });
        self.run(Operation::List, page).await
    }
}
