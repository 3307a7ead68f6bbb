//! Webhooks and SIEM sinks: destinations that follow a tenant's audit log. Needs feature level 2.
//!
//! The audit log is the queue. A destination stores only its position in it, the events that wait
//! for a retry or were set aside, and its latest attempts, so recording an event costs nothing
//! more. An action that a webhook keeps failing gets a position of its own, a [`Deferral`].

use node_base::{Duration, EventId, TenantId, Timestamp, WebhookId, backoff};
use serde::{Deserialize, Serialize};

use super::tables;
use crate::secret::SealedSecret;

/// Seconds from each failed attempt of a webhook to the next. Then the event is set aside.
const RETRY_SECONDS: [u64; 7] = [30, 60, 300, 900, 3_600, 6 * 3_600, 24 * 3_600];
/// The backoff of a sink or a deferred action starts at one second and doubles up to this.
const BACKOFF_MAX: Duration = Duration::from_secs(60);
/// Events of one webhook that wait for a retry. At this number, an action that fails is deferred.
/// Below `feature::WEBHOOK_DEFERRALS`, all new events wait in the audit log.
pub const RETRIES_MAX: u32 = 2_000;
/// At this number, any failure defers its action, and deferred events are sent one at a time.
pub const RETRIES_OVERFULL: u32 = 2 * RETRIES_MAX;
/// A failed attempt that took this long defers its action at once, since it delays the others.
pub const SLOW_FAILURE_MS: u32 = 5_000;
/// Attempts that the delivery log of one destination keeps.
pub const DELIVERIES_KEPT: u64 = 1_000;
/// Set-aside events that one destination lists.
pub const SET_ASIDE_MAX: usize = 1_000;
const ERROR_BYTES_MAX: usize = 400;

tables! {
    Webhooks(209, "webhooks"): (TenantId, WebhookId) => Webhook,
        owner Tenant, tenant_archive Exported;
    WebhookCursors(210, "webhook_cursors"): (TenantId, WebhookId) => Cursor,
        owner Tenant, tenant_archive Exported, where deleted_with Webhooks[0, 1];
    /// By failed attempts, the time of the last one, and event number.
    WebhookRetries(211, "webhook_retries"): (TenantId, WebhookId, u8, Timestamp, u64) => (),
        owner Tenant, tenant_archive Exported, expires ByWorker from WebhookRetries,
        where deleted_with Webhooks[0, 1];
    /// By the destination's own count of attempts, from 0.
    WebhookDeliveries(212, "webhook_deliveries"): (TenantId, WebhookId, u64) => Delivery,
        owner Tenant, tenant_archive Exported, where deleted_with Webhooks[0, 1];
    /// The last attempt for each event that a destination was given up on, by event number.
    SetAsideEvents(670, "set_aside_events"): (TenantId, WebhookId, u64) => Delivery,
        owner Tenant, tenant_archive Exported, where deleted_with Webhooks[0, 1];
    /// The lowest event number that was removed from a full list of [`SetAsideEvents`].
    SetAsideOverflows(671, "set_aside_overflows"): (TenantId, WebhookId) => u64,
        owner Tenant, tenant_archive Exported, where deleted_with Webhooks[0, 1];
    /// By action.
    Deferrals(890, "webhook_deferrals"): (TenantId, WebhookId, String) => Deferral,
        owner Tenant, tenant_archive Exported, where deleted_with Webhooks[0, 1];
}

pub type WebhookKey = (TenantId, WebhookId);

/// The protocol of a destination.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WebhookKind {
    /// One signed request per event, each retried on its own.
    Webhook,
    Https,
    SplunkHec,
    Elastic,
    Syslog,
}

