//! The node's side of extraction: pools of worker processes, and what their deaths mean.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use api_search_types::preview::{Preview, PreviewKind};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, ChildStdin, ChildStdout};
use tokio::sync::Semaphore;

use crate::document::Document;
use crate::error::{ExtractError, unavailable};
use crate::format::Format;
use crate::ocr::{self, OcrOptions};
use crate::parse::extract_inline;
use crate::protocol::{
    GREETING, Output, RESPONSE_BYTES_MAX, Request, Response, Task, frame_header,
};
use crate::thumbnail::Thumbnail;

/// The subcommand of this program that calls [`run_worker`](crate::run_worker).
pub const WORKER_COMMAND: &str = "extract-worker";

/// A worker has a low priority, so on a busy machine it needs more time than its CPU time.
const WALL_TIME_FACTOR: u32 = 5;
/// The longest wait for a worker to start, or to exit after it closed its output.
const TRANSITION_TIMEOUT: Duration = Duration::from_secs(30);
/// An unused worker is ended after this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// A worker is replaced after a larger file, which returns its memory to the system.
const REUSE_BYTES_MAX: usize = 16 << 20;

/// The limits of extraction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The most workers for text. Thumbnails have the same number again.
    pub processes: usize,
    /// The CPU time for one file. The elapsed time may be five times as long.
    pub timeout: Duration,
    /// The memory of one worker.
    pub memory_bytes: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { processes: 2, timeout: Duration::from_secs(60), memory_bytes: 1 << 30 }
    }
}

/// Extracts in worker processes, which start on demand. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Extractor {
    text: Arc<Pool>,
    /// Separate, so that a user never waits for indexing.
    thumbnails: Arc<Pool>,
    /// One worker with more time, so that scans delay no other file.
    ocr: Arc<Pool>,
}

impl Extractor {
    /// Returns an extractor whose workers run `program` with `args`.
    pub fn new(program: PathBuf, args: Vec<String>, limits: Limits) -> Self {
        let pool = |limits: Limits| {
            let slots = Semaphore::new(limits.processes.max(1));
            let (program, args) = (program.clone(), args.clone());
            Arc::new(Pool { program, args, limits, slots, idle: Mutex::default() })
        };
        // The worker stops by itself at the limit, and needs time to finish its page.
        let timeout = Duration::from_secs(ocr::FILE_CPU_SECONDS) + limits.timeout;
        let ocr = pool(Limits { processes: 1, timeout, ..limits });
        Self { text: pool(limits), thumbnails: pool(limits), ocr }
    }

    /// Returns an extractor whose workers run this program with [`WORKER_COMMAND`].
    pub fn of_this_program(limits: Limits) -> Self {
        // This link still names the running binary after a package upgrade has replaced its file.
        let running = Some(PathBuf::from("/proc/self/exe")).filter(|link| link.is_symlink());
        let program = running.or_else(|| std::env::current_exe().ok()).unwrap_or_default();
        Self::new(program, vec![WORKER_COMMAND.to_owned()], limits)
    }

    /// Returns the text of a file. A scan without a text layer has none, which is no error.
    ///
    /// # Errors
    /// If the file cannot be read within the limits.
    pub async fn extract(
        &self,
        format: Format,
        content: Vec<u8>,
    ) -> Result<Document, ExtractError> {
        if let Some(document) = extract_inline(format, &content) {
            return Ok(document);
        }
        match Box::pin(self.text.run(format, Task::Text, content)).await? {
            Output::Text(document) if document.is_valid() => Ok(document),
            _ => Err(ExtractError::Crashed),
        }
    }

    /// Returns the text of a file, including hidden text and tracked deletions.
    ///
    /// # Errors
    /// If the file cannot be read within the limits.
    pub async fn extract_all(
        &self,
        format: Format,
        content: Vec<u8>,
    ) -> Result<Document, ExtractError> {
        match Box::pin(self.text.run(format, Task::AllText, content)).await? {
            Output::Text(document) if document.is_valid() => Ok(document),
            _ => Err(ExtractError::Crashed),
        }
    }

