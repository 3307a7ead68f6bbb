//! The real clock and real tasks. Sources are not used in the simulator.

use std::time::{Duration, Instant, SystemTime};

use crate::error::{ErrorKind, SourceError};

#[expect(clippy::disallowed_methods, reason = "sources are not used in the simulator")]
pub(crate) fn now() -> Instant {
    Instant::now()
}

#[expect(clippy::disallowed_methods, reason = "sources are not used in the simulator")]
pub(crate) fn wall_clock() -> SystemTime {
    SystemTime::now()
}

#[expect(clippy::disallowed_methods, reason = "sources are not used in the simulator")]
pub(crate) async fn sleep(duration: Duration) {
    tokio::time::sleep(duration).await;
}

/// Starts work at once, and finishes it even if the returned future is dropped.
#[expect(clippy::disallowed_methods, reason = "sources are not used in the simulator")]
pub(crate) fn detach<T, F>(work: F) -> crate::SourceFuture<'static, T>
where
    T: Send + 'static,
    F: Future<Output = Result<T, SourceError>> + Send + 'static,
{
    // A destructor can call this after the runtime has ended.
    let task = tokio::runtime::Handle::try_current().ok().map(|runtime| runtime.spawn(work));
    Box::pin(async move {
        let stopped = || SourceError::new(ErrorKind::Other, "the operation was interrupted");
        task.ok_or_else(stopped)?.await.map_err(|_| stopped())?
    })
}
