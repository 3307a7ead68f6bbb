//! Folder listings, sizes, activity and path lookup.

use std::sync::{Arc, OnceLock};

use node_base::{Duration, FolderId, ShareId};
use raft_meta::query::activity::{self, ActivityPage};
use raft_meta::query::children::{self, ChildrenPage, Listing, OrderCache, Sort};
use raft_meta::query::folder_size::{self, FolderSizes, SizeCache};
use raft_meta::query::path::{self, Resolved};
use raft_meta::table::acl::Target;

use super::{Files, Operation};
use crate::error::OpError;

/// A cached order or size is dropped after one to two such periods without use.
const CACHE_PERIOD: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(super) struct ListCaches {
    orders: OrderCache,
    pub(super) sizes: SizeCache,
}

/// How many index rows one request for folder sizes may count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SizeEffort {
    /// For a response that must not become slower, such as a listing for a sync client.
    Brief = 5_000,
    /// For a person who wants to see the sizes.
    Thorough = 200_000,
}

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
    /// List folders first, and compare numbers in names by value.
    pub natural: bool,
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
        let ListOptions { include_deleted, sort, descending, natural, cursor, offset, limit } =
            options;
        let caches = natural.then(|| self.list_caches());
        let page = self.ops.query(self.call, move |tables, viewer| {
            let (share, parent) = match folder {
                FolderRef::Root(share) => (share, None),
                FolderRef::Folder(id) => (children::share_of(tables, viewer, id)?, Some(id)),
            };
            let listing =
                Listing { share, parent, include_deleted, sort, descending, offset, limit };
            let cursor = cursor.as_deref();
            match caches {
                Some(it) => children::natural_page(tables, viewer, &listing, cursor, &it.orders),
                None => children::page_after(tables, viewer, &listing, cursor),
            }
        });
        self.run(Operation::List, page).await
    }

    /// Returns the sizes of folders and shares, counting only what the actor can read. Targets that
    /// the actor cannot list are left out. The next call on this node continues unfinished counts.
    pub async fn folder_sizes(
        &self,
        folders: Vec<Target>,
        effort: SizeEffort,
    ) -> Result<FolderSizes, OpError> {
        if folders.is_empty() {
            return Ok(FolderSizes::new());
        }
        let caches = self.list_caches();
        let sizes = self.ops.query(self.call, move |tables, viewer| {
            Ok(folder_size::of_folders(tables, viewer, &folders, &caches.sizes, effort as u64)?)
        });
        self.run(Operation::List, sizes).await
    }

    /// Returns a page of the changes to `subject` and below it, newest first. Requires READ.
    pub async fn activity(
        &self,
        subject: Target,
        cursor: Option<String>,
        limit: u32,
    ) -> Result<ActivityPage, OpError> {
        let page = self.ops.query(self.call, move |tables, viewer| {
            activity::page(tables, viewer, subject, cursor.as_deref(), limit as usize)
        });
        self.run(Operation::List, page).await
    }

    /// The first use creates the caches, and starts the task that empties them.
    pub(super) fn list_caches(&self) -> Arc<ListCaches> {
        Arc::clone(self.ops.state::<OnceLock<Arc<ListCaches>>>().get_or_init(|| {
            let caches = Arc::<ListCaches>::default();
            let (weak, world) = (Arc::downgrade(&caches), self.ops.world.clone());
            drop(self.ops.world.spawn(async move {
                loop {
                    world.sleep(CACHE_PERIOD).await;
                    let Some(caches) = weak.upgrade() else { return };
                    caches.orders.drop_unused();
                    caches.sizes.drop_unused();
                }
            }));
            caches
        }))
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
