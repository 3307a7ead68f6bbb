//! Operations on a user's shares as one tree of paths.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use node_base::{FileId, ShareId};
use raft::Consistency;
use raft_meta::access::Viewer;
use raft_meta::command::dav::{PropertyPatch, SetProperties, StoreMountNames};
use raft_meta::command::{FileDestination, ParentRef};
use raft_meta::query::dav::{
    self, Badges, Entry, EntryCursor, Layout, Location, SearchScope, Space, TreeEntry,
};
use raft_meta::query::folder_size::{self, FolderSizes};
use raft_meta::query::lock::{self, LockSelection, LockView, ShareLocks};
use raft_meta::query::{Denied, catalog, directory};
use raft_meta::table::acl::Target;
use raft_meta::table::item::ItemId;
use raft_meta::{Reader, TableError};
use tokio::sync::Semaphore;

use super::write::require_write;
use super::{Files, Operation, SizeEffort};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::gate::{FoundVersion, VersionSelector};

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

/// Why a path is looked up. A query costs more than a small file's transfer, so the lookup also
/// makes the checks that a transfer begins with.
#[derive(Debug, Clone, Copy)]
pub enum Purpose {
    Inspect(LockSelection),
    /// Selects the covering locks, and sets [`Located::version`].
    Download,
    /// Selects the covering locks, and sets [`Located::permit`]. `bytes` is 0 if it is unknown.
    Upload {
        bytes: u64,
    },
}

/// What is at a path, and the locks that concern it.
pub struct Located {
    pub location: Location,
    /// The selected locks of the entry.
    pub locks: Vec<LockView>,
    /// The locks that cover its parent folder.
    pub parent_locks: Vec<LockView>,
    /// The file's current version. Without one, [`Files::open`] gives the reason.
    pub version: Option<FoundVersion>,
    /// Without one, [`Files::check_space`] or [`Files::write`] gives the reason.
    pub permit: Option<WritePermit>,
}

/// Shows that a write has passed the checks of [`Files::check_space`] and [`Files::write`].
#[derive(Debug, Clone, Copy)]
pub struct WritePermit {
    /// The file that is replaced, or the folder of a new one.
    target: Target,
    pub(super) size_max: u64,
}

impl WritePermit {
    fn read(
        tables: &dyn Reader,
        viewer: &Viewer,
        destination: &FileDestination,
        bytes: u64,
    ) -> Result<Option<Self>, Denied> {
        if bytes > 0 {
            check_space(tables, viewer, destination, bytes)?;
        }
        require_write(tables, viewer, destination)?;
        let (target, tenant) =
            (target_of(destination), directory::tenant(tables, viewer.tenant())?);
        Ok(tenant.map(|tenant| Self { target, size_max: tenant.settings.max_file_size_bytes }))
    }

    pub fn covers(&self, destination: &FileDestination) -> bool {
        self.target == target_of(destination)
    }
}

/// What to read about entries that the actor has just been given.
#[derive(Default)]
pub struct DetailQuery {
    /// Those whose root the actor may not read are left out.
    pub space_of: Vec<ShareId>,
    /// As for [`Files::folder_sizes`].
    pub sizes_of: Option<(Vec<Target>, SizeEffort)>,
    pub badges_of: BTreeMap<Target, ShareId>,
}

