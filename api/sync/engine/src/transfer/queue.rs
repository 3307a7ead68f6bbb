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
        Lane::Express => 4,
    }
}

/// The number of a job, and its results. One that never started has none.
pub type FinishedJob = (u64, Result<Results, Ended>);

/// Jobs that start in order within each lane. Dropping the queue stops it.
pub struct Queue {
    world: Scope,
    shared: Arc<Mutex<Shared>>,
    sender: mpsc::Sender<FinishedJob>,
    finished: mpsc::Receiver<FinishedJob>,
}

#[derive(Default)]
struct Shared {
    /// By lane.
    waiting: [VecDeque<(u64, Job)>; 4],
    workers: [usize; 4],
    next_number: u64,
    /// The jobs that never started, until that is reported.
    dropped: Vec<u64>,
    /// Jobs that wait, run, or have results to be taken.
    open: usize,
    is_stopped: bool,
}

impl Shared {
    fn stop(&mut self) {
        self.is_stopped = true;
        for waiting in &mut self.waiting {
            self.open -= waiting.len();
            self.dropped.extend(waiting.drain(..).map(|(number, _)| number));
        }
    }

    /// Returns a worker's next job. Without one, the worker must end.
    fn pop(&mut self, lane: usize) -> Option<(u64, Job)> {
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

    /// Adds a job, unless the queue has stopped. Returns its number.
    pub fn push(&self, job: Job) -> u64 {
        let (mut shared, lane) = (lock(&self.shared), job.lane as usize);
        let number = shared.next_number;
        shared.next_number += 1;
        if shared.is_stopped || self.world.is_stopping() {
            shared.dropped.push(number);
            return number;
        }
        shared.open += 1;
        if shared.workers[lane] == workers_max(job.lane) {
            shared.waiting[lane].push_back((number, job));
            return number;
        }
        shared.workers[lane] += 1;
        let (world, shared, sender) =
            (self.world.clone(), Arc::clone(&self.shared), self.sender.clone());
        // A worker outlives the scope's cancellation, to report that its job has ended.
        drop(World::spawn(&self.world, async move {
            let mut next = Some((number, job));
            while let Some((number, job)) = next {
                // In a task of its own, so that a panic is reported.
                let results = job.scope.as_ref().unwrap_or(&world).spawn((job.work)()).await;
                if world.is_stopping() || results.as_ref().is_ok_and(ends_the_run) {
                    lock(&shared).stop();
                }
                // This fails only if the queue was dropped, and then no job waits.
                drop(sender.send((number, results)).await);
                next = lock(&shared).pop(lane);
            }
        }));
        number
    }

    /// Accepts jobs again after a stop. Returns the number of the next one.
    pub(crate) fn resume(&self) -> u64 {
        let mut shared = lock(&self.shared);
        shared.is_stopped = false;
        shared.next_number
    }

    /// Drops the jobs that have not started. An error that every job would meet does the same.
    pub fn stop(&self) {
        lock(&self.shared).stop();
    }

    /// Returns the results of the next job that ends, or `None` if no job is left. Cancel safe.
    pub async fn next(&mut self) -> Option<FinishedJob> {
        {
            let mut shared = lock(&self.shared);
            // The failure that stopped the queue is reported before the jobs that it dropped.
            if self.finished.is_empty()
                && let Some(number) = shared.dropped.pop()
            {
                return Some((number, Ok(Vec::new())));
            }
            if shared.open == 0 {
                return None;
            }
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
        assert_eq!(queue.next().await.expect("a job").1.expect("it ended").len(), 1);
        assert!(push(&queue, Lane::Single).is_closed());
        assert_eq!(large.map(|job| job.is_closed()), [false, false, true]);
        for is_left in [true, true, true, true, false] {
            assert_eq!(queue.next().await.is_some(), is_left);
        }
    }
}
