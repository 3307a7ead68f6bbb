//! The context that the transfers of one run share, and the classification of their errors.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use api_client::{CallError, Client, Machine, Traffic};
use api_language::Message;
use api_sync_core::Step;
use api_types::v1::conflicts::Conflict;
use api_types::v1::error::{ErrorCode, ItemError};
use api_types::v1::reason::Reason;
use node_base::{Duration, Sha256};
use node_world::{Instant, World};
use serde::Serialize;
use tokio::sync::Semaphore;

pub use crate::failure::TransferError;
use crate::failure::{self, Cause, Exit, Failure};
use crate::host::Host;
use crate::remote::authors::Authors;
use crate::state::{Chunk, State};
use crate::transfer::chunking::{self, SMALL_MAX};
use crate::transfer::pipeline::Pipeline;
use crate::transfer::progress::{ByteProgress, ProgressDisplay};
use crate::transfer::scope::Scope;

/// Gives the API client the timers and randomness of a real or simulated [`World`].
pub struct WorldMachine {
    world: World,
    compressors: Arc<Semaphore>,
}

impl WorldMachine {
    pub fn new(world: World, host: &Host) -> Self {
        Self { world, compressors: Arc::clone(&host.process.compressors) }
    }
}

impl Machine for WorldMachine {
    fn pause(&self, span: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let world = self.world.clone();
        Box::pin(async move { world.sleep(span).await })
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let world = self.world.clone();
        let compressors = Arc::clone(&self.compressors);
        Box::pin(async move {
            let permit = compressors.acquire_owned().await;
            world
                .blocking(move || {
                    work();
                    drop(permit);
                })
                .await;
        })
    }

    fn random(&self) -> u128 {
        self.world.random()
    }
}

/// The totals of a run. `--json` prints these fields.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct TransferStats {
    pub files: u64,
    pub bytes: u64,
    pub sent_bytes: u64,
    pub received_bytes: u64,
    pub chunks_sent: u64,
    pub chunks_known: u64,
    pub conflicts: u64,
    pub seconds: f64,
}

#[derive(Default)]
struct Counters {
    files_planned: AtomicU64,
    files_ended: AtomicU64,
    files: AtomicU64,
    bytes: AtomicU64,
    chunks_sent: AtomicU64,
    chunks_known: AtomicU64,
    conflicts: AtomicU64,
    steps: AtomicU64,
}

/// Called after each step.
pub type Listener = Arc<dyn Fn(&Step, Option<&StepItem>) + Send + Sync>;

/// The item on the server that a finished step concerned, where the step does not say it all.
#[derive(Default)]
pub struct StepItem {
    pub id: String,
    /// A file's version after the step.
    pub version_id: Option<String>,
    /// The version that a transfer replaced.
    pub replaced: Option<String>,
    /// For a deletion, the paths and ids of the folders above it that are gone too, innermost
    /// first.
    pub above: Vec<(String, String)>,
}

/// What a warning is about, and so how long it applies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum WarningCause {
    /// Only the user knows when it is settled, as with permissions to review.
    #[default]
    Unknown,
    /// It is over, and there is nothing to do.
    Past,
    /// The file at this path has a conflict copy.
    Conflict(String),
    /// The folder at this path is excluded, and still exists at that place on the disk.
    KeptFiles(String, PathBuf),
    /// Another synced folder is at this place.
    SyncedAt(PathBuf),
    /// This local file exists.
    WhileExists(PathBuf),
}

/// The client, host and counters of one run. Clones share the counters.
#[derive(Clone)]
pub struct Engine {
    pub client: Client,
    pub world: Scope,
    pub host: Host,
    pub progress: Arc<ByteProgress>,
    pub(crate) pipeline: Pipeline,
    /// In a job of a synced folder: its state, and the key of the job's intents.
    pub(super) job: Option<(Arc<State>, u64)>,
    counters: Arc<Counters>,
    /// The size of the smallest file that exceeded a quota.
    refused: Arc<AtomicU64>,
    disk_full: Arc<AtomicBool>,
    /// The server, or a proxy before it, does not serve batch downloads.
    no_batch_download: Arc<AtomicBool>,
    /// The client's traffic before this run.
    before: Traffic,
    listener: Option<Listener>,
    /// Only for a listener that names the authors of changes.
    pub(crate) authors: Option<Authors>,
    /// The ids of the conflicts that this run's uploads caused on the server.
    raised: Arc<Mutex<Vec<String>>>,
    /// The conflict copies that this run made, with the paths of their originals.
    copies: Arc<Mutex<BTreeMap<String, String>>>,
    warnings: Arc<Mutex<BTreeSet<Message>>>,
    warning_causes: Arc<Mutex<BTreeMap<Message, WarningCause>>>,
    started: Instant,
}

