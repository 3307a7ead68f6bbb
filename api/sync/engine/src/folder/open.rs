//! Opens a local folder with its state, for syncing with a remote folder.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_client::Client;
use api_language::{Message, message};
use node_base::Timestamp;
use node_world::World;

use crate::failure::{Failure, SkipCause};
use crate::folder::access::Access;
use crate::folder::known::KnownFolder;
use crate::folder::neighbours::{self, Containers};
use crate::folder::registry::{Record, Registry, identity, push_latest};
use crate::folder::target::{self, Target};
use crate::folder::{check, claim, kept_filters, stopped, wipe};
use crate::host::Host;
use crate::local::scan::SkippedItem;
use crate::local::trash::space;
use crate::reconcile::arrivals::siblings;
use crate::reconcile::outcome::Outcome;
use crate::reconcile::pair::{Memory, MovePolicy, Pair, SLICE_ENTRIES};
use crate::reconcile::sync;
use crate::remote::device::Device;
use crate::remote::feed::SingleFile;
use crate::state::status::{FolderStatus, LISTED_MAX, Refused, StatusFile, WaitingItem};
use crate::state::{Edit, SMALL_CACHE_BYTES, State};
use crate::transfer::engine::Engine;
use crate::transfer::scope::Scope;

/// A share, a folder in it, or a shared file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteFolder {
    pub servers: Vec<String>,
    /// Not needed with `folder_id`.
    pub share_id: String,
    /// The id of a folder, or of a single file.
    pub folder_id: Option<String>,
}

/// A folder that this process syncs. No other process can open it meanwhile.
pub struct SyncedFolder {
    pub pair: Pair,
    pub state: Arc<State>,
    /// What the user should know about the opening.
    pub notices: Vec<Message>,
    pub(super) access: Access,
    id: String,
    record: Mutex<Record>,
    record_file: PathBuf,
    status_file: StatusFile,
}

impl SyncedFolder {
    /// Opens an existing local folder. It continues from its state, also if it was moved.
    ///
    /// # Errors
    /// One of the folders or the state cannot be used.
    pub async fn open(
        world: &World,
        host: &Host,
        client: &Client,
        folder: &Path,
        remote: &RemoteFolder,
    ) -> Result<Self, Failure> {
        let folder_id = remote.folder_id.as_deref().unwrap_or_default();
        let target = Target::fetch(client, &remote.share_id, folder_id).await?;
        let target = Target { servers: remote.servers.clone(), ..target };
        Self::open_with(world, host, client, check::root(host, folder)?, target, SMALL_CACHE_BYTES)
            .await
    }

    pub async fn open_with(
        world: &World,
        host: &Host,
        client: &Client,
        root: PathBuf,
        target: Target,
        cache_bytes: usize,
    ) -> Result<Self, Failure> {
        Box::pin(target::find_shares(world, host, client, &root, &target)).await?;
        let containers = Box::pin(neighbours::containers(client, &target)).await?;
        let _turn = siblings::await_returns(world, host).await?;
        let (now, host) = (world.wall(), host.clone());
        let open = move || {
            let mut registry = Registry::lock(&host)?;
            let remote = (target.share_id.as_str(), target.folder_id.as_str());
            let mut record = claim::by_path(&mut registry, &root, remote, now)?;
            push_latest(&mut record.paths, root.into());
            Self::new(&mut registry, record, target, &containers, cache_bytes, now)
                .inspect_err(|failure| space::trim_after(&host, failure))
        };
        world.blocking(open).await
    }

    /// Opens a known folder, and searches for it if it was moved.
    pub async fn reopen_with(
        world: &Scope,
        host: &Host,
        client: &Client,
        id: &str,
        cache_bytes: usize,
    ) -> Result<Self, Failure> {
        let (id, now, owned) = (id.to_owned(), world.wall(), host.clone());
        let record =
            world.blocking(move || claim::by_id(&mut Registry::lock(&owned)?, &id, now)).await?;
        let target = Box::pin(Target::of(host, client, &record)).await?;
        let _turn = siblings::await_returns(world, host).await?;
        let host = host.clone();
        let open = move || {
            let mut registry = Registry::lock(&host)?;
            // It may have been moved or forgotten during the request.
            let record = claim::by_id(&mut registry, &record.id, now)?;
            Self::new(&mut registry, record, target, &Containers::new(), cache_bytes, now)
                .inspect_err(|failure| space::trim_after(&host, failure))
        };
        world.blocking(open).await
    }

