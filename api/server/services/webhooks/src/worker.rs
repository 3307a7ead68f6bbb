//! The job that delivers events. It exists only while a destination has work, or recently had.

use std::collections::BTreeSet;

use api_ops::OpError;
use api_ops::jobs::{HeldJob, Worker};
use api_ops::meta::command::webhook::SettleDeferred;
use api_ops::meta::command::{JobReport, LeaseStatus};
use api_ops::meta::query::webhook::{self, DueEvent, Round};
use api_ops::meta::table::webhook::{Attempt, Cursor, Retry, Webhook, WebhookKey};
use api_ops::meta::{Reader, TableError, query};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, FuturesUnordered};
use futures_util::{FutureExt, StreamExt};
use node_base::Duration;

use crate::send::Details;
use crate::{Webhooks, failure};

/// Requests to one webhook at a time.
const REQUESTS_MAX: usize = 8;
/// The interval at which the job looks for work.
const POLL: Duration = Duration::from_millis(100);
/// The pause after a round that has caught up, which limits the commands of a busy tenant.
const ROUND_PAUSE: Duration = Duration::from_millis(400);
/// The job ends after this long without work.
const LINGER: Duration = Duration::from_secs(90);

impl Worker for Webhooks {
    fn kind(&self) -> &'static str {
        "webhooks"
    }

    fn restart_pause(&self) -> Duration {
        Duration::ZERO
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        let now = query::log_time(tables)?.max(self.0.ops.world.wall());
        Ok(!webhook::due(tables, now)?.is_empty())
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            self.deliver().await?;
            job.report(JobReport::Succeeded).await
        })
    }
}

impl Webhooks {
    /// Runs one round at a time for each destination. No round waits for that of another.
    async fn deliver(&self) -> Result<(), OpError> {
        let world = &self.0.ops.world;
        let mut rounds = FuturesUnordered::<BoxFuture<'_, WebhookKey>>::new();
        let mut busy = BTreeSet::<WebhookKey>::new();
        let (mut worked_at, mut poll) = (world.now(), self.due_after(Duration::ZERO).boxed());
        while !busy.is_empty() || world.now().since(worked_at) < LINGER {
            tokio::select! {
                biased;
                Some(key) = rounds.next() => {
                    busy.remove(&key);
                    worked_at = world.now();
                }
                due = &mut poll => {
                    for key in due?.into_iter().filter(|key| busy.insert(*key)) {
                        rounds.push(Box::pin(async move {
                            if let Err(error) = self.run_rounds(key).await {
                                tracing::debug!(%error, "a round of deliveries will be repeated");
                            }
                            key
                        }));
                    }
                    poll = self.due_after(POLL).boxed();
                }
            }
        }
        Ok(())
    }

    async fn due_after(&self, pause: Duration) -> Result<Vec<WebhookKey>, OpError> {
        let ops = &self.0.ops;
        ops.world.sleep(pause).await;
        let wall = ops.world.wall();
        ops.read_local(move |tables| webhook::due(tables, query::log_time(tables)?.max(wall))).await
    }

    /// Runs a destination's rounds until it has caught up or has to wait.
    async fn run_rounds(&self, key: WebhookKey) -> Result<(), OpError> {
        let ops = &self.0.ops;
        loop {
            let wall = ops.world.wall();
            let round = ops.read_linearizable(move |tables| {
                let now = query::log_time(tables)?.max(wall);
                Ok(webhook::next_round(tables, key, now)?.map(Box::new))
            });
            let Some(round) = round.await? else { return Ok(()) };
            let is_caught_up = round.is_last && round.events.iter().all(|due| due.retry.is_none());
            let settle = self.send_round(key, *round).boxed().await;
            if let Some(error) = settle.attempts.iter().find_map(|(it, _)| it.error.as_ref()) {
                let (tenant, webhook) = key;
                tracing::info!(%tenant, %webhook, %error, "cannot deliver audit events");
            }
            // Giving up here would send the events again.
            while let Err(error) = self.0.ops.propose_as_node(settle.clone()).boxed().await {
                if !matches!(error, OpError::Unavailable { .. } | OpError::Unknown) {
                    return Err(error);
                }
                ops.world.sleep(POLL).await;
            }
            if is_caught_up {
                ops.world.sleep(ROUND_PAUSE).await;
                return Ok(());
            }
        }
    }

    /// Sends a round's events, and returns the command that records the results.
    async fn send_round(&self, key: WebhookKey, planned: Round) -> SettleDeferred {
        let Round { row, round, mut after, events, obsolete, is_crowded, .. } = planned;
        let (batch, singles): (Vec<_>, Vec<_>) =
            events.into_iter().partition(|due| row.kind.is_sink() && due.retry.is_none());
        let mut sending = Vec::new();
        for due in singles {
            sending.push(self.send_event(key, &row, due, is_crowded).boxed());
        }
        let mut attempts: Vec<_> =
            stream::iter(sending).buffer_unordered(REQUESTS_MAX).collect().await;
        if !batch.is_empty() {
            let events: Vec<_> = batch.into_iter().map(|due| (due.number, due.event)).collect();
            let sent = self.send_batch(key, &row, &events).boxed().await;
            attempts.extend(sent.attempts);
            after = sent.stopped_after.unwrap_or(after);
        }
        SettleDeferred { key, round, after, attempts, obsolete, waiting: planned.waiting }
    }

    async fn send_event(
        &self,
        key: WebhookKey,
        row: &Webhook,
        due: DueEvent,
        is_crowded: bool,
    ) -> (Attempt, Option<Retry>) {
        let events = [(due.number, due.event)];
        let (attempt, _) = self.attempt(key, row, &events, Details::Included).await;
        let earlier = due.retry.or_else(|| {
            let blames_event = attempt.response_status.is_some_and(failure::blames_content);
            (is_crowded && blames_event).then_some(Retry::FINAL)
        });
        let is_last = earlier.is_some_and(|it| {
            let next = Retry { failures: it.failures.saturating_add(1), ..it };
            it == Retry::FINAL || Cursor::default().retry_due_at(next).is_none()
        });
        if is_last && attempt.error.is_some() {
            crate::send::log_set_aside(key, &attempt);
        }
        (attempt, earlier)
    }
}
