//! The job that delivers queued mail. It exists only while a message is due or soon will be.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use node_base::{Duration, Timestamp};
use raft::Consistency;
use raft_meta::command::mail::{DeliveryResult, Settle};
use raft_meta::command::{JobReport, LeaseStatus};
use raft_meta::query::{self, mail};
use raft_meta::table::mail::{MailKey, QueuedMail};
use raft_meta::{Reader, TableError};

use super::{DeliveryErrorKind, Mailer, OutgoingMail, text};
use crate::call::Ops;
use crate::error::OpError;
use crate::jobs::{HeldJob, Worker};
use crate::mail::MailState;
use crate::problems::{Problem, ProblemKind};

/// Messages that are sent at the same time, each on its own connection.
const SENDING_MAX: usize = 8;
/// The interval at which a running job looks for new messages.
const POLL: Duration = Duration::from_millis(100);
/// The job waits for a retry that is due within this; for a later one, a new job is started.
const LINGER: Duration = Duration::from_secs(60);
/// The interval at which a code is tried while the sender's quota is spent.
const CODE_RETRY: Duration = Duration::from_secs(15);

pub(crate) struct MailWorker(pub(crate) Ops);

impl Worker for MailWorker {
    fn kind(&self) -> &'static str {
        "mail"
    }

    fn runs_here(&self, is_leader: bool) -> bool {
        let state = self.0.state::<MailState>();
        if self.0.mail().own_mailer().is_some() {
            is_leader || state.replaces_leader.load(Ordering::Relaxed)
        } else {
            is_leader && state.uses_stored_server.load(Ordering::Relaxed)
        }
    }

    fn restart_pause(&self) -> Duration {
        Duration::ZERO
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        let Some(((due, _), _)) = mail::next(tables, 1)?.pop() else { return Ok(false) };
        Ok(due <= query::log_time(tables)?.max(self.0.world.wall()))
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            drain(&self.0).await?;
            job.report(JobReport::Succeeded).await
        })
    }
}

/// Sends messages as they become due, until none is left for a while. Each result is committed on
/// its own, so a takeover repeats only the messages that were on their way.
async fn drain(ops: &Ops) -> Result<(), OpError> {
    let mut sending = FuturesUnordered::new();
    // Attempts stay here until the local replica no longer shows their keys.
    let mut started = BTreeSet::new();
    let mut consistency = Consistency::Linearizable;
    loop {
        let (wall, known) = (ops.world.wall(), started.clone());
        let read = ops.raft.query(consistency, move |tables| {
            let next = mail::next(tables, known.len() + SENDING_MAX)?;
            Ok((query::log_time(tables)?.max(wall), mail::still_queued(tables, known)?, next))
        });
        let (now, still_queued, next) = read.await?;
        (started, consistency) = (still_queued, Consistency::Stale);
        let is_idle = next.first().is_none_or(|((due, _), _)| due.since(now) > LINGER);
        // An administrator may change or remove the server while the job runs.
        let mailer = Box::pin(ops.mail().current_mailer()).await?;
        if (is_idle || mailer.is_none()) && sending.is_empty() {
            return Ok(());
        }
        for (key, row) in next {
            let Some(mailer) = mailer.clone() else { break };
            if key.0 <= now && sending.len() < sending_max(ops, &row) && started.insert(key) {
                sending.push(async move { Box::pin(deliver(ops, &mailer, (key, row), now)).await });
            }
        }
        tokio::select! {
            biased;
            Some(unsettled) = sending.next() => {
                if let Some(key) = unsettled? {
                    started.remove(&key);
                }
            }
            () = ops.world.sleep(POLL) => {}
        }
    }
}

/// Returns how many messages may be on their way, including this one. While the quota is spent,
/// one message tests it after each pause. A code does not wait, because it expires in minutes.
fn sending_max(ops: &Ops, row: &QueuedMail) -> usize {
    let pause = *ops.mail().quota_pause();
    match pause {
        Some(pause) if !row.mail.content.is_code() => usize::from(ops.world.now() >= pause.until),
        _ => SENDING_MAX,
    }
}

/// Returns the message's key if it keeps its place in the queue for another attempt.
async fn deliver(
    ops: &Ops,
    mailer: &Mailer,
    (key, row): (MailKey, QueuedMail),
    now: Timestamp,
) -> Result<Option<MailKey>, OpError> {
    let is_code = row.mail.content.is_code();
    let result = if now >= row.mail.content.expires_at(row.created_at) {
        let (tenant, to, attempts) = (row.tenant, &row.mail.to, row.failed_attempts);
        tracing::warn!(%tenant, ?to, attempts, "dropped an e-mail that was not delivered in time");
        report_dropped(ops, &row, "it could not be delivered in time");
        DeliveryResult::Expired
    } else {
        let (queued, url) = (row.clone(), mailer.public_url.clone());
        match ops.read_linearizable(move |tables| text::compose(tables, now, &queued, &url)).await {
            Ok(Some(mail)) => Box::pin(attempt(ops, mailer, row, mail)).await,
            // The recipient has lost access or turned this mail off, which is no failure.
            Ok(None) => DeliveryResult::Expired,
            Err(error) => {
                let tenant = row.tenant;
                tracing::warn!(%tenant, %error, "cannot prepare an e-mail; it will be retried");
                DeliveryResult::Deferred
            }
        }
    };
    // A deferred code would go behind the paused backlog, and expire there.
    let is_paused = ops.mail().quota_pause().is_some();
    if is_code && is_paused && result == DeliveryResult::Deferred {
        ops.world.sleep(CODE_RETRY).await;
        return Ok(Some(key));
    }
    // Giving up here would send the message again.
    loop {
        match ops.propose_as_node(Settle { key, result }).await {
            Err(OpError::Unavailable { .. } | OpError::Unknown) => ops.world.sleep(POLL).await,
            settled => return settled.map(|()| None),
        }
    }
}

fn report_dropped(ops: &Ops, row: &QueuedMail, cause: &str) {
    let message = format!("an e-mail of tenant {} to {} was dropped", row.tenant, row.mail.to);
    ops.problems().add_for_a_day(Problem::new(ProblemKind::MailDropped, message).because(cause));
}

async fn attempt(
    ops: &Ops,
    mailer: &Mailer,
    mut row: QueuedMail,
    mail: OutgoingMail,
) -> DeliveryResult {
    row.mail.to.clone_from(&mail.to);
    let (tenant, to) = (row.tenant, &row.mail.to);
    match mailer.transport.send(mail).await {
        Ok(()) => {
            *ops.mail().quota_pause() = None;
            DeliveryResult::Sent
        }
        Err(error) if error.kind == DeliveryErrorKind::Permanent => {
            tracing::warn!(%tenant, ?to, %error, "dropped an e-mail that cannot be delivered");
            report_dropped(ops, &row, &error.reason);
            DeliveryResult::Rejected
        }
        Err(error) => {
            if error.kind == DeliveryErrorKind::Quota {
                ops.mail().pause_for_quota();
            }
            let attempts = row.failed_attempts.saturating_add(1);
            tracing::warn!(
                %tenant, ?to, attempts, %error, "cannot send an e-mail; it will be retried"
            );
            if let Ok(totals) = ops.mail().mail_totals().await {
                *ops.mail().failure() = Some((error, totals.sent));
            }
            DeliveryResult::Deferred
        }
    }
}
