//! Wraps uploads and downloads in independent jobs for the transfer queue.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_client::Client;
use api_sync_core::{Original, RemoteFile, Step};
use api_types::Patch;
use api_types::v1::files::PatchFile;
use node_base::Sha256;
use node_world::BoxFuture;
use tokio::sync::watch;

use crate::failure::{self, Exit};
use crate::local::disk::FileStat;
use crate::local::scan;
use crate::remote::device::Device;
use crate::remote::feed::remote_file;
use crate::state::{Chunk, Edit, State};
use crate::transfer::batch_download;
use crate::transfer::conflict_copy;
use crate::transfer::download::{self, ChunkSource, DownloadSpec, Fetched, Finder};
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::scope::Scope;
use crate::transfer::upload::{self, Destination, LARGE_MIN, Sent, Small, Source};

/// Small files in one request.
const BATCH_FILES: usize = 250;
const BATCH_BYTES: u64 = 4 << 20;

/// The result of a successful transfer.
pub enum Moved {
    Up(Box<Sent>),
    /// The original of a conflict copy has the same content, with these chunks.
    NeedlessCopy(Vec<Chunk>),
    Down(RemoteFile, Fetched),
    /// A batch did not bring it, so it needs a download of its own.
    Deferred,
    /// The executable bit was set on the server.
    Marked,
    Nothing,
}

/// Jobs wait only for others in their lane, so that those that mostly wait for round trips do not
/// hold up those that fill the link.
#[derive(Clone, Copy)]
pub(super) enum Lane {
    Batch,
    Single,
    Large,
    /// Small changes that were planned while other transfers ran.
    Express,
}

impl Lane {
    fn of_file(size: u64) -> Self {
        if size >= LARGE_MIN { Self::Large } else { Self::Single }
    }
}

/// A queued transfer. Its future is created only when it starts, as the queue can be very long.
pub struct Job {
    pub(super) lane: Lane,
    pub(super) work: Box<dyn FnOnce() -> BoxFuture<Results> + Send>,
    pub(super) scope: Option<Scope>,
}

impl Job {
    /// Makes it end when `scope` is closed.
    pub(crate) fn within(self, scope: Scope, is_express: bool) -> Self {
        let lane = if is_express { Lane::Express } else { self.lane };
        Self { lane, scope: Some(scope), ..self }
    }
}

/// The result of each step that a job started.
pub type Results = Vec<(Step, Result<Moved, TransferError>)>;

