//! Operations on a user's shares as one tree of paths.

use std::collections::BTreeSet;
use std::sync::Arc;

use node_base::{FileId, ShareId};
use raft::Consistency;
use raft_meta::Reader;
use raft_meta::access::Viewer;
use raft_meta::command::ParentRef;
use raft_meta::command::dav::{PropertyPatch, SetProperties, StoreMountNames};
use raft_meta::query::dav::{
    self, Badges, Entry, EntryCursor, Layout, Location, SearchScope, Space, TreeEntry,
};
use raft_meta::query::lock::{self, LockSelection, LockView};
use raft_meta::query::{Denied, catalog};
use raft_meta::table::acl::Target;
use raft_meta::table::item::ItemId;
use tokio::sync::Semaphore;

use super::{Files, Operation};
use crate::call::{Call, Ops};
use crate::error::OpError;

/// Children that are read in one query.
const PAGE_ENTRIES: usize = 500;
/// Walks of a tree that a node runs at a time.
const WALKS_MAX: usize = 2;

struct WalkSlots(Arc<Semaphore>);

impl Default for WalkSlots {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(WALKS_MAX)))
    }
}

/// What is at a path, and the locks that concern it.
#[derive(Debug, Clone)]
pub struct Located {
    pub location: Location,
    /// The selected locks of the entry.
    pub locks: Vec<LockView>,
    /// The locks that cover its parent folder.
    pub parent_locks: Vec<LockView>,
}

/// Reads a folder's children page by page. A child that stays in the folder is returned exactly
/// once, even if it is renamed meanwhile.
pub struct EntryListing {
    ops: Ops,
    call: Call,
    folder: ParentRef,
    with_properties: bool,
    cursor: Option<EntryCursor>,
    is_done: bool,
    returned: BTreeSet<Option<Target>>,
}