    /// Returns the text of a file, including what Tesseract reads on its scanned pages.
    ///
    /// # Errors
    /// If the file cannot be read within the limits, or Tesseract does not work.
    pub async fn recognise(
        &self,
        format: Format,
        content: Vec<u8>,
        options: OcrOptions,
    ) -> Result<Document, ExtractError> {
        match Box::pin(self.ocr.run(format, Task::Recognise(options), content)).await? {
            Output::Text(document) if document.is_valid() => Ok(document),
            _ => Err(ExtractError::Crashed),
        }
    }

    /// Returns a file's tables, message or text.
    ///
    /// # Errors
    /// If the file cannot be read within the limits.
    pub async fn preview(
        &self,
        format: Format,
        kind: PreviewKind,
        content: Vec<u8>,
    ) -> Result<Preview, ExtractError> {
        match self.run_interactive(format, Task::Preview(kind), content).await? {
            Output::Preview(preview) => Ok(preview),
            _ => Err(ExtractError::Crashed),
        }
    }

    /// Runs a task for which a user waits.
    pub(crate) async fn run_interactive(
        &self,
        format: Format,
        task: Task,
        content: Vec<u8>,
    ) -> Response {
        Box::pin(self.thumbnails.run(format, task, content)).await
    }

    /// Returns the program and the arguments that start a worker.
    pub(crate) fn launcher(&self) -> (&Path, &[String]) {
        (&self.text.program, &self.text.args)
    }

    /// Returns an image or a PDF page, counted from 1, with a longer edge of `size` pixels. A
    /// smaller image keeps its size.
    ///
    /// # Errors
    /// If the file cannot be read within the limits, or lacks the page.
    pub async fn thumbnail(
        &self,
        format: Format,
        content: Vec<u8>,
        size: u32,
        page: u32,
    ) -> Result<Thumbnail, ExtractError> {
        let task = Task::Thumbnail { size, page };
        match self.run_interactive(format, task, content).await? {
            Output::Thumbnail(thumbnail) => Ok(thumbnail),
            _ => Err(ExtractError::Crashed),
        }
    }
}

#[derive(Debug)]
struct Pool {
    program: PathBuf,
    args: Vec<String>,
    limits: Limits,
    slots: Semaphore,
    /// The most recently used is last.
    idle: Mutex<Vec<Worker>>,
}

