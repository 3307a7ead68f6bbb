//! Keeps a copy of the server's tree: one snapshot, then the change feed.
//!
//! Nodes are stored by id, so moving a folder changes one row. Paths are derived on demand, and
//! orphans are dropped then.
//!
//! An item that is absent from the copy counts as deleted, so the copy must be complete. An item
//! with an unknown parent is fetched, and a change with `subtree` triggers a snapshot of its
//! folder. The feed is read again after each snapshot, which can miss items that move during it.

mod root;
mod verdicts;
mod write_access;

use std::collections::BTreeSet;

use api_client::{CallError, Client};
use api_sync_core::RemoteFile;
use api_types::v1::antivirus::ChangesWithScans;
use api_types::v1::error::ErrorCode;
use api_types::v1::files::File;
use api_types::v1::folders::{Folder, FolderQuery};
use api_types::v1::restrictions::{FeedRestrictions, ITEM_IDS_MAX, RestrictionScope};
use api_types::v1::sync::{
    Change, ChangeType, Changes, ChangesQuery, MinimalSnapshotLine, SKIP_CREATED_MAX,
    SnapshotFolder, SnapshotItem, SnapshotQuery, created_digest,
};
use api_types::v1::{Item, ResourceType};
use node_base::limits::DEPTH_MAX;
use node_base::{Name, NamePolicy, sha256};
use node_world::Instant;

pub use self::root::SingleFile;
use self::verdicts::Verdicts;
use crate::failure::{Cause, Failure};
use crate::remote::authors::Authors;
use crate::remote::confirmations::Confirmations;
use crate::state::update::Update;
use crate::state::write_access::WriteAccess;
use crate::state::{Edit, Node, State, StateError};

const PAGE: u32 = node_base::limits::CHANGES_PAGE_MAX;
/// How many items of a snapshot are stored together.
const BATCH: usize = 1_024;

#[derive(Debug, thiserror::Error)]
pub enum PullError {
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error("the synced item has left its share, or cannot be read")]
    RootGone,
}

impl From<PullError> for Failure {
    fn from(error: PullError) -> Self {
        match error {
            PullError::Call(error) => error.into(),
            PullError::State(error) => error.into(),
            PullError::RootGone => Cause::RemoteChanged.into(),
        }
    }
}

/// How a pull ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pulled {
    UpToDate,
    /// The tree is current, but the server may have lost changes, so absence is not deletion.
    HistoryLost,
}

/// The items whose restrictions may have changed.
#[derive(Default)]
pub struct Touched {
    pub ids: BTreeSet<String>,
    pub is_all: bool,
    /// Items that went out of sight after a move or a change of their permissions.
    pub hidden: BTreeSet<String>,
    /// The restrictions that came with the last page, if they cover `ids`.
    pub listed: Option<FeedRestrictions>,
}

impl Touched {
    /// Returns whether the restrictions of all items have to be listed.
    pub fn needs_all(&self) -> bool {
        self.is_all || self.ids.len() > ITEM_IDS_MAX
    }
}

/// A page that arrived between two rounds.
pub struct FetchedPage {
    /// The cursor that it continues.
    pub(crate) from: String,
    pub(crate) changes: ChangesWithScans,
    pub(crate) received: Instant,
}

/// Returns the request for the changes of a share after a cursor.
pub(crate) fn page_query(share_id: &str, cursor: &str) -> ChangesQuery {
    ChangesQuery {
        cursor: Some(cursor.to_owned()),
        share_id: Some(share_id.to_owned()),
        limit: Some(PAGE),
        restrictions: Some(RestrictionScope::Changed),
        ..ChangesQuery::default()
    }
}

/// The reader of one share's change feed.
pub struct Feed {
    share_id: String,
    /// The synced folder; `None` for the entire share.
    root: Option<String>,
    /// Takes the place of `root`.
    file: Option<SingleFile>,
    /// Folders that are known to be outside the root, or unreadable.
    outside: BTreeSet<String>,
    touched: Touched,
    /// The first page of the next pull.
    fetched: Option<FetchedPage>,
    /// The ids of the items that this client has created and stored since the last pull.
    created: Vec<String>,
    authors: Option<Authors>,
    /// Changes to the state that are not stored yet.
    edits: Vec<Edit>,
    pub(crate) verdicts: Verdicts,
}

