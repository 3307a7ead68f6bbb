//! The tree phase: folders, files and versions, and in later passes their changes.
//!
//! An item whose record equals its journal entry costs no request. Any other is read from the
//! server first, so that work done in ScaiDrive stays. Before a request that cannot be repeated,
//! its intent is committed; after a kill, `recover` finds out what became of it.

mod additions;
mod credits;
mod deletions;
mod files;
mod folders;
mod moves;
pub(crate) mod names;
mod plan;
mod recover;
mod review;
mod rows;
mod sites;
mod strays;
mod tags;
mod uploads;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;

use api_client::{CallError, Client, Started};
use api_sync_engine::copy::send::{LARGE_IN_FLIGHT, MEDIUM_IN_FLIGHT, Sessions};
use api_sync_engine::{Exit, Failure};
use api_types::v1::Item;
use api_types::v1::folders::FolderQuery;
use api_types::v1::jobs::JobStatus;
use node_base::Duration;
use tokio::sync::Semaphore;

use self::additions::Annotations;
pub(crate) use self::deletions::held_items;
use self::rows::{Entry, Intent, entry};
pub(crate) use self::strays::{folders_above, is_misplaced, stray_items};
use crate::findings::FindingKind;
use crate::intake::KEPT;
use crate::journal::{ITEMS, Kind, Placed};
use crate::manifest::Record;
use crate::{Pass, access};

/// Concurrent requests that each concern one item.
const REQUESTS_IN_FLIGHT: usize = 16;
const JOB_POLL: Duration = Duration::from_millis(250);
/// The items whose absence shows that a journal is that of another server.
const SAMPLES: usize = 16;

/// The state of the phase. Whatever grows with the number of items is in the pass's scratch tables.
struct Tree<'a> {
    pass: &'a Pass,
    client: &'a Client,
    is_dry: bool,
    /// How many folders have moved to another share, which outdates the known sites.
    generation: Cell<u64>,
    /// Whether a move has failed.
    has_blocked: Cell<bool>,
    has_strays: Cell<bool>,
    /// By share, the smallest new file that exceeded a quota.
    refused_bytes: RefCell<BTreeMap<String, u64>>,
    sessions: OnceCell<Sessions>,
    /// Read at the first deletion.
    annotations: tokio::sync::OnceCell<Annotations>,
    medium_uploads: Semaphore,
    large_uploads: Semaphore,
}

pub(crate) async fn import(pass: &Pass) -> Result<(), Failure> {
    let tree = Tree::new(pass);
    Box::pin(tree.recover()).await?;
    let has_files = tree.plan()?;
    Box::pin(tree.find_strays()).await?;
    Box::pin(tree.review_strays()).await?;
    Box::pin(tree.find_exposed()).await?;
    Box::pin(tree.create_folders()).await?;
    pass.commit().await?;
    Box::pin(access::protect(pass)).await?;
    Box::pin(tree.move_items()).await?;
    Box::pin(tree.delete_items()).await?;
    if has_files {
        Box::pin(tree.send_files()).await?;
    }
    // Recovery recognizes an upload by its author, so no author changes before this commit.
    pass.commit().await?;
    Box::pin(tree.set_tags()).await?;
    Box::pin(tree.send_credits()).await
}

/// Returns the manifest ids of the items that this pass has failed to move.
pub(crate) fn unmoved_items(pass: &Pass) -> Result<Vec<String>, Failure> {
    pass.scratch.scan::<bool>(sites::BLOCKED, "").map(|row| Ok(row?.0)).collect()
}

/// Returns the manifest ids of the imported folders that have another parent at the source now.
pub(crate) fn moved_folders(pass: &Pass) -> Result<Vec<String>, Failure> {
    let mut moved = Vec::new();
    for record in pass.items()? {
        if let Record::Folder(folder) = record?
            && entry(pass, &folder.id)?.is_some_and(|it| it.spot.parent != folder.parent)
        {
            moved.push(folder.id);
        }
    }
    Ok(moved)
}

/// Returns the parent, the name and the kind that an imported folder or file had at the source.
pub(crate) fn source_place(
    pass: &Pass,
    id: &str,
) -> Result<Option<(String, String, Kind)>, Failure> {
    Ok(entry(pass, id)?.map(|it| (it.spot.parent, it.spot.source_name, it.kind)))
}