impl Pool {
    /// Dropping the future kills the worker, so no response is left for the next request.
    async fn run(self: &Arc<Self>, format: Format, task: Task, content: Vec<u8>) -> Response {
        let length = format.bytes_to_read(content.len() as u64)?;
        let content = &content[..usize::try_from(length).unwrap_or(content.len())];
        let _slot = self.slots.acquire().await.map_err(unavailable)?;
        let mut worker = match self.take_idle() {
            Some(worker) => worker,
            None => self.start().await.map_err(unavailable)?,
        };
        let Limits { timeout, memory_bytes, .. } = self.limits;
        let request = Request { format, task, cpu_seconds: timeout.as_secs().max(1), memory_bytes };
        let exchange = worker.exchange(request, content);
        let response = match within(timeout.saturating_mul(WALL_TIME_FACTOR), exchange).await {
            Ok(response) => response,
            Err(error) if error.kind() == io::ErrorKind::TimedOut => Err(ExtractError::Timeout),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(ExtractError::Crashed),
            Err(_) => return Err(worker.cause_of_exit().await),
        };
        let is_broken = matches!(response, Err(ExtractError::Timeout | ExtractError::Crashed));
        if !is_broken && content.len() <= REUSE_BYTES_MAX {
            worker.is_recently_used = true;
            self.idle().push(worker);
        }
        response
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Worker>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take_idle(&self) -> Option<Worker> {
        let mut idle = self.idle();
        idle.retain_mut(|worker| matches!(worker.child.try_wait(), Ok(None)));
        idle.pop()
    }

    #[expect(clippy::disallowed_types, reason = "workers exist only outside the simulator")]
    async fn start(self: &Arc<Self>) -> io::Result<Worker> {
        let mut child = tokio::process::Command::new(&self.program)
            .args(&self.args)
            .arg0(std::env::args_os().next().unwrap_or_default())
            // The node's environment can hold secrets.
            .env_clear()
            // By default the allocator maps 1 GiB at once, which counts against the memory limit.
            .env("MIMALLOC_ARENA_RESERVE", "32MiB")
            // Ctrl-C in a terminal is for the node, which then closes the pipes.
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (input, mut output) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
        let mut greeting = [0; GREETING.len()];
        within(TRANSITION_TIMEOUT, output.read_exact(&mut greeting)).await?;
        if greeting != *GREETING {
            return Err(io::Error::other("the program is not an extraction worker"));
        }
        self.end_when_idle(child.id());
        Ok(Worker { child, input, output, is_recently_used: true })
    }

    /// Watches one worker, and ends it once it has been unused for a full interval.
    #[expect(clippy::disallowed_methods, reason = "workers exist only outside the simulator")]
    fn end_when_idle(self: &Arc<Self>, process: Option<u32>) {
        let pool = Arc::downgrade(self);
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(IDLE_TIMEOUT).await;
                let Some(pool) = pool.upgrade() else { return };
                let is_busy = pool.slots.available_permits() < pool.limits.processes;
                let mut idle = pool.idle();
                match idle.iter().position(|worker| worker.child.id() == process) {
                    Some(at) if std::mem::take(&mut idle[at].is_recently_used) => {}
                    Some(at) => return drop(idle.remove(at)),
                    None if is_busy => {}
                    None => return,
                }
            }
        });
    }
}

#[derive(Debug)]
struct Worker {
    child: Child,
    input: ChildStdin,
    output: ChildStdout,
    is_recently_used: bool,
}

impl Drop for Worker {
    /// Also ends a Tesseract that the worker has started. After `wait`, a child has no id.
    fn drop(&mut self) {
        if let Some(group) = self.child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

impl Worker {
    async fn exchange(&mut self, request: Request, content: &[u8]) -> io::Result<Response> {
        let request = postcard::to_stdvec(&request).map_err(io::Error::other)?;
        let start = [&frame_header(&request)?[..], &request, &frame_header(content)?].concat();
        self.input.write_all(&start).await?;
        self.input.write_all(content).await?;
        let length = self.output.read_u32_le().await?;
        if length > RESPONSE_BYTES_MAX {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let mut bytes = vec![0; length as usize];
        self.output.read_exact(&mut bytes).await?;
        postcard::from_bytes(&bytes).map_err(|_| io::ErrorKind::InvalidData.into())
    }

    async fn cause_of_exit(mut self) -> ExtractError {
        let Ok(status) = within(TRANSITION_TIMEOUT, self.child.wait()).await else {
            return ExtractError::Crashed;
        };
        let mut message = String::new();
        if let Some(errors) = self.child.stderr.take() {
            let _ =
                within(TRANSITION_TIMEOUT, errors.take(4096).read_to_string(&mut message)).await;
        }
        tracing::debug!(%status, message, "an extraction worker exited");
        match status.signal().and_then(Signal::from_named_raw) {
            Some(Signal::XCPU) => ExtractError::Timeout,
            // Sent by an operator, a service manager or the kernel: the file is not the cause.
            Some(Signal::TERM | Signal::INT | Signal::HUP | Signal::KILL) => unavailable(status),
            _ if message.contains("memory") => ExtractError::OutOfMemory,
            _ => ExtractError::Crashed,
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "workers exist only outside the simulator")]
async fn within<T>(limit: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::time::timeout(limit, work).await?
}
