//! Reads a folder and everything below it as one stream, for an archive.
//!
//! The walk is not a snapshot. Each file is read in the version that is current when the walk
//! reaches it, and an item that has been deleted or become unreadable by then is left out. So is
//! a file that the virus scanner withholds, and a note at the end of the archive names it.

mod left_out;
mod selection;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use node_base::{FileId, Timestamp};
use raft::Consistency;
use raft_meta::access::Viewer;
use raft_meta::outcome::{ItemView, ResourceKind};
use raft_meta::query::children::{self, ChildrenPage, Listing, Sort};
use raft_meta::query::path::{self, Resolved};
use raft_meta::query::{Denied, item};
use raft_meta::table::budget::BudgetKind;
use raft_meta::table::item::{Body, ItemId, Version};
use raft_meta::table::link::LinkRefusal;
use raft_meta::{Reader, Refusal};

use super::read_batch::BatchTerms;
use super::{BATCH_READ_FILE_MAX, BatchRead, Files, FolderRef, Operation};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::gate::{ScanWait, VersionSelector};
use left_out::LeftOut;
use selection::Selection;

/// Children that one query lists.
const PAGE_ITEMS: u32 = 500;
/// Runs that are opened ahead of the reader. It hides the latency of small files on other nodes.
const RUNS_AHEAD: usize = 8;
/// Neighbours are read together, up to this many items and [`BATCH_READ_FILE_MAX`] bytes.
const RUN_ITEMS_MAX: usize = 32;

/// A file or folder in an archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ArchiveEntry {
    /// Names from the archived folder down, joined by `/`.
    pub path: String,
    pub modified_at: Timestamp,
}

/// One step of an archive. A folder precedes its children, and a file its content.
#[derive(Debug)]
pub enum ArchivePart {
    Folder(ArchiveEntry),
    File { entry: ArchiveEntry, size: u64, executable: bool },
    Content(Bytes),
}

type Parts = BoxStream<'static, Result<ArchivePart, OpError>>;

/// A folder that is ready to be streamed.
pub struct Archive {
    /// The name of the folder, or of the share for its root.
    pub name: String,
    /// Complete only if it ends without an error.
    pub parts: Parts,
}

impl Files<'_> {
    /// Opens a folder for an archive of what the actor can read below it, or of the `selection` of
    /// its children if that is not empty. Requires READ on the folder and on the selected items.
    /// No content is read until the stream is polled.
    pub async fn archive(
        &self,
        folder: FolderRef,
        selection: Vec<ItemId>,
    ) -> Result<Archive, OpError> {
        let opened = self.ops.query(self.call, move |tables, viewer| {
            let name = folder_name(tables, viewer, folder)?;
            let unique = BTreeSet::from_iter(selection).into_iter();
            let selected = unique.map(|id| selected_child(tables, viewer, folder, id));
            Ok((name, selected.collect::<Result<Vec<_>, _>>()?))
        });
        let (name, selected) = self.run(Operation::Open, opened).await?;
        self.stream_archive(name, Top::Folder(folder), &selected).await
    }

    /// Opens an archive of items from any folders. An item in a selected folder is only in that.
    /// The archive's note counts those that are gone. Fails if all are.
    pub async fn archive_selection(&self, items: Vec<ItemId>) -> Result<Archive, OpError> {
        let opened =
            self.ops.query(self.call, move |tables, viewer| selection::open(tables, viewer, items));
        let Selection { name, views, items } = self.run(Operation::Open, opened).await?;
        self.stream_archive(name, Top::Selection(items), &views).await
    }

    async fn stream_archive(
        &self,
        name: String,
        top: Top,
        selected: &[ItemView],
    ) -> Result<Archive, OpError> {
        // A budget that is used up is reported before the response starts.
        let (tenant, user) = (self.call.tenant(), Some(self.call.user()));
        Box::pin(self.ops.limits().check_budget(tenant, user, BudgetKind::EgressBytes, 1)).await?;
        // The query of the top items has brought this replica up to date.
        let call = Call { consistency: Consistency::Stale, ..Call::new(self.call.actor.clone()) };
        let source = Source { ops: self.ops.clone(), call, scans: Arc::default() };
        Ok(Archive { name, parts: source.parts(top, selected) })
    }
}

/// What an archive was opened for.
enum Top {
    Folder(FolderRef),
    Selection(Vec<ItemId>),
}

/// Returns the name of a folder that the viewer can read.
fn folder_name(tables: &dyn Reader, viewer: &Viewer, folder: FolderRef) -> Result<String, Denied> {
    let name = match folder {
        FolderRef::Root(share) => match path::resolve(tables, viewer, share, "/")? {
            Resolved::Root(share) => Some(share.name),
            Resolved::Item(_) => None,
        },
        FolderRef::Folder(id) => {
            let view = item::get(tables, viewer, ItemId::Folder(id))?;
            view.item.map(|row| row.name.as_str().to_owned())
        }
    };
    Ok(name.ok_or(Refusal::NotFound(ResourceKind::Folder))?)
}