impl WebhookKind {
    /// Returns whether events are sent in ordered batches.
    pub fn is_sink(self) -> bool {
        self != Self::Webhook
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    pub name: String,
    pub kind: WebhookKind,
    pub url: String,
    /// The signing key of a webhook, or the token of a sink.
    pub secret: Option<SealedSecret>,
    /// PEM certificates that replace the machine's trusted roots.
    pub ca_certificate: Option<String>,
    /// Patterns for [`matches_action`].
    pub events: Vec<String>,
    pub is_enabled: bool,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

impl Webhook {
    /// Returns the URL's host and port.
    pub fn host(&self) -> &str {
        self.url.split(['/', '?', '#']).nth(2).unwrap_or_default()
    }

    pub fn wants(&self, action: &str) -> bool {
        self.events.iter().any(|pattern| matches_action(pattern, action))
    }
}

/// Returns whether an action is selected by `*`, by its full name, or by its subject, as in `file`
/// and `file.*`. Any other `*` at the end of a pattern also stands for the rest of the action.
pub fn matches_action(pattern: &str, action: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(prefix) => action.starts_with(prefix),
        None => {
            let rest = action.strip_prefix(pattern);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        }
    }
}

/// How far a destination has come.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// Events up to this number were delivered, skipped, deferred or queued for a retry.
    pub after: u64,
    /// Rises with every round and every replay, so that a stale or repeated result has no effect.
    pub round: u64,
    /// The number of rows in [`WebhookRetries`].
    pub retries: u32,
    /// The number of attempts ever logged.
    pub logged: u64,
    /// Consecutive failed attempts.
    pub failures: u32,
    pub failed_at: Option<Timestamp>,
    pub last_error: Option<String>,
    pub delivered_at: Option<Timestamp>,
    /// What failed before this time is due at once.
    pub resumed_at: Timestamp,
}

impl Cursor {
    /// Returns when a sink may make its next attempt.
    pub fn sink_due_at(&self) -> Timestamp {
        self.backoff_end(self.failures, self.failed_at)
    }

    /// Returns when the next event of a deferred action may be sent.
    pub fn deferral_due_at(&self, deferral: &Deferral) -> Timestamp {
        self.backoff_end(deferral.failures, deferral.failed_at)
    }

    fn backoff_end(&self, failures: u32, failed_at: Option<Timestamp>) -> Timestamp {
        match failed_at.filter(|at| failures > 0 && *at >= self.resumed_at) {
            Some(at) => at.after(backoff::delay(Duration::from_secs(1), failures - 1, BACKOFF_MAX)),
            None => self.resumed_at,
        }
    }

    /// Returns when a webhook's retry is due, or `None` if its attempts are used up.
    pub fn retry_due_at(&self, retry: Retry) -> Option<Timestamp> {
        let seconds = RETRY_SECONDS.get(usize::from(retry.failures).checked_sub(1)?)?;
        let due = retry.failed_at.after(Duration::from_secs(*seconds));
        Some(if retry.failed_at < self.resumed_at { due.min(self.resumed_at) } else { due })
    }
}

/// An action whose events wait in the audit log while the webhook's cursor moves on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deferral {
    pub waiting: WaitingRange,
    /// Consecutive rounds in which the action failed. At 0, it is catching up.
    pub failures: u32,
    pub failed_at: Option<Timestamp>,
    pub last_error: Option<String>,
}

/// The unsent events of one action: those with a number above `after`, up to `last`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingRange {
    pub after: u64,
    pub last: u64,
    /// How many they are.
    pub events: u64,
}

/// The values that [`Retry::failures`] has in stored rows.
pub fn retry_stages() -> impl Iterator<Item = u8> {
    (0..).take(RETRY_SECONDS.len() + 1)
}

/// The earlier attempts for one event of a webhook.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retry {
    pub failures: u8,
    pub failed_at: Timestamp,
}

impl Retry {
    /// Marks an attempt for one event that has no schedule: if it fails, the event is set aside.
    /// As a stored retry it is a resend, which is due at once. Needs `feature::SET_ASIDE_EVENTS`.
    pub const FINAL: Self = Self { failures: 0, failed_at: Timestamp::from_millis(0) };
}

/// One request to a destination.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The number, id and action of the first event. A test has the number 0.
    pub number: u64,
    pub event: EventId,
    pub action: String,
    pub events: u32,
    pub response_status: Option<u16>,
    /// `None` if the destination accepted the events.
    pub error: Option<String>,
    pub duration_ms: u32,
}

impl Attempt {
    /// Returns the attempt with no more of its error than is stored.
    #[must_use]
    pub fn shortened(mut self) -> Self {
        if let Some(error) = &mut self.error {
            error.truncate(error.floor_char_boundary(ERROR_BYTES_MAX));
        }
        self
    }
}

/// An entry of the delivery log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    pub attempt: Attempt,
    pub at: Timestamp,
    /// 1 for the first attempt.
    pub ordinal: u32,
    pub next_attempt_at: Option<Timestamp>,
}