impl Engine {
    pub fn new(client: Client, world: World, host: Host) -> Self {
        let started = world.now();
        let refused = Arc::new(AtomicU64::new(u64::MAX));
        let (counters, raised, copies) = (Arc::default(), Arc::default(), Arc::default());
        let (disk_full, before) = (Arc::default(), client.traffic());
        let listener = None;
        Self {
            client,
            world: Scope::new(world),
            host,
            progress: Arc::default(),
            pipeline: Pipeline::new(),
            job: None,
            counters,
            refused,
            disk_full,
            no_batch_download: Arc::default(),
            before,
            listener,
            authors: None,
            raised,
            copies,
            warnings: Arc::default(),
            warning_causes: Arc::default(),
            started,
        }
    }

    /// Returns the engine for one job. An express job does not wait for the memory of the others.
    pub(crate) fn for_job(&self, state: &Arc<State>, intent_key: u64, is_express: bool) -> Self {
        let pipeline = if is_express { Pipeline::new() } else { self.pipeline.clone() };
        let job = Some((Arc::clone(state), intent_key));
        Self { world: self.world.for_job(), pipeline, job, ..self.clone() }
    }

    /// Draws the progress on a display.
    #[must_use]
    pub fn with_display(self, display: Box<dyn ProgressDisplay>) -> Self {
        Self { progress: Arc::new(ByteProgress::shown_on(display)), ..self }
    }

    #[must_use]
    pub fn with_listener(self, listener: Listener) -> Self {
        Self { listener: Some(listener), ..self }
    }

    /// Returns a clone for steps whose paths belong to another folder.
    pub(crate) fn without_listener(&self) -> Self {
        Self { listener: None, ..self.clone() }
    }

    /// Counts a finished step, and reports it to the listener.
    pub fn did(&self, step: &Step) {
        self.did_to(step, || None);
    }

    /// The same for a step whose `item` must be looked up. That happens only if it is needed.
    pub(crate) fn did_to(&self, step: &Step, item: impl FnOnce() -> Option<StepItem>) {
        self.counters.steps.fetch_add(1, Ordering::Relaxed);
        if let Some(listener) = &self.listener {
            let item = self.authors.as_ref().and_then(|_| item());
            self.progress.suspend(|| listener(step, item.as_ref()));
        }
    }

    /// Whether either side was changed.
    pub fn has_done_anything(&self) -> bool {
        self.counters.steps.load(Ordering::Relaxed) > 0
    }

    /// Counts and records a conflict copy.
    pub fn note_copy(&self, original: &str, copy: &str) {
        self.counters.conflicts.fetch_add(1, Ordering::Relaxed);
        self.copies().insert(copy.to_owned(), original.to_owned());
    }

    /// Returns the path of a conflict copy that this run has made of `original`.
    pub(crate) fn find_copy(&self, original: &str) -> Option<String> {
        self.copies().iter().find(|it| it.1 == original).map(|it| it.0.clone())
    }

    /// Follows a conflict copy of this run to another path; others are ignored.
    pub fn rename_copy(&self, from: &str, to: &str) {
        let mut copies = self.copies();
        if let Some(original) = copies.remove(from) {
            copies.insert(to.to_owned(), original);
        }
    }

    pub fn take_copies(&self) -> BTreeMap<String, String> {
        std::mem::take(&mut self.copies())
    }

