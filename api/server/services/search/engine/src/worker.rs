//! A thread of low scheduling priority, for indexing work that must not slow requests down.

use std::sync::mpsc;

use api_search::SearchError;
use tokio::sync::oneshot;

/// The nice value of the thread, and of the threads that it starts.
const NICENESS: i32 = 10;
/// Each caller waits for its job, so this is never reached.
const QUEUE_MAX: usize = 64;

type Job = Box<dyn FnOnce() + Send>;

/// Runs jobs one at a time, in order. The thread ends when this is dropped.
pub(crate) struct Worker(mpsc::SyncSender<Job>);

impl Worker {
    pub(crate) fn start(name: &str) -> Result<Self, SearchError> {
        let (sender, jobs) = mpsc::sync_channel::<Job>(QUEUE_MAX);
        let run = move || {
            // Only Linux has a priority per thread. Without one, indexing is still paced.
            #[cfg(target_os = "linux")]
            let _ = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICENESS);
            jobs.into_iter().for_each(|job| job());
        };
        match std::thread::Builder::new().name(name.to_owned()).spawn(run) {
            Ok(_) => Ok(Self(sender)),
            Err(error) => Err(SearchError::Unavailable(format!("cannot start a thread: {error}"))),
        }
    }

    pub(crate) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T, SearchError> + Send + 'static,
    ) -> Result<T, SearchError> {
        let ended = || SearchError::Unavailable("the indexing thread has ended".to_owned());
        let (done, output) = oneshot::channel();
        self.0.try_send(Box::new(move || drop(done.send(job())))).map_err(|_| ended())?;
        output.await.map_err(|_| ended())?
    }
}