pub(super) fn job<F>(lane: Lane, work: impl FnOnce() -> F + Send + 'static) -> Job
where
    F: Future<Output = Results> + Send + 'static,
{
    Job { lane, work: Box::new(move || Box::pin(work())), scope: None }
}

/// Small files for one upload request.
#[derive(Default)]
pub struct Batch {
    pub files: Vec<(Step, Small)>,
    bytes: u64,
}

impl Batch {
    /// Adds a file, and returns the batch if it is now full.
    pub fn push(
        &mut self,
        step: Step,
        small: Small,
        size: u64,
        client: &Client,
    ) -> Option<Vec<(Step, Small)>> {
        self.files.push((step, small));
        self.bytes += size;
        let bytes_max = client.upload_request_max().min(BATCH_BYTES);
        let full = self.files.len() >= BATCH_FILES || self.bytes >= bytes_max;
        full.then(|| std::mem::take(self).files)
    }
}

pub fn set_executable(client: Client, step: Step, id: String, executable: bool) -> Job {
    job(Lane::Single, move || async move {
        let patch = PatchFile { executable: Patch::Set(executable), ..PatchFile::default() };
        let result = client.patch_file(&id, &patch).await;
        vec![(step, result.map(|_| Moved::Marked).map_err(Into::into))]
    })
}

/// Sends small files together.
pub fn small(engine: Engine, share_id: String, files: Vec<(Step, Small)>) -> Job {
    job(Lane::Batch, move || async move {
        let (fit, too_large): (Vec<_>, Vec<_>) =
            files.into_iter().partition(|(_, small)| engine.fits(small.source.stamp.size));
        let (steps, files): (Vec<Step>, Vec<Small>) = fit.into_iter().unzip();
        let sizes: Vec<u64> = files.iter().map(|small| small.source.stamp.size).collect();
        let mut results = match upload::send_small(&engine, &share_id, files).await {
            Ok(results) => {
                let moved = |sent| Moved::Up(Box::new(sent));
                let results = results.into_iter().map(|result| result.map(moved));
                steps.into_iter().zip(results).collect()
            }
            Err(error) => fail_batch(steps, error),
        };
        for ((_, result), size) in results.iter().zip(sizes) {
            record_rejection(&engine, result, size);
        }
        results.extend(too_large.into_iter().map(|(step, _)| no_room(step)));
        results
    })
}

/// Records an exceeded quota or a conflict.
fn record_rejection<T>(engine: &Engine, result: &Result<T, TransferError>, size: u64) {
    let Err(error) = result else { return };
    if error.is_quota() {
        engine.note_full(size);
    }
    if let Some(conflict) = error.conflict() {
        engine.note_conflict(conflict);
    }
}

fn no_room(step: Step) -> (Step, Result<Moved, TransferError>) {
    let error = TransferError::no_room(step.path().to_owned());
    (step, Err(error))
}

/// Uploads one file in a session.
pub fn large(
    engine: Engine,
    state: Arc<State>,
    step: Step,
    source: Source,
    destination: Destination,
) -> Job {
    let size = source.stamp.size;
    job(Lane::of_file(size), move || async move {
        if !engine.fits(size) {
            return vec![no_room(step)];
        }
        let result = send_large(&engine, &state, &source, &destination).await;
        record_rejection(&engine, &result, size);
        vec![(step, result.map(|sent| Moved::Up(Box::new(sent))))]
    })
}

/// Sends one conflict copy.
pub fn copy(
    engine: Engine,
    device: Device,
    step: Step,
    (source, destination): (Source, Destination),
    original: Original,
) -> Job {
    let size = source.stamp.size;
    job(Lane::of_file(size), move || async move {
        let result = conflict_copy::send(&engine, &device, &source, &destination, original).await;
        record_rejection(&engine, &result, size);
        vec![(step, result)]
    })
}

/// A download's destination.
#[derive(Clone)]
pub struct Target {
    /// The synced folder.
    pub root: PathBuf,
    pub path: PathBuf,
    /// The file that the scan found at `path`.
    pub over: Option<FileStat>,
    /// The conflict copy that the file at `path` has become.
    pub copy: Option<PathBuf>,
}

/// Fetches one file.
pub fn download(engine: Engine, state: Arc<State>, step: Step, target: Target) -> Job {
    let size = if let Step::Download { size, .. } = &step { *size } else { 0 };
    job(Lane::of_file(size), move || async move {
        if engine.is_disk_full() {
            let source = ErrorKind::StorageFull.into();
            let path = step.path().to_owned();
            return vec![(step, Err(TransferError::File { doing: "writing", path, source }))];
        }
        let result = fetch(&engine, &state, target, &step).await;
        if matches!(&result, Err(error) if error.is_disk_full()) {
            engine.note_disk_full();
        }
        vec![(step, result)]
    })
}

/// Fetches small files together. They wait in memory until `may_write` is true, and are dropped if
/// it closes before that.
pub fn download_batch(
    engine: Engine,
    state: Arc<State>,
    files: Vec<(Step, Target)>,
    mut may_write: watch::Receiver<bool>,
) -> Job {
    job(Lane::Batch, move || async move {
        let (mut results, mut batched, mut wanted) = (Vec::new(), Vec::new(), Vec::new());
        for (step, target) in files {
            let Some(remote) = planned_version(&step) else { continue };
            match describe(&state, target, &step, &remote) {
                Ok(file) => {
                    wanted.push(file);
                    batched.push((step, remote));
                }
                Err(error) => results.push((step, Err(error))),
            }
        }
        match batch_download::request(&engine, wanted).await {
            Ok(received) => {
                if may_write.wait_for(|may| *may).await.is_err() {
                    return results;
                }
                let fetched = received.write(&engine).await;
                for ((step, remote), (_, fetched)) in batched.into_iter().zip(fetched) {
                    let moved = fetched.map_or(Moved::Deferred, |it| Moved::Down(remote, it));
                    results.push((step, Ok(moved)));
                }
            }
            // The error ends the run, so the other files count as not started.
            Err(error) => results.extend(batched.pop().map(|(step, _)| (step, Err(error)))),
        }
        results
    })
}

fn fail_batch(steps: Vec<Step>, error: TransferError) -> Vec<(Step, Result<Moved, TransferError>)> {
    // Unless the rejection is permanent, the files are retried.
    let is_lasting = error.is_refusal() || error.is_quota();
    let exit = if is_lasting { exit_of(&error) } else { Exit::Unavailable };
    let (detail, reason) = (error.message(), Box::new(error.reason()));
    let ends = error.ends_the_run();
    let mut results: Vec<_> = steps
        .into_iter()
        .map(|step| {
            let path = step.path().to_owned();
            let (detail, reason) = (detail.clone(), reason.clone());
            (step, Err(TransferError::Rejected { path, detail, reason, exit }))
        })
        .collect();
    // One file keeps the original error, so that it still ends the run.
    if let Some(first) = results.first_mut().filter(|_| ends) {
        first.1 = Err(error);
    }
    results
}

async fn send_large(
    engine: &Engine,
    state: &Arc<State>,
    source: &Source,
    destination: &Destination,
) -> Result<Sent, TransferError> {
    // A session is bound to its folder's id. Another folder may have the same path by now.
    let folder = destination.folder_id.as_deref().unwrap_or_default();
    let place = format!("{folder}/{}", destination.name);
    let resume = state.upload(&place)?;
    let keep = |resume| {
        state.queue([Edit::Upload { path: place.clone(), resume }]);
        Ok(())
    };
    let sent = upload::send(engine, source, destination, resume, &keep).await;
    if sent.is_err() {
        engine.flush_state().await?;
    }
    sent
}

async fn fetch(
    engine: &Engine,
    state: &Arc<State>,
    here: Target,
    step: &Step,
) -> Result<Moved, TransferError> {
    let Some(mut remote) = planned_version(step) else { return Ok(Moved::Nothing) };
    if remote.executable.is_none() {
        remote = remote_file(&engine.client.file(&remote.id).await?);
    }
    let finder = finder(state, &here.root);
    let wanted = describe(state, here, step, &remote)?;
    let fetched = download::fetch(engine, wanted, Some(finder)).await?;
    Ok(Moved::Down(remote, fetched))
}

/// Returns the version that a step downloads, or `None` for other steps.
fn planned_version(step: &Step) -> Option<RemoteFile> {
    let Step::Download { id, version_id, size, checksum, modified, executable, .. } = step else {
        return None;
    };
    Some(RemoteFile {
        id: id.clone(),
        version_id: version_id.clone(),
        size: *size,
        checksum: *checksum,
        modified: *modified,
        executable: *executable,
    })
}

fn describe(
    state: &State,
    here: Target,
    step: &Step,
    remote: &RemoteFile,
) -> Result<DownloadSpec, TransferError> {
    let Target { path: target, over: seen, copy, .. } = here;
    let path = step.path();
    let over = if let Step::Download { over, .. } = step { *over } else { None };
    let mut sources = Vec::new();
    if seen.is_some() {
        let chunks = state.chunks(path)?.unwrap_or_default();
        sources.push(ChunkSource { disk: target.clone(), chunks });
    }
    Ok(DownloadSpec {
        path: path.to_owned(),
        id: remote.id.clone(),
        version: None,
        version_id: Some(remote.version_id.clone()),
        size: remote.size,
        checksum: remote.checksum,
        modified: remote.modified,
        executable: remote.executable.unwrap_or_default(),
        sources,
        part: target.with_file_name(scan::part_name(path, &remote.version_id)),
        like: copy.unwrap_or_else(|| target.clone()),
        target,
        over: seen.filter(|seen| over == Some(seen.stamp)),
    })
}

/// Looks up chunks in the synced files.
fn finder(state: &Arc<State>, root: &Path) -> Finder {
    let (state, root) = (Arc::clone(state), root.to_owned());
    Arc::new(move |hashes: &[Sha256]| {
        // A hint that cannot be read costs a transfer, no more.
        let places = state.places(hashes).unwrap_or_default();
        places.into_iter().map(|place| place.map(|at| (root.join(at.path), at.offset))).collect()
    })
}

fn exit_of(error: &TransferError) -> Exit {
    match error {
        TransferError::Rejected { exit, .. } => *exit,
        TransferError::Call(error) => failure::exit_of(error),
        TransferError::File { .. }
        | TransferError::ChangedLocally(_)
        | TransferError::ChangedRemotely(_)
        | TransferError::NameTaken(_)
        | TransferError::Mismatch(_)
        | TransferError::Unreadable(_)
        | TransferError::NoFolder(_)
        | TransferError::Ended(_)
        | TransferError::State(_) => Exit::Failed,
    }
}