#[derive(Default)]
pub struct EntryDetails {
    pub spaces: Vec<(ShareId, Space)>,
    pub sizes: FolderSizes,
    /// Favorites, links and locks.
    pub badges: Badges,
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
        purpose: Purpose,
    ) -> Result<Located, OpError> {
        let read = self.read_location(layout, segments.clone(), purpose);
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
            true => Box::pin(self.read_location(layout, segments, purpose)).await,
            false => Ok(located),
        }
    }

    async fn read_location(
        &self,
        layout: Layout,
        segments: Vec<String>,
        purpose: Purpose,
    ) -> Result<Located, OpError> {
        let auth_epoch = self.ops.auth_epoch();
        let located = self.ops.query(self.call, move |tables, viewer| {
            let location = dav::locate(tables, viewer, layout, &segments)?;
            let mut located = with_locks(tables, viewer, location, purpose)?;
            match (purpose, destination_at(&located.location)) {
                (Purpose::Download, Some(FileDestination::Replace { file, .. })) => {
                    let current = (file, VersionSelector::Current);
                    let found = FoundVersion::read(tables, viewer, current, auth_epoch);
                    located.version = unless_refused(found)?;
                }
                (Purpose::Upload { bytes }, Some(destination)) => {
                    let permit = WritePermit::read(tables, viewer, &destination, bytes);
                    located.permit = unless_refused(permit)?.flatten();
                }
                _ => {}
            }
            Ok(located)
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

    /// Answers all parts of `query` from one snapshot.
    pub async fn entry_details(&self, query: DetailQuery) -> Result<EntryDetails, OpError> {
        let DetailQuery { space_of, sizes_of, badges_of } = query;
        if space_of.is_empty() && sizes_of.is_none() && badges_of.is_empty() {
            return Ok(EntryDetails::default());
        }
        let sizes_of = sizes_of.map(|wanted| (wanted, self.list_caches()));
        let details = self.ops.query(self.call, move |tables, viewer| {
            let mut details = EntryDetails::default();
            for share in space_of {
                details.spaces.extend(dav::space(tables, viewer, share)?.map(|it| (share, it)));
            }
            if let Some(((folders, effort), caches)) = sizes_of {
                details.sizes = folder_size::of_folders(
                    tables,
                    viewer,
                    &folders,
                    &caches.sizes,
                    effort as u64,
                )?;
            }
            if !badges_of.is_empty() {
                details.badges = dav::badges(tables, viewer, &badges_of)?;
            }
            Ok(details)
        });
        self.run(Operation::Stat, details).await
    }

    /// Fails if writing this many bytes would exceed a limit.
    pub async fn check_space(
        &self,
        destination: FileDestination,
        bytes: u64,
    ) -> Result<(), OpError> {
        let check = self.ops.query(self.call, move |tables, viewer| {
            check_space(tables, viewer, &destination, bytes)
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

fn with_locks(
    tables: &dyn Reader,
    viewer: &Viewer,
    location: Location,
    purpose: Purpose,
) -> Result<Located, TableError> {
    let (mut locks, mut parent_locks) = (Vec::new(), Vec::new());
    let (entry, parent) = (location.entry.as_ref(), location.parent);
    let share = entry.and_then(|entry| entry.share).or(parent.map(|parent| parent.share));
    let in_share = share.map(|id| ShareLocks::open(tables, viewer.tenant(), id, viewer.now()));
    // Most shares have no locks. For an administrator, a listing also notes overridden ACLs.
    if in_share.transpose()?.flatten().is_some() || viewer.bypasses_acls() {
        let list = |target: Option<Target>, selection| {
            let Some(target) = target else { return Ok(Vec::new()) };
            unless_refused(lock::list(tables, viewer, target, selection))
                .map(Option::unwrap_or_default)
        };
        let selection = match purpose {
            Purpose::Inspect(selection) => selection,
            Purpose::Download | Purpose::Upload { .. } => LockSelection::Covering,
        };
        locks = list(entry.and_then(|entry| entry.target), selection)?;
        parent_locks = list(parent.map(folder_target), LockSelection::Covering)?;
    }
    Ok(Located { location, locks, parent_locks, version: None, permit: None })
}

fn unless_refused<T>(result: Result<T, Denied>) -> Result<Option<T>, TableError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(Denied::Refused(_)) => Ok(None),
        Err(Denied::Failed(error)) => Err(error),
    }
}

/// Returns where a file at the location is stored, without the name of a new one.
fn destination_at(location: &Location) -> Option<FileDestination> {
    match location.entry.as_ref().map(|entry| entry.target) {
        Some(Some(Target::Item(ItemId::File(file)))) => {
            Some(FileDestination::Replace { file, base: None })
        }
        Some(_) => None,
        None => Some(FileDestination::New { place: location.parent?, name: String::new() }),
    }
}

fn folder_target(ParentRef { share, parent }: ParentRef) -> Target {
    parent.map_or(Target::Share(share), |id| Target::Item(ItemId::Folder(id)))
}

fn target_of(destination: &FileDestination) -> Target {
    match *destination {
        FileDestination::New { place, .. } => folder_target(place),
        FileDestination::Replace { file, .. } => Target::Item(ItemId::File(file)),
    }
}

fn check_space(
    tables: &dyn Reader,
    viewer: &Viewer,
    destination: &FileDestination,
    bytes: u64,
) -> Result<(), Denied> {
    let target = match destination {
        FileDestination::New { place, .. } => Target::Share(place.share),
        FileDestination::Replace { .. } => target_of(destination),
    };
    dav::check_space(tables, viewer, Some(target), bytes)
}