    fn new(
        registry: &mut Registry,
        mut record: Record,
        target: Target,
        containers: &Containers,
        cache_bytes: usize,
        now: Timestamp,
    ) -> Result<Self, Failure> {
        let host = &registry.host.clone();
        let (id, root) = (record.id.clone(), record.root().unwrap_or(Path::new("")).to_owned());
        let identity = Some(identity(host, &root).ok_or_else(|| Failure::missing_folder(&root))?);
        if record.identity.is_none() || record.is_at(host, &root) {
            record.identity.clone_from(&identity);
        }
        let has_changed_share = record.share_id.as_ref().is_some_and(|id| *id != target.share_id);
        target.describe(&mut record);
        if record.is_stopped || registry.records.iter().all(|known| known.id != id) {
            neighbours::refuse_second_path(registry, &record, containers)?;
        }
        let mut notices = check::nesting(registry, &record, &target.filters)?;
        let state = Arc::new(registry.open_state(&record, cache_bytes)?);
        if state.cursor()?.is_none() && state.folder()?.is_none() {
            let remote = (target.share_id.as_str(), target.folder_id.as_str());
            kept_filters::recover(registry, &id, &root, remote, target.policy, &state)?;
        }
        notices.extend(kept_filters::replace_placeholder(&root, &target, &state)?);
        if record.is_stopped {
            stopped::resume(&mut record, &state, &root, target.policy, now)?;
        }
        if has_changed_share {
            // The item has been moved, and a cursor belongs to one share.
            state.write(&[Edit::Cursor(None)])?;
        }
        wipe::unmark(registry, &id)?;
        registry.save(&record)?;
        let status_file = StatusFile::open(host, &registry.file(&id, "redb"), &names(&record))?;
        let moved = |from: &PathBuf| {
            message!(
                "{from} was moved to {to}; sync continues there.",
                from = from.display(),
                to = root.display()
            )
        };
        notices.extend(status_file.moved_from.iter().map(moved));
        let file =
            record.file_name.clone().map(|name| SingleFile { id: target.folder_id.clone(), name });
        let neighbours = neighbours::find(registry, &record, &state)?;
        let pair = Pair {
            host: host.clone(),
            root,
            device: Device {
                name: host.device().to_owned(),
                platform: host.platform(),
                share_id: target.share_id,
            },
            folder_id: Some(target.folder_id).filter(|id| !id.is_empty() && file.is_none()),
            file,
            policy: target.policy,
            filters: target.filters,
            own_folders: host.own_folders()?,
            trash: registry.trash(&id),
            accept_deletions: false,
            moves: MovePolicy::Unattended,
            merge: false,
            slice_entries: SLICE_ENTRIES,
            memory: Memory { identity, neighbours, ..Memory::default() },
        };
        let (record, record_file) = (Mutex::new(record), registry.file(&id, "folder"));
        let access = Access::default();
        Ok(Self { pair, state, notices, access, id, record, record_file, status_file })
    }

    /// Runs a single round, and records its outcome.
    ///
    /// # Errors
    /// The round could not run to its end. The problems of single items are in the outcome.
    pub async fn sync_once(&self, world: &World, client: &Client) -> Result<Outcome, Failure> {
        let engine = Engine::new(client.clone(), world.clone(), self.pair.host.clone());
        let round = sync::once(&engine, &self.pair, &self.state);
        let outcome = self.checking_access(client, round).await;
        engine.world.close().await;
        outcome.and_then(|outcome| self.record(&outcome, world.wall()).map(|()| outcome))
    }

    /// The id of [`KnownFolder`].
    pub fn id(&self) -> &str {
        &self.id
    }

    pub fn known(&self) -> KnownFolder {
        KnownFolder::of(
            &self.pair.host,
            &self.lock_record(),
            &self.record_file.with_extension("json"),
        )
    }

    /// Returns whether the folder or its item has moved, or its state could not be written.
    pub fn needs_reopen(&self) -> bool {
        self.state.has_failed()
            || self.access.is_outdated.load(Ordering::Relaxed)
            || identity(&self.pair.host, &self.pair.root) != self.pair.memory.identity
    }

    /// Makes the state refuse writes once the folder has left its path, while the result lives.
    pub(super) fn anchor(&self) -> impl Sized {
        self.pair.memory.identity.as_ref().map(|it| self.state.anchor(&self.pair.root, it))
    }

