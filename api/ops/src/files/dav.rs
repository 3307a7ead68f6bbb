//! Operations on a user's shares as one tree of paths.

use std::collections::BTreeSet;

use node_base::ShareId;
use raft::Consistency;
use raft_meta::Reader;
use raft_meta::access::Viewer;
use raft_meta::command::ParentRef;
use raft_meta::command::dav::{PropertyPatch, SetProperties, StoreMountNames};
use raft_meta::query::Denied;
use raft_meta::query::dav::{self, Entry, EntryCursor, Layout, Location, Space};
use raft_meta::query::lock::{self, LockSelection, LockView};
use raft_meta::table::acl::Target;
use raft_meta::table::item::ItemId;

use super::{Files, Operation};
use crate::call::{Call, Ops};
use crate::error::OpError;

/// Children that are read in one query.
const PAGE_ENTRIES: usize = 500;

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
        let located = self.run(Operation::Resolve, located).await?;
        if located.location.has_new_names {
            let call = Call::new(self.call.actor.clone());
            // A cluster that cannot write must still serve reads. The next request tries again.
            if let Err(error) = Box::pin(self.ops.propose(&call, StoreMountNames {})).await {
                tracing::debug!(%error, "cannot store the folder names of a user's shares");
            }
        }
        Ok(located)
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