    fn copies(&self) -> std::sync::MutexGuard<'_, BTreeMap<String, String>> {
        self.copies.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a warning to the run's report.
    pub fn warn(&self, text: Message) {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner).insert(text);
    }

    /// Adds a warning that the desktop app withdraws when its cause ends.
    pub(crate) fn warn_about(&self, cause: WarningCause, text: Message) {
        let mut causes = self.warning_causes.lock().unwrap_or_else(PoisonError::into_inner);
        causes.insert(text.clone(), cause);
        self.warn(text);
    }

    pub(crate) fn warning_cause(&self, text: &Message) -> WarningCause {
        let causes = self.warning_causes.lock().unwrap_or_else(PoisonError::into_inner);
        causes.get(text).cloned().unwrap_or_default()
    }

    pub fn take_warnings(&self) -> BTreeSet<Message> {
        std::mem::take(&mut self.warnings.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Records that a file of this size exceeded a quota.
    pub fn note_full(&self, size: u64) {
        self.refused.fetch_min(size, Ordering::Relaxed);
    }

    /// Whether a file is smaller than all that exceeded a quota.
    pub fn fits(&self, size: u64) -> bool {
        size < self.refused.load(Ordering::Relaxed)
    }

    /// Makes the rest of this run skip downloads.
    pub fn note_disk_full(&self) {
        self.disk_full.store(true, Ordering::Relaxed);
    }

    pub fn is_disk_full(&self) -> bool {
        self.disk_full.load(Ordering::Relaxed)
    }

    /// Makes the rest of this run download files one by one.
    pub fn note_no_batch_download(&self) {
        self.no_batch_download.store(true, Ordering::Relaxed);
    }

    pub fn lacks_batch_download(&self) -> bool {
        self.no_batch_download.load(Ordering::Relaxed)
    }

    pub fn note_conflict(&self, conflict: &Conflict) {
        self.raised.lock().unwrap_or_else(PoisonError::into_inner).push(conflict.id.clone());
    }

    /// Returns the ids of the unresolved conflicts that this run caused.
    pub fn take_raised(&self) -> Vec<String> {
        std::mem::take(&mut self.raised.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Adds transfers to the run's progress.
    pub fn count_planned(&self, files: u64, bytes: u64) {
        self.counters.files_planned.fetch_add(files, Ordering::Relaxed);
        self.progress.inc_length(bytes);
    }

    /// Counts a planned transfer that succeeded or failed.
    pub fn count_ended(&self) {
        self.counters.files_ended.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns how many transfers have ended, and how many are planned.
    pub fn file_progress(&self) -> (u64, u64) {
        let Counters { files_ended, files_planned, .. } = &*self.counters;
        (files_ended.load(Ordering::Relaxed), files_planned.load(Ordering::Relaxed))
    }

    /// Counts a completed transfer.
    pub fn count_file(&self, bytes: u64) {
        self.counters.files.fetch_add(1, Ordering::Relaxed);
        self.counters.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub fn count_sent(&self, chunks: u64) {
        self.counters.chunks_sent.fetch_add(chunks, Ordering::Relaxed);
    }

    /// Returns a remote file's chunks. A small file needs no request.
    pub async fn file_chunks(
        &self,
        id: &str,
        version: Option<u32>,
        size: u64,
        checksum: Option<Sha256>,
    ) -> Result<Vec<Chunk>, CallError> {
        match checksum {
            _ if size == 0 => Ok(Vec::new()),
            Some(hash) if size <= SMALL_MAX => Ok(vec![Chunk { hash, size: size as u32 }]),
            _ => {
                let chunks = self.client.manifest(id, version).await?.chunks.into_iter();
                Ok(chunks.map(|chunk| Chunk { hash: chunk.sha256.0, size: chunk.size }).collect())
            }
        }
    }

    /// Whether a local file consists of these chunks, which then count as not transferred.
    pub async fn has_all(&self, path: PathBuf, chunks: Vec<Chunk>) -> bool {
        let (count, host) = (chunks.len() as u64, self.host.clone());
        let consists =
            self.world.blocking(move || chunking::consists_of(&host, &path, &chunks)).await;
        let has_all = consists.unwrap_or(false);
        self.count_known(if has_all { count } else { 0 });
        has_all
    }

    /// Counts chunks that the receiver already had.
    pub fn count_known(&self, chunks: u64) {
        self.counters.chunks_known.fetch_add(chunks, Ordering::Relaxed);
    }

    pub fn figures(&self) -> TransferStats {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let traffic = self.client.traffic();
        TransferStats {
            files: load(&self.counters.files),
            bytes: load(&self.counters.bytes),
            sent_bytes: traffic.sent - self.before.sent,
            received_bytes: traffic.received - self.before.received,
            chunks_sent: load(&self.counters.chunks_sent),
            chunks_known: load(&self.counters.chunks_known),
            conflicts: load(&self.counters.conflicts),
            seconds: self.world.now().since(self.started).as_secs_f64(),
        }
    }
}

impl TransferError {
    /// Whether a concurrent change caused the error, so that planning again resolves it.
    pub fn is_race(&self) -> bool {
        match self {
            Self::ChangedLocally(_) | Self::ChangedRemotely(_) | Self::NameTaken(_) => true,
            Self::Call(error) => matches!(error.status(), Some(404 | 409 | 410 | 412)),
            Self::File { .. }
            | Self::Rejected { .. }
            | Self::Mismatch(_)
            | Self::Unreadable(_)
            | Self::NoFolder(_)
            | Self::Ended(_)
            | Self::State(_) => false,
        }
    }

    /// Whether the server would reject a retry too.
    pub fn is_refusal(&self) -> bool {
        match self {
            // Locks and suspensions end.
            Self::Call(error) if error.status() == Some(423) || error.is_suspended() => false,
            // An error without a code comes from a proxy.
            Self::Call(error) => {
                error.code().is_some() && error.status().is_some_and(|status| status < 500)
            }
            Self::Rejected { exit, .. } => *exit != Exit::Unavailable,
            Self::File { .. }
            | Self::ChangedLocally(_)
            | Self::ChangedRemotely(_)
            | Self::NameTaken(_)
            | Self::Mismatch(_)
            | Self::Unreadable(_)
            | Self::NoFolder(_)
            | Self::Ended(_)
            | Self::State(_) => false,
        }
    }

    /// Whether every other transfer would fail too.
    pub fn ends_the_run(&self) -> bool {
        match self {
            Self::Call(error) => failure::is_outage(error) || error.status() == Some(401),
            Self::State(_) => true,
            Self::File { .. }
            | Self::Rejected { .. }
            | Self::ChangedLocally(_)
            | Self::ChangedRemotely(_)
            | Self::NameTaken(_)
            | Self::Mismatch(_)
            | Self::Unreadable(_)
            | Self::NoFolder(_)
            | Self::Ended(_) => false,
        }
    }
}

impl TransferError {
    /// The error of one entry of a batch.
    pub fn of_item(path: &str, error: Option<ItemError>) -> Self {
        let path = path.to_owned();
        let Some(ItemError { code, detail, reason, params }) = error else {
            return Self::Mismatch(path);
        };
        let reason = Box::new(Reason { name: reason, params });
        let detail = failure::server_message(&reason, detail);
        match code {
            ErrorCode::NameConflict => Self::NameTaken(path),
            ErrorCode::VersionConflict | ErrorCode::NotFound | ErrorCode::Trashed => {
                Self::ChangedRemotely(path)
            }
            // A job or another user's lock holds the item for a while, or a suspension began.
            ErrorCode::AlreadyRunning | ErrorCode::Locked | ErrorCode::AuthzUserSuspended => {
                Self::Rejected { path, detail, reason, exit: Exit::Unavailable }
            }
            _ => Self::Rejected { path, detail, reason, exit: failure::exit_of_item(code) },
        }
    }

    pub fn no_room(path: String) -> Self {
        Self::rejected(path, "it exceeds the quota", Exit::Quota)
    }

    pub fn is_quota(&self) -> bool {
        match self {
            Self::Call(error) => failure::exit_of(error) == Exit::Quota,
            Self::Rejected { exit, .. } => *exit == Exit::Quota,
            Self::File { .. }
            | Self::ChangedLocally(_)
            | Self::ChangedRemotely(_)
            | Self::NameTaken(_)
            | Self::Mismatch(_)
            | Self::Unreadable(_)
            | Self::NoFolder(_)
            | Self::Ended(_)
            | Self::State(_) => false,
        }
    }

    pub fn is_disk_full(&self) -> bool {
        use std::io::ErrorKind::{QuotaExceeded, StorageFull};
        let Self::File { source, .. } = self else { return false };
        matches!(source.kind(), StorageFull | QuotaExceeded)
    }

    /// Returns the conflict that the server recorded.
    pub fn conflict(&self) -> Option<&Conflict> {
        let Self::Call(CallError::Refused(refusal)) = self else { return None };
        refusal.body.as_ref()?.error.conflict.as_deref()
    }

    /// Converts the error to a failure that names the file.
    pub fn of(self, path: &str) -> Failure {
        Failure::from(self).with_subject(path)
    }
}

impl From<TransferError> for Failure {
    fn from(error: TransferError) -> Self {
        let failure = match error {
            TransferError::Call(error) => return error.into(),
            TransferError::State(error) => return error.into(),
            TransferError::File { doing, path, source } => {
                return Self::file(doing, std::path::Path::new(&path), &source);
            }
            TransferError::Rejected { exit, .. } => {
                // An entry of a batch has no status of its own.
                let status = (exit == Exit::Unavailable).then_some(423);
                let failure = Self { status, ..Self::new(exit, error.message()) };
                let hint = failure::quota_hint(&error.reason());
                if exit == Exit::Quota { failure.hint(hint) } else { failure }
            }
            TransferError::ChangedLocally(_) | TransferError::ChangedRemotely(_) => {
                Self::new(Exit::Conflict, error.message()).hint("run the command again")
            }
            TransferError::NameTaken(_) => Self {
                status: Some(409),
                ..Self::new(Exit::Conflict, error.message())
            }
            .hint(
                "your local files are kept. Rename them, or ask a manager of the share for access",
            ),
            TransferError::Unreadable(_) => Self::new(Exit::NotAllowed, error.message()),
            TransferError::NoFolder(_) => Self::new(Exit::Failed, error.message()),
            TransferError::Mismatch(_) | TransferError::Ended(_) => {
                Self::new(Exit::Failed, error.message()).hint("run the command again")
            }
        };
        failure.with_cause(Cause::Transfer(error))
    }
}