    pub(super) fn lock_record(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes for `scaidrive status` that the last outcome is no longer current.
    pub(super) fn record_failure(&self, failure: &Failure) {
        let problem = Some(failure.line());
        let last =
            crate::state::status::read(&self.pair.host, &self.record_file.with_extension("json"));
        if let Some(last) = last.filter(|last| last.problem != problem)
            && let Err(failure) = self.status_file.write(&FolderStatus { problem, ..last })
        {
            tracing::debug!(reason = failure.line(), "cannot write the folder's status");
        }
    }

    /// Returns whether another program has changed an item that no scan has seen yet.
    pub(super) fn has_local_change(&self) -> bool {
        self.pair.memory.watcher.as_ref().is_some_and(|watcher| watcher.has_foreign_change())
    }

    /// Notes for `scaidrive status` that a change waits for the running round.
    pub(super) fn record_pending(&self) {
        let last =
            crate::state::status::read(&self.pair.host, &self.record_file.with_extension("json"));
        if let Some(last) = last.filter(|last| last.pending == 0)
            && let Err(failure) = self.status_file.write(&FolderStatus { pending: 1, ..last })
        {
            tracing::debug!(reason = failure.line(), "cannot write the folder's status");
        }
    }

    /// Writes the outcome of a round for `scaidrive status`.
    pub fn record(&self, outcome: &Outcome, now: Timestamp) -> Result<(), Failure> {
        let (mut record, identity) = (self.lock_record(), &self.pair.memory.identity);
        // The state now describes the folder that replaced the recorded one.
        if record.identity != *identity && self.state.folder()? == *identity {
            record.identity.clone_from(identity);
            record.write(&self.pair.host, &self.record_file)?;
        }
        let listed = |paths: &[String]| paths.iter().take(LISTED_MAX).cloned().collect();
        let refused = outcome.refusals.iter().take(LISTED_MAX);
        let refused =
            refused.map(|(path, why)| Refused { path: path.clone(), reason: why.clone() });
        let all = outcome.waiting(&self.pair.root);
        let groups = all.chunk_by(|a, b| a.cause == b.cause);
        let items = Vec::from_iter(groups.flat_map(|it| it.iter().take(LISTED_MAX)).map(|it| {
            let reason =
                it.reason.without_subject(&it.path).unwrap_or(it.reason.clone()).to_string();
            let remedy = it.cause.remedy().to_owned();
            WaitingItem { path: it.path.clone(), cause: it.cause, reason, remedy }
        }));
        let paths =
            |cause| items.iter().filter(|it| it.cause == cause).map(|it| it.path.clone()).collect();
        let waiting = all.iter().filter(|it| {
            (it.cause.needs_decision() && it.cause > SkipCause::HeldMove
                || matches!(it.cause, SkipCause::Busy | SkipCause::DelayedDeletion))
                && !outcome.refusals.contains_key(&it.path)
        });
        let waiting = waiting.map(|SkippedItem { path, reason, .. }| Refused {
            path: path.clone(),
            reason: if reason.contains(&**path) {
                reason.to_string()
            } else {
                format!("{path}: {reason}")
            },
        });
        let filters = self.state.filters()?;
        let elsewhere = outcome.elsewhere.iter().take(LISTED_MAX);
        self.status_file.write(&FolderStatus {
            last_sync_ms: Some(now.millis()),
            pending: (outcome.problems.len() + outcome.transferring)
                .max(outcome.has_work_left().into()),
            held_deletions: paths(SkipCause::HeldDeletion),
            held_moves: paths(SkipCause::HeldMove),
            refused: refused.collect(),
            waiting: waiting.take(LISTED_MAX).collect(),
            items,
            conflicts: listed(&outcome.copies),
            select: filters.select.into_iter().map(|folder| folder.path).collect(),
            exclude: filters.exclude,
            kept: filters.kept.into_keys().collect(),
            elsewhere: elsewhere.map(|(at, to)| (at.clone(), to.display().to_string())).collect(),
            ..names(&record)
        })
    }
}

/// The parts of the status that a round does not change.
fn names(record: &Record) -> FolderStatus {
    FolderStatus {
        folder: record.root().map(Path::to_owned).unwrap_or_default(),
        share_id: record.share_id.clone().unwrap_or_default(),
        place: record.place.clone(),
        ..FolderStatus::default()
    }
}
