//! Runs transfers in the background, so that the link stays busy while their results are stored.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_world::World;
use node_world::task::Ended;
use tokio::sync::mpsc;

use crate::transfer::engine::TransferError;
use crate::transfer::jobs::{Job, Lane, Results};
use crate::transfer::scope::Scope;

/// Finished jobs whose results have not been taken. Beyond this, the workers wait.
const FINISHED_MAX: usize = 32;

/// Returns how many jobs of a lane run at once. A batch or a single file holds up to about 4 MiB.
fn workers_max(lane: Lane) -> usize {
    match lane {
        Lane::Batch | Lane::Single => 12,
        Lane::Large => 2,
    }
}

/// Jobs that start in order within each lane. Dropping the queue stops it.
pub struct Queue {
    world: Scope,
    shared: Arc<Mutex<Shared>>,
    sender: mpsc::Sender<Result<Results, Ended>>,
    finished: mpsc::Receiver<Result<Results, Ended>>,
}

#[derive(Default)]
struct Shared {
    /// By lane.
    waiting: [VecDeque<Job>; 3],
    workers: [usize; 3],
    /// Jobs that wait, run, or have results to be taken.
    open: usize,
    is_stopped: bool,
}

impl Shared {
    fn stop(&mut self) {
        self.is_stopped = true;
        for waiting in &mut self.waiting {
            self.open -= std::mem::take(waiting).len();
        }
    }

    /// Returns a worker's next job. Without one, the worker must end.
    fn pop(&mut self, lane: usize) -> Option<Job> {
        let job = self.waiting[lane].pop_front();
        self.workers[lane] -= usize::from(job.is_none());
        job
    }
}

impl Queue {
    pub fn new(world: Scope) -> Self {
        let (sender, finished) = mpsc::channel(FINISHED_MAX);
        Self { world, shared: Arc::default(), sender, finished }
    }

    /// Adds a job, unless the queue has stopped.
    pub fn push(&self, job: Job) {
        let (mut shared, lane) = (lock(&self.shared), job.lane as usize);
        if shared.is_stopped || self.world.is_stopping() {
            return;
        }
        shared.open += 1;
        if shared.workers[lane] == workers_max(job.lane) {
            return shared.waiting[lane].push_back(job);
        }
        shared.workers[lane] += 1;
        let (world, shared, sender) =
            (self.world.clone(), Arc::clone(&self.shared), self.sender.clone());
        // A worker outlives the scope's cancellation, to report that its job has ended.
        drop(World::spawn(&self.world, async move {
            let mut next = Some(job);
            while let Some(job) = next {
                // In a task of its own, so that a panic is reported.
                let results = world.spawn((job.work)()).await;
                if world.is_stopping() || results.as_ref().map_or(true, ends_the_run) {
                    lock(&shared).stop();
                }
                // This fails only if the queue was dropped, and then no job waits.
                drop(sender.send(results).await);
                next = lock(&shared).pop(lane);
            }
        }));
    }

    /// Drops the jobs that have not started. An error that every job would meet does the same.
    pub fn stop(&self) {
        lock(&self.shared).stop();
    }

    /// Returns the results of the next job that ends, or `None` if no job is left. Cancel safe.
    pub async fn next(&mut self) -> Option<Result<Results, Ended>> {
        if lock(&self.shared).open == 0 {
            return None;
        }
        let results = self.finished.recv().await;
        lock(&self.shared).open -= 1;
        results
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        self.stop();
    }
}

fn ends_the_run(results: &Results) -> bool {
    results.iter().any(|(_, result)| result.as_ref().is_err_and(TransferError::ends_the_run))
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use api_client::CallError;
    use api_sync_core::Step;
    use node_os::RealWorld;
    use tokio::sync::oneshot;

    use super::{Queue, Scope};
    use crate::transfer::jobs::{Lane, Results, job};

    /// Adds a job that ends with the results that it is sent.
    fn push(queue: &Queue, lane: Lane) -> oneshot::Sender<Results> {
        let (sender, results) = oneshot::channel();
        queue.push(job(lane, || async { results.await.unwrap_or_default() }));
        sender
    }

    #[tokio::test]
    async fn a_fatal_error_drops_waiting_jobs_and_lets_running_ones_end() {
        let mut queue =
            Queue::new(Scope::new(RealWorld::client(&tokio::runtime::Handle::current())));
        let large = [(); 3].map(|()| push(&queue, Lane::Large));
        let failed = vec![(Step::Adopt { path: "x".to_owned() }, Err(CallError::Silent.into()))];
        assert!(push(&queue, Lane::Batch).send(failed).is_ok());
        assert_eq!(queue.next().await.expect("a job").expect("it ended").len(), 1);
        assert!(push(&queue, Lane::Single).is_closed());
        assert_eq!(large.map(|job| job.is_closed()), [false, false, true]);
        for is_left in [true, true, false] {
            assert_eq!(queue.next().await.is_some(), is_left);
        }
    }
}