fn selected_child(
    tables: &dyn Reader,
    viewer: &Viewer,
    folder: FolderRef,
    id: ItemId,
) -> Result<ItemView, Denied> {
    let view = item::get(tables, viewer, id)?;
    let is_child = view.item.as_ref().is_some_and(|row| match folder {
        FolderRef::Root(share) => row.share == share && row.parent.is_none(),
        FolderRef::Folder(parent) => row.parent == Some(parent),
    });
    let noun =
        if matches!(id, ItemId::File(_)) { ResourceKind::File } else { ResourceKind::Folder };
    if is_child { Ok(view) } else { Err(Refusal::NotFound(noun).into()) }
}

/// A page that is still to be listed.
struct PendingPage {
    folder: FolderRef,
    /// The folder's path in the archive with a trailing slash; empty at the top.
    prefix: String,
    cursor: Option<String>,
}

/// Consecutive entries that are opened together. Only a run of one can have a large file.
type Run = Vec<(ItemId, ArchiveEntry)>;

/// Returns the entries for a folder's children, and queues the folders among them.
fn runs(prefix: &str, children: &[ItemView], pending: &mut Vec<PendingPage>) -> Vec<Run> {
    let (mut runs, mut bytes) = (Vec::<Run>::new(), 0);
    for (id, row) in children.iter().filter_map(|view| Some((view.id, view.item.as_ref()?))) {
        let path = format!("{prefix}{}", row.name.as_str());
        let entry = (id, ArchiveEntry { path, modified_at: row.modified_at });
        let size = if let Body::File(file) = &row.body { file.size } else { 0 };
        bytes = size.saturating_add(bytes);
        match runs.last_mut() {
            Some(run) if run.len() < RUN_ITEMS_MAX && bytes <= BATCH_READ_FILE_MAX => {
                run.push(entry);
            }
            _ => {
                runs.push(vec![entry]);
                bytes = size;
            }
        }
    }
    for (id, entry) in runs.iter().flatten().rev() {
        if let ItemId::Folder(id) = id {
            let (folder, prefix) = (FolderRef::Folder(*id), format!("{}/", entry.path));
            pending.push(PendingPage { folder, prefix, cursor: None });
        }
    }
    runs
}

fn file_header(mut entry: ArchiveEntry, version: &Version) -> ArchivePart {
    entry.modified_at = version.client_modified_at.unwrap_or(version.created_at);
    ArchivePart::File { entry, size: version.size, executable: version.executable }
}

/// Turns the errors for an item that was deleted, became unreadable or is blocked into `None`.
fn unless_gone<T>(result: Result<T, OpError>) -> Result<Option<T>, OpError> {
    match result {
        Err(OpError::Refused(
            Refusal::NotFound(_)
            | Refusal::Trashed
            | Refusal::PermissionDenied
            | Refusal::TokenLimited
            | Refusal::Link(LinkRefusal::ContentBlocked)
            | Refusal::Guest(raft_meta::table::guest::GuestRefusal::ContentBlocked),
        )) => Ok(None),
        other => other.map(Some),
    }
}

/// Reads this node's replica for the actor.
#[derive(Clone)]
struct Source {
    ops: Ops,
    call: Call,
    scans: Arc<ArchiveScans>,
}

/// What the files of one archive share.
#[derive(Default)]
struct ArchiveScans {
    wait: ScanWait,
    left_out: Mutex<LeftOut>,
}

impl Source {
    fn left_out(&self) -> MutexGuard<'_, LeftOut> {
        self.scans.left_out.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the parts of the note on what is missing, if there are any.
    fn note(&self, gone: usize) -> Vec<Result<ArchivePart, OpError>> {
        let Some((path, text)) = self.left_out().note(gone) else { return Vec::new() };
        let entry = ArchiveEntry { path, modified_at: self.ops.world.wall() };
        let header = ArchivePart::File { entry, size: text.len() as u64, executable: false };
        vec![Ok(header), Ok(ArchivePart::Content(text.into()))]
    }

    fn parts(self, top: Top, selected: &[ItemView]) -> Parts {
        let mut pending = Vec::new();
        let selected = runs("", selected, &mut pending);
        if let (&Top::Folder(folder), true) = (&top, selected.is_empty()) {
            pending.push(PendingPage { folder, prefix: String::new(), cursor: None });
        }
        let pages = stream::try_unfold((self.clone(), pending), |(source, mut pending)| async {
            let page = source.next_page(&mut pending).await?;
            Ok::<_, OpError>(page.map(|page| (page, (source, pending))))
        });
        let source = self.clone();
        let parts = stream::iter([Ok(selected)])
            .chain(pages)
            .map_ok(|page| stream::iter(page).map(Ok::<_, OpError>))
            .try_flatten()
            .map_ok(move |run| Box::pin(source.clone().open(run)))
            .try_buffered(RUNS_AHEAD)
            .try_flatten();
        // Losing access to the folder makes every remaining item look deleted, which must not
        // result in a short archive that passes for a complete one.
        let end = async move {
            let gone = self.ops.query(&self.call, move |tables, viewer| match top {
                Top::Folder(folder) => folder_name(tables, viewer, folder).map(|_| 0),
                Top::Selection(items) => selection::count_gone(tables, viewer, &items),
            });
            stream::iter(gone.await.map_or_else(|error| vec![Err(error)], |gone| self.note(gone)))
        };
        parts.chain(stream::once(end).flatten()).boxed()
    }