impl Files<'_> {
    /// Returns what is at a path of the actor's tree.
    pub async fn locate(
        &self,
        layout: Layout,
        segments: Vec<String>,
        selection: LockSelection,
    ) -> Result<Located, OpError> {
        let read = self.read_location(layout, segments.clone(), selection);
        let located = self.run(Operation::Resolve, read).await?;
        // A limited token sees too few shares to name them.
        if located.location.has_new_names && self.call.actor.limit().is_none() {
            let call = Call::new(self.call.actor.clone());
            // A cluster that cannot write must still serve reads. The next request tries again.
            if let Err(error) = Box::pin(self.ops.propose(&call, StoreMountNames {})).await {
                tracing::debug!(%error, "cannot store the folder names of a user's shares");
                return Ok(located);
            }
        }
        match Box::pin(self.store_shared_names(&located.location.unnamed_items)).await {
            true => Box::pin(self.read_location(layout, segments, selection)).await,
            false => Ok(located),
        }
    }

    async fn read_location(
        &self,
        layout: Layout,
        segments: Vec<String>,
        selection: LockSelection,
    ) -> Result<Located, OpError> {
        let located = self.ops.query(self.call, move |tables, viewer| {
            let location = dav::locate(tables, viewer, layout, &segments)?;
            let target = location.entry.as_ref().and_then(|entry| entry.target);
            let parent = location.parent.map(|ParentRef { share, parent }| {
                parent.map_or(Target::Share(share), |id| Target::Item(ItemId::Folder(id)))
            });
            Ok(Located {
                locks: readable_locks(tables, viewer, target, selection)?,
                parent_locks: readable_locks(tables, viewer, parent, LockSelection::Covering)?,
                location,
            })
        });
        located.await
    }

    /// Starts a listing. Every page requires READ on the folder, and is read from this node's
    /// replica: [`Self::locate`] the folder first to see all acknowledged writes.
    pub async fn list_entries(
        &self,
        folder: ParentRef,
        with_properties: bool,
    ) -> Result<EntryListing, OpError> {
        let listing = EntryListing {
            ops: self.ops.clone(),
            call: Call { consistency: Consistency::Stale, ..self.call.clone() },
            folder,
            with_properties,
            cursor: None,
            is_done: false,
            returned: BTreeSet::new(),
        };
        self.run(Operation::List, async { Ok(listing) }).await
    }

    /// Returns those of the targets that are in the actor's tree, with their paths.
    pub async fn tree_entries(&self, targets: Vec<Target>) -> Result<Vec<TreeEntry>, OpError> {
        let entries = self
            .ops
            .query(self.call, move |tables, viewer| Ok(dav::entries(tables, viewer, &targets)?));
        self.run(Operation::Stat, entries).await
    }

    /// Returns the file that has this [`dav::item_number`], if the actor may read exactly one.
    pub async fn numbered_file(&self, number: u64) -> Result<Option<FileId>, OpError> {
        let file = self.ops.query(self.call, move |tables, viewer| {
            let targets = dav::numbered_targets(tables, viewer.tenant(), number)?.into_iter();
            let files = targets.filter_map(|target| match target {
                Target::Item(file @ ItemId::File(_)) => Some(file),
                _ => None,
            });
            let readable = catalog::visible(tables, viewer, &files.collect::<Vec<_>>())?;
            let mut readable = readable.into_iter().flatten().map(|found| found.id);
            Ok(match (readable.next(), readable.next()) {
                (Some(ItemId::File(file)), None) => Some(file),
                _ => None,
            })
        });
        self.run(Operation::Resolve, file).await
    }

    /// Passes every entry of a scope to `visit`, from one snapshot. Returns `None` if the scope has
    /// more entries than its limit.
    pub async fn walk_tree<S: Send + 'static>(
        &self,
        scope: SearchScope,
        mut state: S,
        visit: fn(&mut S, &Entry),
    ) -> Result<Option<S>, OpError> {
        let walk = async move {
            let slot = match scope.candidates {
                Some(_) => None,
                None => Arc::clone(&self.ops.state::<WalkSlots>().0).acquire_owned().await.ok(),
            };
            let walk = self.ops.query(self.call, move |tables, viewer| {
                // The query keeps running if its client disconnects.
                let _slot = slot;
                let is_complete =
                    dav::walk(tables, viewer, &scope, &mut |it| visit(&mut state, it))?;
                Ok(is_complete.then_some(state))
            });
            walk.await
        };
        self.run(Operation::List, walk).await
    }

    /// Returns the favorites, links and locks among entries that the actor has just been given.
    pub async fn badges(&self, entries: &[&Entry]) -> Result<Badges, OpError> {
        let entries = entries.iter().filter_map(|entry| entry.target.zip(entry.share)).collect();
        let badges = self
            .ops
            .query(self.call, move |tables, viewer| Ok(dav::badges(tables, viewer, &entries)?));
        self.run(Operation::Stat, badges).await
    }

    /// Returns the used and free space of those shares whose root the actor may read.
    pub async fn space(&self, shares: Vec<ShareId>) -> Result<Vec<(ShareId, Space)>, OpError> {
        let spaces = self.ops.query(self.call, move |tables, viewer| {
            let mut spaces = Vec::new();
            for share in shares {
                spaces.extend(dav::space(tables, viewer, share)?.map(|space| (share, space)));
            }
            Ok(spaces)
        });
        self.run(Operation::Stat, spaces).await
    }

    /// Fails if writing this many bytes to a file, or into a folder, would exceed a limit.
    pub async fn check_space(&self, target: Target, bytes: u64) -> Result<(), OpError> {
        let check = self.ops.query(self.call, move |tables, viewer| {
            dav::check_space(tables, viewer, Some(target), bytes)
        });
        self.run(Operation::Stat, check).await
    }

    /// Changes dead properties, the modification time or the client's checksum. Requires WRITE.
    pub async fn set_properties(
        &self,
        target: Target,
        patch: PropertyPatch,
    ) -> Result<(), OpError> {
        let command = SetProperties { target, patch };
        self.run(Operation::Update, self.ops.propose(self.call, command)).await
    }
}

impl EntryListing {
    /// Returns the next page, which may be empty, or `None` after the last one.
    ///
    /// # Errors
    /// If the folder is gone or no longer readable.
    pub async fn next_page(&mut self) -> Result<Option<Vec<Entry>>, OpError> {
        if self.is_done {
            return Ok(None);
        }
        let (folder, with_properties) = (self.folder, self.with_properties);
        let range = (self.cursor.clone(), PAGE_ENTRIES);
        let page = self.ops.query(&self.call, move |tables, viewer| {
            dav::children(tables, viewer, folder, range, with_properties)
        });
        let mut page = page.await?;
        page.entries.retain(|entry| self.returned.insert(entry.target));
        self.is_done = page.next.is_none();
        self.cursor = page.next;
        Ok(Some(page.entries))
    }
}

fn readable_locks(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Option<Target>,
    selection: LockSelection,
) -> Result<Vec<LockView>, Denied> {
    match target.map(|target| lock::list(tables, viewer, target, selection)) {
        None | Some(Err(Denied::Refused(_))) => Ok(Vec::new()),
        Some(locks) => locks,
    }
}