/// A pull in progress. It has no effect on the state until it is committed.
pub struct Pull<'a> {
    feed: &'a mut Feed,
    pub tree: Update<'a>,
    stored_cursor: Option<String>,
    cursor: Option<String>,
    /// A snapshot was taken since the last page of changes, or an item could not be read. The next
    /// page shows whether that is true of the root as well.
    walked: bool,
    /// The ids of the readable folders above the root, once a row of this page has needed them.
    ancestors: Option<BTreeSet<String>>,
    /// The tree was listed in another share, whose cursor was dropped.
    has_changed_share: bool,
    /// A file then turned out to have an older version than the tree had.
    has_gone_back: bool,
    confirmations: Confirmations,
    access: Option<WriteAccess>,
    stored_access: Option<WriteAccess>,
    _turn: tokio::sync::OwnedMutexGuard<()>,
}

impl Feed {
    pub fn new(share_id: String, root: Option<String>) -> Self {
        let (outside, touched, edits) = (BTreeSet::new(), Touched::default(), Vec::new());
        let (file, fetched, created, authors) = (None, None, Vec::new(), None);
        let verdicts = Verdicts::default();
        Self { share_id, root, file, outside, touched, fetched, created, authors, edits, verdicts }
    }

    /// Limits the tree to one file, if there is one.
    #[must_use]
    pub fn with_single_file(self, file: Option<SingleFile>) -> Self {
        Self { file, ..self }
    }

    /// Records who made the changes that are pulled.
    #[must_use]
    pub(crate) fn with_authors(self, authors: Option<Authors>) -> Self {
        Self { authors, ..self }
    }

    pub fn take_edits(&mut self) -> Vec<Edit> {
        std::mem::take(&mut self.edits)
    }

    /// Lets the next pull skip the rows of these new items, which must be in the stored tree. The
    /// server does that only if they are all the rows that it has.
    pub(crate) fn skip_created(&mut self, ids: Vec<String>) {
        self.created = ids;
    }

    /// Gives the next pull its first page. Unless that `is_current`, the pull asks for more.
    pub(crate) fn start_from(&mut self, mut page: FetchedPage, is_current: bool) {
        page.changes.page.has_more |= !is_current;
        self.fetched = Some(page);
    }

    pub async fn begin<'a>(&'a mut self, state: &'a State) -> Result<Pull<'a>, StateError> {
        let (_turn, confirmations) = (state.take_turn().await, Confirmations::load(state)?);
        state.write(&self.take_edits())?;
        let (tree, cursor) =
            (state.update(self.root.as_deref().unwrap_or_default())?, state.cursor()?);
        let access = state.write_access()?;
        Ok(Pull {
            feed: self,
            tree,
            stored_cursor: cursor.clone(),
            cursor,
            walked: false,
            ancestors: None,
            has_changed_share: false,
            has_gone_back: false,
            confirmations,
            stored_access: access.clone(),
            access,
            _turn,
        })
    }

    /// Stores the changes since the last pull. Fails if the cursor has expired, because only
    /// [`Pull::run`] can decide whether absence still means deletion.
    pub async fn catch_up(&mut self, client: &Client, state: &State) -> Result<(), PullError> {
        let mut pull = self.begin(state).await?;
        if let Some(cursor) = pull.cursor.clone() {
            pull.follow(client, cursor).await?;
        }
        Ok(pull.commit(Vec::new())?)
    }

    /// Records what this run did on the server, ahead of the feed's row about it.
    pub fn record_own_change(&mut self, item: Item) {
        let entry = self.entry(item);
        self.edits.extend(entry.map(|(id, node)| Edit::Node { id, node: Some(node) }));
    }

