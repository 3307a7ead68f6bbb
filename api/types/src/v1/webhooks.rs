//! Webhooks and SIEM sinks, which receive a tenant's audit events.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::{Patch, Time};

/// The protocol of a destination. All but `webhook` are SIEM sinks, which receive events in ordered
/// batches and are retried without limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WebhookType {
    /// One signed POST per event.
    #[default]
    Webhook,
    /// POST with one event on each line.
    Https,
    /// Splunk's HTTP Event Collector.
    SplunkHec,
    /// The bulk API of Elasticsearch or OpenSearch.
    Elastic,
    /// RFC 5424 messages over TLS.
    Syslog,
}

/// The result of the latest attempt, or `disabled`. Also `failing` while a deferred action fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WebhookStatus {
    Active,
    Failing,
    Disabled,
}

/// A signing key or token. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WebhookSecret(pub String);

impl fmt::Debug for WebhookSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WebhookSecret(…)")
    }
}

/// A webhook or SIEM sink. Its secret is never returned.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Webhook {
    pub id: String,
    pub name: String,
    #[serde(rename = "type")]
    pub kind: WebhookType,
    pub url: String,
    /// The patterns of the actions that it receives.
    pub events: Vec<String>,
    pub enabled: bool,
    pub has_secret: bool,
    pub ca_certificate: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: WebhookStatus,
    /// Why the latest attempt failed.
    pub last_error: Option<String>,
    pub last_delivered_at: Option<Time>,
    /// The audit events that it has not processed yet, whether or not `events` selects them.
    pub backlog: u64,
    /// The events that wait for a retry. A sink has only those that are being resent.
    pub retrying: u32,
    /// The events that it was given up on, and that are listed for a resend. At most 1,000.
    #[serde(default)]
    pub set_aside: u32,
    /// If older set-aside events no longer fit the list, the number from which to replay them.
    #[serde(default)]
    pub unlisted_from_number: Option<u64>,
    pub created_at: Time,
    pub updated_at: Time,
    /// Someone who set it up is no longer active. Its `status` is `disabled`, and its events wait
    /// until an administrator adopts it.
    #[serde(default)]
    pub paused: bool,
    /// The actions whose events wait while other events are delivered.
    #[serde(default)]
    pub deferred: Vec<DeferredAction>,
    /// The entries of `events` that select no existing action, and so deliver nothing.
    #[serde(default)]
    pub unknown_events: Vec<String>,
}

/// A page of webhooks and sinks, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WebhookList {
    pub webhooks: Vec<Webhook>,
    pub total: u64,
}

/// An action whose events wait in the audit log because the receiver kept failing on it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DeferredAction {
    pub action: String,
    /// The events that have not been sent yet. Neither `backlog` nor `retrying` counts them.
    pub events: u64,
    /// Why its latest attempt failed. `null` while it catches up.
    pub last_error: Option<String>,
}

impl DeferredAction {
    pub fn new(action: String, events: u64, last_error: Option<String>) -> Self {
        Self { action, events, last_error }
    }
}

/// A new webhook or SIEM sink.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({
    "url": "https://example.com/hook", "secret": "a long random text", "events": ["file.*"]
})))]
pub struct CreateWebhook {
    /// An HTTP or HTTPS URL, or `tls://HOST:PORT` for syslog.
    pub url: String,
    /// Defaults to `webhook`.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<WebhookType>,
    /// Defaults to the URL's host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The key that signs a webhook's requests, or a sink's token. Required for `webhook` and
    /// `splunk_hec`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, write_only)]
    pub secret: Option<WebhookSecret>,
    /// Actions (`file.created`), prefixes (`file.*`) or `*`, which is the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<String>>,
    /// PEM certificates of the authorities to trust instead of the machine's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_certificate: Option<String>,
    /// Defaults to true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
}

/// Changes to a webhook or SIEM sink.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"enabled": false})))]
pub struct PatchWebhook {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    /// A sink that has a token needs `secret` again for another server.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub url: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>, write_only)]
    pub secret: Patch<WebhookSecret>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Vec<String>, required = false)]
    pub events: Patch<Vec<String>>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub ca_certificate: Patch<String>,
    /// A destination that is enabled again receives the events that it missed.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub enabled: Patch<bool>,
}

/// What to send again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"from_number": 1200})))]
pub struct RetryWebhook {
    /// Also sends all selected events from this audit event number on, delivered or not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1)]
    pub from_number: Option<u64>,
    /// Acts on the set-aside events instead. Cannot be combined with `from_number`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_aside: Option<SetAsideAction>,
    /// Limits `set_aside` to the event with this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1)]
    pub event_number: Option<u64>,
}

/// `resend` makes one more attempt, and `dismiss` removes events from the list without sending
/// them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SetAsideAction {
    Resend,
    Dismiss,
}

/// Which attempts to list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DeliveriesQuery {
    /// Lists the last attempt for each event that is still set aside, however long ago it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_aside: Option<bool>,
}

/// The result of an attempt. After `failed`, the event is set aside, unless it is a test.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryStatus {
    Delivered,
    Retrying,
    Failed,
}

/// One attempt to deliver an event, or a sink's batch that begins with this event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WebhookDelivery {
    /// The value of `X-ScaiDrive-Delivery-Id`, which is the same in every attempt.
    pub delivery_id: String,
    pub event_id: String,
    /// The event's number in the audit log, or 0 for a test.
    pub event_number: u64,
    pub action: String,
    /// The events in the request.
    pub event_count: u32,
    /// 1 for the first attempt.
    pub attempt: u32,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: DeliveryStatus,
    /// The HTTP status of the response, if there was one.
    pub response_status: Option<u16>,
    pub error: Option<String>,
    pub duration_ms: u32,
    pub attempted_at: Time,
    pub next_attempt_at: Option<Time>,
}

/// A page of the latest 1,000 attempts, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WebhookDeliveryList {
    pub deliveries: Vec<WebhookDelivery>,
    pub total: u64,
}