    async fn next_page(&self, pending: &mut Vec<PendingPage>) -> Result<Option<Vec<Run>>, OpError> {
        let Some(PendingPage { folder, prefix, cursor }) = pending.pop() else { return Ok(None) };
        let Some(page) = unless_gone(self.list(folder, cursor).await)? else {
            return Ok(Some(Vec::new()));
        };
        if page.next_cursor.is_some() {
            pending.push(PendingPage { folder, prefix: prefix.clone(), cursor: page.next_cursor });
        }
        Ok(Some(runs(&prefix, &page.items, pending)))
    }

    async fn list(
        &self,
        folder: FolderRef,
        cursor: Option<String>,
    ) -> Result<ChildrenPage, OpError> {
        let page = self.ops.query(&self.call, move |tables, viewer| {
            let (share, parent) = match folder {
                FolderRef::Root(share) => (share, None),
                FolderRef::Folder(id) => (children::share_of(tables, viewer, id)?, Some(id)),
            };
            let listing = Listing {
                share,
                parent,
                include_deleted: false,
                sort: Sort::Name,
                descending: false,
                offset: 0,
                limit: PAGE_ITEMS,
            };
            children::page_after(tables, viewer, &listing, cursor.as_deref())
        });
        page.await
    }

    /// Reads the small files of a run, and opens the others. An error follows the files before it.
    async fn open(self, run: Run) -> Result<Parts, OpError> {
        let mut files = Vec::new();
        for (id, _) in &run {
            if let ItemId::File(file) = id {
                files.push(*file);
            }
        }
        let mut reads = self.read_small(files).await?.into_iter();
        let mut parts = Vec::<Parts>::with_capacity(run.len());
        for (id, entry) in run {
            self.left_out().reserve(&entry.path);
            let read = if matches!(id, ItemId::File(_)) { reads.next() } else { None };
            let opened = match read {
                None => Ok(stream::iter([Ok(ArchivePart::Folder(entry))]).boxed()),
                Some((_, BatchRead::Content(numbered, chunks))) => {
                    let header = file_header(entry, &numbered.version);
                    let content = chunks.into_iter().map(|it| ArchivePart::Content(it.1.plain));
                    Ok(stream::iter([header].into_iter().chain(content).map(Ok)).boxed())
                }
                // Missing content must abort the archive, and not pass for a deleted file.
                Some((
                    file,
                    BatchRead::TooLarge
                    | BatchRead::Failed(OpError::Refused(Refusal::NotFound(ResourceKind::Version))),
                )) => Box::pin(self.open_alone(file, entry)).await,
                Some((_, BatchRead::Failed(error))) => self.leave_out(entry, error),
            };
            parts.push(opened.unwrap_or_else(|error| stream::iter([Err(error)]).boxed()));
        }
        Ok(stream::iter(parts).flatten().boxed())
    }

    async fn read_small(&self, files: Vec<FileId>) -> Result<Vec<(FileId, BatchRead)>, OpError> {
        if files.is_empty() {
            return Ok(Vec::new());
        }
        // An archive costs the units of one request, however many files it has.
        let terms = BatchTerms { wait: self.scans.wait.clone(), is_prepaid: true };
        Box::pin(self.ops.read_files(&self.call, files, terms)).await?.try_concat().await
    }

    async fn open_alone(&self, file: FileId, entry: ArchiveEntry) -> Result<Parts, OpError> {
        let gate = self.ops.gate(&self.call).sharing(&self.scans.wait);
        let open = match gate.open(file, VersionSelector::Current).await {
            Ok(open) => open,
            Err(error) => return self.leave_out(entry, error),
        };
        let header = file_header(entry, &open.numbered.version);
        let content = open.read(0..open.size()).map_ok(ArchivePart::Content);
        Ok(stream::iter([Ok(header)]).chain(content).boxed())
    }

    /// Returns no parts for a file that is withheld or gone, and any other error.
    fn leave_out(&self, entry: ArchiveEntry, error: OpError) -> Result<Parts, OpError> {
        match error {
            OpError::Withheld(withheld) => self.left_out().add(entry.path, withheld),
            error => _ = unless_gone::<()>(Err(error))?,
        }
        Ok(stream::empty().boxed())
    }
}