    /// Returns the id and node of an item that belongs in the tree.
    fn entry(&self, item: Item) -> Option<(String, Node)> {
        if is_trashed(&item) { None } else { self.live_entry(item.into()) }
    }

    /// The same for an item that is not in the trash.
    fn live_entry(&self, item: SnapshotItem) -> Option<(String, Node)> {
        if Some(item.id()) == self.root.as_deref() {
            return None;
        }
        match item {
            SnapshotItem::Folder(SnapshotFolder { id, parent_id, name }) => {
                validated(id, Node { parent: parent_id, name, file: None })
            }
            SnapshotItem::File(file) => {
                let known = Some(RemoteFile {
                    id: file.id.clone(),
                    version_id: file.version_id,
                    size: file.size,
                    checksum: file.checksum_sha256.map(|hash| hash.0),
                    modified: file.client_modified_at.map(|time| time.0),
                    executable: Some(file.executable),
                });
                validated(file.id, Node { parent: file.folder_id, name: file.name, file: known })
            }
        }
    }
}

/// Rejects a name that could lead elsewhere on a disk, and the empty id, which is the root's.
fn validated(id: String, node: Node) -> Option<(String, Node)> {
    (!id.is_empty() && Name::new(&node.name, NamePolicy::Any).is_ok()).then_some((id, node))
}

/// A compact stand-in for an id.
fn id_hash(id: &str) -> [u8; 16] {
    let hash = sha256(id.as_bytes());
    std::array::from_fn(|at| hash.0[at])
}