/// Waits for a move or deletion that has become a job.
pub(crate) async fn wait_for<T>(pass: &Pass, started: Started<T>) -> Result<(), Failure> {
    let Started::Job(job) = started else { return Ok(()) };
    let mut job = *job;
    while !job.status.is_final() {
        pass.engine.world.sleep(JOB_POLL).await;
        job = pass.engine.client.job(&job.id).await?;
    }
    match (job.status, job.error) {
        (JobStatus::Succeeded, _) => Ok(()),
        (_, Some(error)) => Err(Failure::refused(error.into())),
        (_, None) => Err(Failure::new(Exit::Failed, format!("job {} was cancelled", job.id))),
    }
}

/// Whether an item that the manifest lacks may be in a part that the export could not read.
pub(crate) fn is_unread(pass: &Pass, id: &str) -> Result<bool, Failure> {
    if pass.listed(id)?.is_some() {
        return Ok(false);
    }
    let is_kept = |id: &str| pass.scratch.get::<bool>(KEPT, id).map(|row| row.is_some());
    let mut at = id.to_owned();
    for _ in 0..plan::ANCESTORS_MAX {
        if is_kept(&at)? {
            return Ok(true);
        }
        let parent = match pass.listed(&at)? {
            Some(listed) => listed.parent,
            None => entry(pass, &at)?.map(|entry| entry.spot.parent),
        };
        let Some(parent) = parent else { break };
        at = parent;
    }
    Ok(is_kept("")? || deletions::are_held(pass)?)
}

/// Whether the journal has items, and the server knows none of those that were tried.
pub(crate) async fn is_elsewhere(pass: &Pass) -> Result<bool, Failure> {
    let (tree, mut tried) = (Tree::new(pass), 0);
    for row in pass.journal.scan::<Placed>(ITEMS, "") {
        let (_, placed) = row?;
        if placed.kind == Kind::Share {
            continue;
        }
        if tree.fetch(placed.kind, &placed.id).await?.is_some() {
            return Ok(false);
        }
        tried += 1;
        if tried == SAMPLES {
            break;
        }
    }
    Ok(tried > 0)
}

impl<'a> Tree<'a> {
    fn new(pass: &'a Pass) -> Self {
        Self {
            pass,
            client: &pass.engine.client,
            is_dry: pass.options.dry_run,
            generation: Cell::new(0),
            has_blocked: Cell::new(false),
            has_strays: Cell::new(false),
            refused_bytes: RefCell::default(),
            sessions: OnceCell::new(),
            annotations: tokio::sync::OnceCell::new(),
            medium_uploads: Semaphore::new(MEDIUM_IN_FLIGHT),
            large_uploads: Semaphore::new(LARGE_IN_FLIGHT),
        }
    }

    fn entry(&self, id: &str) -> Result<Option<Entry>, Failure> {
        entry(self.pass, id)
    }

    fn save(&self, id: &str, entry: &Entry) -> Result<(), Failure> {
        self.pass.journal.put(ITEMS, id, entry)
    }

    /// The intent must be committed before its request.
    fn intend(&self, id: &str, intent: &Intent) -> Result<(), Failure> {
        self.pass.journal.put(rows::INTENTS, id, intent)
    }

    fn drop_intent(&self, id: &str) -> Result<(), Failure> {
        self.pass.journal.remove(rows::INTENTS, id)
    }

    fn report(&self, kind: FindingKind, id: &str, detail: impl Into<String>) {
        self.pass.report(kind, self.pass.path(id), detail);
    }

    fn fail(&self, id: &str, failure: impl Into<Failure>) -> Result<(), Failure> {
        self.pass.fail(self.pass.path(id), failure)
    }

    /// Returns an item, also one in the trash.
    async fn fetch(&self, kind: Kind, id: &str) -> Result<Option<Item>, CallError> {
        let item = match kind {
            Kind::File => self.client.file(id).await.map(Item::File),
            Kind::Folder | Kind::Share => {
                self.client.folder(id, &FolderQuery::default()).await.map(Item::Folder)
            }
        };
        match item {
            Err(error) if is_absent(&error) => Ok(None),
            other => other.map(Some),
        }
    }

    /// Returns an item unless it was deleted.
    async fn fetch_live(&self, placed: &Placed) -> Result<Option<Item>, CallError> {
        Ok(self.fetch(placed.kind, &placed.id).await?.filter(|item| match item {
            Item::File(file) => !file.is_deleted,
            Item::Folder(folder) => !folder.is_deleted,
        }))
    }
}

/// A 404 without an error code comes from a proxy, and says nothing about the item.
pub(crate) fn is_absent(error: &CallError) -> bool {
    matches!(error.status(), Some(404 | 410)) && error.code().is_some()
}
