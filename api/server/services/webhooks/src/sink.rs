//! Sends a sink's batch so that one rejected event does not block the others.
//!
//! A rejected batch is halved until the event is alone. The event is set aside once the sink has
//! shown that it works, by accepting the event without its details or by accepting a later one.
//! Otherwise the destination is at fault, and nothing is skipped.

use std::collections::BTreeSet;

use api_ops::meta::table;
use api_ops::meta::table::audit::Event;
use api_ops::meta::table::webhook::{Attempt, Retry, Webhook, WebhookCursors, WebhookKey};

use crate::Webhooks;
use crate::send::Details;

/// After this many consecutive failures, one event may also be the cause of the status 500, or of
/// the rejection of its reduced copy.
const LASTING_FAILURES_MIN: u32 = 5;
/// Later events, each of another action, that are sent ahead to see whether a sink works.
const PROBES_MAX: usize = 4;

/// The results of a batch: either one failed attempt, or what was delivered and set aside.
pub(crate) struct SentBatch {
    pub(crate) attempts: Vec<(Attempt, Option<Retry>)>,
    /// The number of the last event that the attempts cover, if the sink failed after it.
    pub(crate) stopped_after: Option<u64>,
}

/// A batch on its way to a sink.
struct Batch<'a> {
    webhooks: &'a Webhooks,
    key: WebhookKey,
    row: &'a Webhook,
    events: &'a [(u64, Event)],
    /// Whether the sink has failed [`LASTING_FAILURES_MIN`] times.
    keeps_failing: bool,
    /// Whether the sink has accepted an event that was sent ahead.
    has_passed_probe: bool,
}

impl Webhooks {
    /// Sends events, of which there is at least one.
    pub(crate) async fn send_batch(
        &self,
        key: WebhookKey,
        row: &Webhook,
        events: &[(u64, Event)],
    ) -> SentBatch {
        let read = self.0.ops.read_local(move |tables| table::get::<WebhookCursors>(tables, &key));
        let cursor = read.await.ok().flatten().unwrap_or_default();
        if cursor.delivered_at.is_none_or(|at| at <= cursor.resumed_at) {
            Box::pin(self.create_default_index(key, row)).await;
        }
        let (webhooks, keeps_failing) = (self, cursor.failures >= LASTING_FAILURES_MIN);
        let has_passed_probe = false;
        Batch { webhooks, key, row, events, keeps_failing, has_passed_probe }.send_parts().await
    }
}

impl Batch<'_> {
    async fn send_parts(mut self) -> SentBatch {
        let mut parts = vec![self.events];
        let (mut attempts, mut last_number) = (Vec::<(Attempt, Option<Retry>)>::new(), None);
        while let Some(part) = parts.pop() {
            let (attempt, is_rejected) = self.attempt(part, Details::Included).await;
            if is_rejected && part.len() > 1 {
                let (first, second) = part.split_at(part.len() / 2);
                parts.extend([second, first]);
                continue;
            }
            let (attempt, mark) = match is_rejected {
                true => Box::pin(self.isolate(part, attempt)).await,
                false => (attempt, None),
            };
            if attempt.error.is_some() && mark.is_none() {
                if attempts.is_empty() {
                    attempts.push((attempt, None));
                }
                return SentBatch { attempts, stopped_after: last_number };
            }
            last_number = part.last().map(|(number, _)| *number);
            match attempts.last_mut() {
                Some((total, None)) if mark.is_none() => {
                    total.events += attempt.events;
                    total.duration_ms = total.duration_ms.saturating_add(attempt.duration_ms);
                }
                _ => attempts.push((attempt, mark)),
            }
        }
        SentBatch { attempts, stopped_after: None }
    }

    /// Sends events, and also returns whether they may be the cause of a failure.
    async fn attempt(&self, events: &[(u64, Event)], details: Details) -> (Attempt, bool) {
        let (attempt, is_rejected) =
            self.webhooks.attempt(self.key, self.row, events, details).await;
        let keeps_crashing = self.keeps_failing && attempt.response_status == Some(500);
        (attempt, is_rejected || keeps_crashing)
    }

    /// Returns the attempt that counts for one rejected event, marked if it sets the event aside.
    async fn isolate(
        &mut self,
        event: &[(u64, Event)],
        rejected: Attempt,
    ) -> (Attempt, Option<Retry>) {
        let (reduced, is_reduced_rejected) = self.attempt(event, Details::Omitted).await;
        let is_event_at_fault = reduced.error.is_none()
            || is_reduced_rejected && self.accepts_event_after(rejected.number).await;
        if !is_event_at_fault {
            return (rejected, None);
        }
        // The destination may have recovered between the requests.
        let (mut repeated, is_rejected) = self.attempt(event, Details::Included).await;
        let has_crashed = |attempt: &Attempt| attempt.response_status == Some(500);
        if !is_rejected || has_crashed(&repeated) && !has_crashed(&rejected) {
            return (repeated, None);
        }
        crate::send::log_set_aside(self.key, &repeated);
        if reduced.error.is_none() {
            repeated.error =
                repeated.error.map(|reason| format!("only a reduced copy was accepted: {reason}"));
        }
        (repeated, Some(Retry::FINAL))
    }

    /// Sends later events ahead until one is accepted. That one is sent again in its turn.
    async fn accepts_event_after(&mut self, number: u64) -> bool {
        if !self.keeps_failing {
            return false;
        }
        let (events, mut actions) = (self.events, BTreeSet::new());
        for event in events.iter().rev() {
            if self.has_passed_probe || event.0 <= number || actions.len() == PROBES_MAX {
                break;
            }
            if actions.insert(&event.1.action) {
                let (probe, _) = self.attempt(std::slice::from_ref(event), Details::Included).await;
                self.has_passed_probe = probe.error.is_none();
            }
        }
        self.has_passed_probe
    }
}