impl Pull<'_> {
    pub fn take_touched(&mut self) -> Touched {
        std::mem::take(&mut self.feed.touched)
    }

    pub fn share_id(&self) -> &str {
        &self.feed.share_id
    }

    pub fn cursor(&self) -> Option<&str> {
        self.cursor.as_deref()
    }

    /// Stores the tree and its cursor together with `edits`. The first snapshot becomes durable
    /// with the first intents, while the first downloads are already on their way.
    pub fn commit(self, mut edits: Vec<Edit>) -> Result<(), StateError> {
        let is_first =
            self.stored_cursor.is_none() && !self.has_changed_share && self.tree.has_no_base()?;
        edits.extend(self.access_edit());
        edits.extend((self.cursor != self.stored_cursor).then_some(Edit::Cursor(self.cursor)));
        edits.splice(..0, self.confirmations.into_edits());
        if is_first { self.tree.commit_unsynced(&edits) } else { self.tree.commit(&edits) }
    }

    /// Brings the tree up to date.
    pub async fn run(&mut self, client: &Client) -> Result<Pulled, PullError> {
        let Some(cursor) = self.cursor.clone() else {
            self.has_changed_share =
                self.tree.has_children(self.feed.root.as_deref().unwrap_or_default())?;
            self.list(client).await?;
            if self.has_changed_share {
                self.confirmations.observe_tree(&self.tree)?;
            }
            return Ok(if self.has_gone_back { Pulled::HistoryLost } else { Pulled::UpToDate });
        };
        match self.follow(client, cursor).await {
            Err(PullError::Call(CallError::Refused(refusal))) if refusal.status == 410 => {
                let kept = refusal.body.and_then(|body| body.error.history_replaced);
                self.list(client).await?;
                // Absence means deletion only if the server confirms that it was not restored.
                Ok(if kept == Some(false) { Pulled::UpToDate } else { Pulled::HistoryLost })
            }
            other => other.map(|()| Pulled::UpToDate),
        }
    }

    async fn list(&mut self, client: &Client) -> Result<(), PullError> {
        let cursor = self.snapshot(client, self.feed.root.clone()).await?;
        self.follow(client, cursor).await
    }

    /// Replaces what is known of the share, or below a folder. Returns the cursor after it.
    async fn snapshot(
        &mut self,
        client: &Client,
        folder_id: Option<String>,
    ) -> Result<String, PullError> {
        (self.walked, self.feed.touched.is_all) = (true, true);
        self.feed.verdicts.needs_infected = true;
        self.note_snapshot(folder_id.as_deref());
        if self.feed.file.is_some() {
            return Box::pin(self.latest_cursor(client)).await;
        }
        // The snapshot of an unreadable folder succeeds if an item below it is readable.
        let mut lacks_root = folder_id.is_some() && folder_id == self.feed.root;
        let top = folder_id.clone().unwrap_or_default();
        let is_known = self.tree.has_children(&top)?;
        let query = SnapshotQuery { share_id: self.feed.share_id.clone(), folder_id };
        let mut lines = client.snapshot_minimal(&query).await?;
        let (mut batch, mut listed, mut cursor) = (Vec::new(), Vec::new(), String::new());
        while let Some(line) = lines.next().await? {
            match line {
                MinimalSnapshotLine::Item(item) => {
                    lacks_root &= item.id() != top;
                    self.compare_versions(&item)?;
                    self.feed.authors.iter().for_each(|authors| authors.record_item(&item));
                    listed.extend(is_known.then(|| id_hash(item.id())));
                    batch.extend(self.feed.live_entry(item));
                }
                MinimalSnapshotLine::End(end) => cursor = end.cursor,
            }
            if batch.len() == BATCH {
                self.tree.put(batch.drain(..))?;
            }
        }
        if lacks_root {
            return Err(PullError::RootGone);
        }
        self.tree.put(batch)?;
        if is_known {
            listed.sort_unstable();
            self.tree.retain_below(&top, |id| listed.binary_search(&id_hash(id)).is_ok())?;
        }
        Ok(cursor)
    }

    async fn follow(&mut self, client: &Client, from: String) -> Result<(), PullError> {
        let mut cursor = from;
        self.walked = false;
        loop {
            let page = self.page(client, &cursor).await?;
            (cursor, self.ancestors) = (page.cursor, None);
            for change in &page.changes {
                self.touch(change)?;
                self.note_access(change)?;
                self.feed.authors.iter().for_each(|authors| authors.record_change(change));
                self.confirmations.observe(client, change).await?;
            }
            for change in page.changes {
                if self.apply_change(client, change).await? {
                    // The snapshot covers the remaining rows. Only a request with the old cursor
                    // reveals whether the server was restored meanwhile.
                    let listed = self.snapshot(client, self.feed.root.clone()).await?;
                    let query = page_query(&self.feed.share_id, &cursor);
                    let query = ChangesQuery { limit: Some(1), restrictions: None, ..query };
                    client.changes(&query).await?;
                    cursor = listed;
                    break;
                }
            }
            self.cursor = Some(cursor.clone());
            let walked = std::mem::take(&mut self.walked);
            if !page.has_more && !walked {
                Box::pin(self.fetch_single_file(client)).await?;
                return Ok(self.tree.resolve()?);
            }
        }
    }

    /// Returns the page after a cursor, and keeps the restrictions that come with it.
    async fn page(&mut self, client: &Client, cursor: &str) -> Result<Changes, CallError> {
        let Feed { share_id, touched, fetched, created, verdicts, .. } = &mut *self.feed;
        let (mut query, created) = (page_query(share_id, cursor), std::mem::take(created));
        // A few rows cost less than a list of all restrictions. Open intents need their rows.
        if (ITEM_IDS_MAX + 1..=SKIP_CREATED_MAX).contains(&created.len())
            && self.confirmations.is_empty()
        {
            (query.skip_created, touched.is_all) = (Some(created_digest(created)), true);
        }
        if touched.needs_all() {
            query.restrictions = Some(RestrictionScope::All);
        }
        let fetched = fetched.take().filter(|page| page.from == cursor);
        let has_infected = fetched.is_none() && verdicts.needs_infected;
        let ChangesWithScans { mut page, scans, .. } = match fetched {
            Some(page) => page.changes,
            None => client.changes_with_scans(&query, has_infected).await?,
        };
        verdicts.record(scans, has_infected);
        page.has_more |= verdicts.needs_infected;
        let covers_all = |it: &FeedRestrictions| it.scope == RestrictionScope::All;
        touched.listed =
            page.restrictions.take().filter(|it| covers_all(it) || touched.ids.is_empty());
        Ok(page)
    }

    fn touch(&mut self, change: &Change) -> Result<(), StateError> {
        let id = &change.resource_id;
        // Beyond this many, all restrictions are listed.
        if change.resource_type != ResourceType::Share
            && self.feed.touched.ids.len() <= ITEM_IDS_MAX
        {
            self.feed.touched.ids.insert(id.clone());
        }
        if change.change_type == ChangeType::Deleted
            && change.name.is_none()
            && self.tree.has(id)?
        {
            self.feed.touched.hidden.insert(id.clone());
        }
        Ok(())
    }

    /// Applies one row. Returns whether a full snapshot is needed.
    async fn apply_change(&mut self, client: &Client, change: Change) -> Result<bool, PullError> {
        if self.feed.file.is_some() {
            return Ok(false);
        }
        if self.feed.root.is_some() && Box::pin(self.affects_root(client, &change)).await? {
            return Ok(true);
        }
        let id = change.resource_id.clone();
        let is_deleted = change.change_type == ChangeType::Deleted;
        let is_top =
            change.resource_type == ResourceType::Share || Some(&id) == self.feed.root.as_ref();
        if is_top || is_deleted {
            if !is_top {
                self.tree.remove(&id)?;
            }
            // Items below a folder that became unreadable may have moved anywhere.
            return Ok(change.subtree || (is_top && is_deleted));
        }
        if !self.has_folder(change.parent_id.as_deref())? {
            self.fetch_item(client, &change).await?;
            return Ok(false);
        }
        let Some(name) = change.name.clone() else { return Ok(false) };
        match change.resource_type {
            ResourceType::Folder => {
                // The contents of a new folder follow in later rows.
                let is_full = !self.tree.has(&id)? && change.change_type != ChangeType::Created;
                let node = Node { parent: change.parent_id, name, file: None };
                self.tree.put(validated(id.clone(), node))?;
                if change.subtree || is_full {
                    self.refresh(client, &id).await?;
                }
            }
            ResourceType::File => self.apply_file_change(client, change, id, name).await?,
            ResourceType::Share => {}
        }
        Ok(false)
    }

    /// Fetches the current state of an item whose parent is unknown, or removes it from the tree.
    async fn fetch_item(&mut self, client: &Client, change: &Change) -> Result<(), PullError> {
        let id = &change.resource_id;
        let is_ours = match &change.parent_id {
            Some(parent) => !self.feed.outside.contains(parent),
            None => false,
        };
        let fetched = match change.resource_type {
            _ if !is_ours => None,
            ResourceType::Folder => {
                let fetched = client.folder(id, &FolderQuery::default()).await;
                if_readable(fetched)?
                    .filter(|folder| folder.share_id == self.feed.share_id)
                    .map(Item::Folder)
            }
            ResourceType::File => {
                let fetched = client.file(id).await;
                if_readable(fetched)?
                    .filter(|file| file.share_id == self.feed.share_id)
                    .map(Item::File)
            }
            ResourceType::Share => None,
        };
        let Some(item) = fetched.filter(|item| !is_trashed(item)) else {
            self.walked |= is_ours && self.feed.root.is_some();
            self.tree.remove(id)?;
            return Ok(());
        };
        let parent = match &item {
            Item::Folder(folder) => folder.parent_id.clone(),
            Item::File(file) => file.folder_id.clone(),
        };
        if !self.fetch_ancestors(client, parent).await? {
            self.tree.remove(id)?;
            return Ok(());
        }
        let is_new = !self.tree.has(id)?;
        let is_folder = matches!(item, Item::Folder(_));
        self.tree.put(self.feed.entry(item))?;
        if is_folder && (is_new || change.subtree) {
            self.refresh(client, id).await?;
        }
        Ok(())
    }

    /// Adds a folder and its unknown ancestors. Returns whether it is readable and below the root.
    async fn fetch_ancestors(
        &mut self,
        client: &Client,
        folder: Option<String>,
    ) -> Result<bool, PullError> {
        let mut chain = Vec::new();
        let mut next = folder.clone();
        while !self.has_folder(next.as_deref())? {
            let id = next.filter(|id| !self.feed.outside.contains(id) && chain.len() < DEPTH_MAX);
            let found = match &id {
                Some(id) => if_readable(client.folder(id, &FolderQuery::default()).await)?,
                None => None,
            };
            let ours =
                found.filter(|found| found.share_id == self.feed.share_id && !found.is_deleted);
            let Some(found) = ours else {
                let unreachable = chain.into_iter().map(|folder: Folder| folder.id).chain(id);
                self.feed.outside.extend(unreachable);
                return Ok(false);
            };
            next = found.parent_id.clone();
            chain.push(found);
        }
        // The snapshot of the outermost one has the others.
        if let Some(outermost) = chain.pop() {
            let id = outermost.id.clone();
            self.tree.put(self.feed.entry(Item::Folder(outermost)))?;
            self.refresh(client, &id).await?;
        }
        Ok(self.has_folder(folder.as_deref())?)
    }

    /// Replaces a folder's subtree with a snapshot.
    async fn refresh(&mut self, client: &Client, folder: &str) -> Result<(), PullError> {
        match self.snapshot(client, Some(folder.to_owned())).await {
            // It has become unreadable since, as a later row will report.
            Err(PullError::Call(error)) if is_unreadable(&error) => Ok(self.tree.remove(folder)?),
            other => other.map(drop),
        }
    }

    async fn apply_file_change(
        &mut self,
        client: &Client,
        change: Change,
        id: String,
        name: String,
    ) -> Result<(), PullError> {
        let old = self.tree.get(&id)?.and_then(|node| node.file);
        let old = old.filter(|old| change.version_id.as_ref() == Some(&old.version_id));
        let file = match (old, change.version_id, change.metadata) {
            // Without a new version, only `updated` can change the executable bit.
            (Some(old), _, Some(metadata)) if metadata.executable.is_some() => {
                RemoteFile { executable: metadata.executable, ..old }
            }
            (Some(old), _, _) if change.change_type != ChangeType::Updated => old,
            (None, Some(version_id), Some(metadata)) if metadata.size.is_some() => RemoteFile {
                id: id.clone(),
                version_id,
                size: metadata.size.unwrap_or_default(),
                checksum: metadata.checksum_sha256.map(|hash| hash.0),
                modified: metadata.client_modified_at.map(|time| time.0),
                executable: metadata.executable,
            },
            _ => match if_readable(client.file(&id).await)? {
                Some(file) => remote_file(&file),
                None => {
                    self.walked |= self.feed.root.is_some();
                    self.tree.remove(&id)?;
                    return Ok(());
                }
            },
        };
        self.tree.put(validated(id, Node { parent: change.parent_id, name, file: Some(file) }))?;
        Ok(())
    }

    fn has_folder(&self, parent: Option<&str>) -> Result<bool, StateError> {
        Ok(parent == self.feed.root.as_deref()
            || self.tree.get(parent.unwrap_or_default())?.is_some_and(|node| node.file.is_none()))
    }
}

/// Returns whether the server itself says that there is nothing for this user to read.
fn is_unreadable(error: &CallError) -> bool {
    use ErrorCode::{NotFound, PermissionDenied, Trashed};
    matches!(error.code(), Some(NotFound | PermissionDenied | Trashed))
}

fn if_readable<T>(result: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match result {
        Err(error) if is_unreadable(&error) => Ok(None),
        other => other.map(Some),
    }
}

fn is_trashed(item: &Item) -> bool {
    match item {
        Item::File(file) => file.is_deleted,
        Item::Folder(folder) => folder.is_deleted,
    }
}

pub fn remote_file(file: &File) -> RemoteFile {
    RemoteFile {
        id: file.id.clone(),
        version_id: file.version_id.clone(),
        size: file.size,
        checksum: file.checksum_sha256.map(|hash| hash.0),
        modified: file.client_modified_at.map(|time| time.0),
        executable: Some(file.executable),
    }
}
