//! Runs steps concurrently, and commits their results in batches.

use api_ops::connector::PendingChange;
use api_ops::meta::command::FileDestination;
use api_ops::meta::command::connector::{CHANGES_MAX, ChangeAction, ConnectorChange};
use api_sync_core::Step;
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_base::Timestamp;
use tokio::sync::mpsc;

use super::Run;
use super::error::{Failure, Stop, describe};
use super::pass::Pass;
use crate::lock;

/// Rows that one command should change at most, so that other writes do not wait long for it.
const BATCH_ROWS: usize = 256;

/// A step whose work at the source is done.
pub(super) enum Prepared {
    Ready {
        pending: PendingChange,
        /// About how many rows the change touches.
        rows: usize,
    },
    /// A small file, to be stored together with the others of its batch. The action of `change` is
    /// replaced then.
    Small {
        change: ConnectorChange,
        destination: FileDestination,
        modified: Timestamp,
        bytes: Bytes,
    },
}

impl Prepared {
    pub(super) fn of(change: ConnectorChange) -> Box<Self> {
        Box::new(Self::Ready { rows: rows(&change), pending: change.into() })
    }

    fn rows(&self) -> usize {
        match self {
            Self::Ready { rows, .. } => *rows,
            Self::Small { change, .. } => rows(change),
        }
    }
}

fn rows(change: &ConnectorChange) -> usize {
    1 + change.acl.as_ref().map_or(0, |acl| acl.entries.len() / 4)
}

/// Runs `work` on all items, at most `width` at a time, and stops at the first error.
pub(super) async fn for_each<T, F>(
    items: Vec<T>,
    width: usize,
    work: impl Fn(T) -> F,
) -> Result<(), Stop>
where
    F: Future<Output = Result<(), Stop>>,
{
    let mut running = FuturesUnordered::new();
    for item in items {
        if running.len() >= width
            && let Some(result) = running.next().await
        {
            result?;
        }
        running.push(work(item));
    }
    while let Some(result) = running.next().await {
        result?;
    }
    Ok(())
}

impl Run {
    /// Commits changes that carry no content. Returns the position and message of each refusal.
    pub(super) async fn commit_all(
        &self,
        changes: Vec<ConnectorChange>,
    ) -> Result<Vec<(usize, String)>, Stop> {
        let (mut refused, mut done) = (Vec::new(), 0);
        let mut changes = changes.into_iter().peekable();
        while changes.peek().is_some() {
            let (mut batch, mut total) = (Vec::new(), 0);
            while total < CHANGES_MAX
                && let Some(change) = changes.next()
            {
                total += rows(&change);
                batch.push(PendingChange::from(change));
            }
            for result in self.session.apply(batch).await? {
                refused.extend(result.err().map(|refusal| (done, describe(&refusal))));
                done += 1;
            }
        }
        Ok(refused)
    }

    /// Notes the failure of a step, unless it ends the run.
    pub(super) fn note_failure(&self, step: Step, failure: Failure) -> Result<(), Stop> {
        let message = self.message(failure)?;
        lock(&self.failed).insert(step, message);
        Ok(())
    }

    pub(super) fn message(&self, failure: Failure) -> Result<String, Stop> {
        match failure {
            Failure::Stop(stop) => Err(stop),
            Failure::Path(message) => Ok(message),
            Failure::Denied(error) => Ok(error.message),
            Failure::Locked(message) => {
                lock(&self.lock_messages).insert(message.clone());
                Ok(message)
            }
            Failure::Outdated(message) => {
                self.is_outdated.store(true, std::sync::atomic::Ordering::Relaxed);
                Ok(message)
            }
        }
    }
}

type Queued = (Step, Box<Prepared>);

impl Pass<'_> {
    /// Executes steps that do not depend on each other. While one batch is committed, the next
    /// accumulates. With a `width` of 1, the steps take effect in their order.
    pub(super) async fn execute_group(&self, steps: Vec<Step>, width: usize) -> Result<(), Stop> {
        let (sender, receiver) = mpsc::channel::<Queued>(2 * BATCH_ROWS);
        let prepare = async move {
            for_each(steps, width, |step: Step| self.prepare_and_queue(step, &sender)).await
        };
        // What was done before the source failed is still committed.
        let (prepared, committed) =
            tokio::join!(Box::pin(prepare), Box::pin(self.commit_queued(receiver)));
        committed.and(prepared)
    }

    async fn prepare_and_queue(
        &self,
        step: Step,
        queue: &mpsc::Sender<Queued>,
    ) -> Result<(), Stop> {
        let prepared = match Box::pin(self.prepare(&step)).await {
            Ok(prepared) => prepared,
            Err(failure) => return self.run.note_failure(step, failure),
        };
        for change in prepared {
            // The receiver is gone only after a commit has failed, and that error is returned.
            let sent = queue.send((step.clone(), change)).await;
            sent.map_err(|_| Stop::Failed(String::new()))?;
        }
        Ok(())
    }

    async fn commit_queued(&self, mut queue: mpsc::Receiver<Queued>) -> Result<(), Stop> {
        while let Some(first) = queue.recv().await {
            let (mut total, mut batch) = (first.1.rows(), vec![first]);
            while total < BATCH_ROWS
                && let Ok(next) = queue.try_recv()
            {
                total += next.1.rows();
                batch.push(next);
            }
            self.commit_batch(batch).await?;
        }
        Ok(())
    }

    async fn commit_batch(&self, batch: Vec<Queued>) -> Result<(), Stop> {
        let session = &self.run.session;
        let mut small = Vec::new();
        for (_, prepared) in &batch {
            if let Prepared::Small { bytes, .. } = &**prepared {
                small.push(bytes.clone());
            }
        }
        let stored = if small.is_empty() { Vec::new() } else { session.store_small(small).await? };
        let (mut stored, mut steps, mut changes) = (stored.into_iter(), Vec::new(), Vec::new());
        for (step, prepared) in batch {
            let pending = match *prepared {
                Prepared::Ready { pending, .. } => pending,
                Prepared::Small { change, destination, modified, .. } => {
                    let content = stored.next().expect("each small file was stored");
                    let action = session.commit_action(destination, modified, &content).await?;
                    PendingChange {
                        change: ConnectorChange { action, ..change },
                        content: Some(content),
                    }
                }
            };
            steps.push((step, matches!(pending.change.action, ChangeAction::CreateFolder { .. })));
            changes.push(pending);
        }
        for ((step, is_new_folder), result) in steps.into_iter().zip(session.apply(changes).await?)
        {
            match result {
                Ok(applied) if is_new_folder => self.note_folder(step.path(), applied.item),
                Ok(_) => {}
                Err(refusal) => self.run.note_failure(step, Failure::refused(&refusal))?,
            }
        }
        Ok(())
    }
}
