//! Spawns tasks and blocking work through a [`World`], a node's interface to its environment.
//!
//! A task never outlives the node that started it, so the simulator can crash one of many nodes in
//! a process.

use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::sync::oneshot;

use crate::World;

pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

pub trait Spawn: Send + Sync {
    /// Runs `future` until it completes or the node stops.
    fn spawn(&self, future: BoxFuture<()>);
    /// Runs `work` on a thread that may block.
    fn blocking(&self, work: Box<dyn FnOnce() + Send>);
    /// Runs `work`, which writes to `folder`. A simulated drive that hangs delays only such work.
    fn blocking_in(&self, _folder: &Path, work: Box<dyn FnOnce() + Send>) {
        self.blocking(work);
    }
}

tokio::task_local! {
    static CURRENT: World;
}

/// Returns the [`World`] of the running task, for libraries whose runtime hooks take no `self`.
///
/// # Panics
/// Outside a task that a [`World`] spawned.
pub fn current() -> World {
    CURRENT.try_with(World::clone).expect("called in a task that a World spawned")
}

/// A join handle. Dropping it detaches the task.
pub struct Task<T> {
    output: oneshot::Receiver<T>,
    stop: Option<oneshot::Sender<()>>,
}

/// The task was aborted, it panicked, or its node stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the task ended without an output")]
pub struct Ended;

impl<T> Task<T> {
    /// Cancels the task at its next await point.
    pub fn abort(&mut self) {
        if let Some(stop) = self.stop.take() {
            // The task may have finished already.
            let _ = stop.send(());
        }
    }
}

impl<T> Future for Task<T> {
    type Output = Result<T, Ended>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.output).poll(context).map_err(|_| Ended)
    }
}

pub(crate) fn start<T: Send + 'static>(
    world: &World,
    future: impl Future<Output = T> + Send + 'static,
) -> Task<T> {
    let (done, output) = oneshot::channel();
    let (stop, stopped) = oneshot::channel::<()>();
    let task = async move {
        let aborted = async {
            // A dropped handle detaches the task, so only a message aborts it.
            if stopped.await.is_err() {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            biased;
            () = aborted => {}
            // Sending fails if the task is detached.
            value = future => drop(done.send(value)),
        }
    };
    world.spawner().spawn(Box::pin(CURRENT.scope(world.clone(), task)));
    Task { output, stop: Some(stop) }
}

/// The reply of blocking work that has started. It sends `None` if the work panics.
struct Reply<T>(Option<oneshot::Sender<Option<T>>>);

impl<T> Reply<T> {
    fn send(&mut self, output: Option<T>) {
        if let Some(done) = self.0.take() {
            // The caller may have been cancelled.
            drop(done.send(output));
        }
    }
}

impl<T> Drop for Reply<T> {
    fn drop(&mut self) {
        self.send(None);
    }
}

pub(crate) async fn run_blocking<T: Send + 'static>(
    world: &World,
    folder: Option<&Path>,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    let (done, output) = oneshot::channel();
    let work = Box::new(move || {
        let mut reply = Reply(Some(done));
        reply.send(Some(work()));
    });
    match folder {
        Some(folder) => world.spawner().blocking_in(folder, work),
        None => world.spawner().blocking(work),
    }
    // A runtime that shuts down drops unstarted work, and may poll this task before it drops it.
    // A thread in `block_on` must not wait, because the shutdown waits for that thread.
    let Ok(output) = output.await else {
        CURRENT.try_with(|_| ()).expect("a runtime outlives the threads that block on it");
        return std::future::pending().await;
    };
    output.expect("blocking work does not panic")
}
