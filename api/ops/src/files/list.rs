//! Folder listings and path lookup.

use node_base::{FolderId, ShareId};
use raft_meta::query::children::{self, ChildrenPage, Listing, Sort};
use raft_meta::query::path::{self, Resolved};

use super::{Files, Operation};
use crate::error::OpError;

/// A folder, or the root of a share.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FolderRef {
    Root(ShareId),
    Folder(FolderId),
}

/// Which page of a listing to return.
#[derive(Debug, Clone)]
pub struct ListOptions {
    /// Also list the items that were moved from this folder to the trash.
    pub include_deleted: bool,
    pub sort: Sort,
    pub descending: bool,
    /// The previous page's `next_cursor`. With it, `offset` must be 0.
    pub cursor: Option<String>,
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
        let ListOptions { include_deleted, sort, descending, cursor, offset, limit } = options;
        let page = self.ops.query(self.call, move |tables, viewer| {
            let (share, parent) = match folder {
                FolderRef::Root(share) => (share, None),
                FolderRef::Folder(id) => (children::share_of(tables, viewer, id)?, Some(id)),
            };
            let listing =
                Listing { share, parent, include_deleted, sort, descending, offset, limit };
            children::page_after(tables, viewer, &listing, cursor.as_deref())
        });
        self.run(Operation::List, page).await
    }

    /// Returns what is at a path from the share's root. Requires READ on it; without that, it is
    /// reported as not found.
    pub async fn resolve(&self, share: ShareId, path: &str) -> Result<Resolved, OpError> {
        let path = path.to_owned();
        let found = self
            .ops
            .query(self.call, move |tables, viewer| path::resolve(tables, viewer, share, &path));
        self.run(Operation::Resolve, found).await
    }
}
